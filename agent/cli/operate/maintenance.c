/* `triarch maintenance`. */
#include "agent/cli/common/maintenance.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/config/settings.h"
#include "agent/cli/change/follow.h"
#include "agent/cli/change/workflow.h"
#include "agent/cli/command.h"
#include "agent/cli/common/reporter.h"
#include "agent/cli/common/ssh.h"
#include "agent/cli/needs.h"
#include "agent/cli/operate/maintenance_status.h"
#include "agent/cli/operate/maintenance_work.h"
#include "agent/cli/parse.h"
#include "agent/lifecycle/drain/sequence.h"
#include "agent/lifecycle/maintenance/command.h"
#include "agent/lifecycle/maintenance/control.h"
#include "agent/lifecycle/maintenance/defrag.h"
#include "agent/lifecycle/maintenance/loop.h"
#include "agent/lifecycle/maintenance/runner_text.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include <errno.h>
#include <time.h>

/* ---- defragment ---- */

/* Returns whether this machine has done its part to clear a NOSPACE alarm. Its triarch-upkeep.service may
 * have done the work. */
static bool has_freed_space(const struct runner *r, const struct lock_action *a) {
        const struct master_probe *self = probe_self(&r->probe);

        return self && etcd_space_has_room(&self->space) && !r->lock_state.journal.rescue &&
               (!r->facts.full || (a->what == LOCK_WAIT && a->why == LOCK_WHY_FULL));
}

static int check_done(struct runner *r, const struct lock_action *a, enum lock_result result,
                      struct error *e) {
        bool *was_full = r->userdata;
        char text[1024];

        *was_full |= r->facts.full;
        if (result == LOCK_OK && runner_text_action(r, a, text, sizeof text)) {
                clean_line(stdout, "%s", text);
                return a->what == LOCK_FREE_SPACE ? LOOP_CONTINUE : LOOP_DONE;
        }
        if (result == LOCK_IN_DOUBT && (a->what == LOCK_ACT || a->what == LOCK_FREE_SPACE))
                return -EIO;
        if (a->what == LOCK_WAIT && (a->why == LOCK_WHY_DISK || a->why == LOCK_WHY_FULL_DATA)) {
                runner_text_why(r, a, text, sizeof text);
                return error_set(e, EXIT_FAILED, "%s", text);
        }
        if (!*was_full || !has_freed_space(r, a))
                return LOOP_CONTINUE;
        if (r->facts.full)
                clean_line(stdout, "this etcd member has enough free space; %s is next", a->whom);
        else
                puts("etcd accepts writes again");
        return LOOP_DONE;
}

/* Defragments the local etcd member under the maintenance lock. With `force`, if etcd is full, it does not
 * wait for members that are down. */
static int maintenance_defragment(const struct config *c, bool force, struct error *e) {
        bool was_full = false;
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = c, .userdata = &was_full };
        struct error later;
        int k;

        if (c->etcd_external.endpoints.n)
                return error_set(e, EXIT_FAILED,
                                 "etcd is external, so triarch does not defragment it. Ask its administrator "
                                 "to run `etcdctl defrag`");
        r.request = defrag_step(time(NULL));
        r.request.by_command = r.request.again = true;
        r.force = force;
        ssh_warn_of_vip(c);
        if ((k = maintenance_runner(&r, e)) < 0 || (k = loop_request(&r, check_done, e)) < 0)
                return k;
        if (!was_full)
                puts("the next master can start after this one has been healthy for two minutes");
        if (maintenance_start_service(&later) < 0)
                clean_line(stderr, "triarch: %s", later.message);
        return 0;
}

/* ---- status --watch ---- */

enum { PAUSE_MS = 1000 };

/* Returns 1 while a master holds the lock, or while etcd does not say so. */
static int report_holder(struct session *s, struct reporter *r, struct error *e) {
        struct step_progress progress;
        struct lock_record record;
        struct node_state state;
        uint64_t revision;
        enum lock_read read = facts_record(&s->etcd, &record, &revision);

        if (read == LOCK_RECORD_NEWER)
                return error_set(e, EXIT_FAILED, "this version of triarch cannot parse the etcd key %s",
                                 LOCK_KEY);
        if (read == LOCK_RECORD_UNREAD)
                return 1;
        if (record.held)
                return error_set(e, EXIT_FAILED,
                                 "%s is halted because a step failed. Fix the cause there, then run `triarch "
                                 "maintenance end`",
                                 record.node);
        if (*record.node && node_state_load(&s->etcd.client, record.node, &state, e) == 0) {
                node_state_progress(&state, record.node, time(NULL), &progress);
                reporter_progress(r, &progress);
        }
        return *record.node != '\0';
}

/* Reports the progress of a rollout, or else that of the master that holds the maintenance lock, until it
 * is over. Fails if the rollout fails, or if the holder is halted. */
static int maintenance_status_watch(bool json, struct error *e) {
        CLEANUP(session_done) struct session s = { 0 };
        struct reporter r = { .out = stdout, .json = json };
        int k = change_open(&s, e);

        if (k == 0 && record_desired(&s.record))
                return change_follow(&s, &r, e);
        if (k < 0)
                return k;
        while ((k = report_holder(&s, &r, e)) > 0)
                wait_pause(PAUSE_MS);
        if (k == 0)
                reporter_say(&r, "note", "no node holds the maintenance lock");
        reporter_event(&r, "result", json_pack("{s:b}", "ok", k == 0));
        return k;
}

/* ---- verbs ---- */

static int end_other(const struct config *config, const char *node, struct error *e) {
        int r = maintenance_end_other(config, step_types, node, e);

        if (r == 0)
                clean_line(stdout, "%s no longer holds the maintenance lock", node);
        return r;
}

static int end_own(const struct config *config, struct error *e) {
        char text[WORK_TEXT_SIZE];
        struct work_status work;
        int r = maintenance_end_own(config, step_types, &work, e);

        if (r == MAINTENANCE_NOT_BEGUN)
                puts("this machine is not in maintenance");
        if (r <= 0)
                return r;
        if (work.state == WORK_SHUTDOWN_SCHEDULED)
                clean_line(stdout, "%s", work_schedule_text(config->node_name, &work.schedule, text));
        else if (work.state == WORK_COMMAND_RUNS)
                puts("the command of `triarch maintenance run` is still running. The maintenance lock will "
                     "be released after it has exited, and this master has been healthy for two minutes");
        else
                puts("the maintenance lock will be released after this master has been healthy for two "
                     "minutes");
        return maintenance_start_service(e);
}

static int pause_all(const struct config *c, struct error *e) {
        int r = maintenance_pause(c, e);

        if (r == 0)
                puts("automatic maintenance is paused on all masters. Run `triarch maintenance resume` to "
                     "resume "
                     "it");
        return r;
}

static int resume(const struct config *c, struct error *e) {
        int r = maintenance_resume(c, e);

        if (r < 0)
                return r;
        puts("automatic maintenance is resumed");
        return maintenance_start_service(e);
}

static int check_arguments(const char *verb, const struct maintenance *m, struct error *e) {
        const char *program = m->command ? *m->command : NULL;

        if (m->no_eviction && !m->drain)
                return error_set(e, EXIT_INPUT, "maintenance: --disable-eviction needs --drain");
        if (strcmp(verb, "run") != 0)
                return program ? error_set(e, EXIT_INPUT, "maintenance %s takes no command", verb) : 0;
        if (!program)
                return error_set(e, EXIT_INPUT,
                                 "maintenance run: missing command. Specify the command after \"--\"");
        return command_check(program, e);
}

/* Returns the exit status, or a negative value with *e. */
static int dispatch(const char *verb, const struct maintenance *m, struct error *e) {
        const bool begins = !strcmp(verb, "run") || !strcmp(verb, "begin");
        const struct config *c = m->config;

        /* The waits for applications compare this clock with the dates of their pods. */
        if (begins && !m->ignore_clock && clock_require("", c, CLOCK_DISPUTED, "begin maintenance", e) < 0)
                return -EINVAL;
        if (!strcmp(verb, "run"))
                return maintenance_run(m, e);
        if (!strcmp(verb, "begin"))
                return maintenance_begin(m, e);
        if (!strcmp(verb, "end"))
                return m->node && strcmp(m->node, c->node_name) != 0 ? end_other(c, m->node, e)
                                                                     : end_own(c, e);
        if (!strcmp(verb, "pause"))
                return pause_all(c, e);
        if (!strcmp(verb, "resume"))
                return resume(c, e);
        if (!strcmp(verb, "defragment"))
                return maintenance_defragment(c, m->force, e);
        return m->watch ? maintenance_status_watch(m->json, e) : maintenance_status_print(c, m->json, e);
}

int cmd_maintenance(int argc, char **argv) {
        CLEANUP(config_freep) struct config *config = NULL;
        struct maintenance m = { 0 };
        struct common common;
        struct error e = { .status = EXIT_FAILED };
        const char *timeout = NULL;
        int own = argc, r;
        const struct binding table[] = {
                { "again", &m.again },
                { "drain", &m.drain },
                { "disable-eviction", &m.no_eviction },
                { "application-timeout", &timeout },
                { "node", &m.node },
                { "watch", &m.watch },
                { "force", &m.force },
                { "ignore-clock", &m.ignore_clock },
                { 0 },
        };

        for (int i = 1; i < argc && own == argc; i++) /* arguments after "--" belong to COMMAND */
                if (!strcmp(argv[i], "--"))
                        own = i;
        if (own < argc)
                m.command = argv + own + 1;
        r = command_parse_verb(own, argv, "maintenance", table, &common, &e);
        if (r != 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        if (check_arguments(common.args[0], &m, &e) < 0 ||
            sequence_parse_timeout(timeout, &m.application_timeout_us, &e) < 0 ||
            needs_check(&common, &e) < 0 || maintenance_config(&config, &e) < 0)
                return error_print(&e);
        m.json = common.json;
        m.config = config;
        r = dispatch(common.args[0], &m, &e);
        return r < 0 ? error_print(&e) : r;
}
