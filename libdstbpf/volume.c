// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Volumes. Their nodes are in node.c.
 */
#include <errno.h>
#include <limits.h>
#include <linux/genetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "netlink_gen.h"
#include "size.h"

struct node_spec {
	struct dsti_place place;
	uint32_t weight;
	uint32_t zone;
	bool trusted;
	bool witness;
};

struct dst_volume_spec {
	struct dst_handle *handle;
	char name[DST_VOLUME_NAME_MAX + 1];
	char policy[DST_POLICY_NAME_MAX + 1];	/* empty for dst_volume__assemble() */
	struct dst_volume_opts opts;	/* its pointers point to @uuid and @key */
	uint8_t uuid[16];
	char key[DST_KEY_NAME_MAX + 1];
	struct dsti_params params;
	uint32_t nr_nodes;
	struct node_spec nodes[DSTI_MAX_NODES];
};

int dst_volume_spec__new(struct dst_handle *handle, const char *name, const char *policy,
			 const struct dst_volume_opts *opts, struct dst_volume_spec **specp)
{
	struct dst_volume_opts known;
	struct dst_volume_spec *spec;
	int err;

	err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_opts));
	if (!err)
		err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	if (!err && policy)
		err = dsti_check_name(handle, "policy", policy, DST_POLICY_NAME_MAX);
	if (!err && known.key)
		err = dsti_check_name(handle, "key", known.key, DST_KEY_NAME_MAX);
	if (err)
		return err;
	spec = calloc(1, sizeof(*spec));
	if (!spec)
		return dsti_error(handle, -ENOMEM, "out of memory");
	spec->handle = handle;
	strcpy(spec->name, name);
	strcpy(spec->policy, policy ? policy : "");
	spec->opts = known;
	if (known.key)
		spec->opts.key = strcpy(spec->key, known.key);
	if (known.uuid)
		spec->opts.uuid = memcpy(spec->uuid, known.uuid, sizeof(spec->uuid));
	*specp = spec;
	return 0;
}

int dst_volume_spec__add_node(struct dst_volume_spec *spec, const char *where,
			      const struct dst_node_opts *opts)
{
	struct node_spec *node = &spec->nodes[spec->nr_nodes];
	struct dst_node_opts known;
	int err;

	err = dsti_opts(spec->handle, opts, &known, DSTI_KNOWN(dst_node_opts));
	if (err)
		return err;
	if (spec->nr_nodes == DSTI_MAX_NODES)
		return dsti_error(spec->handle, -E2BIG, "a volume has at most %u nodes",
				  DSTI_MAX_NODES);
	if (!known.witness && spec->nr_nodes && node[-1].witness)
		return dsti_error(spec->handle, -EINVAL,
				  "node '%s' comes after a witness: witnesses come last", where);
	err = dsti_place(spec->handle, where, known.may_be_absent, &node->place);
	if (err)
		return err;
	node->weight = known.weight;
	node->zone = known.zone;
	node->witness = known.witness;
	node->trusted = known.trusted;
	spec->nr_nodes++;
	return 0;
}

int dsti_add_param(struct dst_handle *handle, struct dsti_params *params, const char *name,
		   uint64_t value)
{
	int err = dsti_check_name(handle, "parameter", name, DST_PARAM_NAME_MAX);
	uint32_t i;

	if (err)
		return err;
	if (params->nr == DSTI_MAX_PARAMS)
		return dsti_error(handle, -E2BIG, "a volume has at most %u parameters",
				  DSTI_MAX_PARAMS);
	for (i = 0; i < params->nr; i++)
		if (!strcmp(params->list[i].name, name))
			return dsti_error(handle, -EINVAL, "parameter '%s' is given twice", name);
	strcpy(params->list[params->nr].name, name);
	params->list[params->nr++].value = value;
	return 0;
}

int dst_volume_spec__add_param(struct dst_volume_spec *spec, const char *name, uint64_t value)
{
	return dsti_add_param(spec->handle, &spec->params, name, value);
}

void dst_volume_spec__free(struct dst_volume_spec *spec)
{
	uint32_t i;

	if (!spec)
		return;
	for (i = 0; i < spec->nr_nodes; i++)
		dst_addr__free(spec->nodes[i].place.addr);
	free(spec);
}

static bool put_node(struct nlmsghdr *nlh, size_t size, const struct node_spec *node)
{
	struct nlattr *nest = mnl_attr_nest_start_check(nlh, size, DST_A_VOLUME_NODE);

	if (!nest || !dsti_put_place(nlh, size, &node->place))
		return false;
	if ((node->weight && !mnl_attr_put_u32_check(nlh, size, DST_A_NODE_WEIGHT, node->weight)) ||
	    (node->zone && !mnl_attr_put_u32_check(nlh, size, DST_A_NODE_ZONE, node->zone)) ||
	    (node->trusted && !mnl_attr_put_check(nlh, size, DST_A_NODE_TRUSTED, 0, NULL)) ||
	    (node->witness && !mnl_attr_put_check(nlh, size, DST_A_NODE_WITNESS, 0, NULL)))
		return false;
	mnl_attr_nest_end(nlh, nest);
	return true;
}

bool dsti_put_params(struct nlmsghdr *nlh, size_t size, uint16_t type,
		     const struct dsti_params *params)
{
	const struct dsti_param *param;

	for (param = params->list; param < params->list + params->nr; param++) {
		struct nlattr *nest = mnl_attr_nest_start_check(nlh, size, type);

		if (!nest || !mnl_attr_put_strz_check(nlh, size, DST_A_PARAM_NAME, param->name) ||
		    !mnl_attr_put_u64_check(nlh, size, DST_A_PARAM_VALUE, param->value))
			return false;
		mnl_attr_nest_end(nlh, nest);
	}
	return true;
}

static void put_flag(struct nlmsghdr *nlh, uint16_t type, bool value)
{
	if (value)
		mnl_attr_put(nlh, type, 0, NULL);
}

static void put_switch(struct nlmsghdr *nlh, uint16_t type, uint8_t value)
{
	if (value != DST_KEEP)
		mnl_attr_put_u8(nlh, type, (uint8_t)(value - DST_OFF));
}

static void put_opts(struct nlmsghdr *nlh, const struct dst_volume_opts *opts)
{
	if (opts->key)
		mnl_attr_put_strz(nlh, DST_A_VOLUME_KEY, opts->key);
	if (opts->uuid)
		mnl_attr_put(nlh, DST_A_VOLUME_UUID, 16, opts->uuid);
	put_flag(nlh, DST_A_VOLUME_RAW, opts->raw);
	put_flag(nlh, DST_A_VOLUME_READ_ONLY, opts->read_only);
	put_flag(nlh, DST_A_VOLUME_SHARED, opts->shared && !opts->raw);
	put_flag(nlh, DST_A_VOLUME_GUEST, opts->guest);
	if (opts->shared && opts->raw)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_ROLE, DST_ROLE_SHARED);
	if (opts->connections)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_CONNECTIONS, opts->connections);
	if (opts->io_timeout_ms)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_IO_TIMEOUT_MS, opts->io_timeout_ms);
	if (opts->failover_ms)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_FAILOVER_MS, opts->failover_ms);
	if (opts->size)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_SIZE, opts->size);
	if (opts->max_size)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_MAX_SIZE, opts->max_size);
	if (opts->block_size)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_BLOCK_SIZE, opts->block_size);
	put_flag(nlh, DST_A_VOLUME_PREFER, opts->prefer);
	put_flag(nlh, DST_A_VOLUME_CLIENT, opts->client);
	put_flag(nlh, DST_A_VOLUME_OVERWRITE, opts->overwrite);
	if (opts->no_wait)
		mnl_attr_put_u8(nlh, DST_A_VOLUME_NO_WAIT, 1);
	if (opts->data_digest)
		mnl_attr_put_u8(nlh, DST_A_VOLUME_DATA_DIGEST, 1);
	if (opts->scan_contents)
		mnl_attr_put_u8(nlh, DST_A_VOLUME_SCAN_CONTENTS, 1);
	put_switch(nlh, DST_A_VOLUME_CHECKSUMS, opts->checksums);
	if (opts->resync_limit)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_RESYNC_LIMIT, opts->resync_limit);
	if (opts->has_grace)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_GRACE_MS, opts->grace_ms);
}

/* Only nodes and parameters need a check: the buffer always has room for the other attributes. */
static bool put_spec(struct nlmsghdr *nlh, size_t size, const struct dst_volume_spec *spec)
{
	uint32_t i;

	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, spec->name);
	if (*spec->policy)
		mnl_attr_put_strz(nlh, DST_A_VOLUME_POLICY, spec->policy);
	put_opts(nlh, &spec->opts);
	if (!dsti_put_params(nlh, size, DST_A_VOLUME_PARAM, &spec->params))
		return false;
	for (i = 0; i < spec->nr_nodes; i++)
		if (!put_node(nlh, size, &spec->nodes[i]))
			return false;
	return true;
}

static int send_spec(struct dst_handle *handle, uint8_t cmd, const struct dst_volume_spec *spec,
		     const struct dst_volume_assemble_opts *opts, struct dsti_answer *answer)
{
	struct nlmsghdr *nlh;
	size_t size;
	int err;

	if (!spec->nr_nodes && cmd != DST_CMD_VOLUME_ATTACH)
		return dsti_error(handle, -EINVAL, "a volume needs at least one node");
	err = dsti_connect(handle);
	if (err)
		return err;
	nlh = dsti_request(handle, cmd, 0, &size);
	if (!nlh)
		return -ENOMEM;
	put_flag(nlh, DST_A_VOLUME_FORCE_QUORUM, opts->force_quorum);
	put_flag(nlh, DST_A_VOLUME_ACCEPT_DATA_LOSS, opts->accept_data_loss);
	put_flag(nlh, DST_A_VOLUME_WITHOUT_JOURNAL, opts->without_journal);
	put_flag(nlh, DST_A_VOLUME_DISCOVER, opts->discover);
	put_flag(nlh, DST_A_VOLUME_DRY_RUN, opts->dry_run);
	put_flag(nlh, DST_A_VOLUME_TAKEOVER, opts->takeover);
	put_flag(nlh, DST_A_VOLUME_UNATTENDED, opts->unattended);
	if (opts->if_silent_ms)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_IF_SILENT_MS, opts->if_silent_ms);
	if (!put_spec(nlh, size, spec)) {
		free(nlh);
		return dsti_error(handle, -E2BIG, "the description of the volume is too long");
	}
	return dsti_call(handle, nlh, answer);
}

int dst_volume__create(struct dst_handle *handle, const struct dst_volume_spec *spec)
{
	static const struct dst_volume_assemble_opts none;
	int err;

	if (!*spec->policy && !spec->opts.raw)
		return dsti_error(handle, -EINVAL, "a new volume needs a policy");
	err = dsti_connect(handle);
	if (!err && !spec->opts.raw)
		err = dsti_require_policy(handle, spec->policy);
	return err ? err : send_spec(handle, DST_CMD_VOLUME_CREATE, spec, &none, NULL);
}

/*
 * Returns why the description is not valid for assemble, or NULL. The superblocks have most
 * settings.
 */
static const char *why_invalid(const struct dst_volume_spec *spec)
{
	uint32_t i;

	if (*spec->policy || spec->params.nr)
		return "its policy and parameters are in the superblocks";
	if (spec->opts.raw || spec->opts.read_only)
		return "a raw volume has no superblocks";
	if (spec->opts.shared || spec->opts.guest || spec->opts.failover_ms)
		return "the superblocks say whether it is shared, and have its failover time";
	if (spec->opts.size || spec->opts.max_size || spec->opts.block_size)
		return "its sizes are in the superblocks";
	if (spec->opts.checksums)
		return "the superblocks say whether it has checksums";
	if (spec->opts.overwrite)
		return "overwrite is for a new volume";
	for (i = 0; i < spec->nr_nodes; i++)
		if (spec->nodes[i].weight || spec->nodes[i].zone || spec->nodes[i].witness)
			return "weights, zones and witnesses are in the superblocks";
	return NULL;
}

/* Returns the policy that the reply to an assembly or an attach names, or "". */
static const char *named_policy(const struct dsti_answer *answer)
{
	const struct nlattr *tb[DST_A_VOLUME_MAX + 1];

	if (!answer->len)
		return "";
	dsti_parse(tb, DST_A_VOLUME_MAX, (void *)answer->buf);
	return dsti_str(tb[DST_A_VOLUME_POLICY]);
}

/* Loads the policy of a volume that has started. A failure only adds to the kernel's warning. */
static void load_or_warn(struct dst_handle *handle, const char *policy)
{
	char before[sizeof(handle->warning)];

	strcpy(before, handle->warning);
	if (*policy && dsti_require_policy(handle, policy))
		snprintf(handle->warning, sizeof(handle->warning), "%.256s%s%.400s. %s", before,
			 *before ? "; " : "", handle->error, "No data can move until it is loaded");
	else
		strcpy(handle->warning, before);
}

static void take_recovery_cost(const struct dsti_answer *answer, struct dst_recovery_cost *cost)
{
	const struct nlattr *tb[DST_A_VOLUME_MAX + 1] = { 0 }, *absent;

	if (!cost || cost->sz < sizeof(*cost))
		return;
	if (answer->len)
		dsti_parse(tb, DST_A_VOLUME_MAX, (void *)answer->buf);
	absent = tb[DST_A_VOLUME_ABSENT];
	memset(cost->absent, 0, sizeof(cost->absent));
	if (absent && mnl_attr_get_payload_len(absent) == sizeof(cost->absent))
		memcpy(cost->absent, mnl_attr_get_payload(absent), sizeof(cost->absent));
	cost->old = dsti_u64(tb[DST_A_VOLUME_OLD_EXTENTS]);
	cost->lost = dsti_u64(tb[DST_A_VOLUME_LOST_EXTENTS]);
	cost->mixed = dsti_u64(tb[DST_A_VOLUME_MIXED_EXTENTS]);
	cost->torn = tb[DST_A_VOLUME_WITHOUT_JOURNAL];
	cost->abandons = tb[DST_A_VOLUME_ABANDONS];
	cost->no_quorum = tb[DST_A_VOLUME_FORCE_QUORUM];
}

static int assemble(struct dst_handle *handle, const struct dst_volume_spec *spec,
		    const struct dst_volume_assemble_opts *opts)
{
	struct dsti_answer answer = { 0 };
	int err = send_spec(handle, DST_CMD_VOLUME_ASSEMBLE, spec, opts, &answer);

	if (!err) {
		take_recovery_cost(&answer, opts->cost);
		load_or_warn(handle, named_policy(&answer));
	}
	free(answer.buf);
	return err;
}

int dst_volume__assemble(struct dst_handle *handle, const struct dst_volume_spec *spec,
			 const struct dst_volume_assemble_opts *opts)
{
	struct dst_volume_assemble_opts known;
	const char *why = why_invalid(spec);
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_assemble_opts));

	if (err)
		return err;
	if (why)
		return dsti_error(handle, -EINVAL,
				  "can't assemble volume %s with these options: %s", spec->name,
				  why);
	return assemble(handle, spec, &known);
}

int dst_volume__attach(struct dst_handle *handle, const struct dst_volume_spec *spec,
		       const struct dst_volume_attach_opts *opts)
{
	struct dst_volume_attach_opts known;
	struct dsti_answer answer = { 0 };
	const char *why = why_invalid(spec);
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_attach_opts));

	if (err)
		return err;
	if (why)
		return dsti_error(handle, -EINVAL, "can't attach volume %s with these options: %s",
				  spec->name, why);
	err = send_spec(handle, DST_CMD_VOLUME_ATTACH, spec,
			&(struct dst_volume_assemble_opts){ .unattended = known.unattended },
			&answer);
	if (!err)
		load_or_warn(handle, named_policy(&answer));
	free(answer.buf);
	return err;
}

static int simple(struct dst_handle *handle, uint8_t cmd, const char *name, uint16_t flag)
{
	int err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);

	return err ? err : dsti_simple(handle, cmd, DST_A_VOLUME_NAME, name, flag);
}

int dst_volume__promote(struct dst_handle *handle, const char *name)
{
	return simple(handle, DST_CMD_VOLUME_PROMOTE, name, 0);
}

int dst_volume__demote(struct dst_handle *handle, const char *name,
		       const struct dst_volume_demote_opts *opts)
{
	struct dst_volume_demote_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_demote_opts));
	struct nlmsghdr *nlh;

	if (!err)
		err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_VOLUME_DEMOTE, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	put_flag(nlh, DST_A_VOLUME_FORCE, known.force);
	put_flag(nlh, DST_A_VOLUME_FAILED, known.failed);
	known.to[sizeof(known.to) - 1] = '\0';
	if (*known.to)
		mnl_attr_put_strz(nlh, DST_A_VOLUME_SUCCESSOR, known.to);
	return dsti_call(handle, nlh, NULL);
}

static struct nlmsghdr *ticket_request(struct dst_handle *handle, uint8_t cmd, const char *name,
				       uint64_t ticket)
{
	struct nlmsghdr *nlh;

	if (dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX))
		return NULL;
	nlh = dsti_request(handle, cmd, 0, NULL);
	if (!nlh)
		return NULL;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	mnl_attr_put_u64(nlh, DST_A_VOLUME_TICKET, ticket);
	return nlh;
}

int dst_volume__set_ticket(struct dst_handle *handle, const char *name, uint64_t ticket)
{
	struct nlmsghdr *nlh = ticket_request(handle, DST_CMD_VOLUME_TICKET, name, ticket);

	return nlh ? dsti_call(handle, nlh, NULL) : -handle->err;
}

int dst_volume__name_writer(struct dst_handle *handle, const char *name, uint32_t naming,
			    uint64_t ticket, const char *host)
{
	struct nlmsghdr *nlh;

	if (host && dsti_check_name(handle, "host", host, HOST_NAME_MAX))
		return -handle->err;
	nlh = ticket_request(handle, DST_CMD_VOLUME_WRITER, name, ticket);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_u32(nlh, DST_A_VOLUME_NAMING, naming);
	if (host)
		mnl_attr_put_strz(nlh, DST_A_VOLUME_WRITER, host);
	return dsti_call(handle, nlh, NULL);
}

static void take_quiesce_point(const struct dsti_answer *answer, struct dst_quiesce_point *point)
{
	const struct nlattr *tb[DST_A_VOLUME_MAX + 1] = { 0 }, *copies;

	if (!point || point->sz < sizeof(*point) || !answer->len)
		return;
	dsti_parse(tb, DST_A_VOLUME_MAX, (void *)answer->buf);
	copies = tb[DST_A_VOLUME_QUIESCED_NODES];
	if (copies && mnl_attr_get_payload_len(copies) == sizeof(point->copies))
		memcpy(point->copies, mnl_attr_get_payload(copies), sizeof(point->copies));
	point->generation = dsti_u64(tb[DST_A_VOLUME_GENERATION]);
	point->ms = dsti_u32(tb[DST_A_VOLUME_QUIESCE_MS]);
}

static int change_quiesce(struct dst_handle *handle, uint8_t cmd, const char *name, uint32_t ms,
			  uint64_t generation, struct dst_quiesce_point *point)
{
	int err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	struct dsti_answer answer = { 0 };
	struct nlmsghdr *nlh;

	if (err)
		return err;
	nlh = dsti_request(handle, cmd, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	if (ms)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_QUIESCE_MS, ms);
	if (generation)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_GENERATION, generation);
	err = dsti_call(handle, nlh, &answer);
	if (!err)
		take_quiesce_point(&answer, point);
	free(answer.buf);
	return err;
}

int dst_volume__quiesce(struct dst_handle *handle, const char *name, uint32_t ms,
			struct dst_quiesce_point *point)
{
	return change_quiesce(handle, DST_CMD_VOLUME_QUIESCE, name, ms, 0, point);
}

int dst_volume__resume(struct dst_handle *handle, const char *name, uint64_t generation,
		       struct dst_quiesce_point *point)
{
	return change_quiesce(handle, DST_CMD_VOLUME_RESUME, name, 0, generation, point);
}

int dst_volume__clear(struct dst_handle *handle, const char *name)
{
	return simple(handle, DST_CMD_VOLUME_CLEAR, name, 0);
}

/* Sends a request that changes a volume, and gives the reply to @plan, unless that is NULL. */
int dsti_call_plan(struct dst_handle *handle, struct nlmsghdr *request, struct dst_plan *plan)
{
	struct dsti_answer answer = { 0 };
	int err = dsti_call(handle, request, &answer);

	if (!err)
		dsti_take_plan(&answer, plan);
	free(answer.buf);
	return err;
}

void dsti_take_plan(const struct dsti_answer *answer, struct dst_plan *plan)
{
	const struct nlattr *tb[DST_A_VOLUME_MAX + 1] = { 0 };

	if (!plan)
		return;
	if (answer->len)
		dsti_parse(tb, DST_A_VOLUME_MAX, (void *)answer->buf);
	if (plan->sz >= offsetof(struct dst_plan, to_copy) + sizeof(plan->to_copy))
		plan->to_copy = dsti_u64(tb[DST_A_VOLUME_TO_COPY]);
	if (plan->sz >= offsetof(struct dst_plan, size) + sizeof(plan->size))
		plan->size = dsti_u64(tb[DST_A_VOLUME_SIZE]);
	if (plan->sz >= offsetof(struct dst_plan, copies) + sizeof(plan->copies))
		plan->copies = dsti_u32(tb[DST_A_VOLUME_COPIES]);
}

int dst_volume__resize(struct dst_handle *handle, const char *name,
		       const struct dst_volume_resize_opts *opts)
{
	struct dst_volume_resize_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_resize_opts));
	struct nlmsghdr *nlh;

	if (!err)
		err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_VOLUME_RESIZE, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	if (known.size)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_SIZE, known.size);
	put_flag(nlh, DST_A_VOLUME_SHRINK, known.shrink);
	put_flag(nlh, DST_A_VOLUME_FORCE, known.fit_disks);
	put_flag(nlh, DST_A_VOLUME_DRY_RUN, known.dry_run);
	return dsti_call_plan(handle, nlh, known.plan);
}

int dst_volume__rebalance(struct dst_handle *handle, const char *name,
			  const struct dst_volume_rebalance_opts *opts)
{
	struct dst_volume_rebalance_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_rebalance_opts));
	struct nlmsghdr *nlh;

	if (!err)
		err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	if (err)
		return err;
	if (known.end && known.dry_run)
		return dsti_error(handle, -EINVAL, "rebalance: end and dry_run can't be combined");
	nlh = dsti_request(handle, DST_CMD_VOLUME_REBALANCE, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	put_flag(nlh, DST_A_VOLUME_END, known.end);
	put_flag(nlh, DST_A_VOLUME_DRY_RUN, known.dry_run);
	return dsti_call_plan(handle, nlh, known.plan);
}

int dst_volume__upgrade(struct dst_handle *handle, const char *name,
			const struct dst_volume_upgrade_opts *opts)
{
	struct dst_volume_upgrade_opts known;

	return dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_upgrade_opts)) ?:
	       dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX) ?:
	       dsti_simple(handle, DST_CMD_VOLUME_UPGRADE, DST_A_VOLUME_NAME, name,
			   known.dry_run ? DST_A_VOLUME_DRY_RUN : 0);
}

/* Adds "NAME=VALUE" or "NAME" to a request. */
static int put_param_text(struct dst_handle *handle, struct nlmsghdr *nlh, const char *text)
{
	const char *value = strchr(text, '=');
	char name[DST_PARAM_NAME_MAX + 2];
	struct dsti_size number = { 0 };
	struct nlattr *nest;
	const char *why;
	int err;

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(text, "="), text);
	err = dsti_check_name(handle, "parameter", name, DST_PARAM_NAME_MAX);
	if (err)
		return err;
	why = value ? dsti_size_parse(value + 1, &number) : NULL;
	if (why)
		return dsti_error(handle, -EINVAL, "parameter %s: '%s' is not a number: %s", name,
				  value + 1, why);
	nest = mnl_attr_nest_start(nlh, DST_A_VOLUME_PARAM);
	mnl_attr_put_strz(nlh, DST_A_PARAM_NAME, name);
	if (value)
		mnl_attr_put_u64(nlh, DST_A_PARAM_VALUE, number.bytes);
	mnl_attr_nest_end(nlh, nest);
	return 0;
}

static void put_settings(struct nlmsghdr *nlh, const struct dst_volume_settings *settings)
{
	if (settings->has_io_timeout)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_IO_TIMEOUT_MS, settings->io_timeout_ms);
	if (settings->has_grace)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_GRACE_MS, settings->grace_ms);
	if (settings->has_resync_limit)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_RESYNC_LIMIT, settings->resync_limit);
	if (settings->has_dirty_limit)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_DIRTY_LIMIT, settings->dirty_limit);
	if (settings->has_rollback)
		mnl_attr_put_u64(nlh, DST_A_VOLUME_ROLLBACK, settings->rollback);
	if (settings->has_failover)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_FAILOVER_MS, settings->failover_ms);
	put_switch(nlh, DST_A_VOLUME_RESYNC_PAUSED, settings->paused);
	put_switch(nlh, DST_A_VOLUME_NO_WAIT, settings->no_wait);
	put_switch(nlh, DST_A_VOLUME_DATA_DIGEST, settings->data_digest);
	put_switch(nlh, DST_A_VOLUME_SCAN_CONTENTS, settings->scan_contents);
	put_switch(nlh, DST_A_VOLUME_CHECKSUMS, settings->checksums);
	put_flag(nlh, DST_A_VOLUME_GUEST, settings->guest);
}

int dst_volume__set(struct dst_handle *handle, const char *name,
		    const struct dst_volume_settings *settings)
{
	struct dst_volume_settings known;
	int err = dsti_opts(handle, settings, &known, DSTI_KNOWN(dst_volume_settings));
	struct nlmsghdr *nlh;
	uint32_t i;

	if (!err)
		err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	if (!err && known.name)
		err = dsti_check_name(handle, "volume", known.name, DST_VOLUME_NAME_MAX);
	if (!err && known.policy)
		err = dsti_check_name(handle, "policy", known.policy, DST_POLICY_NAME_MAX);
	if (!err && known.policy)
		err = dsti_connect(handle);
	if (!err && known.policy)
		err = dsti_require_policy(handle, known.policy);
	if (err)
		return err;
	if (known.nr_params > DSTI_MAX_PARAMS)
		return dsti_error(handle, -E2BIG, "a volume has at most %u parameters",
				  DSTI_MAX_PARAMS);
	nlh = dsti_request(handle, DST_CMD_VOLUME_SET, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	if (known.name)
		mnl_attr_put_strz(nlh, DST_A_VOLUME_NEW_NAME, known.name);
	if (known.policy)
		mnl_attr_put_strz(nlh, DST_A_VOLUME_POLICY, known.policy);
	put_flag(nlh, DST_A_VOLUME_DRY_RUN, known.dry_run);
	put_flag(nlh, DST_A_VOLUME_ACCEPT_DATA_LOSS, known.accept_data_loss);
	put_settings(nlh, &known);
	for (i = 0; !err && i < known.nr_params; i++)
		err = put_param_text(handle, nlh, known.params[i]);
	if (!err)
		return dsti_call_plan(handle, nlh, known.plan);
	free(nlh);
	return err;
}

int dst_volume__scrub(struct dst_handle *handle, const char *name,
		      const struct dst_volume_scrub_opts *opts)
{
	struct dst_volume_scrub_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_scrub_opts));
	struct nlmsghdr *nlh;

	if (err)
		return err;
	if (known.repair && known.end)
		return dsti_error(handle, -EINVAL, "scrub: repair and end can't be combined");
	if (known.has_source && !known.repair)
		return dsti_error(handle, -EINVAL, "scrub: a source is only for a repair");
	if (known.has_wrong && !known.repair)
		return dsti_error(handle, -EINVAL, "scrub: a wrong node is only for a repair");
	err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	if (!err)
		err = dsti_connect(handle);
	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_VOLUME_SCRUB, 0, NULL);
	if (!nlh)
		return -ENOMEM;
	mnl_attr_put_strz(nlh, DST_A_VOLUME_NAME, name);
	put_flag(nlh, DST_A_VOLUME_REPAIR, known.repair);
	put_flag(nlh, DST_A_VOLUME_ACCEPT, known.accept);
	put_flag(nlh, DST_A_VOLUME_END, known.end);
	if (known.has_source)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_SOURCE, known.source);
	if (known.has_wrong)
		mnl_attr_put_u32(nlh, DST_A_VOLUME_WRONG, known.wrong);
	return dsti_call(handle, nlh, NULL);
}

int dst_volume__stop(struct dst_handle *handle, const char *name,
		     const struct dst_volume_stop_opts *opts)
{
	struct dst_volume_stop_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_volume_stop_opts));

	if (err)
		return err;
	return simple(handle, DST_CMD_VOLUME_STOP, name, known.force ? DST_A_VOLUME_FORCE : 0);
}

struct volume_call {
	int (*fn)(const struct dst_volume_info *info, void *arg);
	void *arg;
};

static int visit_volume(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct volume_call *call = arg;
	struct dst_volume_info info;

	dsti_decode_volume(pool, dsti_message_attrs(nlh), &info);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_volume__for_each(struct dst_handle *handle, const char *name,
			 int (*fn)(const struct dst_volume_info *info, void *arg), void *arg)
{
	int err = name ? dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX) : 0;
	struct volume_call call = { fn, arg };

	if (err)
		return err;
	return dsti_get(handle, DST_CMD_VOLUME_GET, !name, DST_A_VOLUME_NAME, name, visit_volume,
			&call);
}

struct map_call {
	int (*fn)(const struct dst_map_info *info, void *arg);
	void *arg;
};

static int visit_map(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	const struct map_call *call = arg;
	struct dst_map_info info;

	dsti_decode_map(pool, dsti_message_attrs(nlh), &info);
	return pool->err ? pool->err : call->fn(&info, call->arg);
}

int dst_volume__map(struct dst_handle *handle, const char *name, uint64_t sector,
		    int (*fn)(const struct dst_map_info *info, void *arg), void *arg)
{
	int err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	struct map_call call = { fn, arg };
	struct nlmsghdr *nlh;

	if (err)
		return err;
	nlh = dsti_request(handle, DST_CMD_MAP_GET, 0, NULL);
	if (!nlh)
		return -handle->err;
	mnl_attr_put_strz(nlh, DST_A_MAP_VOLUME, name);
	mnl_attr_put_u64(nlh, DST_A_MAP_SECTOR, sector);
	return dsti_call_each(handle, nlh, visit_map, &call);
}

struct lost_call {
	struct map_call call;
	uint32_t next;	/* the extent after the last one that was found */
};

static int visit_lost(const struct dst_map_info *info, void *arg)
{
	struct lost_call *lost = arg;

	lost->next = info->extent + 1;
	return lost->call.fn(info, lost->call.arg);
}

int dst_lost_extent__for_each(struct dst_handle *handle, const char *name,
			      int (*fn)(const struct dst_map_info *info, void *arg), void *arg)
{
	int err = dsti_check_name(handle, "volume", name, DST_VOLUME_NAME_MAX);
	struct lost_call lost = { .call = { fn, arg } };
	struct map_call call = { visit_lost, &lost };
	struct nlmsghdr *nlh;
	uint32_t first;

	while (!err) {
		nlh = dsti_request(handle, DST_CMD_MAP_GET, 0, NULL);
		if (!nlh)
			return -handle->err;
		first = lost.next;
		mnl_attr_put_strz(nlh, DST_A_MAP_VOLUME, name);
		mnl_attr_put_u32(nlh, DST_A_MAP_EXTENT, first);
		put_flag(nlh, DST_A_MAP_LOST, true);
		err = dsti_call_each(handle, nlh, visit_map, &call);
		if (lost.next == first)
			return err == -ENODATA ? 0 : err;
	}
	return err;
}
