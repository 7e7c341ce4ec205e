# SPDX-License-Identifier: GPL-2.0
# DST, a distributed block device. `make help` lists the targets and variables.
KDIR ?= /lib/modules/$(shell uname -r)/build
PREFIX ?= /usr
DESTDIR ?=
V ?= 0
WERROR ?= 0
FUZZ_SECONDS ?= 60
version := $(shell sed -n 's/^.define DST_VERSION "\(.*\)"/\1/p' kmod/version.h)

# Pass these variables to the test scripts: `make check TESTS=mirror` and `TESTS=mirror make check` do the same.
export KERNEL KERNELS TESTS FILTER TAGS JOBS SEED LATE DST_CACHE DST_MIRROR BATS_TEST_TIMEOUT DST_QEMU \
	MINUTES COUNT ROUNDS WITHOUT PVE_LIBRARY

ifeq ($(V),1)
  Q :=
else
  Q := @
endif
ifeq ($(WERROR),1)
  kcflags := KCFLAGS=-Werror
endif
sub = $(MAKE) --no-print-directory V=$(V) WERROR=$(WERROR) DESTDIR=$(DESTDIR) PREFIX=$(PREFIX)
kbuild = $(MAKE) --no-print-directory -C $(KDIR) M=$(CURDIR)/kmod $(if $(filter 1,$(V)),V=1) $(kcflags)
users := bpf lib tools serve
dir-bpf := bpf
dir-lib := libdstbpf
dir-tools := tools
dir-serve := tools/dst-serve

.PHONY: all $(users) modules tests install install-modules install-user install-serve install-dkms uninstall deb csi image check check-full check-debug check-native \
	check-power check-pressure check-long sim shell demo demo-native bench lint fuzz clean version help

all: modules $(users)

# The kernel's Makefile gives a module BTF only if the headers have a vmlinux. Without one, this replaces its command for that step
# (scripts/Makefile.modfinal) by the same command with another file. Newer kernels have a script for it.
btf_command = $$(if $$(wildcard $$(srctree)/scripts/gen-btf.sh), \
	$$(CONFIG_SHELL) $$(srctree)/scripts/gen-btf.sh --btf_base $$(DST_BTF) $$@, \
	LLVM_OBJCOPY="$$(OBJCOPY)" $$(PAHOLE) -J $$(PAHOLE_FLAGS) $$(MODULE_PAHOLE_FLAGS) --btf_base $$(DST_BTF) $$@; \
	$$(RESOLVE_BTFIDS) -b $$(DST_BTF) $$@)
resolve_btfids := $(or $(RESOLVE_BTFIDS),$(KDIR)/tools/bpf/resolve_btfids/resolve_btfids)

modules:
	$(Q)[ -e "$(KDIR)/Makefile" ] || { \
		echo "make: no kernel build folder $(KDIR); give one with KDIR= (its package is linux-headers-...)" >&2; exit 1; }
	$(Q)[ -x "$(resolve_btfids)" ] || { \
		echo "make: $(resolve_btfids) is missing; build tools/bpf/resolve_btfids in the source of this kernel," \
			"and give the program's full path with RESOLVE_BTFIDS=" >&2; exit 1; }
	$(Q)btf=$$(kmod/find-btf "$(KDIR)" "$(CURDIR)/kmod/.tmp_btf") && \
	if [ "$$btf" != "$(KDIR)/vmlinux" ]; then set -- DST_BTF="$$btf" 'cmd_btf_ko=$(btf_command)'; fi && \
	$(kbuild) "$$@" modules
	$(Q)for section in .BTF .BTF_ids; do \
		readelf -SW kmod/dstblk.ko | grep -qF " $$section " && continue; \
		rm -f kmod/dstblk.ko; \
		echo "make: dstblk.ko got no $$section section, so no policy could ever register: the kernel needs" \
			"CONFIG_DEBUG_INFO_BTF_MODULES, and this machine needs pahole" >&2; \
		exit 1; \
	done

$(users):
	$(Q)$(sub) -C $(dir-$@) all

tools: lib

# Builds the programs and hostile policies that only the tests use.
tests: lib bpf
	$(Q)$(sub) -C selftests all

install: install-modules install-user

# Installs the module without debug information, which is 20 times the size of the rest. kmod/dstblk.ko keeps it.
install-modules: modules
	$(Q)release=$$($(kbuild) -s kernelrelease) && \
	folder="$(DESTDIR)/lib/modules/$$release/updates" && \
	echo "  INSTALL $$folder/dstblk.ko" && \
	install -D -m 644 kmod/dstblk.ko "$$folder/dstblk.ko" && \
	strip --strip-debug "$$folder/dstblk.ko" && \
	if [ -z "$(DESTDIR)" ]; then depmod "$$release"; fi

install-user: $(users)
	$(Q)for folder in $(foreach user,$(users),$(dir-$(user))); do $(sub) -C $$folder install || exit; done

install-serve:
	$(Q)$(sub) -C $(dir-serve) install

# DKMS builds only the module, so only the sources of the module are installed.
install-dkms:
	$(Q)folder="$(DESTDIR)/usr/src/dst-$(version)" && \
	echo "  INSTALL $$folder" && \
	install -d "$$folder" && \
	install -m 644 Makefile "$$folder/" && \
	install -D -m 755 kmod/find-btf "$$folder/kmod/find-btf" && \
	sed 's/@VERSION@/$(version)/' dkms.conf.in > "$$folder/dkms.conf" && \
	find kmod \( -name Kbuild -o -name '*.[ch]' ! -name '*.mod.c' ! -name probes.h \) -exec install -D -m 644 {} "$$folder/{}" \;

# Removes the module of every kernel. Keeps modules that DKMS installed, and the configuration in /etc/dst.
uninstall:
	$(Q)for folder in $(foreach user,$(users),$(dir-$(user))); do $(sub) -C $$folder uninstall || exit; done
	$(Q)for module in "$(DESTDIR)"/lib/modules/*/updates/dstblk.ko; do \
		[ -e "$$module" ] || continue; \
		folder=$${module%/*} && release=$${folder%/*} && release=$${release##*/} && \
		echo "  REMOVE  $$module" && \
		rm -f "$$module" && rmdir --ignore-fail-on-non-empty "$$folder" && \
		if [ -z "$(DESTDIR)" ]; then depmod "$$release"; fi || exit; \
	done

deb:
	$(Q)selftests/vm/deb build $(DEB_ARCH)

csi:
	$(Q)tools/dst-csi/build program build/dst-csi

image:
	$(Q)tools/dst-csi/build image build/dst-csi.tar

check:
	$(Q)selftests/check

check-full:
	$(Q)selftests/check --full

check-debug:
	$(Q)KERNELS=virtual-debug TAGS='!slow' selftests/vm/run

check-native: tests
	$(Q)selftests/vm/run --native

# Kills VMs under load, KILLS times for each kind of power cut.
KILLS ?= 100
check-power:
	$(Q)selftests/system/power/all $(KILLS)

# A VM with 512 MiB of memory writes 2 GiB through a mirror.
check-pressure:
	$(Q)selftests/system/pressure/run

check-long:
	$(Q)KILLS=$(KILLS) selftests/check --long

# Random faults in virtual time.
sim:
	$(Q)selftests/sim/run $(if $(filter 1,$(DEBUG)),--debug)

shell:
	$(Q)selftests/vm/shell

demo:
	$(Q)selftests/demo/run

demo-native: modules bpf lib tools
	$(Q)selftests/demo/native

bench:
	$(Q)selftests/bench/speed $(SITUATIONS)
	$(Q)$(if $(SITUATIONS),:,selftests/bench/run)
	$(Q)$(if $(SITUATIONS),:,selftests/kubernetes/cluster selftests/kubernetes/scenario install claim power_loss)
	$(Q)$(if $(SITUATIONS),:,FILTER=TestTwoHundredClaims selftests/kubernetes/virtual)

lint:
	$(Q)selftests/lint

fuzz:
	$(Q)selftests/fuzz/run $(FUZZ_SECONDS)
	$(Q)selftests/fuzz/kernel/run $(FUZZ_SECONDS)

clean:
	$(Q)if [ -e "$(KDIR)/Makefile" ]; then $(kbuild) clean; else \
		find kmod \( -name '*.o' -o -name '*.ko' -o -name '*.mod' -o -name '*.mod.c' -o -name '.*.cmd' -o -name '.*.d' \
			-o -name Module.symvers -o -name modules.order -o -name .tmp_btf -o -name probes.h \) -delete; fi
	$(Q)for folder in $(foreach user,$(users),$(dir-$(user))) selftests; do \
		[ ! -e $$folder/Makefile ] || $(sub) -C $$folder clean || exit; done

version:
	@echo $(version)

help:
	@echo 'Build (docs/user/install.md lists the packages that this needs):'
	@echo '  all (default)    modules bpf lib tools serve'
	@echo '  modules          kmod/dstblk.ko for the kernel of KDIR'
	@echo '  bpf              the policies, bpf/*.bpf.o'
	@echo '  lib              libdstbpf'
	@echo '  tools            dstctl and its man pages, completion and units'
	@echo '  serve            dst-serve, the target in user space; needs only GnuTLS and jansson'
	@echo '  tests            test programs and hostile policies'
	@echo '  install          installs everything; depmod runs only without DESTDIR'
	@echo '  install-modules  installs only the module'
	@echo '  install-user     installs everything except the module'
	@echo '  install-serve    installs only dst-serve'
	@echo '  install-dkms     installs the sources of the module in /usr/src, for DKMS'
	@echo '  uninstall        removes all installed files, for every kernel; keeps /etc/dst and DKMS builds'
	@echo '  deb              packages for Debian 13, in build/; needs only root on Debian 12 or 13, and installs the rest'
	@echo '  csi              build/dst-csi, the driver for Kubernetes; installs Go if it is missing'
	@echo '  image            build/dst-csi.tar, its image; needs root on Debian 12 or 13'
	@echo '  clean            removes what was built (not DST_CACHE)'
	@echo '  version          prints the version, from kmod/version.h'
	@echo
	@echo 'Test, in throw-away VMs (needs root on Debian; installs QEMU and mmdebstrap, makes a Debian tree; no KVM needed):'
	@echo '  check            the main functions on a stock kernel, and the unit tests; prints "N passed, N failed, N skipped"'
	@echo '  check-full       the rest of what CI runs: most other tests, random failures, and lint; builds a kernel'
	@echo '  check-debug      the tests that run in virtual time, with KASAN, lockdep, kmemleak (first run: 10 minutes more)'
	@echo '  check-native     all tests on this machine; needs an installed, unused DST, root, bats, jq, fio'
	@echo '  check-power      kills VMs under load, KILLS=100 times in each of three scenarios; takes hours'
	@echo '  check-pressure   a VM writes four times its memory through a mirror in the same kernel; 2 minutes'
	@echo '  check-long       the tests that are too slow for CI, such as power cuts and the full checker; takes hours'
	@echo '  sim              machines, disks and links fail at random, in virtual time, for MINUTES=5; SEED=N repeats a run'
	@echo '  shell            a prompt in a VM with everything installed; KERNEL=7.3 for another kernel'
	@echo '  demo             shows DST at work in a VM'
	@echo '  demo-native      the same on this machine, without a VM; needs the packages for the build'
	@echo '  bench            waiting times, rates and instructions of DST and its peers; SITUATIONS=NAME... selects'
	@echo '  lint             checkpatch, sparse, kernel-doc, shellcheck, codespell, mandoc, gcc -fanalyzer, unit tests, install'
	@echo '  fuzz             fuzzes the parsers, dst-serve, and the target, initiator, netlink and disks of the module (libFuzzer)'
	@echo
	@echo 'Variables:'
	@echo '  KDIR=$(KDIR)'
	@echo '                   build folder of the kernel to build the module for'
	@echo '  RESOLVE_BTFIDS=  full path of this program of the kernel, if KDIR lacks it'
	@echo '  PREFIX=/usr      where to install'
	@echo '  DESTDIR=         root of the installation, for packages'
	@echo '  DEB_ARCH=arm64   deb: packages for that architecture'
	@echo '  V=1              print the commands'
	@echo '  WERROR=1         warnings are errors (the tests use this)'
	@echo '  FAULT_POINTS=1   a module in which root can inject faults; only for tests'
	@echo '  KERNELS="virtual 6.12 7.3"  kernels that run TESTS (default: see docs/dev/testing.md)'
	@echo '  TESTS="smoke data"  test files (without .bats) or folders of selftests/, or parts (selftests/check --list)'
	@echo '  FILTER=REGEX     only tests with a matching name'
	@echo '  TAGS=R3          only tests with this tag: quick, or one of the promises R1 to R10'
	@echo '  JOBS=2           parallel VMs (default: one per CPU); with 1, both CPUs of the VM run in parallel'
	@echo '  BATS_TEST_TIMEOUT=120  limit for a test in seconds'
	@echo '  SEED=N           repeats a random run (sim and check-power print their seed)'
	@echo '  LATE=20          check: 20 of 1000 work items, mutexes and timers are late in virtual time'
	@echo '  MINUTES=5        sim: run time; COUNT=N runs N scenarios instead'
	@echo '  DEBUG=1          sim: on a kernel with KASAN, lockdep and others'
	@echo '  FUZZ_SECONDS=60  how long to fuzz each target'
	@echo '  DST_CACHE=~/.cache/dst  where trees, kernels, builds and results are kept'
	@echo '  DST_MIRROR=URL   Debian mirror (default: the one that apt here uses)'
	@echo '  DST_QEMU=        extra arguments for QEMU'
