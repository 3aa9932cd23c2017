/* This master on one side of a change: its configuration by a generation, and the files that come of that. */
#ifndef AGENT_ROLLOUT_RENDERED_H
#define AGENT_ROLLOUT_RENDERED_H

#include "agent/generation/record.h"
#include "agent/rollout/finding.h"

/* From one generation to another, on this master. All is borrowed. */
struct hop {
        const struct config *own; /* as its file has it now */
        const json_t *from, *to;
        enum declared_kind kind;
        bool overwrite;
        json_t *findings; /* may be NULL */
};

struct rendered {
        struct config *config; /* its patches_dir may be `scratch` */
        char *text;            /* as TRIARCH_CONFIG_FILE has it then */
        char scratch[40];      /* the generation's patches, until the side is done with; "" */
};
void rendered_done(struct rendered *s);

int rendered_before(const struct hop *l, struct rendered *ret, struct error *e);
/* What this master alone has is told in l->findings; where the change meets it, that is an error there. */
int rendered_after(const struct hop *l, struct rendered *ret, struct error *e);
/* Out of a text that one of those gave. patches: of its generation, may be NULL. */
int rendered_open(const char *text, const json_t *patches, struct rendered *ret, struct error *e);
/* Before a generation's patches take the place of this master's own directory, for the way back. */
int rendered_remember_patches(const struct config *own, struct error *e);

/* A template as tmpl_render() has them, with what only the manifests here know: how this member of etcd came
 * in, and the proxy of who ran init. `before` tells which variables a configuration gave. *ret is malloc'ed,
 * or NULL where c has no such file. */
int rendered_file(const struct config *c, const struct config *before, const char *name, char **ret,
                  struct error *e);

/* The tag of its etcd's image; "": it is external. */
enum { RENDERED_TAG = 128 };
const char *rendered_etcd_tag(const struct config *c, char out[RENDERED_TAG]);
/* 34 of "v1.34.2", 6 of "3.6.5-0"; 0: it is no version. */
unsigned rendered_minor(const char *version);
/* "https://HOST:PORT" of controlPlaneEndpoint. */
const char *rendered_endpoint(const struct config *c, char out[CONFIG_URL_SIZE]);

/* As the administrator, at this master's own API server. Each call has one try. */
struct kube;
int rendered_kube(const struct config *c, struct kube **ret, struct error *e);

#endif
