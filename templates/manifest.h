/* A parser that turns manifests, patches and component configurations into trees (templates/yaml.h), as
 * Kubernetes' decoder reads them. Aliases are resolved, and plain scalars are normalized (0x10 becomes 16,
 * yes becomes true). It rejects tags other than !!str, duplicate keys, keys that are not scalars, and
 * merge keys ("<<"). Internal. */
#ifndef TEMPLATES_MANIFEST_H
#define TEMPLATES_MANIFEST_H

#include "templates/patch.h"
#include "templates/yaml.h"

enum { TMPL_MAX_NODES = 1 << 13 }; /* the total for all documents of a text */

/* Parses all non-empty documents of a text. `name` identifies the text in messages. Returns 0, or -EINVAL,
 * -E2BIG or -ENOMEM with *e filled. Call ydocs_done() in every case. */
int tmpl_docs_parse(const char *text, size_t size, const char *name, struct ydocs *ret, struct tmpl_error *e);
/* Parses a text that must contain exactly one document. */
int tmpl_doc_parse(const char *text, size_t size, const char *name, struct ynode **ret, struct tmpl_error *e);
/* Returns the type of a node for messages: "a map", "a list", "null" and so on. */
const char *tmpl_describe(const struct ynode *n);

#endif
