#include "agent/lifecycle/rollout/control.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/rollout/forecast.h"
#include "agent/lifecycle/rollout/no_return.h"
#include "agent/lifecycle/rollout/plan.h"
#include "agent/lifecycle/rollout/stage.h"
#include "agent/lifecycle/rollout/watch.h"
#include <errno.h>
#include <sys/random.h>

enum { TRIES = 5 };

/* The record has an etcd lease before the switch starts and after it has completed. */
int rollout_check_adoption(const struct etcd_client *c, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, WATCH_ADOPTION_KEY, &v, e);

        if (r < 0 || v.revision == 0 || v.lease != 0)
                return r;
        return error_file(e, -EBUSY, NULL,
                          "the masters are switching from VRRP to the lease. Run `triarch adopt --finish` to "
                          "wait for the result");
}

int rollout_check_idle(const struct session *s, struct error *e) {
        const struct declared *d = &s->declared;

        if (declared_wanted(d))
                error_set(e, EXIT_FAILED,
                          "the rollout of generation %lld is still in progress, and only one change can run "
                          "at a time. Run `triarch rollout status` to see the progress, or `triarch rollout "
                          "undo` to roll "
                          "it back",
                          (long long)generation_number(declared_wanted(d)));
        else if (s->joining)
                error_set(e, EXIT_FAILED,
                          "a master is joining. Wait until `triarch master list` shows it as a voter");
        else
                return rollout_check_adoption(&s->etcd.client, e);
        return -EBUSY;
}

static json_t *names_with(const json_t *answers, const char *flag) {
        json_t *names = json_array();
        const json_t *a;
        size_t i;

        json_array_foreach(answers, i, a) {
                if (json_is_true(json_object_get(a, flag)))
                        json_array_append(names, json_object_get(a, "node"));
        }
        return names;
}

static void replace(json_t **list, json_t *new) {
        json_decref(*list);
        *list = new;
}

/* Removes the failures of earlier generations from the maintenance lock's record. They block nothing, and
 * would only confuse the operator. */
static void clear_old_failures(struct session *s) {
        char text[LOCK_RECORD_MAX];
        struct lock_record r;
        struct error unused;
        uint64_t revision;
        size_t kept = 0;
        int n;

        if (facts_record(&s->etcd, &r, &revision) != LOCK_RECORD_READ || *r.node)
                return;
        for (size_t i = 0; i < r.n_failures; i++)
                if (!stage_owns_change(r.failures[i].change))
                        r.failures[kept++] = r.failures[i];
        if (kept == r.n_failures)
                return;
        r.n_failures = kept;
        if ((n = lock_record_render(&r, text, sizeof text)) > 0)
                (void)etcd_put_if(&s->etcd.client, LOCK_KEY, revision, text, (size_t)n, &unused);
}

static void begin(struct declared *d, const struct proposal *p, const struct declared_options *options,
                  const json_t *shown, int64_t id) {
        const json_t *masters = json_object_get(shown, "masters");

        d->kind = p->kind;
        d->options = *options;
        d->options.undoes = p->undoes;
        replace(&d->route, json_copy(p->route));
        replace(&d->order, json_array());
        for (size_t i = 0; i < json_array_size(masters); i++)
                json_array_append(d->order, json_object_get(json_array_get(masters, i), "node"));
        replace(&d->witnesses, names_with(masters, "witness"));
        replace(&d->late, names_with(masters, "late"));
        progress_begin(d, id);
}

json_t *rollout_steps_of(const struct session *s, const struct proposal *p,
                         const struct declared_options *options, const json_t *shown) {
        CLEANUP(forecast_done) struct forecast forecast = { 0 };
        CLEANUP(declared_done) struct declared d = { 0 };
        CLEANUP(outline_done) struct outline outline = { 0 };

        if (json_array_size(p->route) == 0 || declared_copy(&s->declared, &d) < 0)
                return json_array();
        begin(&d, p, options, shown, 1);
        outline_of_preview(shown, &outline);
        return forecast_make(&d, s->listed, &outline, &forecast) < 0 ? json_array()
                                                                     : forecast_list(&forecast);
}

int rollout_start(struct session *s, const struct proposal *p, const struct declared_options *options,
                  const json_t *shown, struct error *e) {
        CLEANUP(outline_done) struct outline outline = { 0 };
        int64_t id;
        int r;

        if (getrandom(&id, sizeof id, 0) != sizeof id)
                return error_errno(e, -errno, NULL, "failed to generate a random ID for the change");
        /* The other masters fetch a new key from this one, so it must survive a power loss. */
        if ((r = ring_store("", s->own->cert_dir, &p->ring, e)) < 0)
                return r;
        begin(&s->declared, p, options, shown, (id & INT64_MAX) | 1);
        clear_old_failures(s);
        if ((r = session_store(s, e)) < 0)
                return r;
        outline_of_preview(shown, &outline);
        outline.steps = (unsigned)json_array_size(json_object_get(shown, "steps"));
        outline_store(&s->etcd.client, s->declared.id, &outline);
        return 0;
}

int rollout_update(struct session *s, rollout_update_fn update, const void *userdata, struct error *e) {
        const int64_t id = s->declared.id;
        int r = -EAGAIN;

        for (unsigned i = 0; i < TRIES && r == -EAGAIN; i++) {
                if ((r = session_refresh(s, e)) < 0)
                        return r;
                if (s->declared.id != id || !declared_wanted(&s->declared))
                        return error_set(e, EXIT_FAILED,
                                         "the rollout has just finished. Run `triarch rollout status` to see "
                                         "the result");
                if ((r = update(s, userdata, e)) == 0)
                        r = session_store(s, e);
        }
        return r;
}

int rollout_retry(struct session *s, bool again, struct error *e) {
        struct declared *d = &s->declared;
        struct progress_failure failure;

        if (again)
                progress_again(d);
        else if (progress_failure(d, &failure))
                return error_set(
                        e, EXIT_FAILED,
                        "rollout failed on %s: %.700s. Fix the cause, then run `triarch rollout retry`",
                        failure.node, failure.why);
        else if (d->back)
                return error_set(e, EXIT_FAILED,
                                 "this change is being rolled back. Use --again to roll it out again");
        return 0;
}

int rollout_roll_back(struct session *s, struct error *e) {
        CLEANUP(plan_freep) struct plan *plan = plan_load();
        struct declared *d = &s->declared;

        /* Check for the point of no return here, because no master checks it while the rollout is halted. */
        if (!d->back || d->stage == DECLARED_HALTED)
                d->passed |= plan_is_of(plan, d) && no_return_is_passed(plan, &s->etcd.client, e) > 0;
        if (d->passed && json_array_size(d->route) == 1)
                return error_set(
                        e, EXIT_FAILED,
                        "cannot roll back: the last etcd member already has the new minor version, and etcd "
                        "cannot be downgraded. Run `triarch upgrade apply` to continue the upgrade");
        if (!d->passed) {
                if (!d->back || d->alone || d->stage == DECLARED_HALTED)
                        progress_undo(d, s->listed);
                return 0;
        }
        while (json_array_size(d->route) > 1)
                json_array_remove(d->route, 1);
        if (d->stage == DECLARED_HALTED)
                progress_again(d);
        progress_note(d, "etcd stays at the intermediate version; the rest of the upgrade was not started");
        return 0;
}

bool rollout_undo_continues(const struct declared *d, bool again) {
        bool undoes = d->options.undoes || d->kind == DECLARED_DOWNGRADE;

        return undoes && (again || (!d->back && d->stage != DECLARED_HALTED));
}
