// SPDX-License-Identifier: GPL-2.0
/*
 * The names of machines, as people type and read them.
 */
#include <string.h>
#include <sys/utsname.h>

#include "remote/remote.h"

/* Returns the names in an option such as --on alpha,beta. */
json_t *machines_in(const struct context *ctx, const char *option_name)
{
	return split(option(ctx, option_name), ", ");
}

static const char *hinted_name(const json_t *file, const char *where)
{
	char address[MESSAGE_SIZE], listen[MESSAGE_SIZE];
	const char *host = host_text(where, address), *id;
	json_t *hint;

	json_object_foreach(json_object_get(file, "machines"), id, hint)
		if (!strcmp(host, host_text(json_text(hint, "listen"), listen)))
			return json_text(hint, is_ip_address(json_text(hint, "name")) ? "host" :
											 "name");
	return NULL;
}

/*
 * Gives "machine_name" to each node of a volume whose machine has a hint in @file, unless it has
 * one. The monitor calls this in a loop, so it keeps no memory.
 */
void name_machines(json_t *volume, const json_t *file)
{
	const char *where, *name;
	struct utsname host;
	json_t *node;
	size_t i;

	uname(&host);
	for_each_node(volume, i, node) {
		where = json_text(node, "where");
		if (json_object_get(node, "machine_name") ||
		    !is_pool_address(where, json_text(volume, "uuid")))
			continue;
		name = strstr(where, "://") ? hinted_name(file, where) : host.nodename;
		if (name)
			json_object_set_new(node, "machine_name", text_json(name));
	}
}
