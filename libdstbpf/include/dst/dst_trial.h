/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* The part of libdstbpf that tries policies. Include dst.h, and not this file. */
#ifndef DST_DST_TRIAL_H
#define DST_DST_TRIAL_H

/* Trials */

struct dst_trial;

/**
 * dst_trial__new() - begin to try a policy on nodes that need not exist
 * @handle:	the handle
 * @what:	as for dst_policy__load(), or the name of a loaded policy
 * @trial:	the trial, for dst_trial__free()
 *
 * A policy from an object file is loaded until the trial is freed.
 *
 * Return: 0 or a negative errno: -EEXIST if a policy with the name in the file is loaded.
 */
int dst_trial__new(struct dst_handle *handle, const char *what, struct dst_trial **trial);

/**
 * dst_trial__add_param() - give the policy a parameter, for all runs
 * @trial:	the trial
 * @name:	name of the parameter
 * @value:	its value
 *
 * Return: 0 or a negative errno.
 */
int dst_trial__add_param(struct dst_trial *trial, const char *name, uint64_t value);

/** struct dst_trial_node_opts - a node for dst_trial__add_node() */
struct dst_trial_node_opts {
	size_t sz;
	uint64_t size;		/* bytes of its disk */
	uint32_t weight;	/* 0: the default */
	uint32_t zone;		/* 0: none */
	bool added;		/* it joins after the volume is made. Such nodes come last */
	bool removed;		/* it leaves after the volume is made */
	uint16_t machine;	/* 1 to 256, the same for all nodes of a machine; 0: its own */
	bool reserved[4];
};

/**
 * dst_trial__add_node() - add a node for the next run
 * @trial:	the trial
 * @opts:	the node
 *
 * Return: 0 or a negative errno.
 */
int dst_trial__add_node(struct dst_trial *trial, const struct dst_trial_node_opts *opts);

/**
 * dst_trial__run() - let the policy place a volume, change its nodes, and try a pass
 * @trial:	the trial. It has no nodes afterwards
 * @size:	bytes of the volume; 0: as many as fit
 * @fn:		is called with the result
 * @arg:	for @fn
 *
 * No disk is used. If only the change of the nodes is refused, the result has the reason.
 *
 * Return: 0, what @fn returned, or a negative errno.
 */
int dst_trial__run(struct dst_trial *trial, uint64_t size,
		   int (*fn)(const struct dst_trial_info *info, void *arg), void *arg);

/**
 * dst_trial__free() - end a trial
 * @trial:	the trial, or NULL
 */
void dst_trial__free(struct dst_trial *trial);

#endif /* DST_DST_TRIAL_H */
