/* YAML or JSON as a small tree of values that can be changed. Every node that was read knows its place.
 *
 * Two readers build it (templates/yaml_read.h): of configurations, which refuses what hides the meaning
 * (agent/base/yaml.h), and of manifests, which takes what Kubernetes' decoder takes (templates/manifest.h).
 * A tree of our own: libyaml's document cannot lose a node, no C library has strategic merge, and those for
 * JSON patch want JSON and do not tell file, line and path. */
#ifndef TEMPLATES_YAML_H
#define TEMPLATES_YAML_H

#include "agent/util/macros.h"
#include <stdbool.h>

enum ynode_kind { YNODE_SCALAR, YNODE_LIST, YNODE_MAP };
enum ynode_type {
        YTYPE_STRING, /* quoted, block, !!str, or plain and nothing else */
        YTYPE_NULL,
        YTYPE_BOOL,
        YTYPE_INT,
        YTYPE_FLOAT,
        YTYPE_ANY, /* not from YAML (a flag's value): whatever is wanted */
};

struct ynode {
        enum ynode_kind kind;
        enum ynode_type type; /* of a scalar */
        char *value;          /* of a scalar, escapes undone; NULL in others */
        struct ynode **keys;  /* of a map: n scalars */
        struct ynode **items; /* of a map or list: n nodes */
        size_t n;
        unsigned line, column; /* from 1; column counts characters */
};

struct ydocs {
        struct ynode **items; /* one root per document */
        size_t n;
};
void ydocs_done(struct ydocs *d);
/* Takes `root`, also on error. -ENOMEM. */
int ydocs_add(struct ydocs *d, struct ynode *root);

/* What a plain scalar with this text is, as Kubernetes' YAML reader types it (YAML 1.1: yes and 007 are no
 * strings). */
enum ynode_type ynode_plain_type(const char *value);
/* "a list", "a number", ...: for "must be a map, not %s". */
const char *ynode_describe(const struct ynode *n);
bool ynode_is_null(const struct ynode *n);
/* Lists in order, maps in any; numbers by their value. */
bool ynode_equal(const struct ynode *a, const struct ynode *b);
size_t ynode_count(const struct ynode *n); /* of its nodes, without keys */
/* The indexes of a map's keys, sorted by these; malloc'ed. NULL: out of memory. */
size_t *ynode_order(const struct ynode *map);

/* New nodes without a place; NULL: out of memory. */
struct ynode *ynode_new(enum ynode_kind kind);
struct ynode *ynode_new_text(const char *value);
struct ynode *ynode_new_bool(bool value);
struct ynode *ynode_copy(const struct ynode *n);
void ynode_free(struct ynode *n);
DEFINE_CLEANUP(struct ynode *, ynode_free)

/* A tree as a document, with its keys in their order and each scalar of the type it had; comments are gone,
 * lists and maps are in block style. *ret: malloc'ed, NUL-terminated beyond *ret_size. -ENOMEM. */
int ynode_render(const struct ynode *root, char **ret, size_t *ret_size);
/* The same with the keys of every map sorted, and quotes where kubeadm's encoder has them. */
int ynode_render_as_kubeadm(const struct ynode *root, char **ret, size_t *ret_size);
struct yaml_out; /* templates/yaml_out.h */
void ynode_write(struct yaml_out *o, const struct ynode *root);

/* The value of a map's key, borrowed; NULL: there is none, or it is no map, or NULL. */
struct ynode *ynode_get(const struct ynode *map, const char *key);
/* The map below the key, made when nothing is there. NULL: out of memory, or it is no map. */
struct ynode *ynode_map_below(struct ynode *map, const char *key);
/* Each takes what it puts in, also on error (-ENOMEM; NULL is that, too). Put replaces the key's value,
 * insert moves what is at `i` (0..n) up, append has a key for a map and NULL for a list. */
int ynode_put(struct ynode *map, const char *key, struct ynode *item);
int ynode_insert(struct ynode *list, size_t i, struct ynode *item);
int ynode_append(struct ynode *n, struct ynode *key, struct ynode *item);
/* Out of the map, with its key; NULL: not there. The caller frees it. */
struct ynode *ynode_take(struct ynode *map, const char *key);
/* The i-th out of a map or list, likewise. */
struct ynode *ynode_cut(struct ynode *n, size_t i);

#endif
