// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume create without nodes and without --on: chooses the machines, and then goes on as if
 * the operator had named them.
 */
#include <errno.h>
#include <string.h>

#include "cmd/pooled.h"
#include "show/votes.h"

#define DEFAULT_FAILOVER	"15"

/**
 * struct request - a volume that needs machines
 * @ctx:	the command line
 * @size:	in bytes
 * @max_size:	in bytes, or 0
 * @data:	its shards of data; 0 without parity
 * @parity:	its shards of parity
 * @fails_over:	it gets failover
 * @survey:	all machines
 * @placement:	the choice
 */
struct request {
	const struct context *ctx;
	uint64_t size;
	uint64_t max_size;
	uint64_t data;
	uint64_t parity;
	bool fails_over;
	struct survey survey;
	struct placement placement;
};

static int take_parity(struct request *r)
{
	const char *text = option(r->ctx, "parity");
	const json_t *parts = split(text, "+");

	if (!text)
		return take_shard_params(r->ctx, &r->data, &r->parity);
	if (json_array_size(parts) != 2 || !parse_number(word_at(parts, 0), &r->data) ||
	    !parse_number(word_at(parts, 1), &r->parity) || !r->data)
		return usage_error(r->ctx, "--parity: '%s' is not DATA+PARITY, such as 4+2", text);
	return 0;
}

static int take_request(struct request *r)
{
	const json_t *others = split("raw read-only overwrite same-machine witness uuid", " ");
	const struct context *ctx = r->ctx;
	uint64_t copies = 2, block = 0;
	const char *name;
	size_t i;

	for (i = 0; (name = word_at(others, i)); i++)
		if (option(ctx, name))
			return usage_error(ctx, "--%s needs the disks as arguments", name);
	if (!option_size(ctx, "size", &r->size) || !option_size(ctx, "max-size", &r->max_size) ||
	    !option_bytes(ctx, "block-size", false, &block) ||
	    !option_number(ctx, "copies", 1, MAX_COPIES, &copies) || take_parity(r) ||
	    !option_class(ctx, &r->placement.wish.class))
		return EXIT_USAGE;
	if (r->size % 4096)
		return refuse_odd_size(ctx, r->size);
	if (!r->size || r->size >> 62)
		return usage_error(ctx, "--size needs a multiple of 4k, such as 100G");
	if ((r->data || r->parity) && check_shard_counts(ctx, r->data, r->parity))
		return EXIT_USAGE;
	if (r->data && option(ctx, "copies"))
		return usage_error(ctx, "give either --copies or parity");
	r->placement.copies = (int)(r->data ? r->data + r->parity : copies);
	r->placement.wish.block_size = (uint32_t)block;
	r->placement.wish.new_format = option(ctx, "guest");
	r->fails_over = r->placement.copies > 1 && strcmp(option(ctx, "failover") ?: "", "0");
	return 0;
}

/* One or two machines get what they can have, unless the operator has asked for more. */
static int fit_to_cluster(struct request *r)
{
	int hosts = count_hosts(&r->survey.view), may_fail;
	const struct context *ctx = r->ctx;
	struct placement *p = &r->placement;

	if (!hosts)
		return refuse_with(ENOENT, "no pool takes new volumes. %s. %s",
				   "'dstctl pool create' makes one, and 'dstctl machine add' finds others",
				   "For whole disks, give them as arguments");
	if (hosts == 1 && !option(ctx, "copies") && !r->data && !option(ctx, "guest")) {
		warn("warning: only one machine is known, so the volume gets one copy. %s",
		     "'dstctl machine add' adds machines, and 'dstctl node add' copies");
		p->copies = 1;
	}
	may_fail = (int)(r->data ? r->parity : spare_votes((uint64_t)p->copies));
	p->witnesses = witnesses_for(p->copies, may_fail);
	if ((hosts == 2 || (hosts == 1 && option(ctx, "guest"))) && p->copies == 2) {
		p->witnesses = 0;
		if (r->fails_over && !option(ctx, "failover"))
			warn("warning: only two machines are known, so the volume gets %s",
			     "two copies, but no witness and no failover. These need a third machine");
	}
	/* An even number of holders has a majority after one failure, even without a witness. */
	if (p->copies > 3 && p->copies + p->witnesses > hosts)
		p->witnesses = 0;
	if (p->copies + p->witnesses >= 3)
		return 0;
	r->fails_over = false;
	if (option(ctx, "guest"))
		return refuse("a guest's disk needs two copies and three machines. %s",
			      "'dstctl machine add' adds one");
	if (strcmp(option(ctx, "failover") ?: "0", "0"))
		return refuse("--failover needs two copies and three machines. %s",
			      "'dstctl machine add' adds one");
	return 0;
}

static void size_nodes(struct request *r)
{
	const struct cluster_view *view = &r->survey.view;
	const struct pool_view *pool;
	uint64_t largest = 0, limit;
	int i;

	for (i = 0; i < view->nr; i++) {
		pool = pool_for(&view->machines[i], &r->placement.wish);
		largest = pool && pool->limit > largest ? pool->limit : largest;
	}
	limit = r->max_size ?: limit_for_pools(r->size, largest);
	r->placement.copy_bytes = new_disk_size(r->size, limit, (uint8_t)r->data, false, NULL);
	r->placement.witness_bytes = new_disk_size(r->size, limit, (uint8_t)r->data, true, NULL);
}

/* Returns the machines of an earlier command for this name, or NULL. It may be unfinished. */
const json_t *earlier_machines(struct survey *survey, const char *volume)
{
	const struct machine *m;
	const json_t *copy;

	for (m = survey->cluster.all; m < cluster_end(&survey->cluster); m++) {
		copy = json_find(from_all_pools(m->result, "copies"), "volume", volume);
		if (copy)
			return split(json_text(copy, "machines"), "+");
	}
	return NULL;
}

/* Returns the names of the chosen machines, under which the other machines find them too. */
json_t *chosen_names(struct survey *survey, const struct placement *p)
{
	json_t *names = kept(json_array());
	int i;

	for (i = 0; i < p->nr; i++)
		json_array_extend(names, WORDS(survey->view.machines[p->machines[i]].name));
	return names;
}

static int refuse_placement(const struct request *r)
{
	const struct placement *p = &r->placement;

	return refuse_with(ENOSPC, "volume %s needs %d machines, and none is left for %s: %s. %s",
			   r->ctx->args[0], p->copies + p->witnesses,
			   p->wish.witness ? "its witness" :
			   textf("%s %d", r->data ? "shard" : "copy", p->nr + 1),
			   lacks_text(&r->survey.view, &p->wish),
			   option(r->ctx, "guest") ?
			   "Add a machine or a disk, or repair what 'dstctl machine list' shows" :
			   "Add a machine or a disk, or name the machines with --on. For a volume that is larger than a pool, name more machines, and add --policy spread");
}

static const char *role_at(const struct request *r, int i)
{
	const char *holder = r->data ? "shard" : "copy";

	return i >= r->placement.copies ? "witness" : i ? holder : textf("%s, primary", holder);
}

static const char *why_not_chosen(const struct request *r, int machine)
{
	struct wish wish = r->placement.wish;

	wish.witness = false;
	wish.bytes = r->placement.copy_bytes;
	return *lack_text(&r->survey.view, &wish, machine) ?
	       lack_text(&r->survey.view, &wish, machine) :
	       "is fuller than the chosen ones, or shares more volumes with them";
}

static json_t *explain_machine(const struct request *r, int machine)
{
	const struct machine_view *m = &r->survey.view.machines[machine];
	const char *role = "", *why = why_not_chosen(r, machine);
	const struct wish wish = { .class = r->placement.wish.class };
	int i;

	for (i = 0; i < r->placement.nr; i++) {
		if (r->placement.machines[i] != machine)
			continue;
		role = role_at(r, i);
		why = i >= r->placement.copies ? "has the fewest witnesses of the others" :
		      textf("is among the emptiest%s: %.0f %% promised afterwards",
			    *m->zone ? " of its zone" : "", 100 * fill_with(m, &wish, 0));
	}
	return json_pack("{s:s, s:s, s:s, s:s}", "name", m->name, "zone", m->zone, "gets", role,
			 "reason", why);
}

static int explain_choice(const struct request *r)
{
	json_t *machines = kept(json_array()), *m;
	struct table *table;
	size_t i;

	for (i = 0; i < (size_t)r->survey.view.nr; i++)
		json_array_append_new(machines, explain_machine(r, (int)i));
	if (r->ctx->json)
		return print_json(json_pack("{s:s, s:b, s:b, s:O}", "volume", r->ctx->args[0],
					    "dry_run", true, "failover", r->fails_over, "machines",
					    machines));
	table = table_new("MACHINE", "ZONE", "WOULD GET", "BECAUSE IT", NULL);
	json_array_foreach(machines, i, m) {
		table_cell(table, "%s", json_text(m, "name"));
		table_cell(table, "%s", *json_text(m, "zone") ? json_text(m, "zone") : "-");
		table_cell(table, "%s", *json_text(m, "gets") ? json_text(m, "gets") : "-");
		table_cell(table, "%s", json_text(m, "reason"));
	}
	table_print(table);
	puts("Nothing was changed");
	return 0;
}

/* Runs the command with @names as its --on and --witness-on. */
static int create_on(const struct request *r, const json_t *names)
{
	json_t *words = pass_options(r->ctx, WORDS(r->ctx->args[0]), "copies parity failover here");
	json_t *holders = kept(json_array()), *witnesses = kept(json_array());
	static struct context named;
	size_t i;

	for (i = 0; word_at(names, i); i++)
		json_array_append((int)i < r->placement.copies ? holders : witnesses,
				  json_array_get(names, i));
	json_array_extend(words, WORDS("--on", join(holders, ","), word_at(witnesses, 0) ?
				       "--witness-on" : NULL, join(witnesses, ",")));
	if (r->fails_over)
		json_array_extend(words, WORDS("--failover",
					       option(r->ctx, "failover") ?: DEFAULT_FAILOVER));
	if (option(r->ctx, "parity"))
		json_array_extend(words, WORDS(textf("--param=data=%ju", (uintmax_t)r->data),
					       textf("--param=parity=%ju", (uintmax_t)r->parity)));
	if (!r->fails_over &&
	    (option(r->ctx, "shared") || option(r->ctx, "guest") || option(r->ctx, "prefer")))
		return refuse("--shared, --guest and --prefer need failover, with three machines");
	return parse_words(&named, r->ctx, words) ?: pooled_create(&named);
}

/* A guest's disk needs failover. Adds the default to its command line, if that has none. */
int give_guest_failover(struct context *ctx)
{
	const struct context given = *ctx;
	json_t *words = word_list((const char *const *)ctx->args);

	if (!option(ctx, "guest") || option(ctx, "failover"))
		return 0;
	json_array_extend(pass_options(ctx, words, ""), WORDS("--failover", DEFAULT_FAILOVER));
	return parse_words(ctx, &given, words);
}

int placed_create(struct context *ctx)
{
	static struct request r;
	struct placement *p = &r.placement;
	const json_t *names;

	r.ctx = ctx;
	if (take_request(&r))
		return EXIT_USAGE;
	if (check_volume_name(ctx->args[0]) || survey_take(&r.survey, NULL) || fit_to_cluster(&r))
		return EXIT_REFUSED;
	names = earlier_machines(&r.survey, ctx->args[0]);
	if (names && ((int)json_array_size(names) != p->copies + p->witnesses ||
		      option(ctx, "dry-run")))
		return refuse_with(EEXIST, "volume %s exists. Choose another name", ctx->args[0]);
	size_nodes(&r);
	p->wish.marks[0] = MARK_HERE | (option(ctx, "here") ? MARK_FIRST : 0);
	if (!names && !place_volume(&r.survey.view, p))
		return refuse_placement(&r);
	if (option(ctx, "dry-run"))
		return explain_choice(&r);
	names = names ?: chosen_names(&r.survey, p);
	survey_end(&r.survey);
	return create_on(&r, names);
}
