#include "agent/cli/status/snapshot.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/failover/health/summary.h"
#include <time.h>

json_t *status_snapshot_json(const struct config *c) {
        const struct snapshot_store s = { .dir = TRIARCH_SNAPSHOT_DIR };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        char path[PATH_MAX];
        struct error unused;

        if (!c->cluster || c->witness || c->etcd_external.endpoints.n ||
            access(TRIARCH_STATE_DIR, R_OK | X_OK) < 0 || snapshot_store_list(&s, &l, &unused) < 0)
                return json_null();
        if (!l.n)
                return json_pack("{s:n, s:n}", "file", "ageSeconds");
        snprintf(path, sizeof path, "%s/%s", s.dir, l.v[0].name);
        return json_pack("{s:s, s:I}", "file", path, "ageSeconds", (json_int_t)(time(NULL) - l.v[0].time_s));
}

bool status_snapshot_is_overdue(const json_t *snapshot) {
        return json_int(snapshot, "ageSeconds") > SUMMARY_SNAPSHOT_LATE_S;
}

void status_snapshot_text(FILE *f, const json_t *snapshot) {
        const json_t *age = json_object_get(snapshot, "ageSeconds");
        char text[SNAPSHOT_TEXT];

        if (!json_is_object(snapshot))
                return;
        if (!json_is_integer(age))
                fputs("snapshot none yet; triarch-snapshot.timer takes one every day\n", f);
        else
                fprintf(f, "snapshot %s old%s\n",
                        snapshot_age_text(time(NULL) - json_integer_value(age), text),
                        status_snapshot_is_overdue(snapshot)
                                ? "; the daily snapshot is overdue. See: journalctl -u triarch-snapshot"
                                : "");
}
