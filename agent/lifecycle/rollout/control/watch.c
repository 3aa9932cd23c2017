#include "agent/lifecycle/rollout/control/watch.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/component_probe.h"
#include "agent/failover/health/expiry.h"
#include "agent/failover/health/identity_probe.h"
#include "agent/failover/health/kubelet_probe.h"
#include "agent/failover/health/spare.h"
#include "agent/failover/health/summary.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/maintenance/work.h"
#include "agent/lifecycle/recheck/service.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/session.h"
#include "agent/lifecycle/rollout/propose/preview_wire.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/runtime/stale.h"
#include "agent/state/generation/keys.h"
#include "agent/state/members/self.h"
#include "agent/state/render/file_set.h"
#include <sys/param.h>

/* The state is polled too. Soon after an event, because the service may have been about to exit when it was
 * started, and rarely after that, because the master that the rollout waits for may have been removed. */
enum { SOON_MS = 2000, ROLLOUT_MS = 30000, IDLE_MS = 60000, RETRY_MS = 2000, START_S = 10 };

enum { PROBE_MS = 10000 };

/* ---- the agent's summary (agent/failover/health/summary.h) ---- */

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
        const struct snapshot_entry *good;
        struct error unused;

        ret->takes_snapshots = !c->witness && !c->etcd_external.endpoints.n;
        if (!ret->takes_snapshots || snapshot_store_list(&store, &l, &unused) < 0)
                return;
        good = snapshot_list_newest(&l, SNAPSHOT_GOOD);
        ret->snapshot_s = good ? MAX(good->time_s, 0) : 0;
}

static bool read_lock(const struct etcd_client *client, struct summary *ret) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        char note[WORK_TEXT_SIZE];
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
        work_schedule_text_load(client, lock.node, note);
        COPY(ret->lock_note, note);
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

/* Updates *summary, which starts zeroed, and writes it. `loaded` says that s->record and, during a rollout,
 * s->listed are up to date. Failures are ignored: the agent shows how old its facts are. */
static void publish_summary(const struct session *s, bool loaded, struct summary *summary) {
        struct etcd_client client = s->etcd.client;
        CLEANUP(freep) char *text = NULL;

        client.timeout_ms = QUERY_MS;
        if (!summary->written_s)
                publish_certificates(s->own);
        summary->written_s = time(NULL);
        COPY(summary->kubernetes, s->own->kubernetes_version);
        COPY(summary->endpoint_host, s->own->endpoint_host ? s->own->endpoint_host : "");
        summary->endpoint_port = s->own->endpoint_port;
        read_snapshots(s->own, summary);
        if (loaded && read_lock(&client, summary)) {
                read_rollout(s, &client, summary);
                summary->checked_s = summary->written_s;
        }
        if ((text = summary_render(summary)))
                (void)file_write_text(SUMMARY_FILE, 0644, text);
}

/* ---- the loop ---- */

struct probing {
        int64_t due_us;
        struct kubelet_prober prober;
        struct summary summary;
        struct shutdown_watch shutdown;
        struct recheck *recheck;
};

static void probing_done(struct probing *p) {
        recheck_stop(p->recheck);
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
        spare_publish(&x->session->own->health.api_server);
        publish_summary(x->session, true, &x->probing->summary);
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

enum wakeup { WAKEUP_TIMEOUT, WAKEUP_EVENT };

static int rest(const struct session *s, unsigned rest_ms, struct probing *p, struct error *e) {
        struct resting x = { .session = s, .probing = p };
        int r;

        begin_period(&x);
        r = etcd_watch_idle(&s->etcd.client, RECORD_PREFIX, s->record.at, rest_ms,
                            &(struct etcd_idle){ on_idle, &x }, e);
        if (r < 0)
                return r;
        return r > 0 ? WAKEUP_EVENT : WAKEUP_TIMEOUT;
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

/* Handles the current state, then waits until something may have changed. Returns an enum wakeup, or a
 * negative errno. `quiet` says that the previous wait timed out. */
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
        recheck_set_record(probing->recheck, rec);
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

/* Rescue mode stops the service, and `systemctl default` starts only the agent and this watcher again. The
 * agent has then forgotten the maintenance, and the timer may take an hour. */
static void resume_operator_work(void) {
        static const struct lock_step_type no_rollout_steps[] = { { 0 } };
        struct lock_journal j;
        struct error unused;

        if (state_journal_load(no_rollout_steps, &j, &unused) == 0 && lock_in_step(&j) &&
            work_is_step(j.due.step))
                unit_wake(UNIT_UPKEEP, START_S);
}

/* The configuration is read again in each iteration, because a rollout may have rewritten it. */
int watch_run(struct error *e) {
        CLEANUP(probing_done) struct probing probing = { 0 };
        CLEANUP(identity_probe_stopp) struct identity_probe *identity = NULL;
        CLEANUP(component_probe_stopp) struct component_probe *components = NULL;
        CLEANUP(stale_remover_stopp) struct stale_remover *remover = NULL;

        curl_global_init(CURL_GLOBAL_DEFAULT);
        resume_operator_work();
        for (bool quiet = false;;) {
                CLEANUP(session_done) struct session s = { 0 };
                int r = config_load(TRIARCH_CONFIG_FILE, NULL, &s.own, e);

                if (r < 0 || !s.own->cluster)
                        return r;
                spare_publish(&s.own->health.api_server); /* also while etcd is down */
                if (!identity && (r = identity_probe_start(&identity, e)) < 0)
                        return r;
                if (!probing.recheck && (r = recheck_start(RECHECK_MASTER, &probing.recheck, e)) < 0)
                        return r;
                if (!remover && (r = stale_remover_start(&remover, e)) < 0)
                        return r;
                probe_if_due(&probing);
                FEATURE_CALL(tick, s.own);
                r = config_resolve(s.own, e);
                if (r >= 0)
                        r = self_require(s.own, e);
                if (r >= 0 && !components && !s.own->witness)
                        r = component_probe_start(s.own, &components, e);
                if (r >= 0)
                        r = watch_once(&s, &probing, quiet, e);
                if (r < 0) { /* `status` and other services report the reason */
                        publish_summary(&s, false, &probing.summary);
                        probing.shutdown.swept = false; /* etcd may return with the data of a snapshot */
                        wait_pause(RETRY_MS);
                }
                quiet = r == WAKEUP_TIMEOUT;
        }
}
