#include "agent/lifecycle/rollout/apply/forecast.h"
#include "agent/lifecycle/rollout/apply/stage.h"
#include <errno.h>

/* Typical times until a step's components are healthy, measured in the lab (tests/lab). */
enum {
        PREPARE_S = 5,
        SNAPSHOT_S = 3,
        REWRITE_S = 10,
        PUBLISH_S = 3,
        ADDONS_S = 20,
        DRAIN_S = 10,
        UNKNOWN_S = 30,
        LAST_S = 5
};
static const struct {
        const char *title; /* NULL: its name */
        int64_t seconds;
} parts[PLAN_PARTS] = {
        [PLAN_HOST] = { "host settings", 5 },
        [PLAN_CREDENTIALS] = { "certificates and kubeconfigs", 5 },
        [PLAN_ETCD] = { NULL, 20 },
        [PLAN_APISERVER] = { NULL, 15 },
        [PLAN_CONTROLLER_MANAGER] = { NULL, 10 },
        [PLAN_SCHEDULER] = { NULL, 10 },
        [PLAN_KUBELET] = { NULL, 25 },
        [PLAN_AGENT] = { "triarch-agent", 5 },
};

void forecast_done(struct forecast *f) {
        free(f->v);
}

/* ---- one step ---- */

/* Returns the work of a master that belongs to the current stage. */
static unsigned work_of(const struct record *rec, const struct forecast_input *in, const char *node) {
        unsigned all = forecast_work(in, generation_number(record_desired(rec)), node), work = 0;

        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (stage_has_part(rec, node, p))
                        work |= all & (PACE_PART(p) | (p == PLAN_KUBELET ? FORECAST_DRAIN : 0));
        return work | (all & (FORECAST_UNKNOWN | (work & PACE_PART(PLAN_ETCD) ? FORECAST_ETCD_MINOR : 0)));
}

static void describe_work(const struct record *rec, unsigned work, char out[STEP_TASK]) {
        const char *separator = " ";
        size_t n = (size_t)snprintf(out, STEP_TASK, "%s%s%s", work & FORECAST_DRAIN ? "drain, then " : "",
                                    rec->back ? "roll back" : "update",
                                    work & FORECAST_UNKNOWN ? " this master" : "");

        for (unsigned i = 0; i < PLAN_PARTS; i++) {
                enum plan_part p = (enum plan_part)(progress_descends(rec) ? PLAN_PARTS - 1 - i : i);

                if (!(work & PACE_PART(p)))
                        continue;
                n += (size_t)snprintf(out + n, STEP_TASK - n, "%s%s", separator,
                                      parts[p].title ? parts[p].title : plan_part_name(p));
                separator = ", ";
        }
}

static int64_t wait_seconds_of(const struct record *rec, enum lock_settle settle) {
        return (int64_t)(lock_settle_us(settle, (uint64_t)rec->options.settle_us) / 1000000);
}

/* Plays a master's steps, and notes their effect on the later ones in the record. */
static int64_t work_seconds(struct record *rec, const char *node, unsigned work) {
        unsigned all = work & (FORECAST_DRAIN - 1);
        struct pace_work w = pace_work_of(rec, all, all);
        struct pace_step s = { 0 };
        int64_t seconds = (work & FORECAST_DRAIN ? DRAIN_S : 0) +
                          (work & FORECAST_UNKNOWN ? UNKNOWN_S + wait_seconds_of(rec, LOCK_SETTLE_FULL) : 0);

        w.etcd_minor = work & FORECAST_ETCD_MINOR;
        w.drains = work & FORECAST_DRAIN;
        for (; w.parts; w.parts &= ~s.parts) {
                s = pace_next(&w);
                seconds += parts[s.lead].seconds + wait_seconds_of(rec, s.settle);
        }
        pace_record(rec, node, &w, s.observed);
        return seconds;
}

/* The watch for a late failure runs while the add-ons are updated. */
static int64_t publish_seconds(const struct record *rec, const json_t *listed, bool addons) {
        int64_t work_s = addons ? ADDONS_S : PUBLISH_S;
        int64_t watch_s = progress_observer(rec, listed) ? wait_seconds_of(rec, LOCK_SETTLE_HALF) : 0;

        return watch_s > work_s ? watch_s : work_s;
}

static bool is_step(struct forecast_step *ret, const char *task, int64_t seconds) {
        snprintf(ret->task, sizeof ret->task, "%s", task);
        ret->seconds = seconds;
        return true;
}

/* Describes the master's share of the current stage. Returns false if that is not worth a step. */
static bool describe(struct record *rec, const json_t *listed, const struct forecast_input *in,
                     const char *node, struct forecast_step *ret) {
        bool addons = in->addons && json_array_size(rec->route) == 1;
        unsigned work;

        *ret = (struct forecast_step){ .stage = rec->stage };
        if (rec->stage == RECORD_PREPARE)
                return progress_is_last(rec, listed, node) &&
                       is_step(ret, "prepare files and pull images", PREPARE_S);
        for (size_t i = 0; i < json_array_size(listed); i++)
                if (!strcmp(json_string_value(json_array_get(listed, i)), node))
                        ret->node = json_string_value(json_array_get(listed, i));
        if (rec->stage == RECORD_SNAPSHOT)
                return is_step(ret, "take a snapshot", SNAPSHOT_S);
        if (rec->stage == RECORD_REWRITE)
                return is_step(ret, "rewrite the Secrets and compact etcd",
                               REWRITE_S + wait_seconds_of(rec, LOCK_SETTLE_HALF));
        if (rec->stage == RECORD_PUBLISH && rec->back)
                return is_step(ret, "roll back ConfigMaps and add-ons", PUBLISH_S);
        if (rec->stage == RECORD_PUBLISH)
                return is_step(ret, addons ? "update ConfigMaps and add-ons" : "update ConfigMaps",
                               publish_seconds(rec, listed, addons));
        work = work_of(rec, in, node);
        describe_work(rec, work, ret->task);
        ret->seconds = work_seconds(rec, node, work);
        return work != 0;
}

/* ---- the list ---- */

static int append(struct forecast *f, const struct forecast_step *step) {
        if (!ARRAY_RESIZE(f->v, f->n + 1))
                return -ENOMEM;
        f->v[f->n++] = *step;
        return 0;
}

int forecast_make(const struct record *rec, const json_t *listed, const struct forecast_input *in,
                  struct forecast *ret) {
        CLEANUP(record_done) struct record x = { 0 };
        const char *now = progress_next_master(rec, listed), *node;
        bool found = false;
        int r;

        *ret = (struct forecast){ 0 };
        if (!now)
                return 0;
        if ((r = record_copy(rec, &x)) < 0)
                return r;
        progress_rewind(&x, listed);
        while ((node = progress_next_master(&x, listed))) {
                struct forecast_step step;

                if (!found && x.stage == rec->stage && !strcmp(node, now)) {
                        ret->current = ret->n;
                        found = true;
                }
                if (describe(&x, listed, in, node, &step)) {
                        if ((r = append(ret, &step)) < 0)
                                return r;
                }
                progress_done(&x, listed, node);
        }
        if (ret->current == ret->n && ret->n > 0) /* only masters without work are left */
                ret->current--;
        if (!rec->back && !rec->first_hop && in->steps > ret->n)
                ret->earlier = in->steps - ret->n;
        return 0;
}

json_t *forecast_list(const struct forecast *f) {
        json_t *list = json_array();

        for (size_t i = f->current; i < f->n; i++)
                step_list_add(list, f->earlier + i + 1, f->v[i].node, f->v[i].task, f->v[i].seconds);
        return list;
}

/* ---- the current step ---- */

/* Returns what a change name says after the prefix of this round, or NULL if it belongs to other work. */
static const char *subject_of(const struct record *rec, const char *change) {
        char prefix[LOCK_CHANGE];
        size_t n = stage_change_prefix(rec, prefix);

        return strncmp(change, prefix, n) ? NULL : change + n;
}

/* Returns how long the master has held the maintenance lock in this stage. */
static int64_t spent_seconds(const struct record *rec, const char *node, const struct node_state *s,
                             int64_t now_s) {
        int64_t spent =
                s->began_s > 0 && s->began_s < now_s && subject_of(rec, s->change) ? now_s - s->began_s : 0;

        for (const struct node_done *x = s->done; x < s->done + s->n_done; x++) {
                const char *subject = subject_of(rec, x->change);
                bool kubelet = subject && !strcmp(subject, plan_part_name(PLAN_KUBELET));

                if (subject && stage_has_part(rec, node, kubelet ? PLAN_KUBELET : PLAN_ETCD) &&
                    x->began_s > 0 && x->began_s < x->ended_s && x->ended_s <= now_s)
                        spent += x->ended_s - x->began_s;
        }
        return spent;
}

/* A master publishes its reason only as text. The result only avoids a repetition in the display. */
static bool names_a_part(const char *why) {
        for (enum plan_part p = PLAN_ETCD; p < PLAN_PARTS; p++)
                if (strstr(why, plan_part_name(p)))
                        return true;
        return false;
}

void forecast_progress(const struct forecast *f, const struct record *rec, const char *node,
                       const struct node_state *state, int64_t now_s, struct step_progress *ret) {
        const char *subject = subject_of(rec, state->change);
        const struct forecast_step *step;

        *ret = (struct step_progress){ 0 };
        if (f->current >= f->n)
                return;
        step = &f->v[f->current];
        ret->step = (unsigned)(f->earlier + f->current + 1);
        ret->steps = (unsigned)(f->earlier + f->n);
        snprintf(ret->node, sizeof ret->node, "%s", *state->why || !step->node ? node : step->node);
        memcpy(ret->task, step->task, sizeof ret->task);
        if (subject && *state->why && !names_a_part(state->why))
                snprintf(ret->waiting, sizeof ret->waiting, "%s: %s", subject, state->why);
        else
                snprintf(ret->waiting, sizeof ret->waiting, "%s", state->why);
        ret->left_s = step->seconds;
        if (step->stage == RECORD_MASTERS || step->stage == RECORD_KUBELETS)
                ret->left_s -= step->stage == rec->stage ? spent_seconds(rec, node, state, now_s) : 0;
        else if (*state->why && state->at_s > 0 && state->at_s < now_s)
                ret->left_s -= now_s - state->at_s;
        if (ret->left_s < LAST_S)
                ret->left_s = LAST_S;
        for (size_t i = f->current + 1; i < f->n; i++)
                ret->left_s += f->v[i].seconds;
}
