// SPDX-License-Identifier: GPL-2.0
/*
 * The module says what is wrong, and knows no program. If there is a next step, its text has a
 * code: " [CODE]" or " [CODE:VOLUME]". This file replaces the code by that step.
 */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/advice.h"

/* An @ stands for the volume. "selftests/lint advice" compares the codes with the module's. */
static const struct {
	const char *code;
	const char *text;
} table[] = {
	{ "allow", " (--allow)" },
	{ "bars-user", ". --force takes the disk away from it" },
	{ "catch-up",
	  ". Let it catch up first. With the policy sites, run 'dstctl volume set @ --param sync=1'"
	},
	{ "comparing", ". Try again when 'dstctl volume show' reports nothing dirty" },
	{ "demote-there", ". Run 'dstctl volume demote @' there" },
	{ "demoted", ". 'dstctl volume promote' takes the volume back" },
	{ "disk-busy", ": stop what uses it, or export it --read-only" },
	{ "disk-read-only", ": export it --read-only" },
	{ "export-node", ". 'dstctl export add' exports it while the volume runs" },
	{ "failover", " (--failover)" },
	{ "few-votes", ". Add a node first, or use 'dstctl node replace'" },
	{ "fewer-copies", ". --accept-data-loss erases the others" },
	{ "forced-node",
	  ". Give the nodes of the side that counts to 'dstctl volume recover'. The volume then lacks all writes of the other side"
	},
	{ "is-entrance", ". Run 'dstctl volume promote' on one of them first" },
	{ "killed", ". 'dstctl status' shows the result" },
	{ "lag", ". Try again when 'dstctl status' shows less lag" },
	{ "last-copy",
	  ". Bring it back. If it is lost for good, see 'dstctl status @'"
	},
	{ "max-size", ". Only 'volume create --max-size' sets that limit" },
	{ "name-in-use", ". Set --failover 0, stop it on all machines, and assemble it first" },
	{ "name-wrong", ". Name the node that is wrong with --wrong" },
	{ "newer", ". Upgrade DST on this machine. The disk is intact, so keep it" },
	{ "no-digests", ": update it, or omit --data-digest" },
	{ "no-failover", ". 'dstctl volume set' with --failover turns it on" },
	{ "no-failover-there", ". On its primary, run 'dstctl volume set @ --failover 15'" },
	{ "no-key", ": put it into /etc/dst/keys, and run 'dstctl key load'" },
	{ "no-majority", ". Name the node that is right with --source" },
	{ "no-parameter", ". 'dstctl policy list' shows its parameters" },
	{ "no-policy", ". Load it with 'dstctl policy load'" },
	{ "no-quorum",
	  ". Bring its nodes back. If they are lost for good, see 'dstctl status @'"
	},
	{ "no-successor", ". See 'dstctl status @' on each machine" },
	{ "no-such-standby",
	  ". Give its host name, or its address without a port. 'dstctl status @' on that machine says whether it is ready"
	},
	{ "not-blank", ". --overwrite destroys all data on it" },
	{ "not-given", ". Assemble the volume again with it, or use 'dstctl node replace'" },
	{ "old-copy",
	  ". 'dstctl node clone' makes it a new volume. To overwrite it, also give a current copy"
	},
	{ "old-shards",
	  ". Assemble with the current disks. If these are lost for good, give ONLY the old ones. The volume then LACKS ALL LATER WRITES"
	},
	{ "only-copy", ". See 'dstctl status @'. --accept-data-loss gives its copy up" },
	{ "only-version", ". See 'dstctl status @'. --accept-data-loss gives that version up" },
	{ "open-to-all", ". Use --tls, or --allow ADDRESS. '--allow any' accepts the risk" },
	{ "or-force", ", or use --force" },
	{ "other-copies", ". 'dstctl volume rebalance' accepts that" },
	{ "other-key", ". Compare what 'dstctl key load' prints" },
	{ "other-namespace", ": stop it there, or use --force, which fails its requests" },
	{ "other-volume",
	  ". 'dstctl volume assemble' starts that volume. --overwrite destroys its data on this disk"
	},
	{ "primary-entrance",
	  ". Give one node as export:NAME, or run 'dstctl export add @ none' with --listen and --allow"
	},
	{ "raw-read-only", ": use it with --raw --read-only" },
	{ "salvage", ". First copy what the disks have with 'dstctl node salvage DEV... FILE'" },
	{ "shrink", ". --shrink destroys all data beyond the new size" },
	{ "slow-connect", ": try fewer --connections" },
	{ "slow-copy", ". Replace it, or let writes wait: 'dstctl volume set @ --param slow=0'" },
	{ "small-disk", ". Use a larger disk, or a smaller --size or --max-size" },
	{ "split-brain",
	  ". Give the nodes of one side to 'dstctl volume recover'. The volume then lacks all writes of the other side"
	},
	{ "split-node",
	  ". Run 'dstctl volume recover @' with the nodes of the side that counts" },
	{ "standby-entrance",
	  ". Run 'dstctl export add VOLUME none --listen ADDRESS --allow STANDBYS'" },
	{ "status", ". See 'dstctl status'" },
	{ "status-of", ". See 'dstctl status @'" },
	{ "still-leaving", ". Wait for that, or use 'dstctl volume rebalance @ --cancel'" },
	{ "tls", " (--tls)" },
	{ "why-rejected", ". 'dstctl status' says why it is rejected" },
};

/* Returns the advice for the code with which @text begins, or NULL. @len gets its length. */
static const char *find_advice(const char *text, char volume[static 32], int *len)
{
	char code[32];
	size_t i;

	*len = 0;
	*volume = 0;
	if (strncmp(text, " [", 2))
		return NULL;
	if (sscanf(text, " [%31[a-z-]:%31[A-Za-z0-9_.-]]%n", code, volume, len) != 2 &&
	    sscanf(text, " [%31[a-z-]]%n", code, len) != 1)
		return NULL;
	for (i = 0; *len && i < sizeof(table) / sizeof(*table); i++)
		if (!strcmp(table[i].code, code))
			return table[i].text;
	return NULL;
}

/* Returns @text with advice instead of each known code. The result is @text or @buf. */
const char *with_advice(const char *text, char buf[static ADVICE_SIZE])
{
	bool has_code = text && strstr(text, " [") && strlen(text) < ADVICE_SIZE / 2;
	FILE *out = has_code ? fmemopen(buf, ADVICE_SIZE, "w") : NULL;
	const char *advice;
	char volume[32];
	int len;

	if (!out)
		return text;
	for (; *text; text += advice ? len : 1) {
		advice = find_advice(text, volume, &len);
		if (!advice)
			fputc(*text, out);
		for (; advice && *advice; advice++)
			if (*advice == '@')
				fputs(volume, out);
			else
				fputc(*advice, out);
	}
	fclose(out);
	buf[ADVICE_SIZE - 1] = 0;
	return buf;
}
