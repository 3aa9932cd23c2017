#include "agent/base/common/duration.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/secret_output.h"
#include "agent/setup/enroll/token_command.h"
#include "agent/setup/init/phase.h"

enum { TOKEN_USES = 2 }; /* for the other two masters of a three-master cluster */

/* Returns true if a token was ever created here; the first token creates the directory. init creates a
 * token only once, so that a second init on a complete master changes nothing. */
static bool had_tokens(const struct phase_ctx *ctx) {
        return root_has(ctx->root, TRIARCH_TOKEN_DIR);
}

static int print_command(struct phase_ctx *ctx, struct error *e) {
        const struct config *c = ctx->config;
        const struct token_terms terms = { .role = ENROLL_MASTER,
                                           .ttl_s = c->token_ttl_s,
                                           .uses = TOKEN_USES };
        char lead[128 + DURATION_SIZE], ttl[DURATION_SIZE];
        int r;

        duration_format(c->token_ttl_s * UINT64_C(1000000), ttl);
        snprintf(lead, sizeof lead,
                 "\nThis machine is now a master. Run this as root on the other two masters within %s:\n\n  ",
                 ttl);
        if ((r = token_print_new(ctx->root, c, &terms, lead, true, e)) == 0)
                puts("\nTo print the join command for workers, run: triarch token create --worker "
                     "--print-join-command");
        return r;
}

/* The master is complete by now, so a log that cannot be protected costs only the token. */
static bool may_print_token(void) {
        if (secret_output_protect(NULL) >= 0)
                return true;
        puts("[show-join-command] other users can read the file on standard output, and its mode cannot be "
             "changed");
        return false;
}

int phase_show_join(struct phase_ctx *ctx, const char *sub, struct error *e) {
        (void)sub;
        if (phase_is_dry(ctx)) {
                if (!is_offline_root(ctx->root) && !ctx->skip_token && !had_tokens(ctx))
                        phase_would(ctx, "show-join-command",
                                    "created and printed a token that is valid for %u joins", TOKEN_USES);
                return 0;
        }
        if (render_external_ca(ctx, "ca")) {
                printf("[show-join-command] no token was created: a joining master needs the CA key, which "
                       "is not on this machine\n");
                return 0;
        }
        /* A token in a tree would be available to anyone who boots the tree, and would be stale by then. */
        if (!is_offline_root(ctx->root) && !ctx->skip_token && !had_tokens(ctx) && may_print_token())
                return print_command(ctx, e);
        printf("[show-join-command] no token was created. To add a master, run `triarch token create "
               "--print-join-command`; for a worker, add --worker\n");
        return 0;
}
