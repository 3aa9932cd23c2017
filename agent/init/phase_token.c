#include "agent/base/duration.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/enroll/token_command.h"
#include "agent/init/phase.h"

enum { TOKEN_USES = 2 }; /* the two other masters of a cluster of three */

/* A token is made once, when the machine has become a master: a second init that finds everything in
 * place changes nothing. The directory of the tokens tells, since it is made by the first of them. */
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
                 "\nThis machine is a master. On each of the two others, as root, within %s:\n\n  ", ttl);
        if ((r = token_print_new(ctx->root, c, &terms, lead, true, e)) == 0)
                puts("\nThe command for workers is printed by: triarch token create --worker "
                     "--print-join-command");
        return r;
}

int phase_show_join(struct phase_ctx *ctx, const char *sub, struct error *e) {
        (void)sub;
        if (phase_is_dry(ctx)) {
                if (!*ctx->root && !ctx->skip_token && !had_tokens(ctx))
                        phase_would(ctx, "show-join-command", "made a token of %u uses, and printed it",
                                    TOKEN_USES);
                return 0;
        }
        if (phase_external_ca(ctx, "ca")) {
                printf("[show-join-command] no token was made: who joins is given the CA's key, and it is "
                       "not "
                       "here\n");
                return 0;
        }
        /* A token made for a tree would be for whoever starts it, and old by then. */
        if (!*ctx->root && !ctx->skip_token && !had_tokens(ctx))
                return print_command(ctx, e);
        printf("[show-join-command] no token was made; to add a master: triarch token create "
               "--print-join-command, a worker: with --worker\n");
        return 0;
}
