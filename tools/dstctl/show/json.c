// SPDX-License-Identifier: GPL-2.0
/*
 * Converts what the library reports to JSON. json_gen.c makes a key for each member. This file
 * changes the few that have a better form.
 */
#include <errno.h>

#include "show/json_gen.h"

json_t *policy_json(const struct dst_policy_info *info)
{
	json_t *json = policy_fields(info), *callbacks = json_array();
	unsigned int i;

	for (i = 0; dst_policy__callback_name(i); i++)
		if (info->callbacks & 1U << i)
			json_array_append_new(callbacks, json_string(dst_policy__callback_name(i)));
	json_object_set_new(json, "callbacks", callbacks);
	return json;
}

json_t *volume_json(const struct dst_volume_info *info)
{
	json_t *json = volume_fields(info), *params = json_object();
	uint32_t i;

	for (i = 0; i < info->nr_params; i++)
		json_object_set_new(params, info->params[i]->name,
				    number_json(info->params[i]->value));
	json_object_set_new(json, "params", params);
	json_object_set_new(json, "device", json_sprintf("/dev/dst/%s", info->name));
	return json;
}

int append_node_json(const struct dst_node_info *info, void *arg)
{
	return json_array_append_new(arg, node_fields(info)) ? -ENOMEM : 0;
}

int append_session_json(const struct dst_session_info *info, void *arg)
{
	json_t *json = session_fields(info);

	/* The id has 64 bits, and many JSON parsers would round such a number. */
	json_object_set_new(json, "id", json_sprintf("%016jx", (uintmax_t)info->id));
	return json_array_append_new(arg, json) ? -ENOMEM : 0;
}
