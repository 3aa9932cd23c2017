#include "agent/base/common/diff.h"
#include "agent/base/util/file.h"
#include "agent/state/render/output.h"
#include <errno.h>

enum { SHOWN_MAX = 1 << 20 };

static void show(const struct phase_ctx *ctx, const char *path, const char *data) {
        CLEANUP(freep) char *old = NULL;
        char real[PATH_MAX];

        if (phase_path(ctx, path, real) && file_read(real, SHOWN_MAX, &old, NULL) < 0)
                old = NULL;
        diff_print(stdout, "    ", old ? old : "", data);
        fflush(stdout);
}

int output_dry_file(struct phase_ctx *ctx, const char *phase, const struct output_file *f, struct error *e) {
        CLEANUP(freep) char *text = strndup(f->text, f->size);
        struct error why = { 0 };
        int r = output_compare_file(ctx, f, &why);

        if (!text)
                return error_memory(e);
        if (r == 1) {
                phase_report(ctx, phase, false, f->path);
                return 0;
        }
        if (r == -EEXIST) {
                ctx->refused++;
                printf("[%s] would have failed: %s already exists and does not match this configuration\n",
                       phase, f->path);
        } else if (r < 0) {
                *e = why;
                return r;
        } else
                phase_report(ctx, phase, true, f->path);
        show(ctx, f->path, text);
        return 0;
}

int output_finish_dry(const struct phase_ctx *ctx, const char *command, struct error *e) {
        if (ctx->refused)
                return error_set(e, EXIT_FAILED,
                                 "dry run: nothing was changed. %u existing files do not match this "
                                 "configuration, and %s would have failed at the first one",
                                 ctx->refused, command);
        printf("Dry run: nothing was changed. %u files and objects would have been created or changed, and "
               "%u are up to date.\n",
               ctx->made, ctx->kept);
        return 0;
}
