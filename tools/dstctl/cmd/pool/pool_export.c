// SPDX-License-Identifier: GPL-2.0
/*
 * How a pool exports a copy: at its address, with its encryption, and to the holders of one key.
 */
#include <string.h>

#include "cmd/pooled.h"

/* Returns the export of a copy, as an entry of the configuration. */
json_t *export_of_copy(const struct pool *pool, const char *copy, const char *key)
{
	const json_t *addresses = json_object_get(pool->config, "allow");
	json_t *allow = kept(json_array());
	const char *rule;
	size_t i;

	/* Each entry has the form in which the module reports it. */
	for (i = 0; (rule = word_at(addresses, i) ?: i ? NULL : "any=takeover"); i++)
		json_array_extend(allow, WORDS(strncmp(rule, "any", 3) ?
					       textf("key:%s@%s", key, rule) :
					       textf("key:%s%s", key, rule + 3)));
	return kept(json_pack("{s:s, s:s, s:[s], s:O, s:b, s:b}", "name", copy, "device",
			      textf("/dev/%s", pool_lv(pool, copy)), "listen",
			      json_text(pool->config, "listen"), "allow", allow, "tls",
			      json_flag(pool->config, "tls"), "cleartext",
			      json_flag(pool->config, "cleartext")));
}
