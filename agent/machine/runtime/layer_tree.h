/* The directory tree of an unpacked image layer. No function follows a symlink inside a tree. */
#ifndef AGENT_RUNTIME_LAYER_TREE_H
#define AGENT_RUNTIME_LAYER_TREE_H

#include <stdint.h>

struct layer_usage {
        uint64_t entries, bytes;
};
/* Counts the entries below `dir` and the bytes of its regular files. Returns 0 or a negative errno. */
int layer_tree_measure(const char *dir, struct layer_usage *ret);

/* Moves each entry of `fresh` that is missing or different in `dir` there, atomically. Intact entries are
 * not touched, because containers may be using them. Both trees must be on one file system. Adds the
 * differences to *count, also after a failure. Does not sync. Returns 0 or a negative errno. */
int layer_tree_restore(const char *fresh, const char *dir, unsigned *count);

#endif
