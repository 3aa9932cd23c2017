#include "agent/cli/status_repair.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/context.h"
#include "agent/cli/status_masters.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/repair/job.h"
#include <ctype.h>

enum { MEMBER_MS = 1000 };

static json_t *describe(const char *state, const char *node, json_t *problem, const char *advice) {
        return json_pack("{s:s, s:s, s:o, s:o}", "state", state, "node", node, "problem", problem, "advice",
                         json_sprintf("%c%s", toupper((unsigned char)*advice), advice + (*advice != '\0')));
}

static bool is_running(void) {
        CLEANUP(closep) int lock = -1;

        return phase_lock_try("", &lock, NULL) == -EBUSY;
}

static json_t *own_member(struct config *c, const struct repair_facts *seen) {
        struct repair x = { .config = c };
        const char *node = c->node_name;
        struct error why = { 0 };

        if (seen->journal.open && is_running())
                return describe("repairing", node,
                                json_sprintf("The etcd member of %s is being repaired", node),
                                "wait for the repair to finish");
        if (config_resolve(c, &why) >= 0 && repair_probe(&x, &why) == 0) {
                enum repair_verdict verdict;

                x.facts.damaged = seen->damaged; /* etcd may just have been restarted */
                if ((verdict = repair_decide(&x.facts, REPAIR_AUTOMATIC, &why)) == REPAIR_HEALTHY)
                        return json_null();
                if (verdict == REPAIR_ALLOWED)
                        error_set(&why, EXIT_FAILED,
                                  "the automatic repair starts within a minute. To start it now, run "
                                  "`triarch master repair`");
        }
        if (seen->journal.open)
                return describe("interrupted", node,
                                json_sprintf("The repair of the etcd member of %s is not complete", node),
                                why.message);
        return describe("damaged", node,
                        json_sprintf("The etcd data of %s is damaged (%s)", node, seen->last_error),
                        why.message);
}

/* Only the failed master can read its etcd's log. */
static json_t *other_member(const json_t *report, const struct config *c) {
        struct status_cluster cluster;
        struct etcd_status unused;
        struct facts_etcd etcd;
        struct error e;

        if (facts_etcd_init(&etcd, c, &e) < 0)
                return json_null();
        status_masters_read(report, false, &cluster);
        for (const struct status_master *m = cluster.masters; m < cluster.masters + cluster.n; m++) {
                const json_t *member = json_find(json_at(report, "etcdMembers", "members"), "name", m->name);

                etcd.client = etcd_client_with(&etcd.files, json_text(member, "clientURL"), MEMBER_MS);
                if ((m->health == STATUS_FAILED || m->health == STATUS_DEGRADED) && !m->self &&
                    !m->maintenance && *etcd.client.endpoint && etcd_status(&etcd.client, &unused, &e) < 0)
                        return describe("unknown", m->name,
                                        json_sprintf("The etcd member of %s does not respond", m->name),
                                        "run `triarch status` there to see whether it needs a repair");
        }
        return json_null();
}

json_t *status_repair_json(const json_t *report, struct config *c) {
        struct repair_facts seen;

        if (c->etcd_external.endpoints.n || root_has("", TRIARCH_RETIRED_FILE))
                return json_null();
        return repair_is_needed(&seen) ? own_member(c, &seen) : other_member(report, c);
}

bool status_repair_text(FILE *f, const json_t *repair) {
        if (!json_is_object(repair))
                return false;
        clean_line(f, "%s. %s.", json_text(repair, "problem"), json_text(repair, "advice"));
        return strcmp(json_text(repair, "state"), "unknown") != 0;
}
