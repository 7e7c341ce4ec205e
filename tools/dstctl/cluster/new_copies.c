// SPDX-License-Identifier: GPL-2.0
/*
 * Checks new copies before a volume uses them, and removes them after a refusal. A link that only a
 * later primary needs is tested now, too. Otherwise the first failover would find the fault.
 */
#include <errno.h>
#include <string.h>

#include "cluster/new_copies.h"

static const char *link_advice(int err)
{
	switch (err) {
	case -ENETUNREACH:
	case -EHOSTUNREACH:
	case -EADDRNOTAVAIL:
	case -EINVAL:
		return "There is no route, or a firewall rejects it. See 'ip route get ADDRESS'";
	case -EACCES:
		return "Check the allow-list and the key there. With TLS, both machines need tlshd";
	case -ENOENT:
		return "Another machine may have that address";
	default:
		return "Check the firewalls and the routes between both machines";
	}
}

/* The module must connect, because it has the keys and TLS. A reader disturbs no writer. */
static int try_address(const struct context *ctx, const char *address)
{
	DST_OPTS(dst_volume_opts, opts, .raw = true, .read_only = true, .no_wait = true,
		 .connections = 1);
	DST_OPTS(dst_volume_stop_opts, stop, .force = true);
	const char *name = textf("probe-%08x", random_secret().id);
	struct dst_volume_spec *spec;
	int err;

	if (dst_volume_spec__new(ctx->dst, name, NULL, &opts, &spec))
		return refused(ctx);
	err = dst_volume_spec__add_node(spec, address, NULL) ?: dst_volume__create(ctx->dst, spec);
	dst_volume_spec__free(spec);
	if (err)
		return refuse_with(-err, "can't connect to the pool at %s. %s",
				   dst_handle__advice(ctx->dst) == DST_ADVICE_FIREWALL ?
				   dst_handle__error(ctx->dst) : error_text(ctx), link_advice(err));
	return dst_volume__stop(ctx->dst, name, &stop) ? refused(ctx) : 0;
}

int pool_probe(struct context *ctx)
{
	int status = 0, i;

	for (i = 1; i < ctx->nargs; i++)
		status |= try_address(ctx, ctx->args[i]);
	if (status || !ctx->json)
		return status;
	return print_json(json_pack("{s:s}", "reached", ctx->args[0]));
}

/* Lets a machine connect to the copies on the machines @names. cluster_wait() must follow. */
void ask_probe(struct pooled *vol, struct machine *from, const json_t *names)
{
	json_t *command = WORDS("pool", "probe", vol->copy);
	const struct machine *m;
	const json_t *pool;
	size_t i;

	for (i = 0; word_at(names, i); i++) {
		m = cluster_find(&vol->cluster, word_at(names, i));
		pool = m && m != from ? json_object_get(m->view, "pool") : NULL;
		if (pool)
			json_array_extend(command, WORDS(copy_address(pool, vol->copy, vol->key)));
	}
	if (word_at(command, 3))
		machine_ask(from, command);
}

/* Refuses a machine whose pool only it can reach, for a volume that has other machines, too. */
int check_not_loopback(const struct machine *machine)
{
	const json_t *pool = json_object_get(machine->view, "pool");
	const char *host = host_of(json_text(pool, "listen"));

	if (strncmp(host, "127.", 4) && strcmp(host, "::1"))
		return 0;
	return refuse_with(EADDRNOTAVAIL,
			   "the pool of %s listens on the loopback address %s, which no other machine can reach. Run there: dstctl pool create %s --listen IP-ADDRESS",
			   machine->name, host, json_text(pool, "name"));
}

/**
 * check_links() - refuse a new volume if a machine that may run it can't reach each node
 * @vol:	has all its copies
 * @names:	its machines
 * @nr_sync:	the number of the first ones, which have synchronous copies
 *
 * Return: an exit status.
 */
int check_links(struct pooled *vol, const json_t *names, size_t nr_sync)
{
	size_t i;

	for (i = 0; word_at(names, 1) && word_at(names, i); i++)
		if (check_not_loopback(cluster_find(&vol->cluster, word_at(names, i))))
			return EXIT_REFUSED;
	for (i = 0; i < nr_sync; i++)
		ask_probe(vol, cluster_find(&vol->cluster, word_at(names, i)), names);
	return cluster_wait(&vol->cluster);
}

/* Refuses a machine whose exported copy has larger sectors than the running volume. */
int check_sectors(const struct pooled *vol, const struct machine *machine)
{
	uintmax_t theirs = json_number(export_on(vol, machine), "block_size");
	uintmax_t ours = json_number(vol->volume, "block_size");

	if (theirs <= ours)
		return 0;
	return refuse_with(EMEDIUMTYPE,
			   "the pool of %s has sectors of %ju bytes, and volume %s has blocks of %ju. Choose another machine, or copy the data to a new volume with --block-size %ju",
			   machine->name, theirs, vol->name, ours, theirs);
}

/**
 * undo_creation() - remove a new volume after its "volume create" or "volume clone" was refused
 * @vol:	had no data before this command
 *
 * A volume that is open stays. So does one whose primary can't be asked.
 *
 * Return: EXIT_REFUSED.
 */
int undo_creation(struct pooled *vol)
{
	json_t *remove = WORDS("copy", "remove", vol->copy, "--accept-data-loss");
	struct cluster *cluster = &vol->cluster;
	int status = cluster_look(cluster, vol->name);
	struct machine *m;

	/* If a machine was lost meanwhile, keep all copies: a repeated command finds it by them. */
	for (m = cluster->all; m < cluster_end(cluster); m++)
		status |= m->away && *m->id;
	for (m = cluster->all; !status && m < cluster_end(cluster); m++)
		if (m != vol->primary && running_on(vol, m))
			machine_run(cluster, m, WORDS("volume", "stop", vol->name));
	if (!status && vol->primary && running_on(vol, vol->primary))
		status = machine_run(cluster, vol->primary, WORDS("volume", "stop", vol->name));
	for (m = cluster_end(cluster); !status && m-- > cluster->all;)
		if (copy_on(vol, m))
			status = machine_run(cluster, m, remove);
	if (!status)
		return EXIT_REFUSED;
	return refuse("correct that, and repeat the command. Or 'dstctl volume delete %s' %s",
		      vol->name, "removes the new copies");
}
