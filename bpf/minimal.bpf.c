// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * minimal: the smallest policy. It has no callbacks.
 *
 * DST uses the built-in default for everything: it concatenates the nodes, and stores each sector
 * on one node. Use this file as a template.
 */
#include "dst_policy.bpf.h"

DSTB_POLICY(minimal, .description = "a template for new policies; works like linear");
