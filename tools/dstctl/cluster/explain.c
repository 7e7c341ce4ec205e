// SPDX-License-Identifier: GPL-2.0
/*
 * Says in words what the rules have decided.
 */
#include <string.h>

#include "cluster/view.h"

/* Returns why a machine can't take a node, to follow its name; or "". */
const char *lack_text(const struct cluster_view *view, const struct wish *wish, int machine)
{
	const struct machine_view *m = &view->machines[machine];

	switch (lack_of(view, wish, machine)) {
	case LACK_NOTHING:
		break;
	case LACK_ANSWER:
		return "does not answer ssh";
	case LACK_POOL:
		return "has no pool";
	case LACK_WORKING_POOL:
		return "has a pool that has failed or is nearly full";
	case LACK_MAINTENANCE:
		return "is in maintenance";
	case LACK_EVACUATED:
		return textf("was evacuated ('dstctl machine add %s' ends that)", m->name);
	case LACK_WANTED:
		return "is not named by --to";
	case LACK_SECOND_SITE:
		return "is a second site";
	case LACK_TAKEN:
		if (wish->marks[machine] & (MARK_COPY | MARK_WITNESS))
			return "has another node of the volume";
		if (m->nr_dead)
			return textf("has the volume in a pool that has failed (%s)",
				     "'dstctl pool remove' there gives that up");
		return "has a node or a former copy of the volume";
	case LACK_RELEASE:
		return "has DST 1.0, which can't run the volume";
	case LACK_CLASS:
		return textf("has no working pool of %s", class_text(wish->class ?: ""));
	case LACK_ROOM:
		return textf("has room for %s, not %s", sized(room_on(m, wish)),
			     sized(wish->bytes));
	case LACK_SECTORS:
		return "has larger sectors than the volume";
	case LACK_ZONE:
		return textf("is in zone %s, which has a copy", m->zone);
	case LACK_SERVICES:
		return m->is_old ? "has DST 1.0, which does not tell whether it has the services" :
				   "lacks the services of the volume";
	case LACK_REFUSED:
		return "has refused the last attempt";
	}
	return "";
}

/* Says what each machine lacks. Machines with the same lack share a clause. */
const char *lacks_text(const struct cluster_view *view, const struct wish *wish)
{
	json_t *groups = kept(json_object()), *clauses = kept(json_array()), *names;
	const char *text;
	int i;

	for (i = 0; i < view->nr; i++) {
		text = lack_text(view, wish, i);
		if (!json_object_get(groups, text))
			json_object_set_new(groups, text, json_array());
		json_array_extend(json_object_get(groups, text), WORDS(view->machines[i].name));
	}
	json_object_foreach(groups, text, names)
		if (*text)
			json_array_extend(clauses, WORDS(textf("%s%s %s",
							       word_at(names, 1) ? "each of " : "",
							       join(names, ", "), text)));
	return join(clauses, "; ");
}

static const char *away_names(const struct cluster_view *view)
{
	json_t *names = kept(json_array());
	const struct machine_view *m;

	for (m = view->machines; m < view->machines + view->nr; m++)
		if (m->state == MACHINE_AWAY && m->absence == ABSENCE_OPEN && !m->maintenance)
			json_array_extend(names, WORDS(m->name));
	return join(names, ", ");
}

/* Returns why healing waits, as the status says it. */
const char *wait_text(const struct cluster_view *view, const json_t *status,
		      const struct decision *d)
{
	const json_t *node = node_in(status, d->node);
	const char *what = node ? node_text(status, node) : "the old node";
	const char *name = json_text(status, "name");
	char time[32];

	switch (d->wait) {
	case WAIT_NONE:
		break;
	case WAIT_OFF:
		return view->heals ? textf("is off. 'dstctl volume set %s --heal on' turns it on",
					   name) :
				     "is off. 'dstctl cluster set --heal on' turns it on";
	case WAIT_WHOLE_DISK:
		return textf("leaves %s alone, because it is not in a pool", what);
	case WAIT_SECOND_SITE:
		if (json_is(status, "policy", "sites"))
			return textf("leaves %s alone, because it never copies between sites",
				     what);
		return textf("leaves %s alone, because %s. 'dstctl node replace' moves it", what,
			     "this machine is the second site of another volume, so the others may be far away");
	case WAIT_PERSON:
		return textf("leaves %s alone, because a person has to decide about it", what);
	case WAIT_POLICY:
		return textf("can't rebuild %s with the policy %s", what,
			     json_text(status, "policy"));
	case WAIT_QUORUM:
		return "waits until the volume has a quorum, and all its data";
	case WAIT_DELAY:
		return textf("rebuilds %s when it has been lost for %s", what,
			     duration_text(view->heal_after_ms, time));
	case WAIT_PAUSED:
		return textf("waits for 'dstctl volume set %s --resync resume'", name);
	case WAIT_BUSY:
		return "waits for the end of another change of the volume";
	case WAIT_MAINTENANCE:
		return textf("waits for %s, because that machine is in maintenance", what);
	case WAIT_OUTAGE:
		return textf("waits, because many machines are away (%s). %s", away_names(view),
			     "If one is lost for good, run 'dstctl machine evacuate' and 'dstctl machine forget' for it");
	case WAIT_MACHINE:
		return textf("finds no machine for %s: %s. %s", what, lacks_text(view, &d->wish),
			     "'dstctl machine add' adds one");
	case WAIT_SERVICES:
		return textf("will move %s to a machine that has the services of the volume: %s",
			     what, lacks_text(view, &d->wish));
	case WAIT_SLOT:
		return textf("rebuilds %s after more urgent volumes", what);
	case WAIT_COPYING:
		return textf("is rebuilding %s", what);
	case WAIT_OTHER_COPY:
		return textf("keeps %s until all copies are in sync", what);
	case WAIT_LAST_COPY:
		return "keeps both nodes, because one may have data that no other node has";
	}
	return "";
}
