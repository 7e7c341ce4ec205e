// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Parses and prints the entries of an allow-list: WHO[=RIGHT]. WHO is a name, addresses, or both.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "internal.h"

#define MAPPED_BITS	96U	/* before an IPv4 address that is mapped to IPv6 */

static const char *const rights[] = {
	[DST_RIGHT_NONE] = "none", [DST_RIGHT_READ] = "read", [DST_RIGHT_WRITE] = "write",
	[DST_RIGHT_TAKEOVER] = "takeover",
};

/* Parses ADDRESS[/LENGTH] in place. */
static bool parse_prefix(char *text, struct dsti_rule *rule)
{
	const char *address = strsep(&text, "/");
	unsigned long skip = 0, length;

	if (inet_pton(AF_INET, address, &rule->prefix.s6_addr[12]) == 1) {
		rule->prefix.s6_addr16[5] = 0xffff;
		skip = MAPPED_BITS;
	} else if (inet_pton(AF_INET6, address, &rule->prefix) != 1) {
		return false;
	}
	if (text && (!*text || text[strspn(text, "0123456789")]))
		return false;
	length = text ? strtoul(text, NULL, 10) : 128 - skip;
	rule->prefix_len = (uint32_t)(skip + length);
	return length <= 128 - skip;
}

int dsti_parse_rule(struct dst_handle *handle, const char *text, struct dsti_rule *rule)
{
	char who[DSTI_RULE_TEXT], *right = who, *from = who;
	bool key = !strncmp(text, "key:", 4);
	int err;

	*rule = (struct dsti_rule){ .right = DST_RIGHT_TAKEOVER };
	if (snprintf(who, sizeof(who), "%s", text) >= (int)sizeof(who))
		return dsti_error(handle, -EINVAL, "can't allow '%s': it is too long", text);
	strsep(&right, "=");
	while (right && rule->right && strcmp(right, rights[rule->right]))
		rule->right--;
	if (!rule->right)
		return dsti_error(handle, -EINVAL,
				  "can't allow '%s': the right must be read, write or takeover",
				  text);
	if (key || !strncmp(who, "cert:", 5)) {
		strsep(&from, "@");
		snprintf(rule->name, sizeof(rule->name), "%.71s", who);
		err = key ? dsti_check_name(handle, "key", who + 4, DST_KEY_NAME_MAX) :
			    dsti_check_name(handle, "certificate", who + 5, 64);
		if (err || !from)
			return err;
	}
	if (!strcmp(from, "any") || parse_prefix(from, rule))
		return 0;
	return dsti_error(handle, -EINVAL,
			  "can't allow '%s': give an IP address, ADDRESS/LENGTH, key:NAME, cert:NAME or any",
			  text);
}

void dsti_put_rule(struct nlmsghdr *nlh, const struct dsti_rule *rule)
{
	struct nlattr *nest = mnl_attr_nest_start(nlh, DST_A_EXPORT_ALLOW);

	mnl_attr_put_u32(nlh, DST_A_RULE_RIGHT, rule->right);
	mnl_attr_put(nlh, DST_A_RULE_PREFIX, sizeof(rule->prefix), &rule->prefix);
	mnl_attr_put_u32(nlh, DST_A_RULE_PREFIX_LEN, rule->prefix_len);
	mnl_attr_put_strz(nlh, DST_A_RULE_NAME, rule->name);
	mnl_attr_nest_end(nlh, nest);
}

/* Returns a rule of an answer as text for dsti_parse_rule(). */
const char *dsti_rule_text(struct dsti_pool *pool, const struct nlattr *nest)
{
	char address[INET6_ADDRSTRLEN] = "any", length[16] = "", text[DSTI_RULE_TEXT];
	const struct nlattr *tb[DST_A_RULE_MAX + 1];
	struct in6_addr prefix;
	uint32_t bits, right;
	const char *name;
	bool v4;

	dsti_parse_nest(tb, DST_A_RULE_MAX, nest);
	/* It has 16 bytes, like a uuid. */
	dsti_uuid(tb[DST_A_RULE_PREFIX], prefix.s6_addr);
	bits = dsti_u32(tb[DST_A_RULE_PREFIX_LEN]);
	right = dsti_u32(tb[DST_A_RULE_RIGHT]);
	name = dsti_str(tb[DST_A_RULE_NAME]);
	v4 = bits >= MAPPED_BITS && IN6_IS_ADDR_V4MAPPED(&prefix);
	if (bits)
		inet_ntop(v4 ? AF_INET : AF_INET6, &prefix.s6_addr[v4 ? 12 : 0], address,
			  sizeof(address));
	if (bits && bits < 128)
		snprintf(length, sizeof(length), "/%u", v4 ? bits - MAPPED_BITS : bits);
	snprintf(text, DSTI_RULE_TEXT, "%.71s%s%s%s=%.8s", name, *name && bits ? "@" : "",
		 *name && !bits ? "" : address, length,
		 rights[right < ARRAY_SIZE(rights) ? right : DST_RIGHT_NONE]);
	return dsti_pool_strdup(pool, text);
}
