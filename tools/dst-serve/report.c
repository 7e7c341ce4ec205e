// SPDX-License-Identifier: GPL-2.0
/*
 * Describes the exports as "dstctl export show --json" does.
 */
#include <unistd.h>

#include "common/text.h"
#include "parse.h"
#include "serve.h"

/* Of each enum dst_encryption. */
static const char *const encryption_names[] = {
	"unknown", "local", "on", "tls", "off", "no-key", "old-peer", "unavailable", "mptcp",
};

static json_t *session_json(const struct session *sess)
{
	const struct dstb_grant *grant = &sess->grant;
	char id[17], client[37], *at = client;
	struct dstb_release_text release;
	size_t i;

	snprintf(id, sizeof(id), "%016jx", (uintmax_t)grant->id);
	for (i = 0; i < sizeof(grant->ident.client); i++)
		at += sprintf(at, i >= 4 && i <= 10 && i % 2 == 0 ? "-%02x" : "%02x",
			      grant->ident.client[i]);
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:i, s:i, s:s, s:s, s:s, s:s}",
			 "export", grant->arbiter->config.name, "id", id, "client", client,
			 "volume", grant->volume, "role", dstb_role_name(grant->held.role),
			 "connections", (int)list_count_nodes(&sess->conns),
			 "in_flight", (int)session_running(sess),
			 "peer", sess->address, "peer_name", grant->peer.name,
			 "release", dstb_release_text(grant->release, &release),
			 "encryption", encryption_names[dstb_peer_encryption(&grant->peer)]);
}

static json_t *allow_json(const struct dstb_access *access)
{
	json_t *allow = json_array();
	char text[DSTI_RULE_TEXT];
	u32 i;

	for (i = 0; i < access->nr_rules; i++) {
		const struct dstb_rule *from = &access->rules[i];
		struct dsti_rule rule = {
			from->right, from->prefix_len, from->prefix, "", from->nat,
		};

		strscpy(rule.name, from->name, sizeof(rule.name));
		json_array_append_new(allow, json_string(dsti_format_rule(&rule, text)));
	}
	return allow;
}

static json_t *settings_json(const struct export *exp)
{
	const struct dstb_export_config *config = &exp->arb.config;
	json_t *listen = json_array();
	u32 i;

	for (i = 0; i < exp->spec.config.nr_listen; i++)
		json_array_append_new(listen, clean_string(exp->spec.listen[i], ""));
	return json_pack("{s:s, s:o, s:o, s:o, s:b, s:b, s:i, s:b, s:b, s:o}",
			 "name", config->name,
			 "device", clean_string(exp->spec.store.path, ""),
			 "nbd", clean_string(exp->spec.store.nbd, ""), "listen", listen,
			 "read_only", config->read_only, "shared", config->shared,
			 "max_sessions", config->max_sessions, "tls", config->access.tls,
			 "cleartext", config->access.clear, "allow", allow_json(&config->access));
}

static json_t *state_json(const struct export *exp)
{
	json_t *sessions = json_array();
	const struct listener *listener;
	u64 rejected = exp->rejected;
	const struct session *sess;
	u32 silence = dstb_arbiter_silence(&exp->arb), i;

	for (i = 0; i < exp->spec.config.nr_listen; i++) {
		listener = listener_find(&exp->spec.config.listen[i]);
		rejected += listener ? listener->rejected : 0;
	}
	for_each_session(sess, exp)
		json_array_append_new(sessions, session_json(sess));
	return json_pack("{s:s,s:I,s:b,s:i,s:o,s:b,s:I,s:i,s:I,s:I,s:s,s:I,s:I,s:s,s:i,s:o}",
			 "provisioning", "unknown",
			 "silence_ms", (json_int_t)(silence == DST_WIRE_RELEASED ? 0 : silence),
			 "released", silence == DST_WIRE_RELEASED, "pid", getpid(),
			 "error", clean_string(export_error(exp), ""),
			 "suspended", exp->goal != GOAL_SERVE,
			 "size", (json_int_t)(exp->arb.limits.size << 9),
			 "block_size", exp->arb.limits.block_size, "rejected", (json_int_t)rejected,
			 "denied", (json_int_t)exp->arb.denied, "last_denied", exp->arb.last_denied,
			 "lost_caches", (json_int_t)exp->losses, "errors", (json_int_t)exp->errors,
			 "last_error", exp->last_error ?: "",
			 "nr_sessions", (int)json_array_size(sessions), "sessions", sessions);
}

static json_t *export_json(const struct export *exp)
{
	json_t *json = settings_json(exp);

	json_object_update_new(json, state_json(exp));
	return json;
}

json_t *exports_json(void)
{
	json_t *all = json_array();
	const struct export *exp;

	list_for_each_entry(exp, &exports, list)
		if (exp->goal != GOAL_DROP)
			json_array_append_new(all, export_json(exp));
	return all;
}
