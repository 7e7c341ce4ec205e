# SPDX-License-Identifier: GPL-2.0
"""Makes a keyring of the user nobody that libkeyutils takes for ".nvme", and prints its number. Any user can make such a
keyring. This runs as root only to have no quota."""
import ctypes

PROCESS, USER, NOBODY = -2, -4, 65534
keys = ctypes.CDLL("libkeyutils.so.1")
real = keys.find_key_by_type_and_desc(b"keyring", b".nvme", 0)
assert real > 0
# /proc/keys is sorted by random numbers, and the first match wins.
while (fake := keys.add_key(b"keyring", b" .nvme ;.nvme", None, ctypes.c_size_t(0), PROCESS)) > real:
    pass
assert not (keys.keyctl_setperm(fake, 0x3F3F3F3F) or keys.keyctl_chown(fake, NOBODY, NOBODY) or keys.keyctl_link(fake, USER))
assert keys.find_key_by_type_and_desc(b"keyring", b".nvme", 0) == fake
print(fake)
