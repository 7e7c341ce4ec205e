/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Texts and lists of words. They last until dstctl ends.
 */
#ifndef DSTCTL_WORDS_H
#define DSTCTL_WORDS_H

#include "show/show.h"

#define WORDS(...)	word_list((const char *const []){ __VA_ARGS__, NULL })
json_t *kept(json_t *json);
size_t kept_count(void);
void kept_release(size_t count);
__printf(1, 2) const char *textf(const char *format, ...);
const char *sized(uint64_t bytes);
json_t *word_list(const char *const *list);
json_t *split(const char *text, const char *separators);
const char *join(const json_t *array, const char *separator);
const char *word_at(const json_t *array, size_t i);
bool has_word(const json_t *array, const char *word);
json_t *option_words(const struct context *ctx, const char *name);
json_t *pass_options(const struct context *ctx, json_t *command, const char *but);
int parse_words(struct context *new, const struct context *ctx, const json_t *words);
const char *number_word(uint64_t number);

#endif /* DSTCTL_WORDS_H */
