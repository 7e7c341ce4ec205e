# SPDX-License-Identifier: GPL-2.0
# dst-serve. It needs neither the headers of a kernel nor clang. Targets: all install uninstall clean
# NBD=0 and SYSTEMD=0 leave out libnbd and libsystemd. By default each is used if it is installed.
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
CFLAGS ?= -O2 -g
has = $(shell pkg-config --exists $(1) && echo 1)
NBD ?= $(call has,libnbd)
SYSTEMD ?= $(call has,libsystemd)
oldest := gnutls:3.6.5 nettle:3.3 hogweed:3.3 jansson:2.11 $(if $(filter 1,$(NBD)),libnbd:1.4) $(if $(filter 1,$(SYSTEMD)),libsystemd:209)
libraries := $(foreach library,$(oldest),$(firstword $(subst :, ,$(library))))
top := ../..

warnings := -Wall -Wextra -Wno-unused-parameter -Wformat=2 -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wno-format-nonliteral
override CFLAGS += -std=gnu11 -pthread $(warnings) $(if $(filter 1,$(WERROR)),-Werror)
override CPPFLAGS += -D_GNU_SOURCE -D_FILE_OFFSET_BITS=64 '-D__printf(string, first)=__attribute__((format(printf, string, first)))' \
	-I.. -I$(top)/kmod -I$(top)/kmod/uapi -I$(top)/libdstbpf -I$(top)/libdstbpf/include \
	$(if $(filter 1,$(NBD)),-DWITH_LIBNBD) $(if $(filter 1,$(SYSTEMD)),-DWITH_SYSTEMD)

# gcc's analyzer takes a walk through a list that calls nothing for an endless loop.
ifneq ($(findstring -fanalyzer,$(CC)),)
  override CFLAGS += -Wno-analyzer-infinite-loop
endif

# The module's own codec and rules, and the library's parsers.
shared := $(addprefix kmod/,format/noise.c format/proof.c format/wire.c format/subject.c net/access.c recovery/reservation.c recovery/silence.c) \
	$(patsubst $(top)/%,%,$(wildcard $(top)/kmod/arbiter/*.c)) $(addprefix libdstbpf/,addr.c rule.c error.c port_owner.c) tools/common/key_file.c \
	$(addprefix tools/common/,advice.c text.c text_file.c)
objects := $(patsubst %.c,build/%.o,$(sort $(addprefix tools/dst-serve/,$(wildcard *.c)) $(shared)))
installed := bin/dst-serve share/man/man8/dst-serve.8 lib/systemd/system/dst-serve.service lib/sysusers.d/dst-serve.conf \
	share/bash-completion/completions/dst-serve

.PHONY: all install uninstall clean sources always
all: build/dst-serve

# Everything is built again when a setting changes.
build/settings: always
	$(Q)../need-libraries $(oldest) || { echo "make: on Debian, dst-serve needs: apt install pkgconf libgnutls28-dev libjansson-dev" >&2; exit 1; }
	$(Q)mkdir -p build
	$(Q)echo '$(libraries)' | cmp -s - $@ || echo '$(libraries)' > $@

build/%.o: $(top)/%.c Makefile build/settings
	$(say) CC dst-serve/$(notdir $@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) $(CPPFLAGS) $(CFLAGS) $$(pkg-config --cflags $(libraries)) -MMD -MP -c -o $@ $<

build/dst-serve: $(objects)
	$(say) LD $@
	$(Q)$(CC) $(CFLAGS) $(LDFLAGS) -o $@ $^ $$(pkg-config --libs $(libraries))

# For the fuzzer.
sources:
	@echo $(objects:build/%.o=%.c)

install: all
	$(say) INSTALL $(DESTDIR)$(PREFIX)/bin/dst-serve
	$(Q)install -d $(addprefix $(DESTDIR)$(PREFIX)/,$(dir $(installed)))
	$(Q)install -m 755 build/dst-serve $(DESTDIR)$(PREFIX)/bin/
	$(Q)install -m 644 $(top)/docs/man/dst-serve.8 $(DESTDIR)$(PREFIX)/share/man/man8/
	$(Q)sed 's|@PREFIX@|$(PREFIX)|g' system/dst-serve.service.in > build/dst-serve.service
	$(Q)install -m 644 build/dst-serve.service $(DESTDIR)$(PREFIX)/lib/systemd/system/
	$(Q)install -m 644 system/sysusers.conf $(DESTDIR)$(PREFIX)/lib/sysusers.d/dst-serve.conf
	$(Q)install -m 644 system/completion.bash $(DESTDIR)$(PREFIX)/share/bash-completion/completions/dst-serve

uninstall:
	$(say) REMOVE $(DESTDIR)$(PREFIX)/bin/dst-serve
	$(Q)rm -f $(addprefix $(DESTDIR)$(PREFIX)/,$(installed))

clean:
	$(Q)rm -rf build

-include $(objects:.o=.d)
