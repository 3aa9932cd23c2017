/* The diagnosis of damaged etcd data. */
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/context.h"
#include "agent/base/util/text.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/repair/job.h"
#include "agent/state/members/list.h"
#include <ctype.h>

static void describe(struct status_repair *r, const char *state, const char *node, const char *advice) {
        r->state = state;
        r->node = node;
        snprintf(r->advice, sizeof r->advice, "%s", advice);
        *r->advice = (char)toupper((unsigned char)*advice);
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
        const struct snapshot_entry *best = NULL;
        char age[SNAPSHOT_TEXT];
        struct error unused;

        if (restore)
                error_set(advice, EXIT_FAILED,
                          "this is the only master, so first check whether that disk can be "
                          "brought back");
        (void)snapshot_store_list(&store, &list, &unused);
        for (enum snapshot_grade grade = SNAPSHOT_GOOD; !best && grade <= SNAPSHOT_UNUSABLE; grade++)
                best = snapshot_list_newest(&list, grade);
        if (!best)
                text_append(advice->message, sizeof advice->message, ". No snapshot was found in %s",
                            store.dir);
        else
                text_append(advice->message, sizeof advice->message,
                            ". The newest snapshot is %s/%s (%s old)", store.dir, best->name,
                            snapshot_age_text(best->time_s, age));
        if (restore)
                text_append(advice->message, sizeof advice->message,
                            ". To restore a snapshot and lose all later changes, run `triarch recover --from "
                            "FILE`");
}

/* Puts the remedy that keeps the data before the others, which all replace it. */
static void advise_accepting(struct error *advice) {
        const struct error otherwise = *advice;

        error_set(advice, EXIT_FAILED,
                  "if you restored this data on purpose, keep it: run `rm " TRIARCH_CLUSTER_UID
                  "` on each master. Otherwise: %s",
                  otherwise.message);
}

static void own_member(struct config *c, const struct repair_facts *seen, struct status_repair *ret) {
        struct repair x = { .config = c };
        const char *node = c->node_name;
        enum repair_verdict verdict = REPAIR_BLOCKED;
        struct error why = { 0 };

        ret->local = true;
        if (seen->journal.open && is_running()) {
                describe(ret, "repairing", node, "wait for the repair to finish");
                text_append(ret->problem, sizeof ret->problem, "The etcd member of %s is being repaired",
                            node);
                return;
        }
        if (config_resolve(c, &why) >= 0 && repair_probe(&x, &why) == 0) {
                x.facts.damaged = seen->damaged; /* etcd may just have been restarted */
                if ((verdict = repair_decide(&x.facts, REPAIR_AUTOMATIC, &why)) == REPAIR_HEALTHY)
                        return;
                if (verdict == REPAIR_ALLOWED)
                        error_set(&why, EXIT_FAILED,
                                  "the automatic repair starts within a minute. To start it now, run "
                                  "`triarch master repair`");
        }
        if (seen->journal.open) {
                describe(ret, "interrupted", node, why.message);
                text_append(ret->problem, sizeof ret->problem,
                            "The repair of the etcd member of %s is not complete", node);
                return;
        }
        if (!x.facts.members.agreed && (seen->missing || seen->other_cluster))
                advise_snapshot(verdict == REPAIR_NO_MAJORITY && is_only_master(), &why);
        if (seen->other_uid)
                advise_accepting(&why);
        describe(ret, repair_damage_name(seen), node, why.message);
        text_append(ret->problem, sizeof ret->problem, "The etcd data of %s is %s (%s)", node, ret->state,
                    seen->last_error);
}

static const char *client_url(const struct etcd_members *members, const char *name) {
        for (size_t i = 0; i < members->n; i++)
                if (!strcmp(members->v[i].name, name))
                        return members->v[i].client_url;
        return "";
}

static bool is_suspect(const struct status_master *m) {
        return (m->health == STATUS_FAILED || m->health == STATUS_DEGRADED) && !m->self && !m->maintenance;
}

/* Only the failed master can read its etcd's log. */
static void other_member(const struct status *s, const struct config *c, struct status_repair *ret) {
        struct status_cluster cluster;
        struct etcd_status unused;
        struct facts_etcd etcd;
        struct error e;

        if (facts_etcd_init(&etcd, c, &e) < 0)
                return;
        status_masters_read(s, &cluster);
        for (const struct status_master *m = cluster.masters; m < cluster.masters + cluster.n; m++) {
                const char *url = client_url(&s->found.etcd.members, m->name);

                if (!is_suspect(m) || !*url)
                        continue;
                etcd.client = etcd_client_with(&etcd.files, url, STATUS_MEMBER_MS);
                if (etcd_status(&etcd.client, &unused, &e) >= 0)
                        continue;
                describe(ret, "unknown", m->name,
                         "run `triarch status` there to see whether it needs a repair");
                text_append(ret->problem, sizeof ret->problem, "The etcd member of %s does not respond",
                            m->name);
                return;
        }
}

void status_repair_collect(struct status *s, struct config *c) {
        struct repair_facts seen;

        if (c->etcd_external.endpoints.n || root_has("", TRIARCH_RETIRED_FILE))
                return;
        if (repair_is_needed(&seen))
                own_member(c, &seen, &s->found.repair);
        else if (!clock_finding_is_serious(s->report->clocks.n ? s->report->clocks.v : NULL))
                other_member(s, c, &s->found.repair);
}
