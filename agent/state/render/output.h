/* Output of the Kubernetes and triarch files that are rendered from the configuration. A file is compared
 * with the existing one, written if it is missing, or printed in a dry run. Nothing is overwritten.
 * agent/machine/host/managed.h handles the files of the host. */
#ifndef AGENT_RENDER_OUTPUT_H
#define AGENT_RENDER_OUTPUT_H

#include "agent/state/render/values.h"

/* The desired state of a file. */
struct output_file {
        const char *path; /* without the root */
        mode_t mode;      /* applied on creation only, like gid */
        gid_t gid;        /* 0: the group of this process */
        const char *text; /* NUL-terminated at `size` */
        size_t size;
        bool yaml; /* compare with tmpl_equal() instead of byte by byte */
};
/* Writes the file if it is missing. If it exists and differs, fails with an error that shows the
 * difference. Never overwrites. */
[[nodiscard]] int output_put_file(struct phase_ctx *ctx, const char *phase, const struct output_file *f,
                                  struct error *e);
/* Returns 1 if the file exists and is equal, 0 if it is missing, or -EEXIST with *e if it differs. */
[[nodiscard]] int output_compare_file(const struct phase_ctx *ctx, const struct output_file *f,
                                      struct error *e);
/* Renders one template and writes it to its path with output_put_file(). */
[[nodiscard]] int output_put_template(struct phase_ctx *ctx, const char *phase, const struct render_values *v,
                                      const char *name, struct error *e);
/* Renders one template and compares it with output_compare_file(). */
[[nodiscard]] int output_compare_template(const struct phase_ctx *ctx, const struct render_values *v,
                                          const char *name, struct error *e);
/* Tells whether the local control plane was created from this configuration. Returns 1 if at least one
 * static pod exists and all existing ones equal the rendered ones, 0 if none exists, or -EEXIST with *e if
 * one differs. */
[[nodiscard]] int output_is_ours(const struct phase_ctx *ctx, struct error *e);

/* Prints what output_put_file() would do. A missing file is shown in full, as a diff against an empty file.
 * An existing file that differs is shown as a diff and counted in ctx->refused. */
[[nodiscard]] int output_dry_file(struct phase_ctx *ctx, const char *phase, const struct output_file *f,
                                  struct error *e);

/* Prints the summary of a dry run of `command`, or fails if ctx->refused is not zero. */
[[nodiscard]] int output_finish_dry(const struct phase_ctx *ctx, const char *command, struct error *e);

#endif
