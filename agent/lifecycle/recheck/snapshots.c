/* The checks that this master has a recent snapshot, and that its copy was saved. */
#include "agent/base/common/paths.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include "agent/lifecycle/snapshot/store.h"
#include <errno.h>
#include <sys/stat.h>
#include <time.h>

#define REMEDY "systemctl restart triarch-snapshot.timer triarch-snapshot.service"

enum { COPY_HANGS_S = 3600 };

/* Tells whether a file shows that this machine was a master at that time. Each of them can be rewritten. */
static bool was_master_at(time_t when) {
        static const char *const files[] = { TRIARCH_CLUSTER_UID, TRIARCH_MASTER_ID, TRIARCH_MEMBERS_FILE };
        struct stat st;

        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (stat(files[i], &st) == 0 && st.st_mtime < when)
                        return true;
        return false;
}

/* A snapshot that was taken while the clock was far ahead does not count. */
static bool is_overdue(void) {
        const struct snapshot_store store = { .dir = TRIARCH_SNAPSHOT_DIR };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        const time_t now = time(NULL);
        struct error unused;

        if (snapshot_store_list(&store, &l, &unused) == -EACCES) /* the snapshot service has more rights */
                return false;
        for (size_t i = 0; i < l.n; i++)
                if (llabs(now - l.v[i].time_s) <= SUMMARY_SNAPSHOT_LATE_S)
                        return false;
        return was_master_at(now - SUMMARY_SNAPSHOT_LATE_S);
}

void recheck_snapshot(const struct phase_ctx *ctx, struct node_findings *out) {
        struct snapshot_outcome last;

        if (ctx->config->etcd_external.endpoints.n)
                return;
        snapshot_outcome_load(ctx->root, NULL, &last);
        if (*last.disk_error)
                node_findings_add(out,
                                  "the last snapshot was not saved in " TRIARCH_SNAPSHOT_DIR
                                  ": %s. Free some space or repair the disk first",
                                  last.disk_error);
        else if (is_overdue())
                node_findings_add(out, "no snapshot was taken for two days, so recent data cannot be "
                                       "restored. See `journalctl -u triarch-snapshot`");
        else
                return;
        node_findings_remedy(out, REMEDY);
}

void recheck_snapshot_copy(const struct phase_ctx *ctx, struct node_findings *out) {
        struct snapshot_outcome last;

        snapshot_outcome_load(ctx->root, ctx->config->snapshot_copies, &last);
        if (!*last.copy_error && (!last.copying_s || last.copying_s > time(NULL) - COPY_HANGS_S))
                return;
        node_findings_add(
                out, "the last snapshot has no copy in %s, so it would be lost with this master: %s",
                last.directory,
                *last.copy_error ? last.copy_error : "the copy did not finish. Check the network share");
        node_findings_remedy(out, REMEDY);
}
