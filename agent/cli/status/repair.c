#include "agent/cli/status/repair.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/context.h"
#include "agent/base/util/text.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/status/masters.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/state/members/list.h"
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

static bool is_only_master(void) {
        struct vrrp_list masters;

        return members_load(TRIARCH_MEMBERS_FILE, &masters, NULL) == 0 && masters.n == 1;
}

/* Adds the newest snapshot to the advice, when no other master can supply the data. Only a single master gets
 * the command, because the others may just be unreachable. */
static void advise_snapshot(bool restore, struct error *advice) {
        const struct snapshot_store store = { .dir = TRIARCH_SNAPSHOT_DIR };
        CLEANUP(snapshot_list_done) struct snapshot_list list = { 0 };
        char age[SNAPSHOT_TEXT];
        struct error unused;

        if (restore)
                error_set(advice, EXIT_FAILED,
                          "this is the only master, so first check whether that disk can be "
                          "brought back");
        if (snapshot_store_list(&store, &list, &unused) < 0 || list.n == 0)
                text_append(advice->message, sizeof advice->message, ". No snapshot was found in %s",
                            store.dir);
        else
                text_append(advice->message, sizeof advice->message,
                            ". The newest snapshot is %s/%s (%s old)", store.dir, list.v[0].name,
                            snapshot_age_text(list.v[0].time_s, age));
        if (restore)
                text_append(advice->message, sizeof advice->message,
                            ". To restore a snapshot and lose all later changes, run `triarch recover --from "
                            "FILE`");
}

static json_t *own_member(struct config *c, const struct repair_facts *seen) {
        struct repair x = { .config = c };
        const char *node = c->node_name;
        enum repair_verdict verdict = REPAIR_BLOCKED;
        struct error why = { 0 };

        if (seen->journal.open && is_running())
                return describe("repairing", node,
                                json_sprintf("The etcd member of %s is being repaired", node),
                                "wait for the repair to finish");
        if (config_resolve(c, &why) >= 0 && repair_probe(&x, &why) == 0) {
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
        if (!x.facts.members.agreed && (seen->missing || seen->other_cluster))
                advise_snapshot(verdict == REPAIR_NO_MAJORITY && is_only_master(), &why);
        return describe(repair_damage_name(seen), node,
                        json_sprintf("The etcd data of %s is %s (%s)", node, repair_damage_name(seen),
                                     seen->last_error),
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
