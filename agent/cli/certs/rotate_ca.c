#include "agent/base/clients/clock_trust.h"
#include "agent/cli/certs/rotation_status.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/reporter.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/rotation/route.h"
#include "agent/state/generation/keys.h"

struct input {
        struct change_flags flags;
        struct rotation_request request;
        const char *without; /* a comma-separated list of workers, or NULL */
        bool force, status, ignore_clock;
};

/* ---- what blocks a stage ---- */

static bool is_listed(const char *list, const char *name) {
        for (const char *at = list; at && *at; at += strcspn(at, ", "), at += strspn(at, ", "))
                if (strcspn(at, ", ") == strlen(name) && !strncmp(at, name, strlen(name)))
                        return true;
        return false;
}

static void drop_accepted(const struct input *in, struct users *u) {
        size_t kept = 0;

        for (size_t i = 0; i < u->n; i++)
                if (u->v[i].type == USER_WORKER ? is_listed(in->without, u->v[i].name) : in->force)
                        free(u->v[i].name);
                else
                        u->v[kept++] = u->v[i];
        u->n = kept;
}

static int check_users(const struct session *s, const struct input *in, const struct proposal *p,
                       struct error *e) {
        const json_t *last = route_goal(p->route);
        struct reporter reporter = { .out = stdout, .json = in->flags.json };
        CLEANUP(users_done) struct users users = { 0 };
        struct rotations next;
        int r;

        if ((r = generation_rotations(last, s->own, &next, e)) < 0 ||
            (r = rotation_users_of(s, &next, &users, e)) < 0)
                return r;
        reporter_event(&reporter, "dependents",
                       json_pack("{s:o}", "dependents", rotation_users_json(&users)));
        if (!in->flags.json)
                rotation_users_print(&users, stdout);
        drop_accepted(in, &users);
        fflush(stdout);
        if (users_count(&users, USER_WORKER) > 0)
                return error_set(e, EXIT_PREFLIGHT,
                                 "not all workers have the new CA; nothing was changed. Wait for them, or "
                                 "name them with --without");
        if (users.n > 0)
                return error_set(e, EXIT_PREFLIGHT,
                                 "something still depends on the old keys; nothing was changed. Follow the "
                                 "advice above, or add --force to continue anyway");
        return 0;
}

/* ---- the rollout ---- */

static int conclude(const struct session *s, const struct input *in, struct error *e) {
        struct reporter reporter = { .out = stdout, .json = in->flags.json };
        struct rotations now;
        int r;

        if (record_desired(&s->record)) /* --no-wait */
                return 0;
        if ((r = generation_rotations(s->record.current_gen, s->own, &now, e)) < 0)
                return r;
        reporter_say(&reporter, "note", "%s", rotation_advice(&now));
        if (in->request.verb == ROTATION_DO_FINISH && now.v[PKI_KIND_CLUSTER].stage == ROTATION_FINISHED)
                reporter_say(&reporter, "note",
                             "copies of admin.conf from before the rotation no longer work. Run `triarch "
                             "certs kubeconfig` to create a new one");
        return 0;
}

/* A repeated command follows its own rollout. `undo` rolls back any other stage. */
static int control(struct session *s, const struct input *in, struct error *e) {
        const enum rotation_progress progress = rotation_progress_of(s, &in->request);

        if (progress == ROTATION_AS_REQUESTED)
                return change_rejoin(s, &in->flags, e);
        if (progress == ROTATION_OTHER_REQUEST && in->request.verb == ROTATION_DO_UNDO)
                return change_roll_back(s, &in->flags, e);
        return rollout_check_idle(s, e);
}

static int change(struct session *s, const struct input *in, struct error *e) {
        CLEANUP(proposal_done) struct proposal p = { .route = json_array(), .findings = json_array() };
        const struct record *rec = &s->record;
        int r;

        if (route_changes(rec->current_gen, rec->route, ROTATION_FIELD))
                return (r = control(s, in, e)) < 0 ? r : conclude(s, in, e);
        if ((r = rollout_check_idle(s, e)) < 0 || (r = rotation_route("", s, &in->request, &p, e)) < 0)
                return r;
        if (json_array_size(p.route) == 0 && in->request.verb == ROTATION_DO_UNDO)
                return error_set(e, EXIT_PREFLIGHT,
                                 "there is no rotation to undo. Run `triarch certs rotate-ca status` to see "
                                 "the state");
        if (json_array_size(p.route) == 0)
                r = change_has_workers_left(s, &in->flags) ? change_rejoin_workers(s, &in->flags, e) : 0;
        else if ((r = check_users(s, in, &p, e)) == 0)
                r = change_apply(s, &p, &in->flags, e);
        return r < 0 ? r : conclude(s, in, e);
}

/* ---- the command line ---- */

static int read_words(const struct common *c, struct input *in, struct error *e) {
        struct rotation_request *q = &in->request;
        const char *first = c->n_args > 0 ? c->args[0] : "", *kind;
        bool has_verb;

        in->status = !strcmp(first, "status");
        q->verb = !strcmp(first, "finish") ? ROTATION_DO_FINISH
                  : !strcmp(first, "undo") ? ROTATION_DO_UNDO
                                           : ROTATION_DO_START;
        has_verb = in->status || q->verb != ROTATION_DO_START;
        if ((size_t)c->n_args > (in->status ? 1U : 1U + has_verb))
                return error_set(e, EXIT_INPUT, "certs rotate-ca: unexpected argument \"%s\"",
                                 c->args[c->n_args - 1]);
        q->keeps_finished = (size_t)c->n_args <= has_verb;
        kind = (size_t)c->n_args > has_verb ? c->args[has_verb] : "all";
        for (q->kind = 0; q->kind < PKI_KINDS && strcmp(kind, pki_kind_word(q->kind)) != 0;)
                q->kind++;
        if (q->kind == PKI_KINDS && strcmp(kind, "all") != 0)
                return error_set(e, EXIT_INPUT,
                                 "certs rotate-ca: unknown argument \"%s\": expected all, cluster, etcd, "
                                 "front-proxy, service-account%s",
                                 kind, has_verb ? "" : ", status, finish or undo");
        return 0;
}

static int check_options(const struct input *in, struct error *e) {
        const struct rotation_request *q = &in->request;
        const struct change_flags *f = &in->flags;

        if ((q->same_key || q->crt_file || q->key_file) && (in->status || q->verb != ROTATION_DO_START))
                return error_set(e, EXIT_INPUT, "--same-key, --cert and --key apply only to a new rotation");
        if (in->status && (f->no_wait || f->again || f->settle || f->overwrite || f->diff ||
                           f->max_unavailable || f->skip_workers || in->without || in->force))
                return error_set(e, EXIT_INPUT,
                                 "certs rotate-ca status is read-only, and accepts only --output");
        if (q->key_file && !q->crt_file)
                return error_set(e, EXIT_INPUT, "--key requires --cert");
        if (q->crt_file && q->kind == PKI_KINDS)
                return error_set(e, EXIT_INPUT,
                                 "--cert is for one CA. Name it: cluster, etcd or front-proxy");
        return 0;
}

/* A wrong clock or an expired CA is the cause of any failure to reach etcd, so it is reported instead. */
static int open_session(struct session *s, const struct input *in, struct error *e) {
        const int r = change_open(s, e);
        struct pki_params p;
        int k;

        if (!s->own)
                return r;
        if (!in->status && !in->ignore_clock &&
            (k = clock_require("", s->own, CLOCK_TRUSTED, "change the CAs", e)) < 0)
                return k;
        p = leaves_params("", s->own);
        return (k = leaves_check_cas(&p, e)) < 0 ? k : r;
}

static int run(const struct common *common, struct input *in, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        int r;

        in->flags.json = common->json;
        if ((r = opt_refuse(common, OPT_NO_ROOT, "certs rotate-ca", e)) < 0 ||
            (r = read_words(common, in, e)) < 0 || (r = check_options(in, e)) < 0 ||
            (r = needs_check(common, e)) < 0 || (r = open_session(&s, in, e)) < 0)
                return r;
        return in->status ? rotation_status(&s, common->json, e) : change(&s, in, e);
}

int certs_rotate(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct input in = { 0 };
        struct common common;
        const struct binding table[] = {
                { "same-key", &in.request.same_key },
                { "cert", &in.request.crt_file },
                { "key", &in.request.key_file },
                { "without", &in.without },
                { "force", &in.force },
                { "ignore-clock", &in.ignore_clock },
                { "diff", &in.flags.diff },
                CHANGE_OPTIONS(&in.flags),
                { 0 },
        };
        int r = command_parse(argc, argv, "certs rotate-ca", table, &common, &e);

        if (r == 0)
                r = run(&common, &in, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
