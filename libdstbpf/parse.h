/* SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause */
/*
 * The parsers of the library, and their errors. They need neither netlink nor BPF, so dst-serve
 * compiles them, too.
 */
#ifndef DST_PARSE_H
#define DST_PARSE_H

#include <netinet/in.h>
#include <stdint.h>

#include "dst/dst.h"

#define ARRAY_SIZE(a) (sizeof(a) / sizeof((a)[0]))

/**
 * struct dst_handle - a handle of the library
 * @error:	message of the last error
 * @message:	DST_CMD_MESSAGE of the current request
 * @warning:	what the last successful request has warned of, or empty
 * @err:	errno of the last error
 * @advice:	enum dst_advice of the last error
 * @message_advice: the one that came with @message
 * @log:	messages of libbpf about the last policy, or NULL
 * @nl:		netlink socket, NULL until needed
 * @family:	number of the netlink family "dst"
 * @group:	number of its multicast group "events"
 * @seq:	sequence number of the last request
 * @module:	the result of dst_module_version()
 */
struct dst_handle {
	char error[512];
	char message[256];
	char warning[768];
	int err;
	uint32_t advice;
	uint32_t message_advice;
	char *log;
	struct mnl_socket *nl;
	uint16_t family;
	uint32_t group;
	uint32_t seq;
	char module[32];
};

struct dst_addr {
	enum dst_transport transport;
	socklen_t len;
	struct sockaddr_storage ss;
	char export_name[DST_EXPORT_NAME_MAX + 1];
	char key[DST_KEY_NAME_MAX + 1];	/* with TLS: the pre-shared key, or empty */
	char host[65];			/* with TLS: the name in the certificate of the target */
	bool resolve;			/* @ss was looked up by @host */
	char text[320];
};

/**
 * struct dsti_rule - an entry of an allow-list
 * @right:	enum dst_right
 * @prefix_len:	bits of @prefix; 0: any address
 * @prefix:	an IPv6 address; IPv4 is mapped to IPv6
 * @name:	"key:NAME", "cert:NAME", or empty
 * @nat:	the addresses may be translated on the way
 */
struct dsti_rule {
	uint32_t right;
	uint32_t prefix_len;
	struct in6_addr prefix;
	char name[72];
	bool nat;
};

#define DSTI_RULE_TEXT	160

/* error.c: dsti_error() sets the error and returns @err */
__printf(3, 4) int dsti_error(struct dst_handle *handle, int err, const char *format, ...);
const char *dsti_error_text(int err);
void dsti_not_running(struct dst_handle *handle, const char *volume);
int dsti_check_name(struct dst_handle *handle, const char *what, const char *name, size_t max);

/* addr.c */
int dsti_parse_listen(struct dst_handle *handle, const char *text, struct dst_addr **addr);
void dsti_make_text(struct dst_addr *addr);

/* port_owner.c */
#define DSTI_OWNER_TEXT		160
bool dsti_name_owner(const struct sockaddr_storage *addr, char text[static DSTI_OWNER_TEXT]);

/* rule.c */
int dsti_parse_rule(struct dst_handle *handle, const char *text, struct dsti_rule *rule);
const char *dsti_format_rule(const struct dsti_rule *rule, char text[static DSTI_RULE_TEXT]);

#endif /* DST_PARSE_H */
