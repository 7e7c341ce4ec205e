// SPDX-License-Identifier: GPL-2.0
/*
 * The exports of this machine, at both targets: the module and dst-serve.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/disk.h"

struct listing {
	const struct context *ctx;
	json_t *exports;
};

static int append_export(const struct dst_export_info *info, void *arg)
{
	json_t *export = export_fields(info), *sessions = json_array();
	struct listing *listing = arg;
	int err = dst_session__for_each(listing->ctx->dst, info->name, append_session_json,
					sessions);

	json_object_set_new(export, "target", json_string("kernel"));
	json_object_set_new(export, "sessions", sessions);
	json_array_append_new(listing->exports, export);
	/* An export that was removed in the meantime has no sessions. */
	return err == -ENOENT ? 0 : err;
}

/* Appends the exports of the module. Returns 0 or a negative errno. */
static int add_own(const struct context *ctx, const char *name, json_t *exports)
{
	struct listing listing = { ctx, exports };

	return dst_export__for_each(ctx->dst, name, append_export, &listing);
}

/*
 * Returns an array of all exports, or of those with @name. Each has its "target" and "sessions".
 * Returns NULL after an error. With @watch, or if dst-serve has an export, this does not load the
 * module. The exports of the module come first. If it has @name, no dst-serve is asked.
 */
json_t *all_exports(const struct context *ctx, const char *name, bool watch)
{
	json_t *exports = json_array(), *served;
	bool loaded = module_is_loaded(), found;
	int err = loaded ? add_own(ctx, name, exports) : 0;

	served = option(ctx, "module") || (name && loaded && !err) ? NULL : served_exports(name);
	found = json_array_size(served);
	if (!loaded && !watch && !found)
		err = add_own(ctx, name, exports);
	json_array_extend(exports, served);
	json_decref(served);
	if (!err || (found && (err == -ENOENT || err == -EPERM || err == -ENODEV)))
		return exports;
	json_decref(exports);
	return NULL;
}

/*
 * Sets @export to the export of dst-serve that a command means, or to NULL if the module is to get
 * the command. Returns an exit status.
 */
int find_served(const struct context *ctx, const char *name, json_t **export)
{
	json_t *exports = all_exports(ctx, name, true), *first = json_array_get(exports, 0);
	int status = 0;

	*export = NULL;
	if (is_served(first) && json_array_size(exports) > 1 &&
	    json_flag(first, "trusted") == json_flag(json_array_get(exports, 1), "trusted"))
		status = refuse("the dst-serve processes %ju and %ju both have an export %s. %s",
				(uintmax_t)json_number(first, "pid"),
				(uintmax_t)json_number(json_array_get(exports, 1), "pid"), name,
				"Give one of them another name");
	else if (is_served(first))
		*export = json_incref(first);
	json_decref(exports);
	return status;
}

/* Only an address of this machine can be bound. */
static bool is_own_address(const struct sockaddr *addr, size_t len)
{
	int fd = socket(addr->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool own = fd >= 0 && (!bind(fd, addr, (socklen_t)len) || errno != EADDRNOTAVAIL);

	if (fd >= 0)
		close(fd);
	return own;
}

static bool reaches(const struct dst_addr *node, const struct dst_addr *listen)
{
	size_t len, own_len;
	const struct sockaddr *to = dst_addr__sockaddr(node, &len);
	const struct sockaddr *own = dst_addr__sockaddr(listen, &own_len);
	const struct sockaddr_in6 *own6 = (const void *)own;
	const struct sockaddr_in *own4 = (const void *)own;
	bool any = (own->sa_family == AF_INET && !own4->sin_addr.s_addr) ||
		   (own->sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&own6->sin6_addr));

	if (len == own_len && !memcmp(to, own, len))
		return to->sa_family == AF_UNIX || is_own_address(to, len);
	/* The port is at the same place in both families. */
	return any && (to->sa_family == AF_INET || to->sa_family == own->sa_family) &&
	       ((const struct sockaddr_in *)to)->sin_port == own4->sin_port &&
	       is_own_address(to, len);
}

/* dst-serve reports only numeric addresses. An impostor must not make root do DNS lookups. */
static bool is_numeric(const char *uri)
{
	char host[INET6_ADDRSTRLEN] = "";
	struct in6_addr unused;

	if (sscanf(uri, "%*[a-z+]://[%45[^]%]", host) == 1)
		return inet_pton(AF_INET6, host, &unused) == 1;
	if (sscanf(uri, "%*[a-z+]://%45[^:]", host) == 1 && inet_pton(AF_INET, host, &unused) == 1)
		return true;
	return !strncmp(uri, "dst+unix://", 11);
}

static bool serves(const struct context *ctx, const json_t *export, const struct dst_addr *node)
{
	const json_t *uris = json_object_get(export, "listen");
	struct dst_addr *listen;
	bool found = false;
	const char *uri;
	size_t i;

	for (i = 0; !found && i < 8 && (uri = json_string_value(json_array_get(uris, i))); i++) {
		if (!is_numeric(uri) || dst_addr__parse(ctx->dst, uri, DST_ADDR_LISTEN, &listen))
			continue;
		found = reaches(node, listen);
		dst_addr__free(listen);
	}
	return found;
}

bool is_served_here(const struct context *ctx, const char *where)
{
	json_t *exports = NULL, *export;
	struct dst_addr *node;
	bool found = false;
	size_t i;

	if (!served_any() || dst_addr__parse(ctx->dst, where, DST_ADDR_REMOTE, &node))
		return false;
	exports = all_exports(ctx, dst_addr__export(node), true);
	for (i = 0; !found && (export = json_array_get(exports, i)); i++)
		found = is_served(export) && serves(ctx, export, node);
	dst_addr__free(node);
	json_decref(exports);
	return found;
}

/*
 * Refuses a dst-serve on this machine as a data node. To free memory, the kernel writes dirty pages
 * of the volume, but dst-serve needs memory to serve those writes: a deadlock. Returns an exit
 * status.
 */
int check_not_served_here(const struct context *ctx, const char *where)
{
	if (!strstr(where, "://") || option(ctx, "same-machine") || !is_served_here(ctx, where))
		return 0;
	return refuse_with(EDEADLK, "%s is a dst-serve on this machine. %s. %s", where,
			   "When memory is short, writes to it can hang the machine",
			   "Use a local disk, or a file through losetup. --same-machine accepts the risk");
}
