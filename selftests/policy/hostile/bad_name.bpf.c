// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* bad_name: does not load: its name is not a valid file name. */
#include "hostile.h"

DSTB_POLICY(bad_name, .name = "../x");
