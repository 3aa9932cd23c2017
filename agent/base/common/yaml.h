/* The parser that turns configuration files into trees (templates/yaml.h).
 *
 * It rejects the following with their position, because a configuration does not need them and they
 * obscure its meaning: duplicate keys, null or non-scalar keys, anchors and aliases, tags other than
 * !!str, and NUL bytes. It also rejects input beyond the limits below. Each scalar keeps its text as
 * written. Parsing has no side effects. libcyaml is not used, because version 1.3 ignores all documents
 * after the first and reports unknown keys at the wrong position. */
#ifndef AGENT_BASE_YAML_H
#define AGENT_BASE_YAML_H

#include "agent/base/common/error.h"
#include "templates/yaml.h"

enum { YAML_MAX_SIZE = 1 << 20, YAML_MAX_NODES = 65536, YAML_MAX_DEPTH = 32 };

/* Parses the text and overwrites *ret, which is empty after an error. `name` identifies the file in
 * messages. An empty document becomes a null scalar. `e` may be NULL. */
[[nodiscard]] int ydocs_parse(const char *text, size_t size, const char *name, struct ydocs *ret,
                              struct error *e);
/* Rejects a document that has more values than the templates can read (TMPL_MAX_NODES), before the checks
 * that compare each entry of a list with all others. It is only for new input, because an earlier release may
 * have stored a larger one. */
[[nodiscard]] int ydocs_check_size(const struct ydocs *docs, const char *name, struct error *e);

#endif
