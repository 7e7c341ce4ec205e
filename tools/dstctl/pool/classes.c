// SPDX-License-Identifier: GPL-2.0
/*
 * Chooses among the pools of one machine. This needs only pool_json(), so it also works for other
 * machines. A volume without a class goes to the pools that have the class of the first pool.
 */
#include <string.h>

#include "pool/pool.h"

#define MAX_CLASS	16

/* Sets @class to the option --class: "" for 'none', and NULL if it is missing. */
bool option_class(const struct context *ctx, const char **class)
{
	const char *text = option(ctx, "class");

	*class = text && !strcmp(text, "none") ? "" : text;
	if (!text || (*text && *text != '-' && strlen(text) <= MAX_CLASS &&
		      !text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-")]))
		return true;
	usage_error(ctx, "--class: '%s' is not a name such as nvme or hdd. %s", text,
		    "Use up to 16 small letters, digits and '-'");
	return false;
}

/* Returns the class for volumes without one. It outlasts the removal of the first pool. */
const char *default_class(const json_t *first)
{
	const char *key = json_object_get(first, "default_class") ? "default_class" : "class";

	return json_text(first, key);
}

/* Returns the class in the tags of a copy or a snapshot, or "". */
const char *class_of(const json_t *lv)
{
	return json_is(lv, CLASS_TAG, "none") ? "" : json_text(lv, CLASS_TAG);
}

bool is_of_class(const json_t *pool, const char *class)
{
	return *class ? json_is(pool, "class", class) : pool && !json_flag(pool, "by_class_only");
}

/* Returns the pool of a class with the most room, or NULL. A witness can do with any class. */
const json_t *best_pool(const json_t *pools, const char *class, bool witness)
{
	const json_t *best = NULL, *pool;
	size_t i;

	json_array_foreach(pools, i, pool)
		if ((witness || is_of_class(pool, class)) &&
		    (!best || (*json_text(best, "fault") && !*json_text(pool, "fault")) ||
		     (!*json_text(pool, "fault") &&
		      json_number(pool, "free") > json_number(best, "free"))))
			best = pool;
	return best;
}

/* Returns a text such as "the class hdd". */
const char *class_text(const char *class)
{
	return *class ? textf("the class %s", class) : "its default class";
}
