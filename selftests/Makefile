# SPDX-License-Identifier: GPL-2.0
# Builds what only the tests need:
#   progs/NAME.c -> build/NAME
#   history/*.c -> build/history
#   sim/*.c -> build/sim
#   tools/wirepeer*.c -> build/wirepeer
#   tools/superdump.c -> build/superdump
#   bpf/NAME.bpf.c -> build/NAME.bpf.o
#   ../bpf/hostile/NAME.bpf.o -> build/hostile/NAME.bpf.o, the hostile policies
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
CLANG ?= $(firstword $(shell command -v clang-19 clang) clang)
CFLAGS ?= -O2 -g
override CFLAGS += -std=gnu11 -Wall -Wextra -pthread -I../libdstbpf -I../kmod
attributes := '-D__printf(string, first)=__attribute__((format(printf, string, first)))' -D__noreturn=_Noreturn
BPF_CFLAGS := -O2 -g -Wall -target bpf -mcpu=v3 -I../bpf -I../kmod
ifeq ($(WERROR),1)
  override CFLAGS += -Werror
  BPF_CFLAGS += -Werror
endif
progs := $(patsubst progs/%.c,build/%,$(wildcard progs/*.c))
policies := $(patsubst bpf/%.bpf.c,build/%.bpf.o,$(wildcard bpf/*.bpf.c))
hostile := $(patsubst ../bpf/hostile/%.bpf.c,build/hostile/%.bpf.o,$(wildcard ../bpf/hostile/*.bpf.c))
disk := ../kmod/recovery/record.h ../kmod/format/superblock.c ../kmod/format/superblock.h ../kmod/lib/user.h ../kmod/uapi/dst_disk.h
with-disktest := ../kmod/format/superblock.c
peer := $(sort $(wildcard tools/wirepeer*.c)) ../kmod/format/wire.c

.PHONY: all clean install
all: $(progs) $(policies) $(hostile) build/wirepeer build/superdump build/history build/sim
build build/hostile:
	$(Q)mkdir -p $@
build/%: progs/%.c | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -MMD -MF $@.d -o $@ $< $(with-$*) $(LDLIBS-$*)
build/disktest: $(disk)
build/superdump: tools/superdump.c $(disk) | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D__noreturn=_Noreturn -o $@ $(filter %.c,$^) -ljansson
build/wirepeer: $(peer) tools/wirepeer.h ../kmod/format/wire.h ../kmod/lib/user.h ../kmod/uapi/dst_wire.h | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) $(attributes) -Itools -o $@ $(peer)
build/hostile/%.bpf.o: ../bpf/hostile/%.bpf.o | build/hostile
	$(Q)cp $< $@
# Linked statically, because it runs in the VM and on the host, which compares the disks.
build/history: $(sort $(wildcard history/*.c)) history/history.h | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D_GNU_SOURCE $(attributes) -static -o $@ $(filter %.c,$^)
# The scenarios in virtual time. They share the writers and the checker of history.
simulation := $(sort $(wildcard sim/*.c)) $(filter-out history/main.c,$(sort $(wildcard history/*.c)))
build/sim: $(simulation) sim/sim.h history/history.h | build
	$(say) CC $@
	$(Q)$(CC) $(CFLAGS) -D_GNU_SOURCE $(attributes) -Ihistory -I../libdstbpf/include -I../kmod/uapi -o $@ $(simulation) -L../libdstbpf/build -ldstbpf -lmnl
build/%.bpf.o: bpf/%.bpf.c | build
	$(say) BPF $@
	$(Q)$(CLANG) $(BPF_CFLAGS) -MMD -MF $@.d -c -o $@ $<
-include $(wildcard build/*.d)
install:
clean:
	$(Q)rm -rf build

# An old dependency file may name a source that has moved.
../kmod/%.h: ;
../kmod/%.c: ;
