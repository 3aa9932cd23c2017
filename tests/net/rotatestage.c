/* The parts of a pending stage of a rotation, for tests with a real control plane and no kubelet.
 *
 * rotatestage fetch DIR   fetches the stage's keys for a master whose certificates are in DIR
 * rotatestage enter       does what a rollout does on this master's disk, and prints what must restart
 * rotatestage back        rolls that back, and ends the rollout
 * rotatestage verify      checks the servers
 * rotatestage publish     updates the cluster's objects, and makes the stage the current generation */
#include "agent/cli/change/workflow.h"
#include "agent/lifecycle/features/list.h"
#include "agent/lifecycle/features/rotation/publish.h"
#include "agent/state/generation/keys.h"
#include <errno.h>

static int fetch(struct session *s, const char *dir, struct error *e) {
        struct rotations from, to;
        int r;

        if ((r = generation_rotations(s->record.current_gen, s->own, &from, e)) < 0 ||
            (r = generation_rotations(record_desired(&s->record), s->own, &to, e)) < 0 ||
            (r = config_set_text(&s->own->cert_dir, dir)) < 0)
                return r;
        return generation_signers_fetch(&s->etcd.client, s->own, &from, &to, e);
}

static int put(const struct plan *plan, enum plan_direction w, struct error *e) {
        CLEANUP(jread_decref) json_t *restarts = plan_restarts(plan);
        int r = rotation_put(plan, w, e);

        for (enum plan_part p = PLAN_ETCD; p < PLAN_PARTS && r == 0; p++)
                r = plan_put_files(plan, p, w, e);
        for (size_t i = 0; i < json_array_size(restarts) && r == 0; i++)
                puts(json_string_value(json_array_get(restarts, i)));
        return r;
}

static int enter(struct session *s, struct error *e) {
        CLEANUP(jread_decref) json_t *findings = json_array();
        CLEANUP(plan_freep) struct plan *plan = NULL;
        const struct transition t = { .own = s->own,
                                      .from = s->record.current_gen,
                                      .to = record_desired(&s->record),
                                      .findings = findings };
        int r = plan_make(&t, &plan, e);

        if (r < 0)
                return r;
        rotation_feature.check_plan(&t, t.to, plan);
        if (finding_first_error(findings))
                return error_set(e, EXIT_FAILED, "%s", finding_first_error(findings));
        if ((r = rotation_feature.prepare(
                     &(struct feature_context){ s->own, &s->etcd.client, &s->record, plan }, e)) < 0 ||
            (r = plan_store(plan, e)) < 0)
                return r;
        return put(plan, PLAN_NEW, e);
}

static int conclude(struct session *s, struct error *e) {
        struct record *d = &s->record;

        for (size_t left = json_array_size(d->route); json_array_size(d->route) == left;)
                progress_done(d, s->listed, s->own->node_name);
        return session_store(s, e);
}

static int follow_plan(struct session *s, const char *verb, struct error *e) {
        CLEANUP(plan_freep) struct plan *plan = plan_load();
        const char *snapshot;
        int r;

        if (!plan)
                return error_set(e, EXIT_FAILED, "there is no plan");
        if (!strcmp(verb, "verify"))
                return rotation_verified(plan, e) ? 0 : -EAGAIN;
        if (!strcmp(verb, "publish"))
                r = rotation_publish(&(struct feature_context){ s->own, &s->etcd.client, &s->record, plan },
                                     &snapshot, e);
        else if ((r = put(plan, PLAN_OLD, e)) == 0)
                json_array_clear(s->record.route);
        return r < 0 ? r : record_desired(&s->record) ? conclude(s, e) : session_store(s, e);
}

int main(int argc, char **argv) {
        struct error e = { .status = EXIT_INPUT, .message = "usage: rotatestage VERB [DIR]" };
        CLEANUP(session_done) struct session s = { 0 };
        int r = argc < 2 ? -EINVAL : change_open(&s, &e);

        if (r == 0 && !record_desired(&s.record))
                r = error_set(&e, EXIT_FAILED, "no change is pending");
        if (r == 0)
                r = argc == 3                   ? fetch(&s, argv[2], &e)
                    : !strcmp(argv[1], "enter") ? enter(&s, &e)
                                                : follow_plan(&s, argv[1], &e);
        return r < 0 ? error_print(&e) : 0;
}
