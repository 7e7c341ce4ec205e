/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* The part of libdstbpf that offers disks to other machines. Include dst.h, and not this file. */
#ifndef DST_DST_EXPORT_H
#define DST_DST_EXPORT_H

/* Exports */

/** struct dst_export_opts - options of dst_export_spec__new() */
struct dst_export_opts {
	size_t sz;
	bool read_only;
	bool shared;		/* more than one writer at a time */
	bool tls;		/* peers must use TLS */
	uint32_t max_sessions;	/* 0: the default */
	bool cleartext;		/* turn encryption off, except with TLS */
	bool reserved[7];
};

/**
 * dst_export_spec__new() - begin the description of an export
 * @handle:	the handle
 * @name:	name of the export, 1 to 63 characters of [A-Za-z0-9_.-]
 * @device:	path of the block device
 * @opts:	options, or NULL
 * @spec:	the description, for dst_export_spec__free()
 *
 * Return: 0 or a negative errno.
 */
int dst_export_spec__new(struct dst_handle *handle, const char *name, const char *device,
			 const struct dst_export_opts *opts, struct dst_export_spec **spec);

/**
 * dst_export_spec__add_listen() - add an address to listen on
 * @spec:	the description
 * @uri:	the address, as for dst_addr__parse() with DST_ADDR_LISTEN; or only a host
 *
 * Return: 0 or a negative errno.
 */
int dst_export_spec__add_listen(struct dst_export_spec *spec, const char *uri);

/**
 * dst_export_spec__allow() - add an entry to the allow-list
 * @spec:	the description
 * @rule:	WHO[=RIGHT]. WHO is an IP address, ADDRESS/LENGTH, key:NAME, cert:NAME or any. RIGHT
 *		is read, write or takeover (the default); each includes those before it. A name
 *		followed by \@ADDRESS is accepted only from there. With ",nat" at the end, a peer
 *		with a key may connect through NAT or a proxy
 *
 * A peer has the highest right of the entries that match it. An export that other machines can
 * reach needs at least one entry. With TLS, each entry needs a name.
 *
 * Return: 0; -EINVAL if @rule is not valid; -E2BIG if there are 16 entries already.
 */
int dst_export_spec__allow(struct dst_export_spec *spec, const char *rule);

/**
 * dst_export_spec__free() - free a description
 * @spec:	the description, or NULL
 */
void dst_export_spec__free(struct dst_export_spec *spec);

/**
 * dst_export__add() - offer a block device to other machines
 * @handle:	the handle
 * @spec:	the description
 *
 * Return: 0 or a negative errno.
 */
int dst_export__add(struct dst_handle *handle, const struct dst_export_spec *spec);

/** struct dst_export_settings - what dst_export__set() changes */
struct dst_export_settings {
	size_t sz;
	const char *const *allow;	/* the new allow-list, as for dst_export_spec__allow() */
	uint32_t nr_allow;		/* 1 to 16 */
	bool force;			/* end the sessions that the new list does not allow */
	bool tls;			/* peers need TLS from now on */
	bool no_tls;			/* they no longer do */
	uint8_t cleartext;		/* an enum dst_switch. Sessions with a key connect again */
};

/**
 * dst_export__set() - replace the allow-list of an export
 * @handle:	the handle
 * @name:	the export
 * @settings:	the changes
 *
 * Return: 0, or a negative errno if nothing has changed: -EBUSY if a session would have to end.
 */
int dst_export__set(struct dst_handle *handle, const char *name,
		    const struct dst_export_settings *settings);

/**
 * dst_export__remove() - remove an export
 * @handle:	the handle
 * @name:	its name
 *
 * Its sessions are closed, and their requests fail.
 *
 * Return: 0 or a negative errno.
 */
int dst_export__remove(struct dst_handle *handle, const char *name);

/**
 * dst_export__suspend() - ask other machines to stop using an export for a while
 * @handle:	the handle
 * @name:	its name
 *
 * This returns when the disk is idle.
 *
 * Return: 0 or a negative errno.
 */
int dst_export__suspend(struct dst_handle *handle, const char *name);

/**
 * dst_export__resume() - offer an export again after dst_export__suspend()
 * @handle:	the handle
 * @name:	its name
 *
 * Return: 0 or a negative errno.
 */
int dst_export__resume(struct dst_handle *handle, const char *name);

/**
 * dst_export__for_each() - call a function for each export
 * @handle:	the handle
 * @name:	only this one; NULL: all
 * @fn:		is called for each
 * @arg:	for @fn
 *
 * Return: 0, what @fn returned, or a negative errno; -ENOENT if @name does not exist.
 */
int dst_export__for_each(struct dst_handle *handle, const char *name,
			 int (*fn)(const struct dst_export_info *info, void *arg), void *arg);

/**
 * dst_session__for_each() - call a function for each session of an export
 * @handle:	the handle
 * @export_name: the export, or NULL for all
 * @fn:		is called for each
 * @arg:	for @fn
 *
 * Return: 0, what @fn returned, or a negative errno; -ENOENT if @export_name does not exist.
 */
int dst_session__for_each(struct dst_handle *handle, const char *export_name,
			  int (*fn)(const struct dst_session_info *info, void *arg), void *arg);

/* Keys */

#define DST_KEY_SECRET_BYTES	32
#define DST_KEY_SECRETS_MAX	8

/**
 * dst_key__set() - add, replace or remove a pre-shared key of this network namespace
 * @handle:	the handle
 * @name:	1 to 31 characters of [A-Za-z0-9_.-]
 * @secrets:	@nr times DST_KEY_SECRET_BYTES random bytes. Volumes prove the first secret, and
 *		exports accept each
 * @nr:		at most DST_KEY_SECRETS_MAX; 0 removes the key
 *
 * The sessions whose secret is gone end within 5 s. TLS also needs "dstctl key load".
 *
 * Return: 0 or a negative errno.
 */
int dst_key__set(struct dst_handle *handle, const char *name, const void *secrets, uint32_t nr);

/**
 * dst_key__for_each() - call a function with the name of each key
 * @handle:	the handle
 * @fn:		is called for each
 * @arg:	for @fn
 *
 * Return: 0, what @fn returned, or a negative errno.
 */
int dst_key__for_each(struct dst_handle *handle, int (*fn)(const char *name, void *arg), void *arg);

#endif /* DST_DST_EXPORT_H */
