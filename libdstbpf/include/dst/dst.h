/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/*
 * libdstbpf controls DST, the distributed block device: policies, volumes, exports and events.
 *
 * Rules of this interface:
 * - Functions return 0 or a negative errno. After an error, dst_handle__error() returns a message.
 * - A signal can end a function that waits, even with SA_RESTART. It then returns -EINTR.
 * - Only one thread at a time may use a handle and the objects that were made from it.
 * - A struct of options begins with its size, which DST_OPTS() sets. NULL means all defaults. New
 *   members replace bytes of "reserved", or follow it. Members unknown to the library must be zero.
 * - A struct of information is valid until the callback returns. It begins with its size, and new
 *   members are only appended. A member beyond the size does not exist. Strings are never NULL.
 * - Callbacks may call the library. If one returns non-zero, the function ends with this value.
 */
#ifndef DST_DST_H
#define DST_DST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "dst_info.h"
#include "dst_netlink.h"

#ifdef __cplusplus
extern "C" {
#endif

#define DST_DEFAULT_PORT	7700
#define DST_VOLUME_NAME_MAX	27	/* characters */
#define DST_POLICY_NAME_MAX	15
#define DST_KEY_NAME_MAX	31
#define DST_EXPORT_NAME_MAX	63
#define DST_PARAM_NAME_MAX	31
#define DST_PIN_DIR		"/sys/fs/bpf/dst"

/**
 * DST_OPTS() - define a struct of options
 * @type:	for example dst_policy_load_opts
 * @name:	name of the variable
 *
 * More arguments set members, for example .pin_dir = "/sys/fs/bpf/x".
 */
#define DST_OPTS(type, name, ...) struct type name = { .sz = sizeof(struct type), __VA_ARGS__ }

struct dst_addr;
struct dst_events;
struct dst_export_spec;
struct dst_handle;
struct dst_volume_spec;

/* The library */

/**
 * dst_version() - get the version of the library
 *
 * Return: three numbers with dots between them.
 */
const char *dst_version(void);

/**
 * dst_module_version() - get the version of the kernel module that runs
 * @handle:	the handle
 *
 * After an upgrade it is older than dst_version(), until the module is loaded again.
 *
 * Return: text that is valid until the next call with @handle; empty if the module is not loaded.
 */
const char *dst_module_version(struct dst_handle *handle);

/* Handles */

/**
 * dst_handle__new() - begin to use the library
 *
 * This works without the kernel module. Later calls load the module, and return -ENODEV if that
 * fails. The module may be unloaded and loaded again while the handle exists.
 *
 * Return: a handle, or NULL with errno set.
 */
struct dst_handle *dst_handle__new(void);

/**
 * dst_handle__free() - free a handle
 * @handle:	the handle, or NULL
 */
void dst_handle__free(struct dst_handle *handle);

/**
 * dst_handle__error() - get the message of the last error
 * @handle:	the handle
 *
 * Return: a sentence without a full stop. It is valid until the next call.
 */
const char *dst_handle__error(const struct dst_handle *handle);

/**
 * dst_handle__warning() - get what the kernel has said about a call that succeeded
 * @handle:	the handle
 *
 * dst_volume__assemble() warns if it has used a copy that is not in sync. Both
 * dst_volume__assemble() and dst_volume__attach() warn if they can't load the policy.
 *
 * Return: a sentence without a full stop, or an empty string. It is valid until the next call.
 */
const char *dst_handle__warning(const struct dst_handle *handle);

/**
 * dst_handle__errno() - get the errno of the last error
 * @handle:	the handle
 *
 * Return: a positive errno, or 0 if there was no error yet.
 */
int dst_handle__errno(const struct dst_handle *handle);

/**
 * dst_handle__advice() - get the next step that the module names for the last error
 * @handle:	the handle
 *
 * Return: an enum dst_advice; DST_ADVICE_NONE if there is none.
 */
uint32_t dst_handle__advice(const struct dst_handle *handle);

/**
 * dst_handle__log() - get the messages of the BPF verifier and libbpf about the last policy
 * @handle:	the handle
 *
 * Return: lines of text, or an empty string. It is valid until the next call.
 */
const char *dst_handle__log(const struct dst_handle *handle);

/* Addresses and sizes */

/** enum dst_addr_flags - kinds of addresses */
enum dst_addr_flags {
	DST_ADDR_REMOTE = 0,	/* an export: dst://HOST[:PORT]/EXPORT */
	DST_ADDR_LISTEN = 1,	/* an address to listen on: dst://HOST[:PORT] */
};

/**
 * dst_addr__parse() - parse an address
 * @handle:	gets the error
 * @text:	dst://HOST[:PORT]/EXPORT (an IPv6 address in brackets),
 *		dst+tls://HOST[:PORT]/EXPORT[?key=NAME|?name=NAME], dst+mptcp://HOST[:PORT]/EXPORT,
 *		dst+unix:///EXPORT?socket=PATH or dst+vsock://CID[:PORT]/EXPORT
 * @flags:	enum dst_addr_flags
 * @addr:	the address, for dst_addr__free()
 *
 * This resolves host names, which may take some seconds.
 * With TLS, "key" names a pre-shared key. Without it the target needs a certificate for "name", by
 * default for HOST.
 *
 * Return: 0 or a negative errno.
 */
int dst_addr__parse(struct dst_handle *handle, const char *text, unsigned int flags,
		    struct dst_addr **addr);

/**
 * dst_addr__from_sockaddr() - convert a socket address
 * @handle:	gets the error
 * @sa:		a socket address of family AF_INET, AF_INET6, AF_UNIX or AF_VSOCK
 * @len:	length of @sa
 * @export_name: name of the export, or NULL
 * @addr:	the address, for dst_addr__free()
 *
 * Return: 0 or a negative errno.
 */
int dst_addr__from_sockaddr(struct dst_handle *handle, const struct sockaddr *sa, size_t len,
			    const char *export_name, struct dst_addr **addr);

/**
 * dst_addr__free() - free an address
 * @addr:	the address, or NULL
 */
void dst_addr__free(struct dst_addr *addr);

/**
 * dst_addr__transport() - get the transport of an address
 * @addr:	the address
 *
 * Return: enum dst_transport.
 */
enum dst_transport dst_addr__transport(const struct dst_addr *addr);

/**
 * dst_addr__export() - get the name of the export in an address
 * @addr:	the address
 *
 * Return: the name. It is empty for an address to listen on.
 */
const char *dst_addr__export(const struct dst_addr *addr);

/**
 * dst_addr__sockaddr() - get the socket address
 * @addr:	the address
 * @len:	gets its length
 *
 * Return: the socket address. It is valid as long as @addr.
 */
const struct sockaddr *dst_addr__sockaddr(const struct dst_addr *addr, size_t *len);

/**
 * dst_addr__text() - get an address as text
 * @addr:	the address
 *
 * Return: text for dst_addr__parse(). An address to listen on is numeric. A link-local IPv6
 * address has the name of its interface. The text is valid as long as @addr.
 */
const char *dst_addr__text(const struct dst_addr *addr);

/**
 * dst_size__parse() - parse a size
 * @text:	a number of bytes, or a number with a suffix k, M, G, T, P or E (powers of 1024).
 *		The suffix may have either case, and B, i or iB after it. With a suffix, the number
 *		may have a fraction, as in 1.5T
 * @bytes:	the result, rounded up to a whole number
 *
 * Return: 0, -EINVAL if it is not a number, -ERANGE if it is too large.
 */
int dst_size__parse(const char *text, uint64_t *bytes);

/* Policies */

/** struct dst_policy_load_opts - options of dst_policy__load() */
struct dst_policy_load_opts {
	size_t sz;
	const char *pin_dir;	/* NULL: DST_PIN_DIR */
	const char *policy_dir;	/* policies of DST; NULL: $DST_POLICY_DIR or as installed */
	bool replace;		/* a loaded policy with this name gets the new program */
	bool reserved[7];
};

/**
 * dst_policy__load() - load a policy, register and pin it
 * @handle:	the handle
 * @what:	an object file if it has a '/' or ends in ".o"; otherwise the name of one of DST's
 *		policies
 * @opts:	options, or NULL
 *
 * The policy stays loaded after the program has ended, because it is pinned in @opts->pin_dir.
 * With @opts->replace, volumes go on without a pause. If the new program refuses one of them, all
 * keep the old one.
 *
 * Return: 0 or a negative errno: -EEXIST if the name is in use, -EBUSY if the pin exists already,
 * -ENOPKG if DST has no policy with this name.
 */
int dst_policy__load(struct dst_handle *handle, const char *what,
		     const struct dst_policy_load_opts *opts);

/** struct dst_policy_unload_opts - options of dst_policy__unload() */
struct dst_policy_unload_opts {
	size_t sz;
	const char *pin_dir;	/* NULL: DST_PIN_DIR */
};

/**
 * dst_policy__unload() - unload a policy
 * @handle:	the handle
 * @name:	its name
 * @opts:	options, or NULL
 *
 * If volumes use the policy, it stays until the last one has stopped.
 *
 * Return: 0 or a negative errno: -ENOENT if it is not loaded, or not pinned in @opts->pin_dir.
 */
int dst_policy__unload(struct dst_handle *handle, const char *name,
		       const struct dst_policy_unload_opts *opts);

/**
 * dst_policy__for_each() - call a function for each policy that is loaded
 * @handle:	the handle
 * @name:	only this one; NULL: all
 * @fn:		is called for each
 * @arg:	for @fn
 *
 * Return: 0, what @fn returned, or a negative errno; -ENOENT if @name does not exist.
 */
int dst_policy__for_each(struct dst_handle *handle, const char *name,
			 int (*fn)(const struct dst_policy_info *info, void *arg), void *arg);

/**
 * dst_shipped_policy__for_each() - call a function for each policy that can be loaded by its name
 * @handle:	the handle
 * @fn:		is called for each, in the order of their names. Only the name, the description and
 *		the parameters are set
 * @arg:	for @fn
 *
 * This reads the files in $DST_POLICY_DIR or as installed. It needs neither root nor the module.
 *
 * Return: 0, what @fn returned, or a negative errno.
 */
int dst_shipped_policy__for_each(struct dst_handle *handle,
				 int (*fn)(const struct dst_policy_info *info, void *arg),
				 void *arg);

/**
 * dst_policy__callback_name() - name of a callback
 * @n:		bit number in dst_policy_info.callbacks
 *
 * Return: the name, or NULL.
 */
const char *dst_policy__callback_name(unsigned int n);

#include "dst_trial.h"

/* Volumes */

/** struct dst_volume_opts - options of dst_volume_spec__new() */
struct dst_volume_opts {
	size_t sz;
	bool read_only;		/* with raw */
	bool shared;		/* each attached machine has the device. With raw: share the
				 * export with other writers
				 */
	uint32_t connections;	/* to each remote node, at most; 0: the default */
	uint32_t io_timeout_ms;	/* 0: the default */
	const uint8_t *uuid;	/* 16 bytes; NULL: a new one, or assemble by the name */
	bool overwrite;		/* use disks that are not blank: all data on them is lost */
	bool no_wait;		/* requests fail if they would wait for a node or a quorum */
	bool scan_contents;	/* the host looks for partitions, labels and the like in it */
	bool has_grace;		/* use grace_ms instead of the default */
	uint32_t grace_ms;	/* how long writes wait for a lost node */
	const char *key;	/* for nodes with TLS that the superblocks name; NULL: that of a
				 * given node, or certificates
				 */
	uint32_t failover_ms;	/* of a new volume: its failover time, or 0 */
	bool data_digest;	/* the data to and from remote nodes has a checksum */
	bool raw;		/* show one export from its first sector, without a policy */
	bool prefer;		/* as a standby, this machine takes over before the others */
	bool client;		/* as a standby of a shared volume, it never takes over */
	uint64_t size;		/* of a new volume, in bytes; 0: as large as the nodes allow */
	uint64_t max_size;	/* of a new volume: it can grow to so many bytes; 0: the default */
	uint64_t resync_limit;	/* as in struct dst_volume_settings */
	uint32_t block_size;	/* of a new volume, in bytes; 0: the largest one of its disks */
	uint8_t checksums;	/* of a new volume: an enum dst_switch; 0: the default, on */
	bool guest;		/* a new volume is a guest's disk: see dst_volume__name_writer() */
	bool reserved[2];
};

/**
 * dst_volume_spec__new() - begin the description of a volume
 * @handle:	the handle
 * @name:	name of the volume, 1 to 27 characters of [A-Za-z0-9_.-]
 * @policy:	name of a policy; NULL for a raw volume, and for one that exists already
 * @opts:	options, or NULL
 * @spec:	the description, for dst_volume_spec__free()
 *
 * Return: 0 or a negative errno.
 */
int dst_volume_spec__new(struct dst_handle *handle, const char *name, const char *policy,
			 const struct dst_volume_opts *opts, struct dst_volume_spec **spec);

/** struct dst_node_opts - options of dst_volume_spec__add_node() */
struct dst_node_opts {
	size_t sz;
	uint32_t weight;	/* 0: the default, 100 */
	uint32_t zone;
	bool witness;		/* votes, stores no data; these come last */
	bool may_be_absent;	/* for dst_volume__assemble(): if this absolute path does not exist
				 * yet, the node is used when it appears
				 */
	bool trusted;		/* for dst_volume__attach(): the node is known to have been a copy,
				 * so no second node must confirm the addresses that it names
				 */
	bool reserved[sizeof(size_t) - 3];
};

/**
 * dst_volume_spec__add_node() - add a node
 * @spec:	the description
 * @where:	path of a block device; address of an export, with "://" in it; or export:NAME, an
 *		export of this machine that is used without a network connection
 * @opts:	options, or NULL
 *
 * Return: 0 or a negative errno.
 */
int dst_volume_spec__add_node(struct dst_volume_spec *spec, const char *where,
			      const struct dst_node_opts *opts);

/**
 * dst_volume_spec__add_param() - add a parameter for the policy
 * @spec:	the description
 * @name:	its name
 * @value:	its value
 *
 * Return: 0 or a negative errno.
 */
int dst_volume_spec__add_param(struct dst_volume_spec *spec, const char *name, uint64_t value);

/**
 * dst_volume_spec__free() - free a description
 * @spec:	the description, or NULL
 */
void dst_volume_spec__free(struct dst_volume_spec *spec);

/**
 * dst_volume__create() - create a volume
 * @handle:	the handle
 * @spec:	the description
 *
 * Loads the policy if it is one of DST's. The block device exists when this returns. Its links in
 * /dev may appear a moment later.
 *
 * Return: 0 or a negative errno: -ENOPKG if there is no such policy.
 */
int dst_volume__create(struct dst_handle *handle, const struct dst_volume_spec *spec);

/** struct dst_recovery_cost - the cost of a start without absent nodes. Use DST_OPTS() */
struct dst_recovery_cost {
	size_t sz;
	uint64_t old;		/* bytes of the extents that go back to a stale copy */
	uint64_t mixed;		/* those of them whose copy is not from one point in time */
	uint64_t lost;		/* bytes of the extents of which no copy is left */
	uint8_t absent[32];	/* bit n % 8 of byte n / 8: node n has data, and is absent */
	bool abandons;		/* these nodes are given up for good */
	bool no_quorum;		/* the nodes that stay are too few to rule out another writer */
	bool torn;		/* with parity: rows of the last writes may lose blocks, too */
	bool reserved[sizeof(size_t) - 3];
};

/** struct dst_volume_assemble_opts - options of dst_volume__assemble() */
struct dst_volume_assemble_opts {
	size_t sz;
	/* with @force_quorum or @accept_data_loss: gets the cost; or NULL */
	struct dst_recovery_cost *cost;
	uint32_t if_silent_ms; /* use only exports that have heard no writer for so long; or 0 */
	bool force_quorum; /* also without a quorum. No other machine may use the absent nodes */
	bool takeover;	/* end the access of the machine that has the volume now */
	bool accept_data_loss; /* if only absent nodes have some data, give them up for good */
	bool unattended; /* only if this machine was the last primary, as at boot */
	bool dry_run;	/* only fill in @cost. With @if_silent_ms: only check */
	bool without_journal; /* with @accept_data_loss and parity: give the journal up */
	bool discover;	/* ask the nodes that the superblocks name, whatever else is given */
	bool reserved[5];
};

/**
 * dst_volume__assemble() - start a volume that was stopped
 * @handle:	the handle
 * @spec:	name and nodes. The superblocks have the policy, parameters, weights, zones and
 *		witnesses, so @spec must not have these
 * @opts:	options, or NULL
 *
 * One node is enough: the superblocks say where the other exports are. But with
 * @opts->force_quorum or @opts->accept_data_loss, only the given nodes are used.
 *
 * If absent nodes are given up, each extent goes to its best copy that is left, whose data may be
 * old. An extent without any is lost: requests for it fail until dst_volume__clear().
 *
 * Loads the policy if it is one of DST's. Without its policy a volume runs, but moves no data.
 *
 * Return: 0 or a negative errno: -EAGAIN without a quorum, -EBUSY if another machine has the
 * volume, -ETXTBSY if a local disk is in use, -EREMCHG if @opts->unattended is refused,
 * -EHOSTDOWN if data would be lost, and a given node can't be used.
 */
int dst_volume__assemble(struct dst_handle *handle, const struct dst_volume_spec *spec,
			 const struct dst_volume_assemble_opts *opts);

/**
 * dst_range__for_each() - list the sectors of a volume that are lost, or whose copies differ
 * @handle:	the handle
 * @name:	the volume
 * @fn:		gets each range. A result other than 0 ends the loop
 * @arg:	for @fn
 *
 * Return: 0, the result of @fn, or a negative errno.
 */
int dst_range__for_each(struct dst_handle *handle, const char *name,
			int (*fn)(const struct dst_range_info *info, void *arg), void *arg);

/**
 * dst_lost_extent__for_each() - list the lost extents of a volume, in their order
 * @handle:	the handle
 * @name:	the volume
 * @fn:		gets the first sectors of each. A result other than 0 ends the loop
 * @arg:	for @fn
 *
 * Return: 0, the result of @fn, or a negative errno.
 */
int dst_lost_extent__for_each(struct dst_handle *handle, const char *name,
			      int (*fn)(const struct dst_map_info *info, void *arg), void *arg);

/** struct dst_volume_attach_opts - options of dst_volume__attach() */
struct dst_volume_attach_opts {
	size_t sz;
	bool unattended; /* refuse if this machine looks like a clone, as at boot */
	bool reserved[sizeof(size_t) - 1];
};

/**
 * dst_volume__attach() - make this machine a standby of a volume that has failover
 * @handle:	the handle
 * @spec:	the name, the options of this machine, and at least one node. All nodes are exports
 * @opts:	options, or NULL
 *
 * The machine becomes the primary by itself when there is none. Loads the policy if it is one of
 * DST's. If the machine is attached already, only "prefer" and "key" change, and @spec needs no
 * node. dst_volume__stop() ends the role.
 *
 * Return: 0 or a negative errno: -ENODEV if no node answers, -ENXIO if @spec has none, -EREMCHG if
 * @opts->unattended is refused.
 */
int dst_volume__attach(struct dst_handle *handle, const struct dst_volume_spec *spec,
		       const struct dst_volume_attach_opts *opts);

/**
 * dst_volume__promote() - make a standby the primary
 * @handle:	the handle
 * @name:	the volume
 *
 * The primary of a shared volume hands it over, while the devices stay open. Another volume must
 * have no primary. This waits for up to 10 seconds.
 *
 * Return: 0 if this machine is the primary; -EBUSY if another one must be demoted first; or another
 * negative errno.
 */
int dst_volume__promote(struct dst_handle *handle, const char *name);

/** struct dst_volume_demote_opts - options of dst_volume__demote() */
struct dst_volume_demote_opts {
	size_t sz;
	bool force;	/* also without a standby, and if the device is open: its requests fail */
	bool failed;	/* a service has failed here: abstain for a minute, doubling each time */
	char to[65];	/* host name or address of the standby that is to take over; "": any */
	bool reserved[5];
};

/**
 * dst_volume__demote() - make the primary a standby, so that another one takes over
 * @handle:	the handle
 * @name:	the volume
 * @opts:	options, or NULL
 *
 * The machine then abstains until another one has been the primary, or dst_volume__promote().
 * Without force, it takes the volume back if no successor appears within seconds.
 *
 * Return: 0 or a negative errno: -EBUSY if the device is open and the volume is not shared,
 * -ENOLINK if no standby is ready, -EALREADY if this machine is not the primary.
 */
int dst_volume__demote(struct dst_handle *handle, const char *name,
		       const struct dst_volume_demote_opts *opts);

/**
 * dst_volume__set_ticket() - give this machine another ticket for a guest's disk
 * @handle:	the handle
 * @name:	the volume, which is attached here
 * @ticket:	a random number; 0 for none
 *
 * The writes of this machine fail until the record names the ticket.
 *
 * Return: 0 or a negative errno: -EBUSY if the device is open.
 */
int dst_volume__set_ticket(struct dst_handle *handle, const char *name, uint64_t ticket);

/**
 * dst_volume__name_writer() - on the primary of a guest's disk, change who may write to it
 * @handle:	the handle
 * @name:	the volume
 * @naming:	what the machine is to be: an enum dst_naming
 * @ticket:	of that machine. Never name a ticket again that has left the record
 * @host:	its name, for the operator; or NULL
 *
 * Return: 0 if a quorum has stored the change; -EINPROGRESS if that may still happen; -EREMOTE if
 * this machine is not the primary; or another negative errno.
 */
int dst_volume__name_writer(struct dst_handle *handle, const char *name, uint32_t naming,
			    uint64_t ticket, const char *host);

/** struct dst_quiesce_point - a quiesce. Define it with DST_OPTS() */
struct dst_quiesce_point {
	size_t sz;
	uint64_t generation;	/* the snapshots of its copies show this one */
	uint64_t ms;		/* how long writes may wait; after the resume, how long they did */
	uint8_t copies[32];	/* bit n % 8 of byte n / 8: node n has its data */
};

/**
 * dst_volume__quiesce() - hold writes, so that snapshots of the nodes show one point in time
 * @handle:	the handle
 * @name:	the volume
 * @ms:		it ends by itself after 1000 to 60000 milliseconds; 0 for 10000
 * @point:	gets the quiesce; may be NULL
 *
 * Reads go on. Any other change of the superblocks ends the quiesce, such as the loss of a copy.
 *
 * Return: 0 or a negative errno: -EALREADY if it is quiesced, -EAGAIN if a copy in sync or the
 * quorum is missing. No quiesce has begun then.
 */
int dst_volume__quiesce(struct dst_handle *handle, const char *name, uint32_t ms,
			struct dst_quiesce_point *point);

/**
 * dst_volume__resume() - end a quiesce
 * @handle:	the handle
 * @name:	the volume
 * @generation:	from dst_volume__quiesce(); 0 ends any quiesce
 * @point:	gets its generation and time; may be NULL
 *
 * Return: 0 if the quiesce has lasted until now. Otherwise a negative errno: -ESTALE if it has
 * ended before, -EINPROGRESS if writes still wait, because the nodes have not stored its end.
 */
int dst_volume__resume(struct dst_handle *handle, const char *name, uint64_t generation,
		       struct dst_quiesce_point *point);

/**
 * dst_volume__clear() - confirm that a volume has lost writes or extents
 * @handle:	the handle
 * @name:	the volume
 *
 * While dst_volume_info.writes_lost is set, all flushes fail. Stop the users of the volume first:
 * after this call, nothing tells them that their writes are gone. Lost extents become unwritten,
 * and read as zeroes from then on. Wait until dst_volume_info.lost_unplaced is 0, or writes wait.
 *
 * Return: 0, -EALREADY if the volume has lost neither, or another negative errno.
 */
int dst_volume__clear(struct dst_handle *handle, const char *name);

/** struct dst_volume_upgrade_opts - options of dst_volume__upgrade() */
struct dst_volume_upgrade_opts {
	size_t sz;
	bool dry_run;		/* only check that it is possible */
	bool reserved[7];
};

/**
 * dst_volume__upgrade() - give a running volume the newest format that the module knows
 * @handle:	the handle
 * @name:	the volume
 * @opts:	options, or NULL
 *
 * Older releases can't use its disks afterwards, and that can't be undone.
 *
 * Return: 0, also if it has that format already. -EAGAIN if a node is away, -ENOEXEC if the machine
 * of a node or a standby has an older release, or another negative errno.
 */
int dst_volume__upgrade(struct dst_handle *handle, const char *name,
			const struct dst_volume_upgrade_opts *opts);

/** struct dst_plan - what a change of a volume leads to. Define it with DST_OPTS() */
struct dst_plan {
	size_t sz;
	uint64_t to_copy;	/* bytes that DST writes to other nodes, in the background */
	uint64_t size;		/* of the volume, in bytes; 0 if the change does not tell */
	uint64_t copies;	/* that the policy wants then; 0 if the change does not tell */
};

/** struct dst_volume_resize_opts - options of dst_volume__resize() */
struct dst_volume_resize_opts {
	size_t sz;
	uint64_t size;		/* bytes; 0: the largest size that the disks allow now */
	struct dst_plan *plan;	/* gets the result; or NULL */
	bool dry_run;		/* only check the change, and fill in the plan */
	bool shrink;		/* allow a smaller size: the data beyond it is lost */
	bool fit_disks;		/* the caller resizes each disk to fit, also one that is away */
	bool reserved[5];
};

/**
 * dst_volume__resize() - change the size of a running volume
 * @handle:	the handle
 * @name:	the volume
 * @opts:	options, or NULL
 *
 * Return: 0; -ENOSPC if the disks lack room; or another negative errno.
 */
int dst_volume__resize(struct dst_handle *handle, const char *name,
		       const struct dst_volume_resize_opts *opts);

/** struct dst_volume_rebalance_opts - options of dst_volume__rebalance() */
struct dst_volume_rebalance_opts {
	size_t sz;
	struct dst_plan *plan;	/* gets the result; or NULL */
	bool dry_run;		/* only check the change, and fill in the plan */
	bool end;		/* cancel the pass. No node is leaving any more */
	bool reserved[sizeof(size_t) - 2];
};

/**
 * dst_volume__rebalance() - move extents to where the policy wants them, in the background
 * @handle:	the handle
 * @name:	the volume
 * @opts:	options; NULL starts a pass
 *
 * struct dst_volume_info has the progress.
 *
 * Return: 0; -ENOSPC if the nodes lack room; or another negative errno.
 */
int dst_volume__rebalance(struct dst_handle *handle, const char *name,
			  const struct dst_volume_rebalance_opts *opts);

/** enum dst_switch - a change of a setting that is on or off */
enum dst_switch {
	DST_KEEP,
	DST_OFF,
	DST_ON,
};

/** struct dst_volume_settings - what dst_volume__set() changes. Members that are zero stay */
struct dst_volume_settings {
	size_t sz;
	const char *name;
	const char *policy;		/* another one inherits only copies and min_copies */
	struct dst_plan *plan;		/* gets the result; or NULL */
	const char *const *params;	/* "NAME=VALUE" sets a parameter, "NAME" removes it */
	uint32_t nr_params;
	uint32_t io_timeout_ms;		/* 0: the default */
	uint32_t grace_ms;		/* UINT32_MAX: the default */
	uint32_t failover_ms;		/* 0: no failover */
	uint64_t resync_limit;		/* bytes a second for resyncs, moves and scrubs; 0: any */
	uint64_t dirty_limit;		/* the most bytes that a crash leaves dirty; 0: default */
	uint64_t rollback;		/* for dstctl; see struct dst_volume_info */
	bool has_io_timeout;		/* use io_timeout_ms */
	bool has_grace;			/* use grace_ms */
	bool has_failover;		/* use failover_ms */
	bool dry_run;			/* only check the change, and fill in the plan */
	bool has_resync_limit;		/* use resync_limit */
	bool accept_data_loss;		/* also if the data gets fewer copies */
	uint8_t paused;			/* enum dst_switch: resyncs, moves and scrubs wait */
	uint8_t no_wait;		/* enum dst_switch; see struct dst_volume_opts */
	uint8_t data_digest;		/* enum dst_switch; see struct dst_volume_opts */
	bool has_dirty_limit;		/* use dirty_limit */
	uint8_t scan_contents;		/* enum dst_switch; see struct dst_volume_opts */
	bool has_rollback;		/* use rollback */
	uint8_t checksums;		/* enum dst_switch: each block has a checksum */
	bool guest;			/* it becomes a guest's disk, for good */
	bool reserved[2];
};

/**
 * dst_volume__set() - change settings of a running volume
 * @handle:	the handle
 * @name:	the volume
 * @settings:	the changes. A value is a number, as for dst_size__parse()
 *
 * The nodes store all of them. Only the name, the failover time, the checksums, the policy and its
 * parameters need a quorum. The others take effect at once, and dst_handle__warning() says if they
 * are not stored yet. A change of the policy or its parameters starts a pass, as
 * dst_volume__rebalance() does. Loads the new policy if it is one of DST's.
 *
 * Return: 0; -EINPROGRESS if the volume has changed, but too few nodes have stored that yet; or
 * another negative errno if nothing has changed.
 */
int dst_volume__set(struct dst_handle *handle, const char *name,
		    const struct dst_volume_settings *settings);

/** struct dst_volume_scrub_opts - options of dst_volume__scrub() */
struct dst_volume_scrub_opts {
	size_t sz;
	bool repair;	/* overwrite sectors that differ from the majority of the copies */
	bool end;	/* end the scrub that runs */
	bool has_source; /* with repair: one node is right, whatever the others have */
	uint8_t source;	/* its number */
	bool has_wrong;	/* with repair and parity: one node is wrong, and the others are right */
	uint8_t wrong;	/* its number */
	bool accept;	/* end the warning about data that may be wrong */
	bool reserved;
};

/**
 * dst_volume__scrub() - compare the copies of a volume in the background
 * @handle:	the handle
 * @name:	the volume
 * @opts:	options, or NULL
 *
 * struct dst_volume_info has its progress and result. A repair can destroy the last good copy,
 * because a majority can be wrong. So let a person decide on it.
 *
 * Return: 0 or a negative errno.
 */
int dst_volume__scrub(struct dst_handle *handle, const char *name,
		      const struct dst_volume_scrub_opts *opts);

/** struct dst_volume_stop_opts - options of dst_volume__stop() */
struct dst_volume_stop_opts {
	size_t sz;
	bool force;	/* stop it although it is in use: requests under way fail */
	bool reserved[sizeof(size_t) - 1];
};

/**
 * dst_volume__stop() - stop a volume
 * @handle:	the handle
 * @name:	its name
 * @opts:	options, or NULL
 *
 * Return: 0 or a negative errno: -EBUSY if it is in use.
 */
int dst_volume__stop(struct dst_handle *handle, const char *name,
		     const struct dst_volume_stop_opts *opts);

/**
 * dst_volume__for_each() - call a function for each volume
 * @handle:	the handle
 * @name:	only this one; NULL: all
 * @fn:		is called for each
 * @arg:	for @fn
 *
 * Return: 0, what @fn returned, or a negative errno; -ENOENT if @name does not exist.
 */
int dst_volume__for_each(struct dst_handle *handle, const char *name,
			 int (*fn)(const struct dst_volume_info *info, void *arg), void *arg);

/**
 * dst_volume__map() - find out where a sector of a volume is stored
 * @handle:	the handle
 * @name:	the volume
 * @sector:	the sector, of 512 bytes
 * @fn:		is called with the answer
 * @arg:	for @fn
 *
 * Return: what @fn returned, or a negative errno.
 */
int dst_volume__map(struct dst_handle *handle, const char *name, uint64_t sector,
		    int (*fn)(const struct dst_map_info *info, void *arg), void *arg);

/**
 * dst_stats__for_each() - call a function with the counters of each volume and each node
 * @handle:	the handle
 * @volume:	only this volume and its nodes; NULL: all
 * @count_ms:	how long DST goes on counting, in milliseconds; at most 10000000
 * @fn:		is called for each volume, and then for each of its nodes
 * @arg:	for @fn
 *
 * DST counts only on request, because that takes time. So call this twice within @count_ms, and
 * subtract. The counters of a node include the I/O of the resync and of the metadata.
 *
 * Return: 0, what @fn returned, or a negative errno; -ENOENT if @volume does not exist.
 */
int dst_stats__for_each(struct dst_handle *handle, const char *volume, uint32_t count_ms,
			int (*fn)(const struct dst_stats_info *info, void *arg), void *arg);

#include "dst_node.h"

#include "dst_export.h"

#include "dst_events.h"

#include "dst_names.h"

#ifdef __cplusplus
}
#endif

#endif /* DST_DST_H */
