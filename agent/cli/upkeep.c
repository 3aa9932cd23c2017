#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/base/wait.h"
#include "agent/certs/peer_status.h"
#include "agent/cli/command.h"
#include "agent/cli/upkeep_common.h"
#include "agent/cli/upkeep_defragment.h"
#include "agent/cli/upkeep_status.h"
#include "agent/maintenance/control.h"
#include "agent/maintenance/runner_text.h"
#include "agent/remove/dns_service.h"
#include "agent/rollout/watch.h"
#include <errno.h>
#include <jansson.h>
#include <time.h>

static const char usage[] =
        "Usage: triarch upkeep status [-o text|json]\n"
        "       triarch upkeep defragment [--force]\n"
        "       triarch upkeep pause | resume | run | watch | dns\n\n"
        "Required restarts and etcd defragmentation run automatically, one master at a time. triarch\n"
        "restarts the controller manager and the scheduler after their kubeconfig is renewed, the API\n"
        "server once a year, and any server that does not reload its new certificate.\n\n"
        "  status   shows which master holds the maintenance lock, what each master is waiting for,\n"
        "           and the upcoming and completed steps, with the longest downtime seen at the VIP\n"
        "  defragment\n"
        "           shrinks the local etcd member's database file now, under the maintenance lock\n"
        "  pause    pauses automatic maintenance on all masters. Certificates are still renewed\n"
        "  resume   resumes automatic maintenance\n"
        "  run      run by triarch-upkeep.service: performs unfinished and due steps on this machine\n"
        "  watch    run by triarch-watch.service: waits for a change that affects this machine\n"
        "  dns      run by triarch-dns.service: keeps CoreDNS on two nodes, and fails over when one\n"
        "           is down";

enum { BUSY_MS = 2000, FAILED_MS = 5000 };

static volatile sig_atomic_t stop;

static void on_signal(int number) {
        stop = number;
}

/* Logs a line to the systemd journal unless it repeats the previous one. */
static void log_once(char last[1024], const char *text) {
        if (strcmp(last, text) != 0)
                clean_line(stdout, "%s", text);
        fflush(stdout);
        snprintf(last, 1024, "%s", text);
}

static void log_phase(char last[1024], const struct lock_journal *j) {
        char text[1024];

        if (j->phase == LOCK_IDLE || j->phase == LOCK_LATER)
                return;
        snprintf(text, sizeof text, "%s: %s%s", j->due.change, lock_phase_word(j->phase),
                 j->outcome == LOCK_VERIFIED ? ", healthy" : "");
        log_once(last, text);
}

/* Returns whether the service may exit and leave the remaining work to the timer's next run. The service
 * keeps running while another master holds the maintenance lock. It also waits for a retry, because only
 * this process tracks the one-hour delay. */
static bool may_exit(const struct runner *r, const struct lock_action *a) {
        const struct lock_journal *j = &r->lock_state.journal;

        if (j->phase == LOCK_UNRECOGNIZED)
                return true;
        if (r->facts.full || j->rescue || r->ops->active)
                return false;
        return (j->phase == LOCK_IDLE || j->phase == LOCK_LATER) &&
               (a->why == LOCK_WHY_NOTHING || lock_why_needs_operator(a->why));
}

/* Exchanges peer status through etcd. Whatever etcd does not accept now is sent on the next call. */
static void exchange_peer_status(const struct runner *r) {
        struct etcd_client client = r->etcd.client;
        struct error unused;

        client.timeout_ms = PROBE_TIMEOUT_MS;
        if (!r->facts.full)
                (void)peer_status_exchange(r->config, &client, &unused);
}

static int follow(struct runner *r, struct error *e) {
        char last[1024] = "", text[1024];
        struct lock_action a, reported = { 0 };
        int k;

        exchange_peer_status(r); /* a renewal may be waiting for it */
        while (!stop) {
                if ((k = runner_lock(r, e)) == -EBUSY) {
                        runner_wait(r, upkeep_now_us() + BUSY_MS * UINT64_C(1000), &stop);
                        continue;
                }
                if (k < 0)
                        return k;
                if (runner_round(r, &a, e) != LOCK_OK) {
                        if (a.what != LOCK_PUT) { /* the next probe shows who won the race */
                                log_once(last, e->message);
                                runner_publish_state(r, e->message);
                        }
                        runner_unlock(r);
                        exchange_peer_status(r);
                        runner_wait(r, upkeep_now_us() + FAILED_MS * UINT64_C(1000), &stop);
                } else if (a.what == LOCK_WAIT) {
                        upkeep_why_text(r, &a, text, sizeof text);
                        if (!upkeep_same_why(&reported, &a) || *r->ops->why)
                                log_once(last, text);
                        runner_publish_state(r, a.why == LOCK_WHY_NOTHING && !*r->ops->why ? "" : text);
                        runner_unlock(r); /* an operator's command takes priority */
                        exchange_peer_status(r);
                        if (may_exit(r, &a))
                                return 0;
                        runner_wait(r, a.until_us, &stop);
                } else if (a.what == LOCK_WRITE_JOURNAL) {
                        log_phase(last, &a.journal);
                        runner_publish_state(r, "");
                } else if (upkeep_action_text(r, &a, text, sizeof text)) {
                        log_once(last, text);
                        reported = a;
                }
        }
        return 0;
}

static int run(const struct config *c, struct error *e) {
        CLEANUP(runner_done) struct runner r = { .lock = -1, .config = c };
        int k = upkeep_runner(&r, e);

        signal(SIGTERM, on_signal);
        return k < 0 ? k : follow(&r, e);
}

static int pause_upkeep(const struct config *c, struct error *e) {
        int r = upkeep_pause(c, e);

        if (r == 0)
                puts("automatic maintenance is paused on all masters. Run `triarch upkeep resume` to resume "
                     "it");
        return r;
}

static int resume(const struct config *c, struct error *e) {
        int r = upkeep_resume(c, e);

        if (r < 0)
                return r;
        puts("automatic maintenance is resumed");
        return upkeep_start_service(e);
}

static const struct verb {
        const char *name;
        int (*run)(const struct config *c, struct error *e);
} verbs[] = { { "pause", pause_upkeep }, { "resume", resume }, { "run", run } };

static int dispatch(const struct common *common, bool force, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        bool status = common->n_args == 1 && !strcmp(common->args[0], "status");
        int r = opt_refuse(common, status ? OPT_NO_ROOT : OPT_NO_JSON | OPT_NO_ROOT, "upkeep", e);

        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "defragment"))
                return (r = upkeep_config(&c, e)) < 0 ? r : upkeep_defragment(c, force, e);
        if (r == 0 && force)
                return error_set(e, EXIT_INPUT, "upkeep: only defragment accepts --force");
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "watch"))
                return watch_run(e);
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "dns"))
                return dns_service_run(e);
        if (r == 0 && status)
                return (r = upkeep_config(&c, e)) < 0 ? r : upkeep_status_print(c, common->json, e);
        for (size_t i = 0; i < ARRAY_SIZE(verbs) && r == 0; i++)
                if (common->n_args == 1 && !strcmp(common->args[0], verbs[i].name)) {
                        r = upkeep_config(&c, e);
                        if (r == -ENOENT && verbs[i].run == run) /* the unit is installed on every machine */
                                return 0;
                        return r < 0 ? r : verbs[i].run(c, e);
                }
        return r < 0 ? r
                     : error_set(e, EXIT_INPUT,
                                 "upkeep: expected status [-o json], defragment, pause, resume, run, watch "
                                 "or dns");
}

int cmd_upkeep(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct common common;
        bool force = false;
        const struct opt table[] = {
                { "force", 0, OPT_FLAG, &force, NULL,
                  "defragment: if etcd is full, do not wait for members that are down" },
                { 0 },
        };
        int r = opt_parse(argc, argv, usage, table, &common, &e);

        if (r == 0)
                r = dispatch(&common, force, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
