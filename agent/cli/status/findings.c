#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/cli/status/priv.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/lifecycle/snapshot/store.h"

static struct status_certs read_certs(const struct config *c) {
        struct pki_params p = { .root = "", .kube_dir = KUBE_DIR, .now = time(NULL) };

        p.cert_dir = c->cert_dir;
        p.external_etcd = c->etcd_external.endpoints.n > 0;
        return status_certs_read(&p);
}

static void read_snapshot(const struct config *c, struct status_snapshot *ret) {
        const struct snapshot_store store = { .dir = TRIARCH_SNAPSHOT_DIR };
        CLEANUP(snapshot_list_done) struct snapshot_list list = { 0 };
        const struct snapshot_entry *good;
        struct error unused;

        if (!c->cluster || c->witness || c->etcd_external.endpoints.n)
                return;
        if (access(TRIARCH_STATE_DIR, R_OK | X_OK) < 0 || snapshot_store_list(&store, &list, &unused) < 0)
                return;
        ret->expected = true;
        if (!(good = snapshot_list_newest(&list, SNAPSHOT_GOOD)))
                return;
        ret->exists = true;
        ret->age_s = time(NULL) - good->time_s;
        snprintf(ret->file, sizeof ret->file, "%s/%s", store.dir, good->name);
}

bool status_snapshot_is_overdue(const struct status_snapshot *snapshot) {
        return snapshot->age_s > SUMMARY_SNAPSHOT_LATE_S;
}

static void read_rollout(const struct config *c, struct status_rollout *ret) {
        ret->json = change_summary_load(c, &ret->summary);
        ret->kubernetes_version = ret->summary.known ? c->kubernetes_version : NULL;
}

static void read_end_of_life(const struct config *c, struct status_end_of_life *ret) {
        if (!c->cluster)
                return;
        ret->date = tmpl_end_of_life_date(c->kubernetes_version);
        (void)tmpl_end_of_life_notice(c->kubernetes_version, time(NULL), ret->notice);
}

/* `status` must stay fast in an outage, so it sends no request that is likely to time out. */
static void ask_api_server(struct status *s, struct config *c) {
        struct capacity capacity;
        struct error e;

        if (config_resolve(c, &e) < 0)
                return;
        if (c->witness || !status_api_may_respond(s->report))
                return;
        if (capacity_read(c, &capacity, &e) < 0)
                return;
        s->found.has_capacity = true;
        s->found.capacity = capacity;
        status_addons_collect(c, &s->found.addons);
}

const char *status_capacity_warning(const struct capacity *capacity) {
        if (capacity->pod_network_low)
                return "the pod network is running out of node ranges";
        return capacity->n_defaults ? "a large cluster runs with default limits" : NULL;
}

/* The watcher's summary is up to ten seconds old, and a script may ask right after `maintenance begin`. */
static void read_lock(const struct config *c, struct status_lock *ret) {
        struct facts_etcd etcd;
        uint64_t revision;
        struct error e;

        if (facts_etcd_init(&etcd, c, &e) < 0)
                return;
        etcd.client.timeout_ms = PROBE_TIMEOUT_MS;
        ret->known = facts_record(&etcd, &ret->record, &revision) == LOCK_RECORD_READ;
        if (ret->known)
                work_schedule_text_load(&etcd.client, ret->record.node, ret->note);
}

static void read_shutdown(const struct config *c, struct status_shutdown *ret) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct shutdown_census census = { 0 };
        struct shutdown_record record;
        struct facts_etcd etcd;
        struct error e;

        if (facts_etcd_init(&etcd, c, &e) < 0 || shutdown_record_load(&etcd.client, &record, &e) < 0)
                return;
        if (record.state == SHUTDOWN_NONE)
                return;
        if (kube_open_local(c, &k, &e) == 0 && shutdown_nodes_list(k, &nodes, &e) == 0)
                census = shutdown_census_of(nodes);
        *ret = (struct status_shutdown){ record.state, (int)census.expected, (int)census.returned };
}

void status_collect(struct status *s, struct config *c) {
        struct status_findings *found = &s->found;
        bool etcd_responds;

        if (c->cluster)
                status_members_collect(s, c);
        status_endpoint_collect(s, c);
        status_pods_collect(s->report, &found->pods);
        if (found->etcd.listing != STATUS_MEMBERS_NO_ACCESS && !found->recovery.cause)
                status_repair_collect(s, c);
        /* If the first request to etcd has failed, each further one would add its timeout. */
        etcd_responds = found->etcd.listing == STATUS_MEMBERS_LISTED;
        if (etcd_responds)
                status_space_collect(s, c);
        if (etcd_responds && status_check_fails(s->report, "apiServer") && !status_quorum_lost(s->report))
                status_lost_key_collect(c, &found->recovery);
        found->certs = read_certs(c);
        read_snapshot(c, &found->snapshot);
        if (etcd_responds)
                read_rollout(c, &found->rollout);
        read_end_of_life(c, &found->end_of_life);
        ask_api_server(s, c);
        if (!etcd_responds || status_quorum_lost(s->report))
                return;
        read_lock(c, &found->lock);
        read_shutdown(c, &found->shutdown);
}

void status_done(struct status *s) {
        node_findings_done(&s->found.nodes);
        free(s->found.certs.v);
        json_decref(s->found.rollout.json);
        change_summary_done(&s->found.rollout.summary);
}
