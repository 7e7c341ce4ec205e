// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * An example for libdstbpf: creates a mirror of blank disks, and prints its nodes.
 *
 *	cc mirror.c $(pkg-config --cflags --libs libdstbpf) -o mirror
 *	./mirror data /dev/sdb dst://192.0.2.2/backup
 */
#include <errno.h>
#include <stdio.h>

#include <dst/dst.h>

static int create_mirror(struct dst_handle *dst, const char *name, char **nodes)
{
	struct dst_volume_spec *spec;
	int err;

	err = dst_policy__load(dst, "mirror", NULL);
	if (err && err != -EEXIST)
		return err;

	err = dst_volume_spec__new(dst, name, "mirror", NULL, &spec);
	if (err)
		return err;
	for (; *nodes && !err; nodes++)
		err = dst_volume_spec__add_node(spec, *nodes, NULL);
	if (!err)
		err = dst_volume__create(dst, spec);
	dst_volume_spec__free(spec);
	return err;
}

static int print_node(const struct dst_node_info *node, void *arg)
{
	printf("node %u: %s, %s\n", node->index, node->where, dst_node_state__name(node->state));
	return 0;
}

int main(int argc, char **argv)
{
	struct dst_handle *dst;
	int err;

	if (argc < 4) {
		fprintf(stderr, "usage: mirror NAME NODE NODE...\n");
		return 2;
	}
	dst = dst_handle__new();
	if (!dst) {
		perror("mirror");
		return 1;
	}

	err = create_mirror(dst, argv[1], argv + 2);
	if (!err)
		err = dst_node__for_each(dst, argv[1], print_node, NULL);
	if (err)
		fprintf(stderr, "mirror: %s\n", dst_handle__error(dst));
	dst_handle__free(dst);
	return err ? 1 : 0;
}
