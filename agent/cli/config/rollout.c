/* `triarch rollout status | retry | undo`, which act on the current rollout whichever command started it. */
#include "agent/cli/config/rollout.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/change/summary.h"
#include "agent/cli/change/workers_follow.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/state/generation/fields.h"

static const char *const encryption[] = { "keys.encryption", NULL };
static const char *const rotation[] = { "keys.rotation", NULL };

/* Tests the generation that is being rolled out, or else the last completed change. */
static bool changes(const struct record *rec, const char *const *fields) {
        const json_t *other = record_desired(rec) ? record_desired(rec) : rec->previous;

        return other && fields_differ_in(generation_text(rec->current_gen), generation_text(other), fields);
}

static const char *subject(const struct record *rec) {
        if (rec->kind >= RECORD_UPGRADE)
                return rec->kind == RECORD_UPGRADE ? "an upgrade" : "a downgrade";
        if (changes(rec, rotation))
                return "a CA rotation";
        return changes(rec, encryption) ? "a change to the encryption of Secrets" : "a configuration change";
}

static int status(struct session *s, const struct change_flags *f, struct error *e) {
        struct rollout_status now;

        if (f->json) {
                rollout_status_read(s, &now);
                return print_json(rollout_status_json(s, &now), e);
        }
        if (record_desired(&s->record))
                printf("the current rollout is %s\n", subject(&s->record));
        else
                printf("no rollout is in progress%s\n",
                       change_has_workers_left(s, f) ? " on the masters" : "");
        change_summary_show(s, "");
        return 0;
}

/* Reports the result of a rollout that is already over too, so that a script cannot miss a failure. */
static int watch(struct session *s, const struct change_flags *f, struct error *e) {
        struct reporter reporter = { .out = stdout, .json = f->json };
        const struct record *rec = &s->record;
        int r = 0;

        if (!record_desired(rec))
                reporter_say(&reporter, "note", "no rollout is in progress on the masters");
        if (record_desired(rec) || rec->result != RECORD_OPEN)
                r = change_follow(s, &reporter, e);
        else
                reporter_event(&reporter, "result", json_pack("{s:b}", "ok", true));
        return r == 0 && change_has_workers_left(s, f) ? workers_follow(s, &reporter, e) : r;
}

int cmd_rollout_choose_retry(const struct record *rec, bool workers_left, struct error *e) {
        if (record_desired(rec) && rec->back && !rec->alone)
                return RETRY_ROLLBACK;
        if (record_desired(rec))
                return *rec->failed_on || workers_left ? RETRY_MASTERS : RETRY_FOLLOW;
        if (rec->result == RECORD_FAILED)
                return error_set(e, EXIT_FAILED,
                                 "nothing to retry: the last rollout failed on %s and was rolled back. Fix "
                                 "the cause, then repeat the command that started it%s",
                                 rec->failed_on,
                                 workers_left
                                         ? ". To retry only the workers, run `triarch node rollout --again`"
                                         : "");
        return workers_left ? RETRY_WORKERS
                            : error_set(e, EXIT_FAILED, "nothing to retry: no rollout is in progress");
}

/* The masters wait for the workers in a downgrade, and before the API servers verify kubelets. */
static bool waits_for_failed_workers(const struct session *s) {
        CLEANUP(workers_state_done) struct workers_state w = { 0 };
        struct error unused;

        return workers_state_load(&s->etcd.client, &s->record, &w, &unused) == 0 && w.goal.applies &&
               workers_have_stopped(&w) && workers_verdict(&w.record, &unused) < 0;
}

static int retry(struct session *s, struct change_flags *f, struct error *e) {
        const bool workers_left =
                record_desired(&s->record) ? waits_for_failed_workers(s) : change_has_workers_left(s, f);
        const int action = cmd_rollout_choose_retry(&s->record, workers_left, e);

        if (action < 0)
                return action;
        f->again = action != RETRY_FOLLOW;
        if (action == RETRY_WORKERS)
                return change_rejoin_workers(s, f, e);
        f->hold = s->record.options.hold; /* a retry is no consent to pass the point of no return */
        f->masters_only = changes(&s->record, encryption);
        return action == RETRY_ROLLBACK ? change_roll_back(s, f, e) : change_rejoin(s, f, e);
}

int cmd_rollout_choose_undo(const struct record *rec, struct error *e) {
        const int by_kind = rec->kind >= RECORD_UPGRADE ? UNDO_UPGRADE : UNDO_CONFIG;

        if (record_desired(rec)) /* `certs rotate-ca undo` cannot roll back a failed rollout of its own */
                return changes(rec, rotation) && !*rec->failed_on ? UNDO_ROTATION : by_kind;
        if (rec->first_hop && (rec->result == RECORD_FAILED || rec->result == RECORD_UNDONE))
                return error_set(e, EXIT_FAILED, "nothing to undo: the last rollout was already rolled back");
        if (!rec->previous)
                return error_set(e, EXIT_FAILED, "nothing to undo: there is no earlier generation");
        if (changes(rec, rotation))
                return error_set(e, EXIT_FAILED,
                                 "cannot undo a completed stage of a CA rotation. To return to the old keys, "
                                 "run `triarch certs rotate-ca undo`");
        if (changes(rec, encryption))
                return error_set(e, EXIT_FAILED,
                                 "cannot undo a completed change to the encryption of Secrets. Use `triarch "
                                 "secrets-encrypt` to change it again, or `triarch config undo` to roll back "
                                 "only the other settings");
        return by_kind;
}

/* Runs the `undo` of another command, which accepts the same options. */
static int undo(const struct record *rec, int argc, char **argv, struct error *e) {
        const int owner = cmd_rollout_choose_undo(rec, e);

        if (owner < 0)
                return owner;
        if (owner != UNDO_CONFIG)
                return owner == UNDO_UPGRADE ? cmd_upgrade(argc, argv) : certs_rotate(argc, argv);
        argv[0] = argv[argc - 1]; /* the parser has moved "undo" behind the options */
        return cmd_config_change(argc - 1, argv);
}

int cmd_rollout(int argc, char **argv) {
        CLEANUP(session_done) struct session s = { 0 };
        struct error e = { .status = EXIT_FAILED };
        struct change_flags f = { 0 };
        struct common common;
        bool watches = false;
        const struct binding table[] = {
                { "watch", &watches },
                { "yes", &f.yes },
                { "settle", &f.settle },
                { "no-wait", &f.no_wait },
                { "overwrite", &f.overwrite },
                { "application-timeout", &f.application_timeout },
                { 0 },
        };
        int r = command_parse_verb(argc, argv, "rollout", table, &common, &e);

        if (r != 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (needs_check(&common, &e) < 0 || change_open(&s, &e) < 0)
                return error_print(&e);
        f.json = common.json;
        if (!strcmp(common.args[0], "undo"))
                r = undo(&s.record, argc, argv, &e);
        else if (!strcmp(common.args[0], "retry"))
                r = retry(&s, &f, &e);
        else
                r = watches ? watch(&s, &f, &e) : status(&s, &f, &e);
        return r < 0 ? error_print(&e) : r;
}
