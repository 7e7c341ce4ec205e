// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * minimal: the smallest policy. It has no callbacks.
 *
 * DST uses the built-in default for everything: one copy of each extent, on the first node with
 * room. "dstctl policy new" writes a larger template.
 */
#include "dst_policy.bpf.h"

DSTB_POLICY(minimal, .description = "the smallest policy; works like linear");
