# SPDX-License-Identifier: GPL-2.0
# How to compile a policy. For Makefiles in a folder at the top of the project.
CLANG ?= $(firstword $(shell command -v clang-19 clang 2> /dev/null) clang)
triplet := $(shell gcc -print-multiarch 2> /dev/null)
bpf_flags := -g -O2 -target bpf -mcpu=v3 -Wall -Wextra -Wno-unused-parameter -Wno-unused-function \
	-Wno-initializer-overrides $(if $(filter 1,$(WERROR)),-Werror) \
	-I../bpf -I../kmod/uapi $(if $(triplet),-idirafter /usr/include/$(triplet)) $(BPF_CFLAGS)
