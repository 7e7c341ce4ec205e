// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Addresses and entries of allow-lists as netlink attributes.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"

/* Adds an address to a request. Returns false if there is no room. */
bool dsti_put_addr(struct nlmsghdr *nlh, size_t size, uint16_t type, const struct dst_addr *addr)
{
	struct nlattr *nest = mnl_attr_nest_start_check(nlh, size, type);

	if (!nest || !mnl_attr_put_u32_check(nlh, size, DST_A_ADDR_TRANSPORT, addr->transport) ||
	    !mnl_attr_put_strz_check(nlh, size, DST_A_ADDR_KEY, addr->key) ||
	    !mnl_attr_put_strz_check(nlh, size, DST_A_ADDR_HOST, addr->host) ||
	    (addr->resolve && !mnl_attr_put_check(nlh, size, DST_A_ADDR_RESOLVE, 0, NULL)) ||
	    !mnl_attr_put_check(nlh, size, DST_A_ADDR_SOCKADDR, addr->len, &addr->ss))
		return false;
	mnl_attr_nest_end(nlh, nest);
	return true;
}

/* Reads an address from an answer. */
static int get_addr(struct dst_handle *handle, const struct nlattr *nest, const char *export_name,
		    struct dst_addr **addr)
{
	const struct nlattr *tb[DST_A_ADDR_MAX + 1], *sa;
	struct sockaddr_storage ss = { 0 };
	uint32_t transport;
	size_t len;
	int err;

	dsti_parse_nest(tb, DST_A_ADDR_MAX, nest);
	transport = dsti_u32(tb[DST_A_ADDR_TRANSPORT]);
	if (transport > DST_TRANSPORT_MPTCP)
		return dsti_error(handle, -EAFNOSUPPORT, "unknown transport %u", transport);
	sa = tb[DST_A_ADDR_SOCKADDR];
	len = sa ? mnl_attr_get_payload_len(sa) : 0;
	if (len > sizeof(ss))
		len = sizeof(ss);
	if (sa)
		memcpy(&ss, mnl_attr_get_payload(sa), len);
	err = dst_addr__from_sockaddr(handle, (struct sockaddr *)&ss, len, export_name, addr);
	if (err || !*addr)
		return err;
	(*addr)->transport = transport;
	snprintf((*addr)->key, sizeof((*addr)->key), "%s", dsti_str(tb[DST_A_ADDR_KEY]));
	snprintf((*addr)->host, sizeof((*addr)->host), "%s", dsti_str(tb[DST_A_ADDR_HOST]));
	(*addr)->resolve = tb[DST_A_ADDR_RESOLVE];
	dsti_make_text(*addr);
	return 0;
}

/* Returns an address of an answer as text, with @export_name if that is not NULL. */
const char *dsti_export_text(struct dsti_pool *pool, const struct nlattr *nest,
			     const char *export_name)
{
	struct dst_addr *addr = NULL;
	int err = get_addr(pool->handle, nest, export_name, &addr);
	const char *text = addr ? dsti_pool_strdup(pool, addr->text) : "";

	if (err)
		pool->err = err;
	dst_addr__free(addr);
	return text;
}

const char *dsti_addr_text(struct dsti_pool *pool, const struct nlattr *nest)
{
	return dsti_export_text(pool, nest, NULL);
}

void dsti_put_rule(struct nlmsghdr *nlh, const struct dsti_rule *rule)
{
	struct nlattr *nest = mnl_attr_nest_start(nlh, DST_A_EXPORT_ALLOW);

	mnl_attr_put_u32(nlh, DST_A_RULE_RIGHT, rule->right);
	mnl_attr_put(nlh, DST_A_RULE_PREFIX, sizeof(rule->prefix), &rule->prefix);
	mnl_attr_put_u32(nlh, DST_A_RULE_PREFIX_LEN, rule->prefix_len);
	mnl_attr_put_strz(nlh, DST_A_RULE_NAME, rule->name);
	if (rule->nat)
		mnl_attr_put(nlh, DST_A_RULE_NAT, 0, NULL);
	mnl_attr_nest_end(nlh, nest);
}

/* Returns a rule of an answer as text. */
const char *dsti_rule_text(struct dsti_pool *pool, const struct nlattr *nest)
{
	const struct nlattr *tb[DST_A_RULE_MAX + 1];
	char text[DSTI_RULE_TEXT];
	struct dsti_rule rule;

	dsti_parse_nest(tb, DST_A_RULE_MAX, nest);
	/* The prefix has 16 bytes, like a uuid. */
	dsti_uuid(tb[DST_A_RULE_PREFIX], rule.prefix.s6_addr);
	rule.prefix_len = dsti_u32(tb[DST_A_RULE_PREFIX_LEN]);
	rule.nat = tb[DST_A_RULE_NAT];
	rule.right = dsti_u32(tb[DST_A_RULE_RIGHT]);
	snprintf(rule.name, sizeof(rule.name), "%s", dsti_str(tb[DST_A_RULE_NAME]));
	return dsti_pool_strdup(pool, dsti_format_rule(&rule, text));
}
