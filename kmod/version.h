/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/*
 * The version of DST: of the module, the library, dstctl, dkms.conf and the packages.
 * The Makefiles read it from here. "selftests/lint version" checks that no other file repeats it.
 */
#ifndef DSTB_VERSION_H
#define DSTB_VERSION_H

#define DST_VERSION "1.1.0"

#endif
