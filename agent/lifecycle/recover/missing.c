/* The list with which a recovery ends. */
#include "agent/base/common/clean.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/recheck/recovery.h"
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/priv.h"

static int ask_api(const struct config *c, struct node_findings *out, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        const int r = kube_open_local(c, &k, e);

        return r < 0 ? r : recheck_recovery(k, c, &(struct node_findings){ 0 }, out, e);
}

void recover_print_missing(const struct recover *x) {
        const struct phase_ctx ctx = { .config = x->config, .root = x->root };
        CLEANUP(node_findings_done)
        struct node_findings all = { .node = x->config->node_name, .check = "SnapshotCopy" };
        struct error e;

        if (x->config->witness)
                return;
        recheck_share(&ctx, &all);
        recheck_snapshot_copy(&ctx, &all);
        recheck_recovery_files(x->root, x->config, &all);
        if (!is_offline_root(x->root) && ask_api(x->config, &all, &e) < 0)
                recover_log("warning: failed to check what did not come back: %s. See `triarch status`",
                            e.message);
        if (all.n > 0)
                puts("These did not come back. `triarch status` shows each one until it is done:");
        for (size_t i = 0; i < all.n; i++)
                clean_line(stdout, "  - [%s] %s", all.v[i].check, all.v[i].message);
}
