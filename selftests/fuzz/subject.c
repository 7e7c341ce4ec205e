// SPDX-License-Identifier: GPL-2.0
/* Fuzzes the parser of a certificate's subject. After the byte of flags, an input is a subject. */
#include "fuzz.h"
#include "lib/name.h"
#include "format/subject.h"

int fuzz_one(const uint8_t *data, size_t len)
{
	char name[65];

	if (len && dstb_subject_name(data + 1, len - 1, name, sizeof(name)))
		MUST(dstb_name_len(name, sizeof(name)));
	return 0;
}

#ifdef FUZZ_SEEDS
int main(int argc, char **argv)
{
	/* O=o, CN=host */
	u8 subject[] = {
		0x31, 10, 0x30, 8, 6, 3, 0x55, 4, 10, 0x0c, 1, 'o',
		0x31, 13, 0x30, 11, 6, 3, 0x55, 4, 3, 0x0c, 4, 'h', 'o', 's', 't',
	};
	size_t len = sizeof(subject);
	char name[65];

	MUST(argc == 2);
	fuzz_seed(argv[1], "subject", 0, subject, len);
	MUST(dstb_subject_name(subject, len, name, sizeof(name)) && !strcmp(name, "host"));
	/* A zero byte must not cut the name short. */
	subject[len - 2] = 0;
	MUST(!dstb_subject_name(subject, len, name, sizeof(name)));
	/* Two common names */
	subject[len - 2] = 's';
	subject[8] = 3;
	MUST(!dstb_subject_name(subject, len, name, sizeof(name)));
	return 0;
}
#endif
