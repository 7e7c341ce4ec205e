// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/* bad_text: its description would clear the terminal. */
#include "hostile.h"

DSTB_POLICY(bad_text, .description = "\033[2J");
