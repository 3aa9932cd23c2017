#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/lifecycle/snapshot/store.h"
#include <errno.h>

static struct fact read_certs(const struct config *c, struct status_certs *ret) {
        struct pki_params p = { .root = "", .kube_dir = KUBE_DIR, .now = time(NULL) };
        char why[FACT_REASON_SIZE];

        p.cert_dir = c->cert_dir;
        p.external_etcd = c->etcd_external.endpoints.n > 0;
        *ret = status_certs_read(&p);
        if (!*ret->unreadable)
                return fact_good();
        snprintf(why, sizeof why, "failed to read %.300s. Run `triarch certs check-expiration`",
                 ret->unreadable);
        return status_fact_failed(why);
}

static struct fact read_snapshot(const struct config *c, struct status_snapshot *ret) {
        const struct snapshot_store store = { .dir = TRIARCH_SNAPSHOT_DIR };
        CLEANUP(snapshot_list_done) struct snapshot_list list = { 0 };
        const struct snapshot_entry *good;
        struct error e;
        int r;

        if (c->witness || c->etcd_external.endpoints.n)
                return fact_skipped(FACT_DISABLED);
        if (geteuid() != 0 && access(TRIARCH_STATE_DIR, R_OK | X_OK) < 0)
                return fact_skipped(FACT_UNPRIVILEGED);
        if ((r = snapshot_store_list(&store, &list, &e)) < 0)
                return status_fact_of(r, &e);
        ret->expected = true;
        if (!(good = snapshot_list_newest(&list, SNAPSHOT_GOOD)))
                return fact_good(); /* the repeated checks know since when one is due */
        ret->exists = true;
        ret->age_s = time(NULL) - good->time_s;
        snprintf(ret->file, sizeof ret->file, "%s/%s", store.dir, good->name);
        return fact_good();
}

bool status_snapshot_is_overdue(const struct status_snapshot *snapshot) {
        return snapshot->age_s > SUMMARY_SNAPSHOT_LATE_S;
}

/* A cluster that has never had a rollout has no record either. */
static struct fact explain_missing_rollout(const struct config *c) {
        CLEANUP(record_done) struct record record = { 0 };
        struct facts_etcd etcd;
        struct error e;
        int r = facts_etcd_init(&etcd, c, &e);

        if (r < 0)
                return status_fact_of(r, &e);
        etcd.client.timeout_ms = PROBE_TIMEOUT_MS;
        r = record_load(&etcd.client, &record, &e);
        if (r >= 0 && record_desired(&record))
                return status_fact_failed("failed to read the progress. Run `triarch rollout status`");
        return status_fact_of(r, &e);
}

static struct fact read_rollout(const struct config *c, struct status_rollout *ret) {
        ret->json = change_summary_load(c, &ret->summary);
        ret->kubernetes_version = ret->summary.known ? c->kubernetes_version : NULL;
        return ret->summary.known ? fact_good() : explain_missing_rollout(c);
}

static void read_end_of_life(const struct config *c, struct status_end_of_life *ret) {
        ret->date = tmpl_end_of_life_date(c->kubernetes_version);
        (void)tmpl_end_of_life_notice(c->kubernetes_version, time(NULL), ret->notice);
}

static bool is_complete(const struct status_addons *addons, const struct config *c) {
        bool lacks_manifests = c->manifests.n || c->bundle.manifests;

        for (const struct status_addon *a = addons->v; a < addons->v + addons->n; a++) {
                if (!strcmp(a->health.name, "flannel") && a->health.state != ADDON_FAILING &&
                    !a->policies_counted)
                        return false;
                lacks_manifests &= !a->manifests;
        }
        return addons->known && !lacks_manifests;
}

/* `status` must stay fast in an outage, so it sends no request that is likely to time out. */
static void ask_api_server(struct status *s, struct config *c) {
        struct fact *capacity_fact = &s->found.facts.v[SUBJECT_CAPACITY];
        struct fact *addons_fact = &s->found.facts.v[SUBJECT_ADDONS];
        struct capacity capacity;
        struct error e;
        int r = config_resolve(c, &e);

        if (c->witness) {
                *capacity_fact = *addons_fact = fact_skipped(FACT_DISABLED);
                return;
        }
        if (!status_api_may_respond(s->report)) {
                *capacity_fact = *addons_fact = status_fact_failed("this master's API server does not work");
                return;
        }
        if (r >= 0)
                r = capacity_read(c, &capacity, &e);
        *capacity_fact = *addons_fact = status_fact_of(r, &e);
        if (r == -EAGAIN)
                return;
        s->found.has_capacity = r >= 0;
        if (r >= 0)
                s->found.capacity = capacity;
        status_addons_collect(c, &s->found.addons);
        if (s->found.addons.access.state == FACT_BAD) /* is reported once, with its remedy */
                *capacity_fact = *addons_fact = fact_good();
        else if (is_complete(&s->found.addons, c))
                *addons_fact = fact_good();
        else if (r >= 0)
                *addons_fact = status_fact_failed("a request to this master's API server has failed. If that "
                                                  "lasts, run `triarch logs kube-apiserver`");
}

const char *status_capacity_warning(const struct capacity *capacity) {
        if (capacity->pod_network_low)
                return "the pod network is running out of node ranges";
        return capacity->n_defaults ? "a large cluster runs with default limits" : NULL;
}

/* The watcher's summary is up to ten seconds old, and a script may ask right after `maintenance begin`. */
static struct fact read_lock(const struct config *c, struct status_lock *ret) {
        struct facts_etcd etcd;
        uint64_t revision;
        struct error e;
        int r = facts_etcd_init(&etcd, c, &e);

        if (r < 0)
                return status_fact_of(r, &e);
        etcd.client.timeout_ms = PROBE_TIMEOUT_MS;
        ret->known = facts_record(&etcd, &ret->record, &revision) == LOCK_RECORD_READ;
        if (!ret->known)
                return status_fact_failed("failed to read its record. Run `triarch maintenance status`");
        work_schedule_text_load(&etcd.client, ret->record.node, ret->note);
        return fact_good();
}

static struct fact read_shutdown(const struct config *c, struct status_shutdown *ret) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct shutdown_census census = { 0 };
        struct shutdown_record record;
        struct facts_etcd etcd;
        struct error e;
        int r;

        if ((r = facts_etcd_init(&etcd, c, &e)) < 0 ||
            (r = shutdown_record_load(&etcd.client, &record, &e)) < 0)
                return status_fact_of(r, &e);
        if (record.state == SHUTDOWN_NONE)
                return fact_good();
        if (kube_open_local(c, &k, &e) == 0 && shutdown_nodes_list(k, &nodes, &e) == 0)
                census = shutdown_census_of(nodes);
        *ret = (struct status_shutdown){ record.state, (int)census.expected, (int)census.returned };
        return fact_good();
}

/* If the first request to etcd has failed, each further one would add its timeout. */
static void read_records(struct status *s, const struct config *c) {
        struct status_findings *found = &s->found;
        struct fact *facts = found->facts.v;

        facts[SUBJECT_ROLLOUT] = facts[SUBJECT_LOCK] = facts[SUBJECT_SHUTDOWN] = facts[SUBJECT_ETCD_MEMBERS];
        if (found->etcd.listing != STATUS_MEMBERS_LISTED)
                return;
        if (status_quorum_lost(s->report)) {
                facts[SUBJECT_ROLLOUT] = facts[SUBJECT_LOCK] = facts[SUBJECT_SHUTDOWN] =
                        status_fact_failed("etcd has no quorum");
                return;
        }
        facts[SUBJECT_ROLLOUT] = read_rollout(c, &found->rollout);
        facts[SUBJECT_LOCK] = read_lock(c, &found->lock);
        facts[SUBJECT_SHUTDOWN] = read_shutdown(c, &found->shutdown);
}

void status_collect(struct status *s, struct config *c) {
        struct status_findings *found = &s->found;
        bool etcd_responds;

        status_members_collect(s, c);
        status_endpoint_collect(s, c);
        status_pods_collect(s->report, &found->pods);
        if (found->etcd.listing != STATUS_MEMBERS_NO_ACCESS && !found->recovery.cause)
                status_repair_collect(s, c);
        etcd_responds = found->etcd.listing == STATUS_MEMBERS_LISTED;
        if (etcd_responds)
                status_space_collect(s, c);
        if (etcd_responds && status_check_fails(s->report, "apiServer") && !status_quorum_lost(s->report))
                status_lost_key_collect(c, &found->recovery);
        found->facts.v[SUBJECT_CERTIFICATES] = read_certs(c, &found->certs);
        found->facts.v[SUBJECT_SNAPSHOTS] = read_snapshot(c, &found->snapshot);
        found->facts.v[SUBJECT_SERVICES] = status_services_fact(&s->report->services, c);
        read_end_of_life(c, &found->end_of_life);
        ask_api_server(s, c);
        read_records(s, c);
}

void status_done(struct status *s) {
        node_findings_done(&s->found.nodes);
        free(s->found.certs.v);
        json_decref(s->found.rollout.json);
        change_summary_done(&s->found.rollout.summary);
}
