#include "agent/lifecycle/node/workers/feature.h"
#include "agent/base/clients/kube.h"
#include "agent/base/clients/kube_apply.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/unit.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/node/workers/api.h"
#include "agent/lifecycle/node/workers/preview.h"
#include "agent/machine/images/list.h"
#include <errno.h>
#include <sys/param.h>

enum { START_S = 10, CHECK_S = 55, CHECK_MS = 2000 };

void workers_state_done(struct workers_state *w) {
        workers_record_done(&w->record);
}

int workers_state_load(const struct etcd_client *c, const struct record *rec, struct workers_state *ret,
                       struct error *e) {
        struct workers_options options;
        int r;

        if ((r = workers_options_load(c, &options, e)) < 0 ||
            (r = workers_record_load(c, &ret->record, e)) < 0)
                return r;
        ret->goal = workers_goal_of(rec, &options);
        return 0;
}

/* A cluster in which no worker has ever synced has neither key. */
static bool is_used(const struct workers_state *w) {
        return w->record.revision || w->goal.options.revision;
}

static bool is_seen(const struct workers_state *w) {
        return workers_goal_is_seen(&w->goal, &w->record);
}

bool workers_are_behind(const struct workers_state *w) {
        return is_used(w) && (!is_seen(w) || w->record.updated < w->record.total);
}

bool workers_have_stopped(const struct workers_state *w) {
        return is_seen(w) && w->record.phase > WORKERS_UPDATING;
}

static int halted(const struct workers_record *r, struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "rollout failed on worker %s: %s. It will not start on any other worker. Fix the "
                         "cause and run "
                         "`triarch rollout retry`, or undo the change",
                         r->failed_on, r->why);
}

int workers_verdict(const struct workers_record *r, struct error *e) {
        if (r->phase == WORKERS_HALTED)
                return halted(r, e);
        if (r->phase == WORKERS_PAUSED)
                return error_set(e, EXIT_FAILED, "the rollout over the workers is paused: %s", r->text);
        if (r->stuck)
                return error_set(e, EXIT_FAILED,
                                 "%lld of %lld workers were left behind. Run `triarch node list` to see why. "
                                 "Fix the cause, "
                                 "then run `triarch node rollout`",
                                 (long long)r->stuck, (long long)r->total);
        return 0;
}

json_t *workers_status_json(const struct workers_record *r) {
        if (!r->revision)
                return json_null();
        return json_pack("{s:s, s:I, s:s, s:I, s:I, s:s, s:o}", "phase", workers_phase_word(r->phase),
                         "generation", (json_int_t)r->generation, "coordinator", r->coordinator, "total",
                         (json_int_t)r->total, "updated", (json_int_t)r->updated, "text", r->text, "failure",
                         r->phase == WORKERS_HALTED
                                 ? json_pack("{s:s, s:s}", "node", r->failed_on, "why", r->why)
                                 : json_null());
}

/* ---- starting the coordinator ---- */

void workers_wake(void) {
        unit_wake(UNIT_WORKERS, START_S);
}

static int note_ready_worker(void *userdata, const json_t *node, bool deleted) {
        struct node_info info;

        node_info_read(node, &info);
        *(bool *)userdata |= !deleted && info.syncs && info.ready;
        return 0;
}

static bool has_ready_worker(struct kube *k, const char *label) {
        const struct kube_query q = { .ref = { .api_version = "v1", .kind = "Node" },
                                      .label = NODE_LABEL,
                                      .value = label,
                                      .cached = true };
        struct error unused;
        bool found = false;

        (void)kube_query_each(k, &q, note_ready_worker, &found, NULL, &unused);
        return found;
}

static bool workers_call(const struct config *own, const struct workers_record *r) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error unused;

        if (r->phase == WORKERS_HALTED || r->phase == WORKERS_SKIPPED || r->phase == WORKERS_PREPARED ||
            kube_open_local(own, &k, &unused) < 0)
                return false;
        kube_limits(k, CHECK_MS, 0);
        return has_ready_worker(k, NODE_LABEL_PENDING) ||
               (!r->revision && has_ready_worker(k, NODE_LABEL_SYNCED));
}

/* Restores the kubelets' access to the list of images, and tells whether the coordinator must write its own
 * objects again. It does not run after a deletion, or after an upgrade of triarch alone. */
static bool check_objects(const struct config *own) {
        CLEANUP(jread_decref) json_t *objects = workers_api_objects("");
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error unused;

        if (kube_open_local(own, &k, &unused) < 0)
                return false;
        kube_limits(k, CHECK_MS, 0);
        return image_list_allow(k, &unused) != -EAGAIN && kube_lacks_any(k, objects);
}

static void wake_if_due(const struct session *s) {
        static struct waiting
                next; /* until the API server is asked again for workers that have to catch up */
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        struct error unused;
        bool due;

        if (s->own->witness || workers_state_load(&s->etcd.client, &s->record, &w, &unused) < 0)
                return;
        due = is_used(&w) && (w.record.active || !is_seen(&w));
        if (!due && wait_is_over(&next)) {
                next = wait_begin(CHECK_S * UINT64_C(1000000), 0);
                due = w.record.revision && check_objects(s->own);
                /* A worker that was removed, or had nothing to apply, has no label that calls. */
                due = due || w.record.phase == WORKERS_PAUSED || w.record.stuck || *w.record.package ||
                      (*w.record.off && !strcmp(w.record.coordinator, s->own->node_name)) ||
                      workers_call(s->own, &w.record);
        }
        if (due)
                workers_wake();
}

/* ---- the masters' rollout ---- */

static bool concerns_workers(const struct config *own, const struct record *rec) {
        CLEANUP(node_spec_done) struct node_spec old = { 0 }, new = { 0 };
        struct error unused;

        return workers_spec_of(rec->current_gen, own, &old, &unused) < 0 ||
               workers_spec_of(record_desired(rec), own, &new, &unused) < 0 || strcmp(old.id, new.id) != 0;
}

/* Waits until the workers have their images or, in a downgrade, their older kubelets. */
static int before_publish(const struct feature_context *c, struct error *e) {
        const struct record *rec = c->record;
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        const struct workers_record *r = &w.record;

        if (rec->back || json_array_size(rec->route) > 1)
                return 0;
        if (workers_state_load(c->etcd, rec, &w, e) < 0)
                return -EAGAIN;
        if (!is_used(&w) || w.goal.skipped || !concerns_workers(c->own, rec) ||
            (is_seen(&w) && (w.goal.applies ? r->phase == WORKERS_DONE && !r->stuck : r->prepared)))
                return 0;
        if (!is_seen(&w)) {
                workers_wake();
                error_set(e, EXIT_FAILED, "waiting for " UNIT_WORKERS);
        } else if (r->phase == WORKERS_HALTED)
                halted(r, e);
        else
                error_set(e, EXIT_FAILED, "%s%s",
                          *r->package ? "" : "waiting for the workers: ", *r->package ? r->package : r->text);
        return -EAGAIN;
}

/* ---- the operator's options ---- */

/* The skipped generations stay one range, so that a change that fails does not release an earlier one. */
static void skip(struct workers_options *o, const struct record *rec, const json_t *route) {
        int64_t current = generation_number(rec->current_gen);

        if (current < o->skip_from || current > o->skip_to)
                o->skip_from = json_array_size(route) ? generation_number(json_array_get(route, 0)) : current;
        o->skip_to = json_array_size(route) ? generation_number(route_goal(route)) : current;
}

static int store_request(const struct session *s, struct workers_options *o, const json_t *route,
                         const struct workers_request *q, struct error *e) {
        int r;

        if (q->max_unavailable) {
                if ((r = workers_parse_max_unavailable(q->max_unavailable, o, e)) < 0)
                        return r;
        }
        if ((r = sequence_parse_timeout(q->application_timeout, &o->application_timeout_us, e)) < 0)
                return r;
        if (q->skip)
                skip(o, &s->record, route);
        o->no_eviction |= q->no_eviction;
        return workers_options_store(&s->etcd.client, o, e);
}

int workers_begin(const struct session *s, const json_t *route, const struct workers_request *q, bool any,
                  struct error *e) {
        const struct workers_options defaults = WORKERS_DEFAULTS;
        struct workers_options o;
        int r = workers_options_load(&s->etcd.client, &o, e);

        if (r < 0 || !(any || o.revision || q->skip || q->max_unavailable))
                return r;
        o.max_unavailable = defaults.max_unavailable;
        o.percent = defaults.percent;
        o.no_eviction = false;
        o.application_timeout_us = 0;
        if (!record_desired(&s->record)) /* a change that failed to start may have stored its range */
                o.skip_to = MIN(o.skip_to, generation_number(s->record.current_gen));
        o.round += q->again;
        return store_request(s, &o, route, q, e);
}

int workers_leave(const struct session *s, const json_t *route, struct error *e) {
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        struct workers_options *o = &w.goal.options;
        int r = workers_state_load(&s->etcd.client, &s->record, &w, e);
        /* A new rollout forgets that an add-on has failed. */
        const bool paused = s->record.addons_failed && o->resumed != w.goal.number && workers_are_behind(&w);

        if (r < 0 || !(w.goal.skipped || paused))
                return r;
        if (!w.goal.skipped)
                o->skip_from = o->skip_to = w.goal.number;
        skip(o, &s->record, route);
        return workers_options_store(&s->etcd.client, o, e);
}

int workers_amend(const struct session *s, const struct workers_request *q, struct error *e) {
        struct workers_options o;
        int r = workers_options_load(&s->etcd.client, &o, e);

        if (r < 0 || !(o.revision || q->skip || q->max_unavailable))
                return r;
        o.round += q->again || q->skip;
        return store_request(s, &o, s->record.route, q, e);
}

int workers_continue(const struct session *s, const struct workers_request *q, struct error *e) {
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        struct workers_options *o = &w.goal.options;
        int r = workers_state_load(&s->etcd.client, &s->record, &w, e);

        if (r < 0)
                return r;
        if (*w.record.failed_on && w.record.phase != WORKERS_DONE && is_seen(&w) && !q->again && !q->skip)
                return halted(&w.record, e);
        if (workers_have_stopped(&w) || w.record.ended)
                o->no_eviction = false;
        o->round += q->again || q->skip || w.goal.skipped || workers_have_stopped(&w) ||
                    (q->no_eviction && w.record.ended);
        o->skip_from = o->skip_to = 0;
        o->resumed = w.goal.number;
        if ((r = store_request(s, o, s->record.route, q, e)) == 0)
                workers_wake();
        return r;
}

static void status(const struct session *s, json_t *o) {
        CLEANUP(workers_record_done) struct workers_record record = { 0 };
        int r = workers_record_load(&s->etcd.client, &record, &(struct error){ 0 });

        json_object_set_new(o, "workerRollout", r < 0 ? json_null() : workers_status_json(&record));
}

const struct feature workers_feature = {
        .check_nodes = workers_preview_nodes,
        .check_last = workers_preview_finish,
        .before_publish = before_publish,
        .watch = wake_if_due,
        .status = status,
};
