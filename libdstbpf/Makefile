# SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
# libdstbpf. Targets: all install uninstall clean check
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

VERSION := $(shell sed -n 's/^.define DST_VERSION "\(.*\)"/\1/p' ../kmod/version.h)
SONAME := libdstbpf.so.1
ifeq ($(origin CC),default)
  CC := gcc
endif
CFLAGS ?= -O2 -g
MULTIARCH := $(shell $(CC) -print-multiarch 2>/dev/null)
LIBDIR ?= $(PREFIX)/lib$(if $(MULTIARCH),/$(MULTIARCH))
POLICY_DIR := $(PREFIX)/lib/dst/policies

warnings := -Wall -Wextra -Wformat=2 -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wno-format-nonliteral
override CFLAGS += -std=gnu11 -pthread $(warnings) -fvisibility=default
override CPPFLAGS += -D_GNU_SOURCE '-D__printf(string, first)=__attribute__((format(printf, string, first)))' -I. -Iinclude -I../kmod/uapi -DDST_VERSION='"$(VERSION)"' -DDST_POLICY_DIR='"$(POLICY_DIR)"'
ifeq ($(WERROR),1)
  override CFLAGS += -Werror
endif

sources := handle.c error.c netlink.c netlink_addr.c netlink_gen.c decode.c addr.c policy.c policy_log.c trial.c volume.c node.c provisioning.c export.c key.c rule.c event.c stats.c range.c port_owner.c
headers := include/dst/dst.h include/dst/dst_events.h include/dst/dst_export.h include/dst/dst_names.h include/dst/dst_node.h include/dst/dst_trial.h include/dst/dst_info.h ../kmod/uapi/dst_netlink.h ../kmod/uapi/dst_policy.h
shared := $(sources:%.c=build/%.pic.o)
static := $(sources:%.c=build/%.o)
mans := $(wildcard ../docs/man/*.3)
# Prints "PAGE.3 NAME.3" for each function. Each man page gets a link for every function in it.
links = for page in $(mans); do sed -n "/^.Nd/q; s|^.Nm \([a-z_]*\).*|$${page\#\#*/} \1.3|p" $$page; done

.PHONY: all install uninstall clean check always libraries
all: build/$(SONAME) build/libdstbpf.so build/libdstbpf.a build/libdstbpf.pc

build:
	$(Q)mkdir -p $@

# An older libbpf compiles, but can't load the struct_ops of a module.
libraries:
	$(Q)../tools/need-libraries libbpf:1.4 libmnl:1.0.4
$(shared) $(static): | libraries

# Rebuilds the files that depend on PREFIX when PREFIX changes.
build/prefix: always | build
	$(Q)echo '$(PREFIX)' | cmp -s - $@ || echo '$(PREFIX)' > $@

build/policy.o build/policy.pic.o: build/prefix
build/handle.o build/handle.pic.o build/libdstbpf.pc: ../kmod/version.h

build/%.pic.o: %.c Makefile | build
	$(say) CC $@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -fPIC -MMD -c -o $@ $<

build/%.o: %.c Makefile | build
	$(say) CC $@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -c -o $@ $<

build/$(SONAME): $(shared) libdstbpf.map
	$(say) LD $@
	$(Q)$(CC) $(CFLAGS) $(LDFLAGS) -shared -Wl,-soname,$(SONAME) -Wl,--version-script=libdstbpf.map -Wl,--no-undefined \
		-o $@ $(shared) -lbpf -lmnl

build/libdstbpf.so: build/$(SONAME)
	$(Q)ln -sf $(SONAME) $@

build/libdstbpf.a: $(static)
	$(say) AR $@
	$(Q)rm -f $@ && $(AR) rcs $@ $(static)

build/libdstbpf.pc: libdstbpf.pc.in Makefile build/prefix
	$(say) GEN $@
	$(Q)sed -e 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(LIBDIR)|; s|@VERSION@|$(VERSION)|' $< > $@

# Tests that need no kernel: every file of test/ is a program that prints what fails.
tests := $(patsubst test/%.c,build/test-%,$(wildcard test/*.c))
build/test-%: test/%.c build/libdstbpf.a
	$(say) CC $@
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) -MMD -MF $@.d -o $@ $< build/libdstbpf.a -lbpf -lmnl

check: all $(tests)
	$(Q)for test in $(tests); do $$test || exit; done
	$(Q)[ ! -x ../docs/man/regen ] || ! command -v python3 > /dev/null || ../docs/man/regen --check
	$(Q)../docs/dev/netlink/gen-user --check
	$(Q)test/symbols build/$(SONAME) libdstbpf.map include/dst/dst.h include/dst/dst_events.h include/dst/dst_export.h include/dst/dst_names.h include/dst/dst_node.h include/dst/dst_trial.h

install: all
	$(say) INSTALL $(DESTDIR)$(LIBDIR)/$(SONAME)
	$(Q)install -d $(DESTDIR)$(LIBDIR)/pkgconfig $(DESTDIR)$(PREFIX)/include/dst $(DESTDIR)$(PREFIX)/share/man/man3
	$(Q)install -m 644 build/$(SONAME) $(DESTDIR)$(LIBDIR)/libdstbpf.so.$(VERSION)
	$(Q)ln -sf libdstbpf.so.$(VERSION) $(DESTDIR)$(LIBDIR)/$(SONAME)
	$(Q)ln -sf $(SONAME) $(DESTDIR)$(LIBDIR)/libdstbpf.so
	$(Q)install -m 644 build/libdstbpf.a $(DESTDIR)$(LIBDIR)/
	$(Q)sed -e 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(LIBDIR)|; s|@VERSION@|$(VERSION)|' libdstbpf.pc.in \
		> $(DESTDIR)$(LIBDIR)/pkgconfig/libdstbpf.pc
	$(Q)install -m 644 $(headers) $(DESTDIR)$(PREFIX)/include/dst/
	$(Q)[ -z "$(mans)" ] || install -m 644 $(mans) $(DESTDIR)$(PREFIX)/share/man/man3/
	$(Q)$(links) | while read -r page link; do ln -sf $$page $(DESTDIR)$(PREFIX)/share/man/man3/$$link; done
	$(Q)[ -n "$(DESTDIR)" ] || [ "$$(id -u)" != 0 ] || ldconfig

uninstall:
	$(say) REMOVE $(DESTDIR)$(LIBDIR)/$(SONAME)
	$(Q)rm -f $(addprefix $(DESTDIR)$(LIBDIR)/,libdstbpf.so.$(VERSION) $(SONAME) libdstbpf.so libdstbpf.a pkgconfig/libdstbpf.pc) \
		$(addprefix $(DESTDIR)$(PREFIX)/include/dst/,$(notdir $(headers))) \
		$(addprefix $(DESTDIR)$(PREFIX)/share/man/man3/,$(notdir $(mans)))
	$(Q)$(links) | while read -r page link; do rm -f $(DESTDIR)$(PREFIX)/share/man/man3/$$link; done
	$(Q)[ ! -d $(DESTDIR)$(PREFIX)/include/dst ] || rmdir --ignore-fail-on-non-empty $(DESTDIR)$(PREFIX)/include/dst

clean:
	$(Q)rm -rf build

-include $(wildcard build/*.d)
