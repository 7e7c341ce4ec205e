# SPDX-License-Identifier: GPL-2.0
# Builds the policies. Needs only clang and libbpf's headers. One object works with every kernel.
CLANG ?= $(firstword $(shell command -v clang-19 clang 2> /dev/null) clang)
PREFIX ?= /usr
DESTDIR ?=
V ?= 0
WERROR ?= 0

ifeq ($(V),1)
  Q :=
else
  Q := @
endif

policies := $(patsubst %.bpf.c,%.bpf.o,$(wildcard *.bpf.c))
hostile := $(patsubst %.bpf.c,%.bpf.o,$(wildcard hostile/*.bpf.c))
triplet := $(shell gcc -print-multiarch 2> /dev/null)
flags := -g -O2 -target bpf -mcpu=v3 -Wall -Wextra -Wno-unused-parameter -Wno-unused-function \
	-Wno-initializer-overrides $(if $(filter 1,$(WERROR)),-Werror) \
	-I. -Ihostile -I../kmod/uapi $(if $(triplet),-idirafter /usr/include/$(triplet)) $(BPF_CFLAGS)

.PHONY: all hostile install uninstall clean

all: $(policies)

# Test policies that give wrong answers.
hostile: $(hostile)

%.bpf.o: %.bpf.c dst_policy.bpf.h ../kmod/uapi/dst_policy.h hostile/hostile.h Makefile
	@echo "  CLANG   $@"
	$(Q)$(CLANG) $(flags) -c $< -o $@

install: $(policies)
	$(Q)install -d "$(DESTDIR)$(PREFIX)/lib/dst/policies" "$(DESTDIR)$(PREFIX)/include/dst"
	$(Q)install -m 644 $(policies) "$(DESTDIR)$(PREFIX)/lib/dst/policies"
	$(Q)install -m 644 dst_policy.bpf.h ../kmod/uapi/dst_policy.h "$(DESTDIR)$(PREFIX)/include/dst"

uninstall:
	@echo "  REMOVE  $(DESTDIR)$(PREFIX)/lib/dst/policies"
	$(Q)rm -f $(addprefix "$(DESTDIR)$(PREFIX)/lib/dst/policies"/,$(policies)) \
		$(addprefix "$(DESTDIR)$(PREFIX)/include/dst"/,dst_policy.bpf.h dst_policy.h)
	$(Q)for folder in "$(DESTDIR)$(PREFIX)/lib/dst/policies" "$(DESTDIR)$(PREFIX)/lib/dst" "$(DESTDIR)$(PREFIX)/include/dst"; do \
		[ ! -d "$$folder" ] || rmdir --ignore-fail-on-non-empty "$$folder" || exit; done

clean:
	$(Q)rm -f $(policies) $(hostile)
