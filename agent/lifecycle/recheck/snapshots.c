/* The checks that this master has a recent snapshot, and that its copy was saved. */
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/lifecycle/snapshot/verdicts.h"
#include "agent/machine/host/software.h"
#include <errno.h>
#include <sys/stat.h>
#include <time.h>

#define TIMER   "triarch-snapshot.timer"
#define SERVICE "triarch-snapshot.service"

enum { COPY_HANGS_S = 3600 };

/* Masking is the documented way to turn the daily snapshot off. */
static bool is_turned_off(const char *root) {
        struct software_service timer, service;

        software_service_load(root, TIMER, &timer);
        software_service_load(root, SERVICE, &service);
        return timer.masked || service.masked;
}

/* A failure counts even with a masked unit, because the operator may have a schedule of their own. */
static void advise_retry(const char *root, struct node_findings *out) {
        if (is_turned_off(root))
                node_findings_remedy(out, "triarch snapshot save --daily");
        else
                node_findings_remedy(out, "systemctl restart " TIMER " " SERVICE);
}

/* Tells whether a file shows that this machine was a master at that time. Each of them can be rewritten. */
static bool was_master_at(const char *root, time_t when) {
        static const char *const files[] = { TRIARCH_CLUSTER_UID, TRIARCH_MASTER_ID, TRIARCH_MEMBERS_FILE };
        char path[PATH_MAX];
        struct stat st;

        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (root_path(path, root, files[i]) == 0 && stat(path, &st) == 0 && st.st_mtime < when)
                        return true;
        return false;
}

/* A snapshot that was taken while the clock was far ahead does not count. */
static bool is_overdue(const char *root) {
        char dir[PATH_MAX];
        const struct snapshot_store store = { .dir = dir };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        const time_t now = time(NULL);
        struct error unused;

        if (is_turned_off(root) || root_path(dir, root, TRIARCH_SNAPSHOT_DIR) < 0)
                return false;
        if (snapshot_store_list(&store, &l, &unused) == -EACCES) /* the snapshot service has more rights */
                return false;
        for (size_t i = 0; i < l.n; i++)
                if (l.v[i].grade == SNAPSHOT_GOOD && llabs(now - l.v[i].time_s) <= SUMMARY_SNAPSHOT_LATE_S)
                        return false;
        return was_master_at(root, now - SUMMARY_SNAPSHOT_LATE_S);
}

static bool has_none(const char *root) {
        char dir[PATH_MAX];
        CLEANUP(snapshot_list_done) struct snapshot_list l = {};
        struct error unused;

        if (is_turned_off(root) || root_path(dir, root, TRIARCH_SNAPSHOT_DIR) < 0)
                return false;
        return snapshot_store_list(&(struct snapshot_store){ .dir = dir }, &l, &unused) != -EACCES && !l.n;
}

/* The record of the last snapshot goes with that directory, which every master has. */
static bool has_lost_records(const char *root) {
        return !root_has(root, TRIARCH_STATE_DIR) && errno == ENOENT;
}

void recheck_snapshot(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(jread_decref) json_t *verdicts = snapshot_verdicts_load(ctx->root);
        const struct snapshot_recorded verdict = snapshot_verdicts_last(verdicts);
        struct snapshot_outcome last;

        if (ctx->config->etcd_external.endpoints.n)
                return;
        snapshot_outcome_load(ctx->root, NULL, &last);
        if (*last.disk_error)
                node_findings_add(out,
                                  "the last snapshot was not saved in " TRIARCH_SNAPSHOT_DIR
                                  ": %s. Free some space or repair the disk first",
                                  last.disk_error);
        else if (verdict.grade != SNAPSHOT_GOOD)
                node_findings_add(out, "the last snapshot is %s: %s. Fix the cause first",
                                  snapshot_grade_name(verdict.grade), verdict.reason);
        else if (is_overdue(ctx->root))
                node_findings_add(out, "no snapshot was taken for two days, so recent data cannot be "
                                       "restored. See `journalctl -u triarch-snapshot`");
        else if ((verdict.known || has_lost_records(ctx->root)) && has_none(ctx->root))
                node_findings_add(out, "the snapshots in " TRIARCH_SNAPSHOT_DIR
                                       " are missing, so this master cannot restore its data or files");
        else
                return;
        advise_retry(ctx->root, out);
}

void recheck_snapshot_copy(const struct phase_ctx *ctx, struct node_findings *out) {
        struct snapshot_outcome last;

        snapshot_outcome_load(ctx->root, ctx->config->snapshot_copies, &last);
        if (*last.copy_error || (last.copying_s && last.copying_s <= time(NULL) - COPY_HANGS_S))
                node_findings_add(
                        out, "the last snapshot has no copy in %s, so it would be lost with this master: %s",
                        last.directory, *last.copy_error ? last.copy_error : SNAPSHOT_COPY_UNFINISHED);
        else if (last.mount_is_listed && !snapshot_outcome_is_mounted(last.mount))
                node_findings_add(
                        out,
                        "%s is no longer mounted, so the next snapshot will have no copy. Mount it first",
                        last.mount);
        else if (last.displaced)
                node_findings_add(out, "%s " SNAPSHOT_SHARE_FULL ". Free some space there first",
                                  last.directory);
        else
                return;
        advise_retry(ctx->root, out);
}
