/* Files of Kubernetes and of triarch as the configuration gives them: compared with what is there, written
 * where nothing is, or told in a dry run. Nothing is overwritten. What belongs to the host is
 * host/managed.h's. */
#ifndef AGENT_RENDER_OUTPUT_H
#define AGENT_RENDER_OUTPUT_H

#include "agent/render/values.h"

/* A file as it is to be. */
struct phase_file {
        const char *path; /* without the root */
        mode_t mode;      /* when it is made, as is gid */
        gid_t gid;        /* 0: the writer's */
        const char *text; /* NUL-terminated beyond its size */
        size_t size;
        bool yaml; /* compared by tmpl_equal(), else by bytes */
};
/* Write it if absent; if it exists and differs: an error that says where. Never overwrites. */
int phase_put_file(struct phase_ctx *ctx, const char *phase, const struct phase_file *f, struct error *e);
/* 1: the file is there and equal, 0: it is not there, -EEXIST with *e: it is there and differs. */
int phase_compare_file(const struct phase_ctx *ctx, const struct phase_file *f, struct error *e);
/* Render one template and phase_put_file() it where it belongs. */
int phase_put_template(struct phase_ctx *ctx, const char *phase, const struct phase_values *v,
                       const char *name, struct error *e);
/* phase_compare_file() of what a template gives. */
int phase_compare_template(const struct phase_ctx *ctx, const struct phase_values *v, const char *name,
                           struct error *e);
/* 1 when the control plane here was made from this configuration: at least one static pod is there and
 * all that are there are equal to what would be rendered. 0: none is there. -EEXIST with *e: one differs. */
int phase_is_ours(const struct phase_ctx *ctx, struct error *e);

/* What phase_put_file() would do: the whole text of a file that is not there, as a diff against nothing; the
 * difference to one that is there and stays as it is, which ctx->refused counts. */
int phase_dry_file(struct phase_ctx *ctx, const char *phase, const struct phase_file *f, struct error *e);

/* The last line of a dry run of `command`, or the error that ctx->refused is. */
int phase_finish_dry(const struct phase_ctx *ctx, const char *command, struct error *e);

#endif
