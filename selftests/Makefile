# SPDX-License-Identifier: GPL-2.0
# Builds what only the tests need, into build/: the programs of tools/, the simulator, and the policies of policy/hostile/.
V ?= 0
WERROR ?= 0
ifeq ($(V),1)
  Q :=
  say = @:
else
  Q := @
  say = @printf '  %-7s %s\n'
endif
CC := gcc
CFLAGS ?= -O2 -g
override CFLAGS += -std=gnu11 -Wall -Wextra -pthread -I../libdstbpf -I../kmod
attributes := '-D__printf(string, first)=__attribute__((format(printf, string, first)))' -D__noreturn=_Noreturn
ifeq ($(WERROR),1)
  override CFLAGS += -Werror
endif
# The tests of power cuts build only build/history, from a copy of this folder.
-include ../bpf/flags.mk
hostile := $(patsubst policy/%.c,build/%.o,$(wildcard policy/hostile/*.bpf.c))
disk := ../kmod/recovery/record.h ../kmod/recovery/writers.h ../kmod/format/superblock.c ../kmod/format/superblock.h ../kmod/format/extensions.h ../kmod/format/settings.h ../kmod/format/release.h ../kmod/version.h ../kmod/lib/user.h ../kmod/uapi/dst_disk.h \
	../kmod/map/geometry.c ../kmod/map/map.c ../kmod/map/map.h
peer := $(sort $(wildcard tools/wirepeer*.c)) ../kmod/format/wire.c
history := $(sort $(wildcard tools/history/*.c)) tools/history/history.h

.PHONY: all clean
all: $(hostile) build/disktest build/sumtest build/wirepeer build/superdump build/history build/sim build/policies.md build/howto-pair.md build/howto-ocfs2.md \
     build/pools.md build/guests.md build/cluster.md build/snapshots.md build/keys.md build/encryption.md build/howto-machines.md build/howto-pool-disks.md build/howto-second-site.md \
     build/repair.md build/operation.md build/monitoring.md build/failover.md build/parity.md build/howto-send.md build/howto-tls.md build/howto-libvirt.md build/howto-proxmox.md build/plain-ssh
build build/hostile:
	$(Q)mkdir -p $@
# Tests run the examples of these pages, and a test machine has only this folder.
build/%.md: ../docs/user/%.md | build
	$(Q)cp $< $@
build/disktest: tools/disktest.c tools/check.h tools/damages.h $(disk) | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -o $@ $(filter %.c,$^)
build/sumtest: tools/sumtest.c tools/check.h ../kmod/format/sums.c ../kmod/format/sums.h $(disk) | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -o $@ $(filter %.c,$^)
build/superdump: tools/superdump.c $(disk) | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D__noreturn=_Noreturn -o $@ $(filter %.c,$^) -ljansson
build/wirepeer: $(peer) tools/wirepeer.h ../kmod/format/wire.h ../kmod/version.h ../kmod/lib/user.h ../kmod/uapi/dst_wire.h | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) $(attributes) -Itools -o $@ $(peer)
build/hostile/%.bpf.o: policy/hostile/%.bpf.c policy/hostile/hostile.h ../bpf/dst_policy.bpf.h ../kmod/uapi/dst_policy.h | build/hostile
	$(say) CLANG $@
	$(Q)$(CLANG) $(bpf_flags) -c -o $@ $<
# Linked statically, because it runs in the VM and on the host, which compares the disks.
build/history: $(history) | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D_GNU_SOURCE $(attributes) -static -o $@ $(filter %.c,$^)
# The scenarios in virtual time. They share the writers and the checker of history.
build/sim: $(sort $(wildcard sim/*.[ch] sim/rack/*.[ch])) $(filter-out %/main.c,$(history)) $(wildcard ../libdstbpf/include/dst/*.h) | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D_GNU_SOURCE $(attributes) -Itools/history -I../libdstbpf/include -I../kmod/uapi -o $@ $(filter %.c,$^) \
		-L../libdstbpf/build -ldstbpf -lmnl
build/plain-ssh: pool-sim/plain-ssh.c | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D_GNU_SOURCE -o $@ $<
clean:
	$(Q)rm -rf build
