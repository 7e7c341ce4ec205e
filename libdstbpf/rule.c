// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Parses and prints the entries of an allow-list: WHO[=RIGHT][,nat]. WHO is a name, addresses, or
 * both.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "parse.h"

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
	char who[DSTI_RULE_TEXT], *right = who, *from = who, *flag = who;
	bool key = !strncmp(text, "key:", 4);
	int err;

	*rule = (struct dsti_rule){ .right = DST_RIGHT_TAKEOVER };
	if (snprintf(who, sizeof(who), "%s", text) >= (int)sizeof(who))
		return dsti_error(handle, -EINVAL, "can't allow '%s': it is too long", text);
	strsep(&flag, ",");
	rule->nat = flag;
	if (flag && strcmp(flag, "nat"))
		return dsti_error(handle, -EINVAL,
				  "can't allow '%s': only 'nat' may follow a comma", text);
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

/* Returns a rule as text for dsti_parse_rule(). */
const char *dsti_format_rule(const struct dsti_rule *rule, char text[static DSTI_RULE_TEXT])
{
	char address[INET6_ADDRSTRLEN] = "any", length[16] = "";
	uint32_t bits = rule->prefix_len, right = rule->right;
	bool v4 = bits >= MAPPED_BITS && IN6_IS_ADDR_V4MAPPED(&rule->prefix);
	const char *name = rule->name;

	if (bits)
		inet_ntop(v4 ? AF_INET : AF_INET6, &rule->prefix.s6_addr[v4 ? 12 : 0], address,
			  sizeof(address));
	if (bits && bits < 128)
		snprintf(length, sizeof(length), "/%u", v4 ? bits - MAPPED_BITS : bits);
	snprintf(text, DSTI_RULE_TEXT, "%.71s%s%s%s=%.8s%s", name, *name && bits ? "@" : "",
		 *name && !bits ? "" : address, length,
		 rights[right < ARRAY_SIZE(rights) ? right : DST_RIGHT_NONE],
		 rule->nat ? ",nat" : "");
	return text;
}
