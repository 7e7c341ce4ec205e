# SPDX-License-Identifier: GPL-2.0
# Builds the policies. Needs only clang and libbpf's headers. One object works with every kernel.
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
include flags.mk

.PHONY: all install uninstall clean

all: $(policies)

%.bpf.o: %.bpf.c dst_copies.bpf.h dst_policy.bpf.h ../kmod/uapi/dst_policy.h flags.mk
	@echo "  CLANG   $@"
	$(Q)$(CLANG) $(bpf_flags) -c $< -o $@

install: $(policies)
	$(Q)install -d "$(DESTDIR)$(PREFIX)/lib/dst/policies" "$(DESTDIR)$(PREFIX)/include/dst"
	$(Q)install -m 644 $(policies) "$(DESTDIR)$(PREFIX)/lib/dst/policies"
	$(Q)install -m 644 dst_copies.bpf.h dst_policy.bpf.h ../kmod/uapi/dst_policy.h "$(DESTDIR)$(PREFIX)/include/dst"

uninstall:
	@echo "  REMOVE  $(DESTDIR)$(PREFIX)/lib/dst/policies"
	$(Q)rm -f $(addprefix "$(DESTDIR)$(PREFIX)/lib/dst/policies"/,$(policies)) \
		$(addprefix "$(DESTDIR)$(PREFIX)/include/dst"/,dst_copies.bpf.h dst_policy.bpf.h dst_policy.h)
	$(Q)for folder in "$(DESTDIR)$(PREFIX)/lib/dst/policies" "$(DESTDIR)$(PREFIX)/lib/dst" "$(DESTDIR)$(PREFIX)/include/dst"; do \
		[ ! -d "$$folder" ] || rmdir --ignore-fail-on-non-empty "$$folder" || exit; done

clean:
	$(Q)rm -f $(policies)
