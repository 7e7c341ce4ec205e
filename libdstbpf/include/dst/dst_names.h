/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* The part of libdstbpf that names the values of its enums. Include dst.h, and not this file. */
#ifndef DST_DST_NAMES_H
#define DST_DST_NAMES_H

/* Names of states */

/**
 * dst_volume_state__name() - get the name of an enum dst_volume_state
 * @state:	the state
 *
 * Return: for example "active", or "unknown" if the kernel module is newer than the library.
 */
const char *dst_volume_state__name(uint32_t state);

/**
 * dst_node_state__name() - get the name of an enum dst_node_state
 * @state:	the state
 *
 * Return: for example "in-sync".
 */
const char *dst_node_state__name(uint32_t state);

/**
 * dst_rejection__name() - get the name of an enum dst_rejection
 * @rejection:	why a node is rejected
 *
 * Return: for example "split-brain".
 */
const char *dst_rejection__name(uint32_t rejection);

/**
 * dst_provisioning__name() - get the name of an enum dst_provisioning
 * @provisioning: how a disk gets its space
 *
 * Return: for example "thin".
 */
const char *dst_provisioning__name(uint32_t provisioning);

/**
 * dst_encryption__name() - get the name of an enum dst_encryption
 * @encryption:	how a link is protected
 *
 * Return: for example "old-peer".
 */
const char *dst_encryption__name(uint32_t encryption);

/**
 * dst_range_kind__name() - get the name of an enum dst_range_kind
 * @kind:	what is wrong with some sectors
 *
 * Return: for example "lost".
 */
const char *dst_range_kind__name(uint32_t kind);

/**
 * dst_advice__name() - get the name of an enum dst_advice
 * @advice:	the next step after a refusal
 *
 * Return: for example "no-key".
 */
const char *dst_advice__name(uint32_t advice);

/**
 * dst_io_op__name() - get the name of an enum dst_io_op
 * @op:		the kind of request
 *
 * Return: for example "read".
 */
const char *dst_io_op__name(uint32_t op);

/**
 * dst_role__name() - get the name of an enum dst_role
 * @role:	the role
 *
 * Return: for example "writer".
 */
const char *dst_role__name(uint32_t role);

/**
 * dst_event_kind__name() - get the name of an enum dst_event_kind
 * @kind:	the kind
 *
 * Return: for example "volume".
 */
const char *dst_event_kind__name(uint32_t kind);

#endif /* DST_DST_NAMES_H */
