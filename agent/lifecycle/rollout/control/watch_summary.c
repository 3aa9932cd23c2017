#include "agent/lifecycle/rollout/control/watch_summary.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/expiry.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include "agent/lifecycle/snapshot/store.h"
#include <sys/param.h>

enum { QUERY_MS = 1000 }; /* the service has more urgent work */

#define COPY(to, from) snprintf(to, sizeof(to), "%.*s", (int)sizeof(to) - 1, from)

static void publish_certificates(const struct config *c) {
        const struct pki_params p = { .root = "",
                                      .kube_dir = KUBE_DIR,
                                      .cert_dir = c->cert_dir,
                                      .external_etcd = c->etcd_external.endpoints.n > 0,
                                      .now = time(NULL) };
        struct error unused;

        (void)expiry_write_to(&p, EXPIRY_FIRST_FILE, &unused);
}

static void read_snapshots(const struct config *c, struct summary *ret) {
        const struct snapshot_store store = { .dir = TRIARCH_SNAPSHOT_DIR };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct error unused;

        ret->takes_snapshots = !c->witness && !c->etcd_external.endpoints.n;
        if (ret->takes_snapshots && snapshot_store_list(&store, &l, &unused) == 0)
                ret->snapshot_s = l.n ? MAX(l.v[0].time_s, 0) : 0;
}

static bool read_lock(const struct etcd_client *client, struct summary *ret) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct lock_record lock;
        struct error unused;

        if (etcd_get(client, LOCK_KEY, &v, &unused) < 0)
                return false;
        if (!v.data || lock_record_parse(v.data, v.size, &lock) < 0)
                lock = (struct lock_record){ 0 };
        COPY(ret->lock_holder, lock.node);
        COPY(ret->lock_step, lock.step);
        ret->lock_since_s = MAX(lock.since_s, 0);
        ret->lock_halted = *lock.node && lock.held;
        return true;
}

static void read_rollout(const struct session *s, const struct etcd_client *client, struct summary *ret) {
        const struct record *rec = &s->record;
        const json_t *desired = record_desired(rec);
        const char *master = desired ? progress_next_master(rec, s->listed) : NULL;
        struct node_state state = { 0 };
        struct error unused;

        if (master)
                (void)node_state_load(client, master, &state, &unused);
        ret->current = rec->current_gen ? generation_number(rec->current_gen) : 1;
        ret->desired = desired ? generation_number(desired) : 0;
        ret->back = desired && rec->back;
        ret->irreversible = desired && rec->passed;
        ret->masters_done = (int64_t)json_array_size(rec->done);
        ret->masters = (int64_t)json_array_size(s->listed);
        COPY(ret->kind, record_kind_word(rec->kind));
        COPY(ret->stage, record_stage_word(rec->stage));
        COPY(ret->waits_for, master ? master : "");
        COPY(ret->step, state.change);
        COPY(ret->why, state.why);
        COPY(ret->failed_on, rec->failed_on);
        COPY(ret->failure, rec->why);
}

void watch_summary_publish(const struct session *s, bool loaded, struct summary *summary) {
        struct etcd_client client = s->etcd.client;
        CLEANUP(freep) char *text = NULL;

        client.timeout_ms = QUERY_MS;
        if (!summary->written_s)
                publish_certificates(s->own);
        summary->written_s = time(NULL);
        COPY(summary->kubernetes, s->own->kubernetes_version);
        read_snapshots(s->own, summary);
        if (loaded && read_lock(&client, summary)) {
                read_rollout(s, &client, summary);
                summary->checked_s = summary->written_s;
        }
        if ((text = summary_render(summary)))
                (void)file_write_text(SUMMARY_FILE, 0644, text);
}
