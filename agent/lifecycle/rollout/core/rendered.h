/* This master's rendered state before or after a change: its configuration for a generation, and the files
 * that result from it. */
#ifndef AGENT_ROLLOUT_RENDERED_H
#define AGENT_ROLLOUT_RENDERED_H

#include "agent/lifecycle/rollout/core/finding.h"
#include "agent/state/generation/record.h"

#define RENDERED_OTHER_KEYS                                                                                  \
        "this master has other encryption keys than the cluster. Apply the output of `triarch config show` " \
        "with --overwrite to repair it"

/* A transition from one generation to another on this master. All fields are borrowed. */
struct transition {
        const struct config *own; /* as currently in its configuration file */
        const json_t *from, *to;
        enum record_kind kind;
        bool overwrite;
        json_t *findings; /* may be NULL */
};

struct rendered {
        struct config *config; /* its patches_dir may be `scratch` */
        char *text;            /* the content of TRIARCH_CONFIG_FILE for this generation */
        char scratch[40];      /* temporary directory of the patches until rendered_done(), or "" */
};
void rendered_done(struct rendered *s);

[[nodiscard]] int rendered_before(const struct transition *t, struct rendered *ret, struct error *e);
/* Renders the state after the transition. Values that only this master has are reported in t->findings, as
 * errors if the change conflicts with them. */
[[nodiscard]] int rendered_after(const struct transition *t, struct rendered *ret, struct error *e);
/* Renders from a text that one of the functions above produced. `patches` are those of its generation, and
 * may be NULL. */
[[nodiscard]] int rendered_open(const char *text, const json_t *patches, struct rendered *ret,
                                struct error *e);
/* Records this master's own patches directory for a rollback, before a generation's patches replace it. */
[[nodiscard]] int rendered_remember_patches(const struct config *own, struct error *e);

/* Renders a template like tmpl_render(), adding the values that only the local manifests have: how this
 * etcd member joined, and the proxy variables of the user who ran init. `before` shows which variables
 * came from a configuration. *ret is malloc'ed, or NULL if `c` has no such file. */
[[nodiscard]] int rendered_file(const struct config *c, const struct config *before, const char *name,
                                char **ret, struct error *e);

/* Returns the tag of the etcd image, or "" if etcd is external. */
enum { RENDERED_TAG = 128 };
const char *rendered_etcd_tag(const struct config *c, char out[RENDERED_TAG]);
/* Returns the minor version: 34 for "v1.34.2", 6 for "3.6.5-0", and 0 for an invalid version. */
unsigned rendered_minor(const char *version);

#endif
