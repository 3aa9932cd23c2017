/* The faults of this master that only `triarch recover`, or a lost key, can fix. */
#include "agent/base/common/rootpath.h"
#include "agent/base/config/context.h"
#include "agent/base/util/text.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/features/encryption/lost_key.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/recheck/missing_files.h"
#include "agent/lifecycle/recover/job.h"
#include "agent/setup/pods/control.h"

#define FILES_ADVICE "Run `triarch recover` here. It restores only the missing files, and keeps the etcd data"

static void describe(struct status_recovery *r, const char *cause, const char *problem, const char *advice) {
        r->cause = cause;
        snprintf(r->problem, sizeof r->problem, "%s", problem);
        snprintf(r->advice, sizeof r->advice, "%s", advice);
}

/* init, join, reset and recover leave files missing while they run. */
static bool command_runs(void) {
        CLEANUP(closep) int lock = -1;

        return phase_lock_try("", &lock, NULL) == -EBUSY;
}

static void find_missing_files(const struct config *c, struct status_recovery *ret) {
        char problem[STATUS_LINE_SIZE] = "";
        struct missing_files missing;

        if (!root_has_below("", c->etcd_data_dir, "member/snap/db") || root_has("", RESET_ETCD_MANIFEST))
                return;
        missing = missing_count("", c);
        if (missing.n == 0 || command_runs())
                return;
        text_append(problem, sizeof problem, "This master has lost %s", missing.first);
        if (missing.n > 1)
                text_append(problem, sizeof problem, " and %zu more file%s", missing.n - 1,
                            missing.n > 2 ? "s" : "");
        describe(ret, "missingFiles", problem, FILES_ADVICE);
}

static void find_missing_config(struct status_recovery *ret) {
        if (root_has("", TRIARCH_CONFIG_FILE) || !root_has("", KUBE_ETCD_DIR "/member/snap/db") ||
            !root_has("", TRIARCH_SNAPSHOT_DIR) || command_runs())
                return;
        describe(ret, "missingFiles", "This master has lost " TRIARCH_CONFIG_FILE, FILES_ADVICE);
}

void status_recovery_collect(const struct config *c, struct status_recovery *ret) {
        if (geteuid() != 0 || root_has("", TRIARCH_RETIRED_FILE))
                return;
        if (!c)
                find_missing_config(ret);
        if (!c || !c->cluster || !c->etcd_data_dir || c->etcd_external.endpoints.n)
                return;
        if (!recover_is_unfinished("", c))
                find_missing_files(c, ret);
        else if (command_runs())
                describe(ret, "running", "A recovery is running on this master", "Wait for it to finish");
        else
                describe(ret, "interrupted", "A recovery on this master was interrupted",
                         "Run `triarch recover` here to complete it");
}

void status_lost_key_collect(const struct config *c, struct status_recovery *ret) {
        char key[SECRETS_PROVIDER], problem[STATUS_LINE_SIZE] = "", advice[STATUS_LINE_SIZE];
        struct facts_etcd etcd;
        struct error e;

        if (ret->cause || c->witness || facts_etcd_init(&etcd, c, &e) < 0)
                return;
        etcd.client.timeout_ms = STATUS_MEMBER_MS;
        if (lost_key_find(c, &etcd.client, key, &e) <= 0)
                return;
        text_append(
                problem, sizeof problem,
                "The API server cannot become ready, because Secrets are encrypted with the key %s, which "
                "this master does not have",
                key);
        describe(ret, "lostKey", problem, lost_key_remedy(c, key, advice, sizeof advice));
}
