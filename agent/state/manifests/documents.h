/* The reader of the operator's manifests, which converts YAML or JSON documents as kubectl does: with
 * aliases and merge keys, and with the last of duplicate keys. It builds JSON directly, because the output of
 * a large Helm chart is too big for the trees of templates/yaml.h. Pure. */
#ifndef AGENT_MANIFESTS_DOCUMENTS_H
#define AGENT_MANIFESTS_DOCUMENTS_H

#include "agent/base/common/error.h"
#include "agent/base/config/settings.h"
#include "pki/yaml_cost.h"
#include <jansson.h>

enum { DOCUMENTS_BYTES = 64 << 20 }; /* of all scalars, with the aliases expanded */

/* What the files of one set have in common. It starts as zeros. */
struct documents_input {
        size_t bytes;             /* of the texts so far */
        struct yaml_cost cost;    /* of their trees, which is limited */
        struct str_list warnings; /* owned; each begins with its file and line */
};
/* Adds a warning, unless there are many already. */
void documents_warn(struct documents_input *in, const char *file, unsigned line, const char *fmt, ...)
        PRINTF_LIKE(4, 5);

/* Receives one document, which is borrowed. A negative result stops the reading. */
typedef int (*document_fn)(void *userdata, json_t *document, unsigned line, struct error *e);

/* Calls fn for each document that is not empty. Returns 0, or a negative errno with the position in *e. No
 * message quotes a value. */
[[nodiscard]] int documents_read(struct documents_input *in, const char *text, size_t size, const char *file,
                                 document_fn fn, void *userdata, struct error *e);

#endif
