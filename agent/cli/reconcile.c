#include "agent/members/reconcile.h"
#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/base/wait.h"
#include "agent/cli/command.h"
#include "agent/host/parts.h"
#include "agent/join/retire.h"
#include "agent/maintenance/nospace_alarm.h"
#include "agent/maintenance/witness.h"
#include <errno.h>

static const char usage[] =
        "Usage: triarch reconcile [--follow | --time | --retire]\n\n"
        "Synchronizes the VIP's member list with the voting members of etcd.\n"
        "triarch-reconcile.service does this after every change. Without options, it runs once.";

enum { PAUSE_MS = 500, RETRY_MS = 2000, PROBE_TIMEOUT_MS = 30000 };

static void say(void *userdata, const char *text) {
        (void)userdata;
        clean_line(stdout, "%s", text);
        fflush(stdout);
}

/* Prints an error unless it is the same as the previous one. */
static void print_new_error(char last[sizeof((struct error *)0)->message], const struct error *e) {
        if (strcmp(last, e->message) != 0)
                error_print(e);
        memcpy(last, e->message, sizeof e->message);
}

/* The schedule for asking the other masters whether this one is still a member of the cluster. */
struct query_schedule {
        struct waiting next;
        unsigned every_ms;
};

/* Asks the other masters and schedules the next query. After a start, it retries with backoff until all
 * have responded, because the network may come up later than this service. */
static void ask_others(struct reconcile *x, struct query_schedule *a) {
        struct error e;
        int r = reconcile_ask_others(x, &e);

        if (r < 0 && r != -EOWNERDEAD) /* reconcile_once() reports EOWNERDEAD */
                error_print(&e);
        a->every_ms = r == 0 || 2 * a->every_ms > PROBE_TIMEOUT_MS ? PROBE_TIMEOUT_MS : 2 * a->every_ms;
        a->next = wait_begin(a->every_ms * UINT64_C(1000), 0);
}

static _Noreturn void follow(struct reconcile *x) {
        char last[sizeof((struct error *)0)->message] = "";
        struct query_schedule schedule = { wait_begin(0, 0), PAUSE_MS };
        uint64_t alarm_us = 0;
        struct error e;

        for (int r = 0;;) {
                if (r < 0 || wait_is_over(&schedule.next))
                        ask_others(x, &schedule);
                if ((r = reconcile_once(x, &e)) == 0)
                        r = reconcile_return(x, &e);
                if (r == 0) {
                        last[0] = '\0';
                        witness_yield(x->config);
                        r = reconcile_wait(x, (wait_left_s(&schedule.next) + 1) * 1000, &e);
                } else if (r == 1) {
                        wait_pause(PAUSE_MS);
                }
                if (r < 0) {
                        print_new_error(last, &e);
                        wait_pause(RETRY_MS);
                }
                if (!*x->root)
                        nospace_alarm_wake(x->config, &alarm_us);
        }
}

static int run(const struct common *common, bool forever, bool retire, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct reconcile x;
        char file[PATH_MAX];
        int r;

        if (root_path(file, common->root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &c, e)) < 0 || (r = config_resolve(c, e)) < 0 ||
            (r = reconcile_init(&x, common->root, c, NULL, e)) < 0)
                return r;
        x.say = say;
        x.agent = true;
        if (retire)
                return retire_run(&x, e);
        if (forever)
                follow(&x);
        if ((r = reconcile_ask_others(&x, e)) >= 0 && (r = reconcile_once(&x, e)) == 0)
                r = reconcile_return(&x, e);
        if (r == 1)
                puts("a member is waiting to be added or removed until the other members have the current "
                     "member list. Run this command again");
        return r;
}

/* Updates chrony's peers. Fails while init, join or reset is running, because they use the same journal. */
static int run_time(const struct common *common, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(closep) int lock = -1;
        char file[PATH_MAX];
        int r;

        if (root_path(file, common->root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &c, e)) < 0 || (r = phase_lock_try(common->root, &lock, e)) < 0)
                return r;
        return host_time_members(common->root, c, e);
}

int cmd_reconcile(int argc, char **argv) {
        bool forever = false, clocks = false, retire = false;
        const struct opt table[] = {
                { "follow", 0, OPT_FLAG, &forever, NULL, "keep running and reconcile after every change" },
                { "time", 0, OPT_FLAG, &clocks, NULL,
                  "only update chrony's peers from the local member list" },
                { "retire", 0, OPT_FLAG, &retire, NULL,
                  "only stop the control plane here, if this master was removed" },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        struct common common = { .without = OPT_NO_JSON };
        int r = opt_parse_only(argc, argv, usage, table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0)
                r = clocks ? run_time(&common, &e) : run(&common, forever, retire, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
