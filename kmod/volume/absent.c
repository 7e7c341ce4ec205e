// SPDX-License-Identifier: GPL-2.0
/*
 * The nodes that an assembly goes on without: those that fail, those that are late and not needed,
 * and those that still hear a writer. They join later. All functions sleep.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include "lib/wait.h"
#include "volume/assembly.h"

#define REPORT_WAIT	(2 * HZ)

/*
 * Goes on without a node. The others may be enough. If they are not, the error message says why
 * this one is missing. If they are, the running volume checks the node when it returns.
 */
void dstb_leave_out(struct assembly *as, struct dstb_candidate *c, const char *format, ...)
{
	struct dstb_errmsg network;
	va_list args;

	va_start(args, format);
	vscnprintf(c->why, DSTB_MSG_LEN, format, args);
	va_end(args);
	if (dstb_endpoint_blame_network(c->ep, &network))
		strscpy(c->why, network.text, DSTB_MSG_LEN);
	pr_warn("volume %s: %s\n", as->vol->set.client.name, c->why);
	c->valid = false;
	as->labels[c - as->all] = NULL;
	dstb_endpoint_close(c->ep);
}

/* The next attempt asks the late nodes again, and gives them the usual time. */
static int retry_late_nodes(const struct assembly *as)
{
	u32 i;

	for (i = 0; i < as->nr; i++)
		if (as->left_out[i].late)
			as->left_out[i] = (struct dstb_left_out) { .awaited = true };
	return -ERESTART;
}

/*
 * A copy in sync that is left out misses writes, so it is worth waiting for. But 'assemble
 * --if-silent' expects a dead machine, and does not wait. Returns 0 or -ERESTART, after an
 * election.
 */
int dstb_check_late(const struct assembly *as, const struct dstb_volume_config *cfg)
{
	const struct dstb_record *record = &as->best->super->label.record;
	u32 index, i;

	for (i = 0; i < as->nr && !cfg->silence_ms; i++) {
		if (!as->left_out[i].late)
			continue;
		index = dstb_record_find(record, cfg->nodes[i].id);
		if (index == record->nr ||
		    (!dstb_record_is_witness(record, index) && dstb_record_in_sync(record, index)))
			return retry_late_nodes(as);
	}
	return 0;
}

static struct dstb_report report_of(const struct dstb_endpoint *ep, bool ask)
{
	struct dstb_report report = {};

	guard(rcu)();
	if (ep->ops->report)
		ep->ops->report(ep, ask, &report);
	return report;
}

/**
 * dstb_leave_out_heard() - go on only with the nodes that are silent, or released
 * @as:		the assembly. Its nodes are open for reading
 * @ms:		for how long a node must have heard no writer
 *
 * Each target checks its silence again at the claim. But if only a minority is silent, the claim
 * would fence a healthy primary on these nodes, and then fail.
 *
 * Return: true if a node was left out.
 */
bool dstb_leave_out_heard(struct assembly *as, u32 ms)
{
	unsigned long end = jiffies + REPORT_WAIT;
	struct dstb_report report;
	struct dstb_candidate *c;
	bool any = false;

	for (c = as->all; c < as->all + as->nr; c++)
		if (c->valid && !c->excluded)
			report_of(c->ep, true);
	for (c = as->all; c < as->all + as->nr; c++) {
		if (!c->valid || c->excluded)
			continue;
		wait_var_event_timeout(c->ep, report_of(c->ep, false).time, dstb_time_left(end));
		report = report_of(c->ep, false);
		if (report.silence_ms >= ms)
			continue;
		any = true;
		as->left_out[c - as->all].heard = report.time;
		if (report.time)
			dstb_leave_out(as, c, "node %u has been silent for only %u of %u s",
				       c->node->number, report.silence_ms / 1000, ms / 1000);
		else
			dstb_leave_out(as, c, "node %u does not say for how long it is silent",
				       c->node->number);
	}
	return any;
}

/* Returns the error of an attempt that has failed with @err, given the nodes that it left out. */
int dstb_assembly_error(const struct assembly *as, int err, struct dstb_errmsg *errmsg)
{
	u32 i;

	if (err == -ERESTART || err == -EINTR || err == -ENOMEM || err == -EBUSY ||
	    err == -ECANCELED || err == -ENOEXEC)
		return err;
	for (i = 0; i < as->nr; i++) {
		if (!as->left_out[i].heard)
			continue;
		return dstb_error(errmsg, -EBUSY, "another machine may have the volume: %s",
				  as->left_out[i].why);
	}
	for (i = 0; i < as->nr; i++)
		if (as->left_out[i].late)
			return retry_late_nodes(as);
	return err;
}
