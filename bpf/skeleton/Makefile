# SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
# Needs clang, and the headers of DST and libbpf (Debian: libdstbpf-dev). "make test" and "make load" need root.
CLANG ?= $(shell command -v clang || command -v clang-19 || echo clang)
BPF_CFLAGS ?= -Wall
# For "make test": the nodes, which need not exist, and options such as --param copies=3.
NODES ?= 4x100G
OPTIONS ?=

skeleton.bpf.o: skeleton.bpf.c
	$(CLANG) -g -O2 -target bpf -mcpu=v3 -idirafter /usr/include/$(shell $(CLANG) -print-multiarch 2> /dev/null || gcc -print-multiarch) \
		$(BPF_CFLAGS) -c $< -o $@

.PHONY: test load clean
test: skeleton.bpf.o
	dstctl policy test $< $(OPTIONS) $(NODES)

# Running volumes get the new program at once, so it must pass the test first.
load: skeleton.bpf.o
	dstctl policy test $< $(OPTIONS) $(NODES) > /dev/null
	dstctl policy load --replace $<

clean:
	rm -f skeleton.bpf.o
