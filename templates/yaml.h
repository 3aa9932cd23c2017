/* A small mutable tree for YAML and JSON values. Every parsed node records its line and column.
 *
 * Two readers build it (templates/yaml_read.h). The configuration reader rejects constructs that obscure
 * the meaning (agent/base/common/yaml.h), and the manifest reader accepts what Kubernetes' decoder accepts
 * (templates/manifest.h). We have our own tree because libyaml cannot remove a node from a document, no C
 * library implements strategic merge, and the JSON patch libraries require JSON and do not report the
 * file, line and path. */
#ifndef TEMPLATES_YAML_H
#define TEMPLATES_YAML_H

#include "agent/base/util/macros.h"

enum ynode_kind { YNODE_SCALAR, YNODE_LIST, YNODE_MAP };
enum ynode_type {
        YTYPE_STRING, /* quoted, block, !!str, or plain text of no other type */
        YTYPE_NULL,
        YTYPE_BOOL,
        YTYPE_INT,
        YTYPE_FLOAT,
        YTYPE_ANY, /* not from YAML (a flag's value); matches any type */
};

struct ynode {
        enum ynode_kind kind;
        enum ynode_type type; /* of a scalar */
        char *value;          /* of a scalar, unescaped; otherwise NULL */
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
/* Appends a document. Takes ownership of `root`, even on error. Returns 0 or -ENOMEM. */
int ydocs_add(struct ydocs *d, struct ynode *root);

/* Returns the type that Kubernetes' YAML parser gives to a plain scalar with this text. It follows YAML
 * 1.1, where yes and 007 are not strings. */
enum ynode_type ynode_plain_type(const char *value);
/* Returns "a list", "a number" and so on, for messages such as "must be a map, not %s". */
const char *ynode_describe(const struct ynode *n);
bool ynode_is_null(const struct ynode *n);
/* Compares two trees. Order matters in lists but not in maps, and numbers are compared by value. */
bool ynode_equal(const struct ynode *a, const struct ynode *b);
size_t ynode_count(const struct ynode *n); /* counts the nodes, excluding keys */
/* Returns the indexes of a map's entries in key order as a malloc'ed array, or NULL if out of memory. */
size_t *ynode_order(const struct ynode *map);

/* Create nodes that have no source position. Return NULL if out of memory. */
struct ynode *ynode_new(enum ynode_kind kind);
struct ynode *ynode_new_text(const char *value);
struct ynode *ynode_new_bool(bool value);
struct ynode *ynode_copy(const struct ynode *n);
void ynode_free(struct ynode *n);
DEFINE_CLEANUP(struct ynode *, ynode_free)

/* Renders a tree as a document in block style, without comments. Keys keep their order and scalars keep
 * their type. *ret is malloc'ed and has a NUL after *ret_size bytes. Returns 0 or -ENOMEM. */
int ynode_render(const struct ynode *root, char **ret, size_t *ret_size);
/* Renders like ynode_render(), but sorts the keys of every map and quotes as kubeadm's encoder does. */
int ynode_render_as_kubeadm(const struct ynode *root, char **ret, size_t *ret_size);
struct yaml_out; /* templates/yaml_out.h */
void ynode_write(struct yaml_out *o, const struct ynode *root);

/* Returns the borrowed value of a key. Returns NULL if the key is absent, or if `map` is NULL or not a
 * map. */
struct ynode *ynode_get(const struct ynode *map, const char *key);
/* Returns the borrowed text of the scalar under `key`, or "" if there is none or it is null. */
const char *ynode_text(const struct ynode *map, const char *key);
/* Returns the borrowed i-th item. Returns NULL past the end, or if `list` is NULL or not a list. */
const struct ynode *ynode_item(const struct ynode *list, size_t i);
/* Returns the map at the key, and creates it if the key is absent or null. Returns NULL if out of memory
 * or if the value is not a map. */
struct ynode *ynode_map_below(struct ynode *map, const char *key);
/* Add an item and take ownership of it, even on error. They return -ENOMEM on failure, and also for a NULL
 * item. ynode_put() replaces the key's value. ynode_insert() inserts before index `i` (0..n).
 * ynode_append() takes a key for a map and NULL for a list. */
int ynode_put(struct ynode *map, const char *key, struct ynode *item);
int ynode_insert(struct ynode *list, size_t i, struct ynode *item);
int ynode_append(struct ynode *n, struct ynode *key, struct ynode *item);
/* Removes a key from the map and returns its value, which the caller frees. Returns NULL if it is absent. */
struct ynode *ynode_take(struct ynode *map, const char *key);
/* Removes the i-th item from a map or list and returns it. The caller frees it. */
struct ynode *ynode_cut(struct ynode *n, size_t i);

#endif
