// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl policy test: lets a policy place a volume on nodes that need not exist. Then it adds and
 * removes one node of each kind.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/cmd.h"
#include "dst_disk.h"
#include "dst_policy.h"
#include "show/votes.h"
#include "size.h"

/**
 * struct test - the state of the command
 * @ctx:	the command line
 * @trial:	the policy and its parameters
 * @size:	bytes of the volume; 0: as many as fit
 * @nr_nodes:	number of @nodes
 * @nodes:	the nodes, as they were given
 * @report:	the result
 */
struct test {
	const struct context *ctx;
	struct dst_trial *trial;
	uint64_t size;
	uint32_t nr_nodes;
	struct dst_trial_node_opts nodes[DSTB_MAX_NODES];
	json_t *report;
};

/* Cuts ",machine=N" out of @text. Only the simulated nodes of this command have that option. */
static int take_machine(const struct context *ctx, char *text, uint16_t *machine)
{
	char *start = strstr(text, ",machine="), *end;
	unsigned long number;

	if (!start)
		return 0;
	number = strtoul(strchr(start, '=') + 1, &end, 10);
	if (!number || number > DSTB_MAX_NODES || (*end && *end != ','))
		return usage_error(ctx, "node '%s': the machine is not a number from 1 to %d", text,
				   DSTB_MAX_NODES);
	*machine = (uint16_t)number;
	memmove(start, end, strlen(end) + 1);
	return 0;
}

/* Takes [COUNTx]SIZE[,zone=N][,weight=N][,machine=N]. */
static int take_nodes(struct test *test, const char *given)
{
	DST_OPTS(dst_trial_node_opts, node, .weight = DEFAULT_WEIGHT);
	char *text = strdupa(given), *times;
	struct dsti_size size;
	uint64_t count = 1;
	const char *why;

	if (take_machine(test->ctx, text, &node.machine) ||
	    !take_node_options(test->ctx, text, &node.weight, &node.zone))
		return EXIT_USAGE;
	times = strchr(text, 'x');
	if (times)
		*times = '\0';
	why = (times && !parse_number(text, &count)) || !count ? "the count is wrong" :
	      dsti_size_parse_blocks(times ? times + 1 : text, &size);
	if (why)
		return usage_error(test->ctx,
				   "'%s' is not [COUNTx]SIZE[,zone=N][,weight=N], such as 4x1T: %s",
				   given, why);
	node.size = size.bytes;
	if (count > DSTB_MAX_NODES - test->nr_nodes)
		return usage_error(test->ctx, "a volume has at most %d nodes", DSTB_MAX_NODES);
	while (count--)
		test->nodes[test->nr_nodes++] = node;
	return 0;
}

static int take_params(struct test *test)
{
	const struct context *ctx = test->ctx;
	char name[DST_PARAM_NAME_MAX + 2];
	uint64_t value;
	int i;

	for (i = 0; i < ctx->nopts; i++) {
		if (strcmp(ctx->opts[i].def->name, "param"))
			continue;
		if (!parse_param(ctx, ctx->opts[i].value, name, &value))
			return EXIT_USAGE;
		if (dst_trial__add_param(test->trial, name, value))
			return refused(ctx);
	}
	return 0;
}

/* Counts the nodes on the machine of node @i. */
static uint32_t count_neighbours(const struct test *test, uint32_t i)
{
	uint32_t same = 0, j;

	for (j = 0; j < test->nr_nodes; j++)
		same += test->nodes[i].machine && test->nodes[j].machine == test->nodes[i].machine;
	return same ?: 1;
}

/* The nodes of a machine share one vote. */
static uint32_t votes_of(const struct test *test, uint32_t i)
{
	return DST_DISK_VOTE / count_neighbours(test, i);
}

/* Returns the most votes that a zone other than 0 has, or 0. */
static uint32_t largest_zone(const struct test *test)
{
	uint32_t largest = 0, same, i, j;

	for (i = 0; i < test->nr_nodes; i++) {
		for (j = 0, same = 0; j < test->nr_nodes; j++)
			if (test->nodes[i].zone && test->nodes[j].zone == test->nodes[i].zone)
				same += votes_of(test, j);
		if (same > largest)
			largest = same;
	}
	return largest;
}

/* Returns how many nodes may fail, whichever they are, before more than @spare votes are gone. */
static uint32_t count_spare_nodes(const struct test *test, uint32_t spare)
{
	uint32_t nr = 0, gone = 0, neighbours, i;

	for (neighbours = 1; gone <= spare && neighbours <= test->nr_nodes; neighbours++) {
		for (i = 0; i < test->nr_nodes; i++) {
			if (count_neighbours(test, i) != neighbours)
				continue;
			gone += votes_of(test, i);
			nr += gone <= spare;
		}
	}
	return nr;
}

/* Returns how full the fullest node is, relative to all nodes together. */
static double fullest(const struct dst_trial_info *info, bool after)
{
	double used = 0, size = 0, most = 0;
	uint32_t i;

	for (i = 0; i < info->nr_nodes; i++) {
		const struct dst_trial_node_info *node = info->nodes[i];
		double its = (double)(after ? node->used_after : node->used_before);

		if (!node->size || node->removed)
			continue;
		used += its;
		size += (double)node->size;
		if (its / (double)node->size > most)
			most = its / (double)node->size;
	}
	return used ? most * size / used : 0;
}

static json_t *node_report(const struct dst_trial_node_opts *given,
			   const struct dst_trial_node_info *node)
{
	return json_pack("{s:o, s:o, s:o, s:o, s:o}", "size", number_json(node->size), "weight",
			 number_json(given->weight), "zone", number_json(given->zone), "used",
			 number_json(node->used_before), "machine", number_json(given->machine));
}

/* A volume serves while half of its votes are there. */
static json_t *survival_report(const struct test *test, const struct dst_trial_info *info)
{
	uint32_t lost = info->copies - (info->data_shards ?: 1);
	uint32_t zone = largest_zone(test), votes = 0, may_go, spare, i;
	bool machines = false;

	for (i = 0; i < test->nr_nodes; i++) {
		votes += votes_of(test, i);
		machines |= test->nodes[i].machine;
	}
	may_go = (uint32_t)spare_votes(votes);
	spare = count_spare_nodes(test, may_go);
	return json_pack("{s:o, s:o, s:o, s:o, s:o}", "data_nodes", number_json(lost),
			 "service_nodes", number_json(lost < spare ? lost : spare), "data_machine",
			 machines ? json_boolean(!info->single_machine) : json_null(), "data_zone",
			 zone ? json_boolean(lost && !info->single_zone) : json_null(),
			 "service_zone",
			 zone ? json_boolean(lost && !info->single_zone && zone <= may_go) :
				json_null());
}

static int report_volume(const struct dst_trial_info *info, void *arg)
{
	json_t *nodes = json_array();
	struct test *test = arg;
	uint32_t i;

	for (i = 0; i < info->nr_nodes && i < test->nr_nodes; i++)
		json_array_append_new(nodes, node_report(&test->nodes[i], info->nodes[i]));
	test->report = json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o}",
				 "policy", text_json(test->ctx->args[0]),
				 "size", number_json(info->size),
				 "extent_size", number_json(info->extent_size),
				 "copies", number_json(info->copies),
				 "columns", number_json(info->columns),
				 "shared_zone", number_json(info->shared_zone),
				 "single_zone", number_json(info->single_zone));
	json_object_set_new(test->report, "data_shards", number_json(info->data_shards));
	json_object_set_new(test->report, "single_machine", number_json(info->single_machine));
	json_object_set_new(test->report, "nodes", nodes);
	json_object_set_new(test->report, "fullest", json_real(fullest(info, false)));
	json_object_set_new(test->report, "survives", survival_report(test, info));
	json_object_set_new(test->report, "changes", json_array());
	return 0;
}

static int report_change(const struct dst_trial_info *info, void *change)
{
	uint64_t least = 0;
	uint32_t i;

	/* The bytes that the nodes have gained are the least that any pass must copy. */
	for (i = 0; i < info->nr_nodes; i++)
		if (info->nodes[i]->used_after > info->nodes[i]->used_before)
			least += info->nodes[i]->used_after - info->nodes[i]->used_before;
	json_object_set_new(change, "to_copy", number_json(info->to_copy));
	json_object_set_new(change, "least", number_json(least));
	json_object_set_new(change, "no_room", number_json(info->no_room));
	json_object_set_new(change, "fullest", json_real(fullest(info, true)));
	json_object_set_new(change, "reason", text_json(info->reason));
	return 0;
}

/* Gives all nodes to the trial. Node @removed leaves, if there is such a node. */
static int add_nodes(struct test *test, uint32_t removed)
{
	uint32_t i;
	int err = 0;

	for (i = 0; !err && i < test->nr_nodes; i++) {
		struct dst_trial_node_opts node = test->nodes[i];

		node.removed = i == removed;
		err = dst_trial__add_node(test->trial, &node);
	}
	return err;
}

/* Adds a node like node @index, or removes that node. */
static int try_change(struct test *test, uint32_t index, bool add)
{
	json_t *change = json_pack("{s:s, s:i}", "change", add ? "add" : "remove", "node", index);
	struct dst_trial_node_opts added = test->nodes[index];
	int err = add_nodes(test, add ? DSTB_MAX_NODES : index);

	json_array_append_new(json_object_get(test->report, "changes"), change);
	added.added = true;
	if (!err && add)
		err = dst_trial__add_node(test->trial, &added);
	return err ? err : dst_trial__run(test->trial, test->size, report_change, change);
}

static bool is_first_of_kind(const struct test *test, uint32_t index)
{
	const struct dst_trial_node_opts *node = &test->nodes[index], *other;

	for (other = test->nodes; other < node; other++)
		if (other->size == node->size && other->weight == node->weight &&
		    other->zone == node->zone && other->machine == node->machine)
			return false;
	return true;
}

static int run_trials(struct test *test)
{
	int err = add_nodes(test, DSTB_MAX_NODES);
	uint32_t i;

	if (!err)
		err = dst_trial__run(test->trial, test->size, report_volume, test);
	for (i = 0; !err && i < test->nr_nodes; i++) {
		if (!is_first_of_kind(test, i))
			continue;
		if (test->nr_nodes < DSTB_MAX_NODES)
			err = try_change(test, i, true);
		if (!err && test->nr_nodes > 1)
			err = try_change(test, i, false);
	}
	return err ? refused(test->ctx) : 0;
}

int policy_test(struct context *ctx)
{
	struct test test = { .ctx = ctx };
	int status = option_size(ctx, "size", &test.size) ? 0 : EXIT_USAGE, i;

	for (i = 1; !status && i < ctx->nargs; i++)
		status = take_nodes(&test, ctx->args[i]);
	if (!status)
		status = check_not_source(ctx->args[0]);
	if (status)
		return status;
	if (dst_trial__new(ctx->dst, ctx->args[0], &test.trial)) {
		if (option(ctx, "verbose"))
			fputs(dst_handle__log(ctx->dst), stderr);
		if (dst_handle__errno(ctx->dst) == ENOPKG)
			return refuse_with(ENOPKG, "%s. Give the path of its object file, or %s",
					   error_text(ctx), "see 'dstctl policy list'");
		return refused(ctx);
	}
	status = take_params(&test);
	if (!status)
		status = run_trials(&test);
	dst_trial__free(test.trial);
	if (!status && ctx->json)
		return print_json(test.report);
	if (!status)
		print_trial(test.report);
	json_decref(test.report);
	return status;
}
