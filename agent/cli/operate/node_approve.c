#include "agent/cli/operate/node_approve.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/common/maintenance.h"
#include "agent/cli/common/table.h"
#include "agent/setup/approver/claims.h"

static void print_claims(const struct node_claims *claims) {
        struct table t = { .columns = 3 };

        TABLE_CELLS(&t, "NODE", "ADDRESS", "STATE");
        for (const struct node_claim *c = claims->v; c < claims->v + claims->n; c++) {
                TABLE_CELLS(&t, c->node, c->address);
                table_cell(&t, "%s%s",
                           *c->refusal ? "refused: the address "
                           : *c->rival ? "not approved; also reported by "
                                       : "not approved",
                           *c->refusal ? c->refusal : c->rival);
        }
        table_flush(&t, stdout);
}

/* Only the operator can tell which of two nodes has an address. */
static int refuse_rivals(const struct node_claims *claims, struct error *e) {
        for (const struct node_claim *c = claims->v; c < claims->v + claims->n; c++)
                if (*c->rival)
                        return error_set(e, EXIT_FAILED,
                                         "both %s and %s report the address %s. Nothing was changed. Approve "
                                         "the node that has it, without --yes",
                                         c->node, c->rival, c->address);
        return 0;
}

int node_approve(char *const *names, size_t n_names, bool all, bool yes, struct error *e) {
        CLEANUP(node_claims_done) struct node_claims claims = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (all && n_names > 0)
                return error_set(e, EXIT_INPUT, "node approve takes either node names or --all");
        if ((r = maintenance_config(&c, e)) < 0 || (r = kube_open_local(c, &k, e)) < 0 ||
            (r = node_claims_load(k, c, names, n_names, &claims, e)) < 0)
                return r;
        if (claims.n == 0) {
                puts("No address needs approval.");
                return 0;
        }
        print_claims(&claims);
        fflush(stdout);
        if (!all && n_names == 0) {
                puts("\nCheck that each address belongs to its node, then run: triarch node approve "
                     "NAME\nFor a refused address, that command shows the remedy.");
                return 0;
        }
        if ((r = node_claims_check(&claims, e)) < 0 || (yes && (r = refuse_rivals(&claims, e)) < 0))
                return r;
        if (!yes)
                puts("\nThe nodes report these addresses themselves. Approve them only if they are correct.");
        fflush(stdout);
        if ((r = change_confirm(&(struct change_flags){ .yes = yes }, e)) < 0 ||
            (r = node_claims_approve(k, &claims, e)) < 0)
                return r;
        printf("Approved %zu address%s.\n", claims.n, claims.n == 1 ? "" : "es");
        return 0;
}
