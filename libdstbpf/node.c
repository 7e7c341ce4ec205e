// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Nodes of volumes.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/genetlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "netlink_gen.h"

#define EXPORT_PREFIX	"export:"

/*
 * Opens a device and closes it again, because the first open may load a module or take long. In the
 * kernel, the handler of the request would do this. It would block all of generic netlink, which
 * modprobe may need. Errors are ignored here, because the kernel reports them better.
 */
void dsti_touch(const char *path)
{
	struct stat st;
	int fd;

	if (stat(path, &st) || !S_ISBLK(st.st_mode))
		return;
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0)
		close(fd);
}

/* Parses where a node is: the address of an export, export:NAME, or a path. */
int dsti_place(struct dst_handle *handle, const char *where, bool may_be_absent,
	       struct dsti_place *place)
{
	char *path;
	int err;

	memset(place, 0, sizeof(*place));
	if (strstr(where, "://"))
		return dst_addr__parse(handle, where, DST_ADDR_REMOTE, &place->addr);
	if (!strncmp(where, EXPORT_PREFIX, strlen(EXPORT_PREFIX))) {
		err = dsti_check_name(handle, "export", where + strlen(EXPORT_PREFIX),
				      DST_EXPORT_NAME_MAX);
		if (!err)
			strcpy(place->path, where);
		return err;
	}
	/* The kernel needs an absolute path. */
	path = realpath(where, NULL);
	if (!path && errno == ENOENT && may_be_absent && *where == '/')
		path = strdup(where);
	if (!path && errno == ENOENT && *where != '/' && strchr(where, ':'))
		return dsti_error(handle, -ENOENT,
				  "node '%s' is no path. A disk of another machine must be exported there, and is given as dst://HOST/EXPORT",
				  where);
	if (!path)
		return dsti_error(handle, -errno, "node '%s': %m", where);
	if (strlen(path) >= DSTI_PATH_LEN) {
		free(path);
		return dsti_error(handle, -ENAMETOOLONG,
				  "node '%s': the path is longer than %u characters", where,
				  DSTI_PATH_LEN - 1);
	}
	/* Keep an absolute path as it was given, because /dev/disk/by-id/X is stable. */
	strcpy(place->path, *where == '/' && strlen(where) < DSTI_PATH_LEN ? where : path);
	free(path);
	dsti_touch(place->path);
	return 0;
}

/* Adds the place of a node to a request. Returns false if there is no room. */
bool dsti_put_place(struct nlmsghdr *nlh, size_t size, const struct dsti_place *place)
{
	if (!place->addr)
		return mnl_attr_put_strz_check(nlh, size, DST_A_NODE_PATH, place->path) &&
		       mnl_attr_put_u32_check(nlh, size, DST_A_NODE_PROVISIONING,
					      dsti_provisioning(place->path));
	return dsti_put_addr(nlh, size, DST_A_NODE_ADDR, place->addr) &&
	       mnl_attr_put_strz_check(nlh, size, DST_A_NODE_EXPORT, place->addr->export_name);
}

/* Begins a request about a node. Returns NULL and sets @err after an error. */
static struct nlmsghdr *node_request(struct dst_handle *handle, uint8_t cmd, const char *volume,
				     size_t *size, int *err)
{
	struct nlmsghdr *nlh;

	*err = dsti_check_name(handle, "volume", volume, DST_VOLUME_NAME_MAX);
	if (!*err)
		*err = dsti_connect(handle);
	if (*err)
		return NULL;
	nlh = dsti_request(handle, cmd, 0, size);
	if (!nlh)
		*err = -ENOMEM;
	else
		mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, volume);
	return nlh;
}

/* Only a removal has @opts. */
static int change_node(struct dst_handle *handle, uint8_t cmd, const char *volume, uint32_t number,
		       const struct dst_node_remove_opts *opts)
{
	struct nlattr *nest;
	struct nlmsghdr *nlh;
	int err;

	nlh = node_request(handle, cmd, volume, NULL, &err);
	if (!nlh)
		return err;
	nest = mnl_attr_nest_start(nlh, DST_A_VOLUME_NODE);
	mnl_attr_put_u32(nlh, DST_A_NODE_INDEX, number);
	mnl_attr_nest_end(nlh, nest);
	if (opts && opts->accept_data_loss)
		mnl_attr_put(nlh, DST_A_VOLUME_ACCEPT_DATA_LOSS, 0, NULL);
	if (opts && opts->dry_run)
		mnl_attr_put(nlh, DST_A_VOLUME_DRY_RUN, 0, NULL);
	return dsti_call_plan(handle, nlh, opts ? opts->plan : NULL);
}

int dst_node__suspend(struct dst_handle *handle, const char *volume, uint32_t number)
{
	return change_node(handle, DST_CMD_NODE_SUSPEND, volume, number, NULL);
}

int dst_node__resume(struct dst_handle *handle, const char *volume, uint32_t number)
{
	return change_node(handle, DST_CMD_NODE_RESUME, volume, number, NULL);
}

int dst_node__resolve(struct dst_handle *handle, const char *volume, uint32_t number)
{
	return change_node(handle, DST_CMD_NODE_RESOLVE, volume, number, NULL);
}

struct place_flags {
	uint32_t weight;
	uint32_t zone;
	bool witness;
	bool overwrite;
	bool same_disk;
	bool dry_run;
	bool accept_data_loss;
};

/* Sends a request with the place of a node. @number is NULL for a new node. */
static int change_place(struct dst_handle *handle, uint8_t cmd, const char *volume,
			const uint32_t *number, const char *where,
			const struct place_flags *opts, struct dsti_answer *answer)
{
	struct dsti_place place;
	struct nlattr *nest;
	struct nlmsghdr *nlh;
	size_t size;
	int err;

	err = dsti_place(handle, where, false, &place);
	if (err)
		return err;
	nlh = node_request(handle, cmd, volume, &size, &err);
	if (nlh) {
		nest = mnl_attr_nest_start(nlh, DST_A_VOLUME_NODE);
		if (number)
			mnl_attr_put_u32(nlh, DST_A_NODE_INDEX, *number);
		/* This always fits: the buffer has room for 256 nodes. */
		dsti_put_place(nlh, size, &place);
		if (opts->weight)
			mnl_attr_put_u32(nlh, DST_A_NODE_WEIGHT, opts->weight);
		if (opts->zone)
			mnl_attr_put_u32(nlh, DST_A_NODE_ZONE, opts->zone);
		if (opts->witness)
			mnl_attr_put(nlh, DST_A_NODE_WITNESS, 0, NULL);
		mnl_attr_nest_end(nlh, nest);
		if (opts->overwrite)
			mnl_attr_put(nlh, DST_A_VOLUME_OVERWRITE, 0, NULL);
		if (opts->same_disk)
			mnl_attr_put(nlh, DST_A_VOLUME_SAME_DISK, 0, NULL);
		if (opts->accept_data_loss)
			mnl_attr_put(nlh, DST_A_VOLUME_ACCEPT_DATA_LOSS, 0, NULL);
		if (opts->dry_run)
			mnl_attr_put(nlh, DST_A_VOLUME_DRY_RUN, 0, NULL);
		err = dsti_call(handle, nlh, answer);
	}
	dst_addr__free(place.addr);
	return err;
}

int dst_node__replace(struct dst_handle *handle, const char *volume, uint32_t number,
		      const char *where, const struct dst_node_replace_opts *opts)
{
	struct dst_node_replace_opts known;
	struct dsti_answer answer = { 0 };
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_node_replace_opts));

	if (!err)
		err = change_place(handle, DST_CMD_NODE_REPLACE, volume, &number, where,
				   &(struct place_flags){ .overwrite = known.overwrite,
							  .same_disk = known.same_disk,
							  .accept_data_loss =
								known.accept_data_loss,
							  .dry_run = known.dry_run }, &answer);
	if (!err)
		dsti_take_plan(&answer, known.plan);
	free(answer.buf);
	return err;
}

static uint32_t added_index(const struct dsti_answer *answer)
{
	const struct nlattr *tb[DST_A_VOLUME_MAX + 1], *node[DST_A_NODE_MAX + 1];

	dsti_parse(tb, DST_A_VOLUME_MAX, (void *)answer->buf);
	if (!tb[DST_A_VOLUME_NODE])
		return 0;
	dsti_parse_nest(node, DST_A_NODE_MAX, tb[DST_A_VOLUME_NODE]);
	return dsti_u32(node[DST_A_NODE_INDEX]);
}

int dst_node__add(struct dst_handle *handle, const char *volume, const char *where,
		  const struct dst_node_add_opts *opts, uint32_t *number)
{
	struct dst_node_add_opts known;
	struct dsti_answer answer = { 0 };
	int err;

	err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_node_add_opts));
	if (!err)
		err = change_place(handle, DST_CMD_NODE_ADD, volume, NULL, where,
				   &(struct place_flags){ .weight = known.weight,
							  .zone = known.zone,
							  .witness = known.witness,
							  .overwrite = known.overwrite,
							  .dry_run = known.dry_run }, &answer);
	if (!err)
		dsti_take_plan(&answer, known.plan);
	if (!err && number)
		*number = answer.len ? added_index(&answer) : 0;
	free(answer.buf);
	return err;
}

int dst_node__set(struct dst_handle *handle, const char *volume, uint32_t number,
		  const struct dst_node_settings *settings)
{
	struct dst_node_settings known;
	int err = dsti_opts(handle, settings, &known, DSTI_KNOWN(dst_node_settings));
	struct nlmsghdr *nlh;
	struct nlattr *nest;

	nlh = err ? NULL : node_request(handle, DST_CMD_NODE_SET, volume, NULL, &err);
	if (!nlh)
		return err;
	nest = mnl_attr_nest_start(nlh, DST_A_VOLUME_NODE);
	mnl_attr_put_u32(nlh, DST_A_NODE_INDEX, number);
	if (known.weight)
		mnl_attr_put_u32(nlh, DST_A_NODE_WEIGHT, known.weight);
	if (known.has_zone)
		mnl_attr_put_u32(nlh, DST_A_NODE_ZONE, known.zone);
	mnl_attr_nest_end(nlh, nest);
	if (known.dry_run)
		mnl_attr_put(nlh, DST_A_VOLUME_DRY_RUN, 0, NULL);
	return dsti_call_plan(handle, nlh, known.plan);
}

int dst_node__remove(struct dst_handle *handle, const char *volume, uint32_t number,
		     const struct dst_node_remove_opts *opts)
{
	struct dst_node_remove_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_node_remove_opts));

	return err ? err : change_node(handle, DST_CMD_NODE_REMOVE, volume, number, &known);
}

struct node_call {
	int (*fn)(const struct dst_node_info *info, void *arg);
	void *arg;
};

static int visit_node(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct nlattr *volume[DST_A_VOLUME_MAX + 1], *tb[DST_A_NODE_MAX + 1];
	const struct node_call *call = arg;
	struct dst_node_info info;

	dsti_parse(volume, DST_A_VOLUME_MAX, nlh);
	if (!volume[DST_A_VOLUME_NODE])
		return 0;
	dsti_decode_node(pool, dsti_nest_attrs(volume[DST_A_VOLUME_NODE]), &info);
	dsti_parse_nest(tb, DST_A_NODE_MAX, volume[DST_A_VOLUME_NODE]);
	info.local = tb[DST_A_NODE_PATH];
	if (tb[DST_A_NODE_ADDR])
		info.where = dsti_export_text(pool, tb[DST_A_NODE_ADDR],
					      dsti_str(tb[DST_A_NODE_EXPORT]));
	else
		info.where = dsti_str(tb[DST_A_NODE_PATH]);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_node__for_each(struct dst_handle *handle, const char *volume,
		       int (*fn)(const struct dst_node_info *info, void *arg), void *arg)
{
	int err = volume ? dsti_check_name(handle, "volume", volume, DST_VOLUME_NAME_MAX) : 0;
	struct node_call call = { fn, arg };

	if (err)
		return err;
	err = dsti_get(handle, DST_CMD_NODE_GET, true, DST_A_VOLUME_NAME, volume, visit_node,
		       &call);
	if (err == -ENOENT && volume)
		dsti_not_running(handle, volume);
	return err;
}
