// SPDX-License-Identifier: GPL-2.0
/*
 * The messages of the module say what is wrong, but name no command or option. If there is a next
 * step, the module adds an enum dst_advice. This file has the text for each.
 */
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "common/advice.h"

/*
 * An @ stands for the volume, and a # for this machine. "selftests/lint advice" checks that the
 * module uses each entry.
 */
static const char *const texts[] = {
	[DST_ADVICE_BARS_USER] = ". --force ends that session, and its machine loses the disk",
	[DST_ADVICE_CATCH_UP] =
		". Let it catch up first. With the policy sites, run 'dstctl volume set @ --param sync=1'",
	[DST_ADVICE_COMPARING] = ". Try again when 'dstctl volume show' reports nothing dirty",
	[DST_ADVICE_DEMOTE_THERE] = ". Run 'dstctl volume demote @' there",
	[DST_ADVICE_DEMOTED] = ". 'dstctl volume promote' takes the volume back",
	[DST_ADVICE_DISK_BUSY] = ": stop what uses it, or export it --read-only",
	[DST_ADVICE_DISK_READ_ONLY] = ": export it --read-only",
	[DST_ADVICE_EXPORT_NODE] = ". 'dstctl export add' exports it while the volume runs",
	[DST_ADVICE_FEW_VOTES] = ". Add a node first, or use 'dstctl node replace'",
	[DST_ADVICE_FEWER_COPIES] = ". --accept-data-loss erases the others",
	[DST_ADVICE_FIREWALL] = ". Check the network and the firewalls between # and that machine",
	[DST_ADVICE_FORCE_DEMOTE] = ". See 'dstctl status @' on each machine, or use --force",
	[DST_ADVICE_FORCED_NODE] =
		". Give the nodes of the side that counts to 'dstctl volume recover'. The volume then lacks all writes of the other side",
	[DST_ADVICE_IS_FORWARD_EXPORT] = ". Run 'dstctl volume promote' on one of them first",
	[DST_ADVICE_KILLED] = ". 'dstctl status' shows the result",
	[DST_ADVICE_LAG] = ". Try again when 'dstctl status' shows less lag",
	[DST_ADVICE_LAST_COPY] =
		". Bring it back. If it is lost for good, 'dstctl status @' says how to go on",
	[DST_ADVICE_MAX_SIZE] = ". Only 'volume create --max-size' sets that limit",
	[DST_ADVICE_NAME_IN_USE] =
		". Set --failover 0, stop it on all machines, and assemble it first",
	[DST_ADVICE_NAME_WRONG] = ". Name the node that is wrong with --wrong",
	[DST_ADVICE_NEWER] = ". Upgrade DST on this machine. The disk is intact, so keep it",
	[DST_ADVICE_NO_DIGESTS] = ": update it, or omit --data-digest",
	[DST_ADVICE_NO_FAILOVER] = ". 'dstctl volume set' with --failover turns it on",
	[DST_ADVICE_NO_FAILOVER_THERE] =
		". On its primary, run 'dstctl volume set @ --failover 15'",
	[DST_ADVICE_NO_KEY] =
		". Run 'dstctl key load' here, or 'dstctl key copy' on a machine that has the key",
	[DST_ADVICE_NO_MAJORITY] = ". Name the node that is right with --source",
	[DST_ADVICE_NO_PARAMETER] = ". 'dstctl policy list' shows its parameters",
	[DST_ADVICE_NO_POLICY] = ". Load it with 'dstctl policy load'",
	[DST_ADVICE_NO_QUORUM] =
		". Bring its nodes back. If they are lost for good, 'dstctl status @' says how to go on",
	[DST_ADVICE_NO_SUCCESSOR] = ". See 'dstctl status @' on each machine",
	[DST_ADVICE_NO_SUCH_STANDBY] =
		". Give its host name, or its address without a port. 'dstctl status @' on that machine says whether it is ready",
	[DST_ADVICE_NOT_BLANK] = ". --overwrite destroys all data on it",
	[DST_ADVICE_NOT_GIVEN] =
		". Assemble the volume again with it, or use 'dstctl node replace'",
	[DST_ADVICE_NOT_RUNNING] =
		". If it is only stopped, 'dstctl volume assemble @' starts it. In pools, 'dstctl machine list' shows where it runs",
	[DST_ADVICE_OLD_COPY] =
		". 'dstctl node clone' makes it a new volume. To overwrite it, also give a current copy",
	[DST_ADVICE_OLD_SHARDS] =
		". Assemble with the current disks. If these are lost for good, give ONLY the old ones. The volume then LACKS ALL LATER WRITES",
	[DST_ADVICE_ONLY_COPY] = ". See 'dstctl status @'. --accept-data-loss gives its copy up",
	[DST_ADVICE_ONLY_VERSION] =
		". See 'dstctl status @'. --accept-data-loss gives that version up",
	[DST_ADVICE_OPEN_TO_ALL] =
		". Use --allow key:NAME, or --allow ADDRESS. '--allow any' accepts the risk",
	[DST_ADVICE_OTHER_KEY] =
		". On a machine that reaches both with ssh, 'dstctl key replace KEY --on MACHINES' gives them a new secret",
	[DST_ADVICE_OTHER_NAMESPACE] = ": stop it there, or use --force, which fails its requests",
	[DST_ADVICE_OTHER_VOLUME] =
		". 'dstctl volume assemble' starts that volume. --overwrite destroys its data on this disk",
	[DST_ADVICE_PRIMARY_FORWARD_EXPORT] =
		". Give one node as export:NAME, or run 'dstctl export add @ none' with --listen and --allow",
	[DST_ADVICE_RAW_READ_ONLY] = ": use it with --raw --read-only",
	[DST_ADVICE_SALVAGE] =
		". Bring more nodes back, including outdated ones. Or copy what the disks have with 'dstctl node salvage DEV... FILE'",
	[DST_ADVICE_SHRINK] = ". --shrink destroys all data beyond the new size",
	[DST_ADVICE_SLOW_CONNECT] = ": try fewer --connections",
	[DST_ADVICE_SLOW_COPY] =
		". Replace it, or let writes wait: 'dstctl volume set @ --param slow=0'",
	[DST_ADVICE_SMALL_DISK] = ". Use a larger disk, or a smaller --size or --max-size",
	[DST_ADVICE_SPLIT_BRAIN] =
		". Give the nodes of one side to 'dstctl volume recover'. The volume then lacks all writes of the other side",
	[DST_ADVICE_SPLIT_NODE] =
		". Run 'dstctl volume recover @' with the nodes of the side that counts",
	[DST_ADVICE_STANDBY_FORWARD_EXPORT] =
		". Run 'dstctl export add VOLUME none --listen ADDRESS --allow key:NAME', or attach with --client",
	[DST_ADVICE_STATUS] = ". See 'dstctl status @'",
	[DST_ADVICE_STILL_LEAVING] = ". Wait for that, or use 'dstctl volume rebalance @ --cancel'",
	[DST_ADVICE_UNNAMED_KEY] = ". Start the volume with --key NAME",
	[DST_ADVICE_UPGRADE] = ". 'dstctl volume upgrade @' gives it that format, for good",
	[DST_ADVICE_WHY_REJECTED] = ". 'dstctl status' says why it is rejected",
};

/* Returns the words that follow a message with this @advice about @volume; "" without any. */
const char *advice_text(unsigned int advice, const char *volume, char buf[static ADVICE_SIZE])
{
	const char *text = advice < sizeof(texts) / sizeof(*texts) ? texts[advice] : NULL;
	const char *at = text ? strpbrk(text, "@#") : NULL;
	struct utsname host = { 0 };

	if (!at)
		return text ?: "";
	uname(&host);
	snprintf(buf, ADVICE_SIZE, "%.*s%s%s", (int)(at - text), text,
		 *at == '@' ? volume : host.nodename, at + 1);
	return buf;
}
