#include "agent/lifecycle/rollout/control/watch.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/failover/health/identity_probe.h"
#include "agent/failover/health/kubelet_probe.h"
#include "agent/lifecycle/rollout/control/watch_summary.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/session.h"
#include "agent/lifecycle/rollout/propose/preview_wire.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/state/generation/keys.h"
#include "agent/state/render/file_set.h"

/* The state is polled too. Soon after an event, because the service may have been about to exit when it was
 * started, and rarely after that, because the master that the rollout waits for may have been removed. */
enum { SOON_MS = 2000, ROLLOUT_MS = 30000, IDLE_MS = 60000, RETRY_MS = 2000, START_S = 10 };

enum { PROBE_MS = 10000 };

struct probing {
        int64_t due_us;
        struct kubelet_prober prober;
        struct summary summary;
        struct shutdown_watch shutdown;
};

static void probing_done(struct probing *p) {
        kept_connection_done(&p->prober.connection);
}

static void probe_if_due(struct probing *p) {
        if (monotonic_us() < p->due_us)
                return;
        kubelet_probe_publish(&p->prober);
        p->due_us = monotonic_us() + PROBE_MS * INT64_C(1000) / 2; /* well before on_idle() calls again */
}

struct resting {
        const struct session *session;
        struct probing *probing;
        struct waiting period;
};

static void begin_period(struct resting *x) {
        x->period = wait_begin(PROBE_MS * UINT64_C(1000), 0);
        watch_summary_publish(x->session, true, &x->probing->summary);
        probe_if_due(x->probing);
}

/* Ends the watch if etcd does not respond, because another endpoint may. */
static bool on_idle(void *userdata) {
        struct resting *x = userdata;

        FEATURE_CALL(tick, x->session->own);
        if (!wait_is_over(&x->period))
                return true;
        begin_period(x);
        return x->probing->summary.checked_s == x->probing->summary.written_s;
}

static int rest(const struct session *s, unsigned rest_ms, struct probing *p, struct error *e) {
        struct resting x = { .session = s, .probing = p };

        begin_period(&x);
        return etcd_watch_idle(&s->etcd.client, RECORD_PREFIX, s->record.at, rest_ms,
                               &(struct etcd_idle){ on_idle, &x }, e);
}

/* A joining master needs the patches and the IDs of the keys, and after a recovery only this
 * master has them. A rollback needs the original shared files, even if they are edited on disk before the
 * first change. */
static int restore(struct session *s, struct error *e) {
        int r;

        if (s->record.revision > 0 ||
            (!generation_owns_dir(s->own->patches_dir) && !file_set_is_stored(s->own->files_dir) &&
             !s->own->encryption_keys.active && !s->own->rotation.cluster_id) ||
            record_assume(&s->record, s->own, e) < 0)
                return 0;
        r = record_store(&s->etcd.client, &s->record, e);
        return r < 0 ? r : 0;
}

/* Handles the current state, then waits until something may have changed. Returns 1 after an event, and 0
 * after a wait without one; `quiet` says that the previous call returned 0. */
static int watch_once(struct session *s, struct probing *probing, bool quiet, struct error *e) {
        const struct record *rec = &s->record;
        unsigned rest_ms = IDLE_MS, shutdown_ms;
        int r;

        if ((r = facts_etcd_init(&s->etcd, s->own, e)) < 0)
                return r;
        s->etcd.client.kept = &probing->prober.connection; /* it outlives the session */
        if ((r = record_load(&s->etcd.client, &s->record, e)) < 0 ||
            (r = preview_answer_all(&s->etcd.client, s->own, e)) < 0 || (r = restore(s, e)) < 0)
                return r;
        if (record_desired(rec)) {
                if ((r = generation_keys_answer(&s->etcd.client, s->own, rec, e)) < 0 ||
                    (r = session_list(s, e)) < 0)
                        return r;
                rest_ms = ROLLOUT_MS;
                if (progress_concerns(rec, s->listed, s->own->node_name) ||
                    names_have(rec->observed, s->own->node_name)) {
                        unit_wake(UNIT_UPKEEP, START_S);
                        rest_ms = quiet ? ROLLOUT_MS : SOON_MS;
                }
        } else if (checkpoint_exists("")) { /* another master completed the rollout */
                unit_wake(UNIT_UPKEEP, START_S);
                rest_ms = quiet ? IDLE_MS : SOON_MS;
        }
        if (etcd_any(&s->etcd.client, SESSION_ADOPTION_KEY, e) > 0) {
                unit_wake(UNIT_ADOPT, START_S);
                rest_ms = SOON_MS;
        }
        FEATURE_CALL(watch, s);
        shutdown_ms = shutdown_watch_step(&probing->shutdown, s->own, &s->etcd.client);
        return rest(s, shutdown_ms < rest_ms ? shutdown_ms : rest_ms, probing, e);
}

/* The configuration is read again in each iteration, because a rollout may have rewritten it. */
int watch_run(struct error *e) {
        CLEANUP(probing_done) struct probing probing = { 0 };
        CLEANUP(identity_probe_stopp) struct identity_probe *identity = NULL;

        curl_global_init(CURL_GLOBAL_DEFAULT);
        for (bool quiet = false;;) {
                CLEANUP(session_done) struct session s = { 0 };
                int r = config_load(TRIARCH_CONFIG_FILE, NULL, &s.own, e);

                if (r < 0 || !s.own->cluster)
                        return r;
                if (!identity && (r = identity_probe_start(&identity, e)) < 0)
                        return r;
                probe_if_due(&probing);
                FEATURE_CALL(tick, s.own);
                if ((r = config_resolve(s.own, e)) >= 0)
                        r = watch_once(&s, &probing, quiet, e);
                if (r < 0) { /* `status` and other services report the reason */
                        watch_summary_publish(&s, false, &probing.summary);
                        probing.shutdown.swept = false; /* etcd may return with the data of a snapshot */
                        wait_pause(RETRY_MS);
                }
                quiet = r == 0;
        }
}
