#include "agent/lifecycle/node/workers/batch.h"
#include <assert.h>
#include <sys/param.h>

static int by_name(const void *name, const void *node) {
        return strcmp(name, ((const struct node_info *)node)->name);
}

static const struct node_info *find_worker(const struct workers_facts *f, const char *name) {
        const struct node_info *n =
                f->n_nodes ? bsearch(name, f->nodes, f->n_nodes, sizeof *n, by_name) : NULL;

        return n && n->syncs ? n : NULL;
}

struct workers_member *workers_member(const struct workers_record *r, const char *name) {
        for (size_t i = 0; i < r->n_members; i++)
                if (!strcmp(r->members[i].name, name))
                        return &r->members[i];
        return NULL;
}

void workers_enter(struct workers_member *m, enum workers_step step, int64_t now_s) {
        m->step = step;
        m->since_s = now_s;
        m->deadline_s = 0;
        if (!m->defers)
                *m->why = '\0';
}

static void drop_member(struct workers_record *r, struct workers_member *m) {
        assert(m >= r->members && m < r->members + r->n_members);
        memmove(m, &r->members[--r->n_members], sizeof *m);
}

void workers_released(struct workers_record *r, struct workers_member *m, int64_t now_s) {
        assert(m->step == WORKERS_RELEASE);
        if (m->defers)
                workers_enter(m, WORKERS_DEFERRED, now_s);
        else
                drop_member(r, m);
}

static enum workers_status status_by_report(const struct node_report *report, const char *spec) {
        static const enum workers_status statuses[SYNC_STATES] = {
                [SYNC_IDLE] = WORKER_SILENT,        [SYNC_PREPARING] = WORKER_BUSY,
                [SYNC_BLOCKED] = WORKER_BLOCKED,    [SYNC_PACKAGE] = WORKER_PACKAGE,
                [SYNC_PREPARED] = WORKER_CANDIDATE, [SYNC_APPLYING] = WORKER_BUSY,
                [SYNC_FAILED] = WORKER_CANDIDATE,   [SYNC_DONE] = WORKER_SILENT,
        };

        if (!strcmp(report->applied, spec))
                return WORKER_UPDATED;
        /* A worker that cannot read the ConfigMap does not know the spec's ID. */
        return !strcmp(report->spec, spec) || (report->state == SYNC_BLOCKED && !*report->spec)
                       ? statuses[report->state]
                       : WORKER_SILENT;
}

enum workers_status workers_status_of(const struct workers_record *r, const struct node_info *n) {
        const struct workers_member *m = workers_member(r, n->name);
        enum workers_status status = status_by_report(&n->report, r->spec);

        if (m && m->step != WORKERS_DEFERRED)
                return WORKER_IN_BATCH;
        if (status == WORKER_UPDATED)
                return status;
        if (!n->ready)
                return WORKER_OFF;
        return m ? WORKER_DEFERRED : status;
}

/* ---- the goal ---- */

/* A recovery drops the record, but not the cordons of its batch. A release keeps the operator's cordon. */
static void release_lost_batch(struct workers_record *r, const struct workers_facts *f) {
        for (size_t i = 0; i < f->n_nodes && r->n_members < WORKERS_MEMBERS_MAX; i++) {
                struct workers_member m = { .step = WORKERS_RELEASE, .since_s = f->now_s };

                if (!f->nodes[i].syncs || !f->nodes[i].cordoned)
                        continue;
                memcpy(m.name, f->nodes[i].name, sizeof m.name);
                r->members[r->n_members++] = m;
        }
}

static void follow_goal(struct workers_record *r, const struct workers_facts *f) {
        const char *spec = f->desired->spec.id;
        bool retries = r->round != f->goal->options.round;

        if (!*r->spec)
                release_lost_batch(r, f);
        if (retries || r->generation != f->goal->number)
                r->ended = false;
        if (retries || strcmp(r->spec, spec) != 0) {
                *r->last_chosen = *r->warning = '\0';
                r->prepared = r->verified = false;
                r->settled = 0;
                r->progress_s = f->now_s;
                for (size_t i = r->n_members; i-- > 0;)
                        if (r->members[i].step == WORKERS_DEFERRED)
                                drop_member(r, &r->members[i]);
        }
        /* The failure outlasts a change that the masters roll back. */
        if (retries || (f->goal->applies && strcmp(r->failed_spec, spec) != 0))
                *r->failed_spec = *r->failed_on = *r->why = '\0';
        if (r->applies != f->goal->applies || f->paused || f->goal->skipped)
                r->progress_s = f->now_s;
        memcpy(r->spec, spec, sizeof r->spec);
        r->generation = f->goal->number;
        r->round = f->goal->options.round;
        r->applies = f->goal->applies;
}

static bool is_halted(const struct workers_record *r) {
        return *r->failed_on && !strcmp(r->failed_spec, r->spec);
}

static bool may_change(const struct workers_record *r, const struct workers_facts *f) {
        return f->goal->applies && !f->goal->skipped && !f->paused && !is_halted(r);
}

/* ---- the batch ---- */

static void halt(struct workers_record *r, const struct workers_member *m, const char *why) {
        if (*r->failed_on && !strcmp(r->failed_spec, r->batch_spec))
                return;
        memcpy(r->failed_spec, r->batch_spec, sizeof r->failed_spec);
        memcpy(r->failed_on, m->name, sizeof r->failed_on);
        snprintf(r->why, sizeof r->why, "%s", why);
}

static bool reports(const struct workers_record *r, const struct node_info *n, enum sync_state state) {
        return n && n->report.state == state && n->report.attempt == r->attempt &&
               !strcmp(n->report.spec, r->batch_spec);
}

/* Returns true if a signaled member has its result. */
static bool take_result(struct workers_record *r, const struct workers_facts *f,
                        const struct workers_member *m, const struct node_info *n) {
        if (n && !strcmp(n->report.applied, r->batch_spec))
                r->verified |= !strcmp(r->batch_spec, r->spec);
        else if (reports(r, n, SYNC_FAILED))
                halt(r, m, n->report.why);
        else if (reports(r, n, SYNC_APPLYING) &&
                 f->now_s - m->since_s > f->desired->timeout_s + f->desired->settle_s + WORKERS_ROLLBACK_S)
                halt(r, m,
                     "the worker began the change, and has not reported since. Check `journalctl -u "
                     "triarch-node-sync` there");
        else
                return false;
        return true;
}

/* Returns true if a member leaves the batch without a result. */
static bool gives_up(const struct workers_record *r, const struct workers_facts *f, struct workers_member *m,
                     const struct node_info *n) {
        int64_t waited_s = f->now_s - m->since_s;

        if (m->step == WORKERS_WAIT && reports(r, n, SYNC_APPLYING))
                return false;
        if (!n || !n->ready || !may_change(r, f) || strcmp(r->batch_spec, r->spec) != 0)
                return true;
        if (m->step == WORKERS_WAIT && waited_s > WORKERS_ANSWER_S)
                snprintf(m->why, sizeof m->why, "%.*s", (int)sizeof m->why - 1,
                         n->report.state == SYNC_BLOCKED ? n->report.why
                                                         : "it did not begin the change. Check `journalctl "
                                                           "-u triarch-node-sync` there");
        else if (m->step == WORKERS_WAIT || waited_s <= WORKERS_DRAIN_S || f->now_s <= m->deadline_s)
                return false;
        m->defers = true;
        return true;
}

/* Deferrals count from the last step of any worker. Otherwise the first would expire while later workers
 * run into their limits, and the rollout would never end. */
static bool deferrals_expire(const struct workers_record *r, const struct workers_facts *f) {
        int64_t last_s = r->progress_s;

        for (size_t i = 0; i < r->n_members; i++)
                last_s = MAX(last_s, r->members[i].since_s);
        return f->now_s - last_s > WORKERS_DEFER_S;
}

static void advance_members(struct workers_record *r, const struct workers_facts *f) {
        bool expire = deferrals_expire(r, f);

        for (struct workers_member *m = r->members; m < r->members + r->n_members; m++)
                if (m->step == WORKERS_WAIT && take_result(r, f, m, find_worker(f, m->name))) {
                        workers_enter(m, WORKERS_RELEASE, f->now_s);
                        r->progress_s = f->now_s;
                }
        for (size_t i = r->n_members; i-- > 0;) {
                struct workers_member *m = &r->members[i];
                const struct node_info *n = find_worker(f, m->name);

                if (m->step == WORKERS_DEFERRED && (!n || !n->ready || expire))
                        drop_member(r, m);
                else if (m->step < WORKERS_RELEASE && gives_up(r, f, m, n))
                        workers_enter(m, WORKERS_RELEASE, f->now_s);
        }
}

static bool has_batch(const struct workers_record *r) {
        for (size_t i = 0; i < r->n_members; i++)
                if (r->members[i].step != WORKERS_DEFERRED)
                        return true;
        return false;
}

/* The attempt is at least the time, so that it differs from those of a record that a recovery has lost. The
 * workers are chosen round-robin, so that one which keeps asking for the change cannot starve the others. */
static void begin_batch(struct workers_record *r, const struct workers_facts *f) {
        unsigned minor = package_minor(f->desired->spec.config->kubernetes_version);
        size_t left = r->verified ? workers_batch_size(&f->goal->options, (size_t)r->total) : 1;
        size_t first = 0;

        assert(r->prepared && may_change(r, f) && !has_batch(r));
        while (first < f->n_nodes && strcmp(f->nodes[first].name, r->last_chosen) <= 0)
                first++;
        r->attempt = MAX(r->attempt + 1, f->now_s);
        memcpy(r->batch_spec, r->spec, sizeof r->batch_spec);
        for (size_t i = 0; i < f->n_nodes && left > 0 && r->n_members < WORKERS_MEMBERS_MAX; i++) {
                const struct node_info *n = &f->nodes[(first + i) % f->n_nodes];
                struct workers_member m = { .since_s = f->now_s,
                                            .drains = package_minor(n->kubelet) != minor };

                if (!n->syncs || workers_status_of(r, n) != WORKER_CANDIDATE)
                        continue;
                memcpy(m.name, n->name, sizeof m.name);
                memcpy(r->last_chosen, n->name, sizeof r->last_chosen);
                r->members[r->n_members++] = m;
                left--;
        }
}

/* ---- the whole ---- */

/* A worker that has restored its files keeps a kubelet package, so its report does not prove its version. */
static bool blocks_downgrade(const struct workers_facts *f, const struct node_info *n) {
        return f->goal->soon && f->goal->applies &&
               package_minor(n->kubelet) > package_minor(f->desired->spec.config->kubernetes_version);
}

static struct workers_census count_workers(struct workers_record *r, const struct workers_facts *f) {
        struct workers_census c = { 0 };

        r->total = 0;
        for (size_t i = 0; i < f->n_nodes; i++) {
                enum workers_status status;

                if (!f->nodes[i].syncs)
                        continue;
                status = workers_status_of(r, &f->nodes[i]);
                if (c.count[status]++ == 0)
                        c.first[status] = &f->nodes[i];
                if ((status == WORKER_UPDATED || status == WORKER_OFF) && blocks_downgrade(f, &f->nodes[i]) &&
                    c.too_new++ == 0)
                        c.first_too_new = &f->nodes[i];
                r->total++;
        }
        r->updated = (int64_t)c.count[WORKER_UPDATED];
        return c;
}

static size_t unprepared(const struct workers_census *c) {
        return c->count[WORKER_SILENT] + c->count[WORKER_BUSY] + c->count[WORKER_BLOCKED];
}

/* Only a new maximum counts as progress, so a worker cannot extend the wait by changing its report. */
static void await_preparation(struct workers_record *r, const struct workers_facts *f,
                              const struct workers_census *c) {
        int64_t settled = r->total - (int64_t)unprepared(c);

        if (settled > r->settled) {
                r->settled = settled;
                r->progress_s = f->now_s;
        }
        r->prepared |=
                unprepared(c) == 0 ||
                f->now_s - r->progress_s > (c->count[WORKER_BUSY] ? WORKERS_DOWNLOAD_S : WORKERS_ANSWER_S);
}

static enum workers_phase phase_of(const struct workers_record *r, const struct workers_facts *f,
                                   const struct workers_census *c) {
        if (has_batch(r))
                return WORKERS_UPDATING;
        if (r->updated == r->total)
                return WORKERS_DONE;
        if (f->goal->skipped)
                return WORKERS_SKIPPED;
        if (is_halted(r))
                return WORKERS_HALTED;
        if (f->paused)
                return WORKERS_PAUSED;
        if (!r->prepared)
                return WORKERS_PREPARING;
        if (!f->goal->applies)
                return WORKERS_PREPARED;
        return c->count[WORKER_PACKAGE] ||
                               (c->count[WORKER_BUSY] && f->now_s - r->progress_s <= WORKERS_DOWNLOAD_S)
                       ? WORKERS_UPDATING
                       : WORKERS_DONE;
}

void workers_decide(struct workers_record *r, const struct workers_facts *f) {
        struct workers_census c;

        follow_goal(r, f);
        advance_members(r, f);
        c = count_workers(r, f);
        await_preparation(r, f, &c);
        if (r->prepared && c.count[WORKER_CANDIDATE] && may_change(r, f) && !has_batch(r)) {
                begin_batch(r, f);
                c = count_workers(r, f);
        }
        r->phase = phase_of(r, f, &c);
        r->stuck = r->phase == WORKERS_DONE
                           ? r->total - r->updated - (int64_t)c.count[WORKER_OFF] + (int64_t)c.too_new
                           : 0;
        r->ended |= r->phase == WORKERS_DONE && r->applies;
        /* The operator may take days to install a package. triarch-watch.service then checks once a minute.
         */
        r->active = has_batch(r) || r->phase == WORKERS_PREPARING ||
                    (r->phase == WORKERS_UPDATING && f->now_s - r->progress_s <= WORKERS_DEFER_S);
        workers_describe(r, f, &c);
}
