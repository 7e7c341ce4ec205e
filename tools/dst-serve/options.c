// SPDX-License-Identifier: GPL-2.0
/*
 * The command line. It becomes the JSON of a configuration, which config.c checks.
 */
#include <getopt.h>
#include <stdlib.h>

#include "serve.h"
#include "version.h"

#define EXIT_USAGE	2

enum kind { EXPORT_FLAG, EXPORT_TEXT, EXPORT_NUMBER, EXPORT_LIST, ENCRYPTION, TLS_FILE, OTHER };

static const struct known {
	const char *name;
	const char *arg;
	enum kind kind;
	const char *help;
} known[] = {
	{ "listen", "URI", EXPORT_LIST,
		"IP address, dst://HOST[:PORT], or others: see man dstctl" },
	{ "allow", "WHO", EXPORT_LIST,
	  "key:NAME, ADDRESS[/LENGTH], cert:NAME or any; =read or =write limits it" },
	{ "tls", NULL, EXPORT_FLAG, "peers must use TLS, with a pre-shared key or a certificate" },
	{ "encryption", "on|off", ENCRYPTION, "of connections with a key (default on)" },
	{ "read-only", NULL, EXPORT_FLAG, "other machines can't write" },
	{ "shared", NULL, EXPORT_FLAG, "several machines may write. Nothing coordinates them" },
	{ "max-sessions", "NUMBER", EXPORT_NUMBER,
	  "readers or shared writers, 1 to 1024 (default 64)" },
	{ "create", "SIZE", EXPORT_TEXT, "make FILE if it does not exist. A witness needs 65M" },
	{ "nbd", "COMMAND", EXPORT_TEXT, "start this NBD server, and serve its data" },
	{ "keys", "FOLDER", TLS_FILE, "has the pre-shared keys (default /etc/dst/keys)" },
	{ "ca", "FILE", TLS_FILE, "the certificates of the authorities that are trusted" },
	{ "certificate", "FILE", TLS_FILE, "the certificate of this machine" },
	{ "private-key", "FILE", TLS_FILE, "its private key" },
	{ "config", "FILE", OTHER, "serve the exports in this JSON file. SIGHUP reloads it" },
	{ "check", NULL, OTHER, "only check the settings, the keys and the certificates" },
	{ "version", NULL, OTHER, "print the version" },
	{ "help", NULL, OTHER, "print this text" },
};

#define NR_KNOWN	(sizeof(known) / sizeof(*known))

static void print_help(void)
{
	char words[32];
	size_t i;

	puts("usage: dst-serve NAME FILE --listen URI [OPTION]...\n"
	     "       dst-serve --config FILE [OPTION]...\n"
	     "Offers a file or a block device to other machines, as a node of DST volumes.\n");
	for (i = 0; i < NR_KNOWN; i++) {
		snprintf(words, sizeof(words), "--%s %s", known[i].name, known[i].arg ?: "");
		printf("  %-22s %s\n", words, known[i].help);
	}
	puts("\nA witness:");
	puts("  dst-serve vote w.img --create 128M --listen 192.0.2.3 --allow key:storage");
}

__printf(1, 2)
static int usage_error(const char *format, ...)
{
	char text[ERROR_SIZE];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	say("%s\nTry 'dst-serve --help'.", text);
	return EXIT_USAGE;
}

/* What is no number becomes 0, which config.c refuses. */
static json_t *number_json(const char *text)
{
	return json_integer(text[strspn(text, "0123456789")] || strlen(text) > 9 ? 0 : atoi(text));
}

/* Returns an exit status, or -1 to go on. */
static int take(struct options *options, json_t *export, const struct known *option)
{
	json_t *object = option->kind == TLS_FILE ? options->json : export, *value;
	char key[32], *dash;

	if (option->kind == ENCRYPTION && strcmp(optarg, "on") && strcmp(optarg, "off"))
		return usage_error("--encryption: '%s' is neither 'on' nor 'off'", optarg);
	strscpy(key, option->kind == ENCRYPTION ? "cleartext" : option->name, sizeof(key));
	dash = strchr(key, '-');
	if (dash)
		*dash = '_';
	value = !option->arg ? json_true() :
		option->kind == ENCRYPTION ? json_boolean(!strcmp(optarg, "off")) :
		option->kind == EXPORT_NUMBER ? number_json(optarg) : json_string(optarg);
	if (!value || (option->arg && !*optarg))
		return usage_error("the value of --%s is empty, or not UTF-8", option->name);
	if (option->kind == EXPORT_LIST && !json_object_get(object, key))
		json_object_set_new(object, key, json_array());
	if (option->kind != EXPORT_LIST && json_object_get(object, key))
		return usage_error("option --%s is given twice", option->name);
	if (option->kind == EXPORT_LIST)
		json_array_append_new(json_object_get(object, key), value);
	else
		json_object_set_new(object, key, value);
	return -1;
}

static int take_other(struct options *options, const char *name)
{
	if (!strcmp(name, "help")) {
		print_help();
		return 0;
	}
	if (!strcmp(name, "version")) {
		puts("dst-serve " DST_VERSION);
		return 0;
	}
	if (!strcmp(name, "config"))
		options->file = optarg;
	else
		options->check = true;
	return -1;
}

static int take_words(struct options *options, json_t *export, int nr, char **words)
{
	if (options->file && (nr || json_object_size(export)))
		return usage_error("with --config, the settings of an export belong into the file");
	if (options->file)
		return -1;
	if (nr > 2)
		return usage_error("unexpected argument '%s'", words[2]);
	if (nr < 2)
		return usage_error("missing argument %s", nr ? "FILE" : "NAME");
	if (json_object_set_new(export, "name", json_string(words[0])) ||
	    json_object_set_new(export, "device", json_string(words[1])))
		return usage_error("NAME and FILE must be UTF-8");
	json_object_set_new(options->json, "exports", json_pack("[O]", export));
	return -1;
}

/* Returns an exit status, or -1 to go on. */
int options_parse(struct options *options, int argc, char **argv)
{
	struct option table[NR_KNOWN + 1] = { 0 };
	json_t *export = json_object();
	int status = -1, index, c;
	size_t i;

	*options = (struct options) { .json = json_object() };
	for (i = 0; i < NR_KNOWN; i++)
		table[i] = (struct option) { .name = known[i].name, .has_arg = !!known[i].arg };
	while (status < 0 && (c = getopt_long(argc, argv, ":h", table, &index)) >= 0) {
		if (c == ':')
			status = usage_error("option %s takes a value", argv[optind - 1]);
		else if (c == '?')
			status = usage_error("there is no option '%s'", argv[optind - 1]);
		else if (c == 'h' || known[index].kind == OTHER)
			status = take_other(options, c ? "help" : known[index].name);
		else
			status = take(options, export, &known[index]);
	}
	if (status < 0)
		status = take_words(options, export, argc - optind, argv + optind);
	json_decref(export);
	return status;
}
