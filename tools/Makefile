# SPDX-License-Identifier: GPL-2.0
# dstctl, its completion, man pages, unit and udev rules. Targets: all install uninstall clean check
PREFIX ?= /usr
DESTDIR ?=
V ?= 0
WERROR ?= 0
ifeq ($(V),1)
  Q :=
  say = @:
else
  Q := @
  say = @printf '  %-7s %s\n'
endif
ifeq ($(origin CC),default)
  CC := gcc
endif
CFLAGS ?= -O2 -g
LIB := ../libdstbpf
warnings := -Wall -Wextra -Wformat=2 -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wno-format-nonliteral
override CFLAGS += -std=gnu11 $(warnings)
override CPPFLAGS += -D_GNU_SOURCE '-D__printf(string, first)=__attribute__((format(printf, string, first)))' -I. -Idstctl -I$(LIB) -I$(LIB)/include -I../kmod -I../kmod/uapi
ifeq ($(WERROR),1)
  override CFLAGS += -Werror
endif

sources := $(sort $(wildcard dstctl/*.c dstctl/*/*.c dstctl/*/*/*.c))
objects := $(sources:dstctl/%.c=build/%.o) build/superblock.o build/geometry.o build/map.o build/advice.o build/key_file.o build/skeleton.o
objects += build/text.o build/text_file.o
objects += build/blank.o build/proof.o build/sums.o build/record.o build/election.o
man8 := build/dstctl.8
rules := 64-0-dst.rules
volume_rules := 60-persistent-storage-dst.rules
snapshot_rules := 59-dst-snapshot.rules
ready_rules := 98-dst-ready.rules
units := dst.service dst-leave.service dst-shutdown.service dst-monitor.service dst-metrics.service dst-metrics.timer \
	 dst-scrub.service dst-scrub.timer dst-services@.service dst-services-kill@.service dst-services-failed@.service
units += dst-lvm@.service
units += dst-scrub-snapshots.service dst-snapshot.service dst-snapshot.timer dst-sync.service dst-sync.timer
shutdown_link := lib/systemd/system/shutdown.target.wants/dst-shutdown.service
drop_in := lib/systemd/system/tlshd.service.d/dst.conf
scripts := load-policies leave watch-shutdown notify-mail services
scripts += lvm backup reset-counter
agent := lib/ocf/resource.d/dst/volume
# The package of a kernel looks only in /etc. If DKMS fails, it runs no later hook, so one must come before.
hooks := /etc/kernel/preinst.d/dst /etc/kernel/postinst.d/zz-dst
# The name puts it after hooks that start volumes. AppArmor lets libvirt run no link to another folder.
libvirt_hook := /etc/libvirt/hooks/qemu.d/zz-dst
# Proxmox looks only here, whatever PREFIX is.
proxmox_plugin := /usr/share/perl5/PVE/Storage/Custom/DSTPlugin.pm
man7 := $(wildcard ../docs/man/*.7)
# In a build for another architecture, EMULATOR runs its programs.
run := LD_LIBRARY_PATH=$(LIB)/build $(EMULATOR) build/dstctl

.PHONY: all install uninstall clean check lib libraries always
all: build/dstctl build/dstctl.bash $(man8) $(units:%=build/%) $(scripts:%=build/%) build/$(rules)
all: build/ocf-volume build/libvirt-hook build/lvm-sync.so

lib:
	$(Q)$(MAKE) --no-print-directory -C $(LIB) V=$(V) WERROR=$(WERROR) PREFIX=$(PREFIX) all

libraries:
	$(Q)./need-libraries jansson:2.14 blkid:2.39 uuid:2.31 smartcols:2.29 libkeyutils:1.6 nettle:3.3
$(objects): | libraries

build:
	$(Q)mkdir -p $@

build/%.o: dstctl/%.c Makefile
	$(say) CC tools/$@
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -c -o $@ $<

# The kernel module's codecs of the superblock and of the extent map.
build/superblock.o build/blank.o build/proof.o build/sums.o: build/%.o: ../kmod/format/%.c Makefile | build
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -c -o $@ $<

build/geometry.o build/map.o: build/%.o: ../kmod/map/%.c Makefile | build
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -c -o $@ $<

build/record.o build/election.o: build/%.o: ../kmod/recovery/%.c Makefile | build
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -c -o $@ $<

build/advice.o build/key_file.o build/text.o build/text_file.o: build/%.o: common/%.c Makefile | build
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -c -o $@ $<

# The files that "dstctl policy new" writes, as C strings.
as_string = { echo 'const char $(1)[] ='; sed 's/[\"]/\\&/g; s/.*/"&\\n"/' $(2); echo ';'; }
build/skeleton.o: ../bpf/skeleton/skeleton.bpf.c ../bpf/skeleton/Makefile Makefile | build
	$(say) CC tools/$@
	$(Q){ $(call as_string,skeleton_source,$<); $(call as_string,skeleton_makefile,$(word 2,$^)); } > build/skeleton.c
	$(Q)$(CC) $(CFLAGS) -c -o $@ build/skeleton.c

build/dstctl: $(objects) | lib
	$(say) LD tools/$@
	$(Q)$(CC) $(CFLAGS) $(LDFLAGS) -o $@ $(objects) -L$(LIB)/build -ldstbpf -ljansson -lblkid -luuid -lkeyutils -lnettle -lsmartcols -Wl,-rpath-link,$(LIB)/build

build/lvm-sync.so: system/lvm-sync.c Makefile | build
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) $(LDFLAGS) -shared -fPIC -o $@ $<

build/pool/lvm.o: build/prefix
build/pool/lvm.o: override CPPFLAGS += '-DPREFIX="$(PREFIX)"'

# The commands in these come from dstctl's own table.
build/dstctl.bash: system/dstctl.bash.in build/dstctl build/prefix
	$(say) GEN tools/$@
	$(Q)$(run) --dump words > build/words && sed -e '/@WORDS@/{r build/words' -e 'd}' -e 's|@PREFIX@|$(PREFIX)|g' $< > $@

build/dstctl.8: ../docs/man/dstctl.8.in build/dstctl
	$(say) GEN tools/$@
	$(Q)$(run) --dump mdoc > build/mdoc && sed -e '/@COMMANDS@/{r build/mdoc' -e 'd}' $< > $@

# Made anew when PREFIX is another one.
build/prefix: always | build
	$(Q)echo '$(PREFIX)' | cmp -s - $@ || echo '$(PREFIX)' > $@

$(units:%=build/%) $(scripts:%=build/%) build/ocf-volume build/libvirt-hook: build/%: system/%.in system/hardening.conf build/prefix
	$(say) GEN tools/$@
	$(Q)sed -e '/@HARDENING@/{r system/hardening.conf' -e 'd}' -e 's|@PREFIX@|$(PREFIX)|g' $< > $@

build/$(rules): system/dst-node.rules.in build/prefix
	$(say) GEN tools/$@
	$(Q)sed -e 's|@PREFIX@|$(PREFIX)|g' $< > $@

build/test-problems: test/problems.c $(filter build/show/% build/cli/% build/advice.o build/text%.o,$(objects)) | lib
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -MF $@.d -o $@ $< $(filter %.o,$^) -L$(LIB)/build -ldstbpf -ljansson -lsmartcols \
		-Wl,-rpath-link,$(LIB)/build

build/test-image: test/image.c $(filter-out build/main.o build/commands.o build/%_options.o build/cmd/% build/cluster/% build/remote/% build/rules/% build/pool/%,$(objects)) | lib
	$(say) CC tools/$@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -MF $@.d -o $@ $< $(filter %.o,$^) -L$(LIB)/build -ldstbpf -ljansson -lblkid -luuid \
		-lkeyutils -lnettle -lsmartcols -Wl,-rpath-link,$(LIB)/build

check: all build/test-problems build/test-image
	$(Q)LD_LIBRARY_PATH=$(LIB)/build build/test-image
	$(Q)test/command-line $(LIB)/build build
	$(Q)promtool test rules test/alerts*.yml

install: all
	$(say) INSTALL $(DESTDIR)$(PREFIX)/sbin/dstctl
	$(Q)install -D -m 755 build/dstctl $(DESTDIR)$(PREFIX)/sbin/dstctl
	$(Q)install -D -m 644 build/dstctl.bash $(DESTDIR)$(PREFIX)/share/bash-completion/completions/dstctl
	$(Q)install -D -m 644 build/$(rules) $(DESTDIR)$(PREFIX)/lib/udev/rules.d/$(rules)
	$(Q)install -m 644 system/dst-volume.rules $(DESTDIR)$(PREFIX)/lib/udev/rules.d/$(volume_rules)
	$(Q)install -m 644 system/dst-snapshot.rules $(DESTDIR)$(PREFIX)/lib/udev/rules.d/$(snapshot_rules)
	$(Q)install -m 644 system/dst-ready.rules $(DESTDIR)$(PREFIX)/lib/udev/rules.d/$(ready_rules)
	$(Q)install -d $(addprefix $(DESTDIR)$(PREFIX)/,$(dir $(shutdown_link)) lib/dst share/man/man7 share/man/man8)
	$(Q)install -m 644 $(units:%=build/%) $(DESTDIR)$(PREFIX)/lib/systemd/system/
	$(Q)install -D -m 644 system/tlshd-drop-in.conf $(DESTDIR)$(PREFIX)/$(drop_in)
	$(Q)install -D -m 644 system/alerts.yml $(DESTDIR)$(PREFIX)/share/dst/alerts.yml
	$(Q)install -m 644 system/dashboard.json $(DESTDIR)$(PREFIX)/share/dst/
	$(Q)ln -sf ../dst-shutdown.service $(DESTDIR)$(PREFIX)/$(shutdown_link)
	$(Q)install -m 755 $(scripts:%=build/%) $(DESTDIR)$(PREFIX)/lib/dst/
	$(Q)install -m 644 build/lvm-sync.so $(DESTDIR)$(PREFIX)/lib/dst/
	$(Q)install -D -m 755 build/ocf-volume $(DESTDIR)$(PREFIX)/$(agent)
	$(Q)for hook in $(hooks); do install -D -m 755 system/kernel-hook $(DESTDIR)$$hook || exit; done
	$(Q)install -D -m 755 build/libvirt-hook $(DESTDIR)$(libvirt_hook)
	$(Q)install -D -m 644 proxmox/PVE/Storage/Custom/DSTPlugin.pm $(DESTDIR)$(proxmox_plugin)
	$(Q)install -m 644 $(man8) $(DESTDIR)$(PREFIX)/share/man/man8/
	$(Q)[ -z "$(man7)" ] || install -m 644 $(man7) $(DESTDIR)$(PREFIX)/share/man/man7/

uninstall:
	$(say) REMOVE $(DESTDIR)$(PREFIX)/sbin/dstctl
	$(Q)rm -f $(addprefix $(DESTDIR)$(PREFIX)/,sbin/dstctl share/bash-completion/completions/dstctl lib/udev/rules.d/$(rules) \
		lib/udev/rules.d/$(volume_rules) $(shutdown_link) $(drop_in) share/dst/alerts.yml $(units:%=lib/systemd/system/%) $(scripts:%=lib/dst/%)) \
		$(addprefix $(DESTDIR)$(PREFIX)/share/man/man8/,$(notdir $(man8))) \
		$(addprefix $(DESTDIR)$(PREFIX)/share/man/man7/,$(notdir $(man7)))
	$(Q)rm -f $(DESTDIR)$(PREFIX)/$(agent) $(DESTDIR)$(PREFIX)/lib/udev/rules.d/$(snapshot_rules) $(DESTDIR)$(PREFIX)/share/dst/dashboard.json
	$(Q)rm -f $(addprefix $(DESTDIR),$(hooks) $(libvirt_hook) $(proxmox_plugin))
	$(Q)rm -f $(DESTDIR)$(PREFIX)/lib/dst/lvm-sync.so $(DESTDIR)$(PREFIX)/lib/udev/rules.d/$(ready_rules)
	$(Q)for folder in $(addprefix $(DESTDIR)$(PREFIX)/,lib/dst share/dst $(dir $(agent))); do \
		[ ! -d $$folder ] || rmdir --ignore-fail-on-non-empty $$folder || exit; done

clean:
	$(Q)rm -rf build

-include $(wildcard build/*.d build/*/*.d build/*/*/*.d)

# An old dependency file may name a source that has moved.
../kmod/%.h: ;
dstctl/%.h: ;
