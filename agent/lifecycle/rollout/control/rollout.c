#include "agent/lifecycle/rollout/control/rollout.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/lifecycle/rollout/apply/stage.h"
#include "agent/lifecycle/rollout/core/no_return.h"
#include <errno.h>
#include <sys/random.h>

enum { TRIES = 5 };

int rollout_check_idle(const struct session *s, struct error *e) {
        const struct record *rec = &s->record;

        if (record_desired(rec))
                error_set(e, EXIT_FAILED,
                          "the rollout of generation %lld is still in progress, and only one change can run "
                          "at a time. Run `triarch rollout status` to see the progress, or `triarch rollout "
                          "undo` to roll "
                          "it back",
                          (long long)generation_number(record_desired(rec)));
        else if (s->joining)
                error_set(e, EXIT_FAILED,
                          "a master is joining. Wait until `triarch master list` shows it as a voter");
        else
                return session_check_adoption(&s->etcd.client, e);
        return -EBUSY;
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

int rollout_start(struct session *s, const struct proposal *p, const struct record_options *options,
                  const struct preview *shown, struct error *e) {
        CLEANUP(forecast_input_done) struct forecast_input input = { 0 };
        int64_t id;
        int r;

        if (getrandom(&id, sizeof id, 0) != sizeof id)
                return error_errno(e, -errno, NULL, "failed to generate a random ID for the change");
        /* The other masters fetch a new key from this one, so it must survive a power loss. */
        if ((r = keyring_store("", s->own->cert_dir, &p->ring, e)) < 0)
                return r;
        preview_begin(shown, options, (id & INT64_MAX) | 1, &s->record);
        s->record.options.undoes = p->undoes;
        clear_old_failures(s);
        if ((r = session_store(s, e)) < 0)
                return r;
        preview_forecast_input(shown, &input);
        forecast_input_store(&s->etcd.client, s->record.id, &input);
        return 0;
}

int rollout_update(struct session *s, rollout_update_fn update, const void *userdata, struct error *e) {
        const int64_t id = s->record.id;
        int r = -EAGAIN;

        for (unsigned i = 0; i < TRIES && r == -EAGAIN; i++) {
                if ((r = session_refresh(s, e)) < 0)
                        return r;
                if (s->record.id != id || !record_desired(&s->record))
                        return error_set(e, EXIT_FAILED,
                                         "the rollout has just finished. Run `triarch rollout status` to see "
                                         "the result");
                if ((r = update(s, userdata, e)) == 0)
                        r = session_store(s, e);
        }
        return r;
}

int rollout_retry(struct session *s, bool again, struct error *e) {
        struct record *rec = &s->record;
        struct progress_failure failure;

        if (again)
                progress_again(rec);
        else if (progress_failure(rec, &failure))
                return error_set(
                        e, EXIT_FAILED,
                        "rollout failed on %s: %.700s. Fix the cause, then run `triarch rollout retry`",
                        failure.node, failure.why);
        else if (rec->back)
                return error_set(e, EXIT_FAILED,
                                 "this change is being rolled back. Use --again to roll it out again");
        return 0;
}

int rollout_roll_back(struct session *s, struct error *e) {
        CLEANUP(plan_freep) struct plan *plan = plan_load();
        struct record *rec = &s->record;

        /* Check for the point of no return here, because no master checks it while the rollout is halted. */
        if ((!rec->back || rec->stage == RECORD_HALTED) && plan_is_of(plan, rec))
                rec->passed |= no_return_check(plan, &s->etcd.client, e) == NO_RETURN_PASSED;
        if (rec->passed && json_array_size(rec->route) == 1)
                return error_set(
                        e, EXIT_FAILED,
                        "cannot roll back: the last etcd member already has the new minor version, and etcd "
                        "cannot be downgraded. Run `triarch upgrade apply` to continue the upgrade");
        if (!rec->passed) {
                if (!rec->back || rec->alone || rec->stage == RECORD_HALTED)
                        progress_undo(rec, s->listed);
                return 0;
        }
        while (json_array_size(rec->route) > 1)
                json_array_remove(rec->route, 1);
        if (rec->stage == RECORD_HALTED)
                progress_again(rec);
        progress_note(rec, "etcd stays at the intermediate version; the rest of the upgrade was not started");
        return 0;
}

bool rollout_undo_continues(const struct record *rec, bool again) {
        bool undoes = rec->options.undoes || rec->kind == RECORD_DOWNGRADE;

        return undoes && (again || (!rec->back && rec->stage != RECORD_HALTED));
}
