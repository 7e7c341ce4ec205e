/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/* The part of libdstbpf that changes the nodes of a volume. Include dst.h, and not this file. */
#ifndef DST_DST_NODE_H
#define DST_DST_NODE_H

/* Nodes */

/**
 * dst_node__for_each() - call a function for each node of a volume, in order
 * @handle:	the handle
 * @volume:	the volume, or NULL for all
 * @fn:		is called for each
 * @arg:	for @fn
 *
 * Return: 0, what @fn returned, or a negative errno; -ENOENT if @volume does not exist.
 */
int dst_node__for_each(struct dst_handle *handle, const char *volume,
		       int (*fn)(const struct dst_node_info *info, void *arg), void *arg);

/**
 * dst_node__suspend() - stop using a node for a while
 * @handle:	the handle
 * @volume:	the volume
 * @number:	of the node
 *
 * When it is resumed, DST copies to it what it missed.
 *
 * Return: 0 or a negative errno.
 */
int dst_node__suspend(struct dst_handle *handle, const char *volume, uint32_t number);

/**
 * dst_node__resume() - use a node again that was suspended or has failed
 * @handle:	the handle
 * @volume:	the volume
 * @number:	of the node
 *
 * Return: 0 or a negative errno.
 */
int dst_node__resume(struct dst_handle *handle, const char *volume, uint32_t number);

/** struct dst_node_replace_opts - options of dst_node__replace() */
struct dst_node_replace_opts {
	size_t sz;
	struct dst_plan *plan; /* gets the result; or NULL */
	bool dry_run;	/* only check the change, and fill in the plan */
	bool overwrite;	/* use a disk that is not blank: all data on it is lost */
	bool same_disk;	/* accept only the node's own disk, under another name or address */
	bool accept_data_loss; /* also if the old disk may have data that no other node has */
	bool reserved[sizeof(size_t) - 4];
};

/**
 * dst_node__replace() - use another disk in place of a node
 * @handle:	the handle
 * @volume:	the volume
 * @number:	of the node
 * @where:	the new disk, as for dst_volume_spec__add_node()
 * @opts:	options, or NULL
 *
 * DST copies the node's data to the new disk. If the node is in service and in sync, the new disk
 * joins after it, and DST removes the old one when the new one is complete. If the node is away,
 * and @where is its own disk under another name or address, it gets only what it missed.
 *
 * Return: 0 or a negative errno. After an error the volume has its old node: DST uses it again if
 * it was in use, otherwise it is suspended. With @opts->same_disk, -EMEDIUMTYPE means another disk,
 * and -EALREADY that the node is in service or has that address. If a witness can't leave after its
 * successor has joined, the volume keeps both, and the error message says so.
 */
int dst_node__replace(struct dst_handle *handle, const char *volume, uint32_t number,
		      const char *where, const struct dst_node_replace_opts *opts);

/** struct dst_node_add_opts - options of dst_node__add() */
struct dst_node_add_opts {
	size_t sz;
	struct dst_plan *plan; /* gets the result; or NULL */
	uint32_t weight; /* 0: the default, 100 */
	uint32_t zone;	/* 0: none */
	bool overwrite;	/* use a disk that is not blank: all data on it is lost */
	bool witness;	/* votes, stores no data */
	bool dry_run;	/* only check the change, and fill in the plan */
	bool reserved[sizeof(size_t) - 3];
};

/**
 * dst_node__add() - add a node to a volume that runs
 * @handle:	the handle
 * @volume:	the volume
 * @where:	the new disk, as for dst_volume_spec__add_node()
 * @opts:	options, or NULL
 * @number:	gets the number of the new node; or NULL
 *
 * The policy decides which data the new node gets. The size of the volume does not change.
 *
 * The other nodes keep their numbers.
 *
 * Return: 0 or a negative errno. After an error the volume and the disk are unchanged.
 */
int dst_node__add(struct dst_handle *handle, const char *volume, const char *where,
		  const struct dst_node_add_opts *opts, uint32_t *number);

/** struct dst_node_settings - the changes for dst_node__set() */
struct dst_node_settings {
	size_t sz;
	struct dst_plan *plan; /* gets the result; or NULL */
	uint32_t weight; /* 0: it stays */
	uint32_t zone;	/* 0: none */
	bool has_zone;	/* without this, the zone stays */
	bool dry_run;	/* only check the change, and fill in the plan */
	bool reserved[sizeof(size_t) - 2];
};

/**
 * dst_node__set() - change the zone or the weight of a node, and move data accordingly
 * @handle:	the handle
 * @volume:	the volume
 * @number:	of a node with data
 * @settings:	the changes
 *
 * Return: 0 or a negative errno. Only after -EIO has the node changed.
 */
int dst_node__set(struct dst_handle *handle, const char *volume, uint32_t number,
		  const struct dst_node_settings *settings);

/** struct dst_node_remove_opts - options of dst_node__remove() */
struct dst_node_remove_opts {
	size_t sz;
	struct dst_plan *plan; /* gets the result; or NULL */
	bool dry_run;	/* only check the change, and fill in the plan */
	bool accept_data_loss; /* also if the node may have data that no other node has */
	bool reserved[sizeof(size_t) - 2];
};

/**
 * dst_node__remove() - remove a node from a volume that runs
 * @handle:	the handle
 * @volume:	the volume
 * @number:	of the node
 * @opts:	options, or NULL
 *
 * If its extents must move first, the node is only marked as leaving, and DST removes it when it is
 * empty. The node keeps its data. If it can be reached, its superblock is removed.
 *
 * Return: 0 or a negative errno. After an error the volume still has the node: DST uses it again if
 * it was in use, otherwise it is suspended.
 */
int dst_node__remove(struct dst_handle *handle, const char *volume, uint32_t number,
		     const struct dst_node_remove_opts *opts);

/**
 * dst_node__resolve() - after a split brain, overwrite a node with the data of the volume
 * @handle:	the handle
 * @volume:	the volume
 * @number:	of the node
 *
 * Return: 0 or a negative errno.
 */
int dst_node__resolve(struct dst_handle *handle, const char *volume, uint32_t number);

#endif /* DST_DST_NODE_H */
