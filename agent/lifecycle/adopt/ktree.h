/* The syntax parser for keepalived.conf(5). It handles words, quotes, comments and blocks, and returns a
 * tree of uninterpreted statements with their positions. No library exists for this format.
 *
 * Conditions (@ID) and parameters ($NAME) are resolved (klines.h). */
#ifndef AGENT_ADOPT_KTREE_H
#define AGENT_ADOPT_KTREE_H

#include "agent/base/common/error.h"

enum { KTREE_MAX_SIZE = 1 << 20, KTREE_MAX_STATEMENTS = 16384, KTREE_MAX_WORDS = 64, KTREE_MAX_DEPTH = 16 };

struct kstatement {
        char **words; /* at least one; quotes are removed */
        size_t n_words;
        const char *file; /* borrowed from the tree */
        unsigned line;    /* from 1 */
        bool opens;       /* has a block, which may be empty */
        struct kstatement **block;
        size_t n_block;
};

/* Returns the i-th word, or "". */
const char *kstatement_word(const struct kstatement *s, size_t i);
/* Returns the last statement in the block of `s` that begins with `word`, or NULL. */
const struct kstatement *kstatement_find(const struct kstatement *s, const char *word);

struct ktree;
/* Parses a text. `name` is the file name for messages. Includes are rejected. */
[[nodiscard]] int ktree_parse(const char *text, size_t size, const char *name, struct ktree **ret,
                              struct error *e);
/* Parses a file, and replaces each include with the statements it refers to. Include paths may be relative
 * to the including file and contain wildcards. All files are read under `root`. Returns -EINVAL with *e
 * (EXIT_INPUT) on errors. */
[[nodiscard]] int ktree_load(const char *root, const char *file, struct ktree **ret, struct error *e);
/* Access the top-level statements. */
size_t ktree_count(const struct ktree *t);
const struct kstatement *ktree_at(const struct ktree *t, size_t i);
/* Returns the line of the first condition, or 0 if there is none, along with its file and the ID that was
 * matched against it. */
unsigned ktree_condition(const struct ktree *t, const char **ret_file, const char **ret_id);
void ktree_free(struct ktree *t);
DEFINE_CLEANUP(struct ktree *, ktree_free)

#endif
