// SPDX-License-Identifier: GPL-2.0
/*
 * The requests for keys that "dstctl pool serve" takes. They run in the agent itself, so that no
 * secret is on a command line.
 *
 * {"key": NAME} loads the key. Its output has the "checksums" of the secrets. It may also have:
 * - "set": the new secrets. A checksum stands for a secret that stays, if this machine has it.
 * - "read": the output gets the "secrets".
 * - "users": the output gets the "copies" with this key, the "peers" with which this machine uses
 *   it, and those of them that are "connected".
 */
#include <stdlib.h>
#include <string.h>

#include "remote/remote.h"

struct search {
	const char *key;
	json_t *peers;
	json_t *connected;
};

static void add_host(json_t *hosts, const char *uri)
{
	if (strstr(uri, "://"))
		json_array_extend(hosts, WORDS(host_of(uri)));
}

static int add_initiator(const struct dst_session_info *info, void *arg)
{
	const struct search *search = arg;

	if (!strcmp(info->peer_name, textf("key:%s", search->key)))
		add_host(search->connected, info->peer);
	return 0;
}

static int add_target(const struct dst_node_info *info, void *arg)
{
	const struct search *search = arg;

	if (!strcmp(strchrnul(info->where, '?'), textf("?key=%s", search->key)))
		add_host(info->connections ? search->connected : search->peers, info->where);
	return 0;
}

static void add_users(const struct context *ctx, const char *name, json_t *output)
{
	struct search search = { name, kept(json_array()), kept(json_array()) };
	json_t *copies = kept(json_array()), *all = all_copies(), *copy;
	size_t i;

	json_array_foreach(all, i, copy)
		if (json_is(copy, "key", name))
			json_array_append(copies, copy);
	json_array_foreach(copies, i, copy)
		add_superblock(copy);
	dst_session__for_each(ctx->dst, NULL, add_initiator, &search);
	dst_node__for_each(ctx->dst, NULL, add_target, &search);
	json_array_extend(search.peers, search.connected);
	json_object_set(output, "connected", search.connected);
	json_object_set(output, "copies", copies);
	json_object_set(output, "peers", search.peers);
}

static const char *set_secrets(const char *name, const struct dstb_key *old, const json_t *words)
{
	const struct dstb_secret *secret;
	struct dstb_key new = { 0 };
	struct dstb_secret given;
	const char *word;
	size_t i;

	snprintf(new.name, sizeof(new.name), "%s", name);
	for (i = 0; (word = word_at(words, i)); i++) {
		secret = parse_secret(word, &given) ? &given :
			 dstb_key_secret(old, (uint32_t)strtoul(word, NULL, 16));
		if (!secret || dstb_key_secret(&new, secret->id))
			continue;
		if (new.nr == DSTB_MAX_SECRETS)
			return textf("%s has too many lines. Remove the last one", key_path(name));
		new.secrets[new.nr++] = *secret;
	}
	return new.nr ? key_write(&new, true) : "a key needs a secret";
}

/* Returns NULL if a caller of "pool serve" may use this key, or else why not. */
const char *why_no_pool_key(const char *name)
{
	if (!strncmp(name, POOL_KEY_PREFIX, strlen(POOL_KEY_PREFIX)) ||
	    json_is(kept(load_json(POOL_FILE)), "key", name))
		return NULL;
	return textf("%s is not a key of this pool. %s 'dstctl pool create' here with --key %s",
		     name, "Hand it over with 'dstctl key copy', and repeat", name);
}

/* Serves a @request, and fills the object @output. */
const char *key_serve(const struct context *ctx, const json_t *request, json_t *output)
{
	json_t *checksums = kept(json_array()), *secrets = kept(json_array());
	const char *name = json_text(request, "key"), *error;
	const json_t *words = json_object_get(request, "set");
	char why[MESSAGE_SIZE];
	struct dstb_key key;
	uint32_t i;

	if (!is_key_name(name))
		return textf("'%s' is not the name of a key", name);
	if (json_object_size(request) > 1 && !option(ctx, "all-keys") && why_no_pool_key(name))
		return why_no_pool_key(name);
	/* A file that is empty, or that others could read, counts as lost. */
	error = read_key(KEY_FOLDER, name, &key, why, sizeof(why)) ? key_activate(ctx, name, &key) :
								     why_key_stays(name);
	if (words && !error)
		error = set_secrets(name, &key, words) ?: key_activate(ctx, name, &key);
	if (error)
		return error;
	for (i = 0; i < key.nr; i++) {
		json_array_extend(checksums, WORDS(secret_checksum(&key.secrets[i])));
		json_array_extend(secrets, WORDS(secret_text(&key.secrets[i])));
	}
	json_object_set(output, "checksums", checksums);
	if (json_flag(request, "read"))
		json_object_set(output, "secrets", secrets);
	if (json_flag(request, "users"))
		add_users(ctx, name, output);
	return NULL;
}
