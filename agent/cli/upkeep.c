#include "agent/base/clean.h"
#include "agent/base/opt.h"
#include "agent/base/wait.h"
#include "agent/certs/peer_status.h"
#include "agent/cli/command.h"
#include "agent/cli/upkeep_common.h"
#include "agent/cli/upkeep_defragment.h"
#include "agent/cli/upkeep_status.h"
#include "agent/clients/etcd_kv.h"
#include "agent/remove/dns_service.h"
#include "agent/rollout/watch.h"
#include <errno.h>
#include <jansson.h>
#include <time.h>

static const char usage[] =
        "Usage: triarch upkeep status [-o text|json]\n"
        "       triarch upkeep defragment [--force]\n"
        "       triarch upkeep pause | resume | run | watch | dns\n\n"
        "Restarts that have to be come by themselves, one master after the other: controller-manager and\n"
        "scheduler when their kubeconfig was renewed, the API server each year, and a server that does not\n"
        "take up its new certificate. So does the defragmentation of etcd.\n\n"
        "  status   who has the turn, what each master waits for and why, what will be due, and what was\n"
        "           done, with the longest time without an answer through the virtual address\n"
        "  defragment\n"
        "           shrinks the file of this machine's member of etcd now, in its turn\n"
        "  pause    none of these steps begins, on any master. Certificates are still renewed\n"
        "  resume   ends the pause\n"
        "  run      what triarch-upkeep.service does: whatever is open or due on this machine\n"
        "  watch    what triarch-watch.service does: waits for a change that concerns this machine\n"
        "  dns      run by triarch-dns.service: keeps CoreDNS on two nodes, and fails over when one is down";

enum { BUSY_MS = 2000, FAILED_MS = 5000 };

static volatile sig_atomic_t stop;

static void on_signal(int number) {
        stop = number;
}

/* Into the journal: each reason once. */
static void tell(char last[1024], const char *text) {
        if (strcmp(last, text) != 0)
                clean_line(stdout, "%s", text);
        fflush(stdout);
        snprintf(last, 1024, "%s", text);
}

static void tell_phase(char last[1024], const struct lock_journal *j) {
        char text[1024];

        if (j->phase == LOCK_IDLE || j->phase == LOCK_LATER)
                return;
        snprintf(text, sizeof text, "%s: %s%s", j->due.change, lock_phase_word(j->phase),
                 j->outcome == LOCK_VERIFIED ? ", all is well" : "");
        tell(last, text);
}

/* What is left needs no process of ours for now: the timer looks again. Another master's turn is waited for,
 * and so is the next try: only this process counts its hour. */
static bool may_leave(const struct runner *r, const struct lock_action *a) {
        const struct lock_journal *j = &r->lock_state.journal;

        if (j->phase == LOCK_UNRECOGNIZED)
                return true;
        if (r->facts.full || j->rescue || r->ops->active)
                return false;
        return (j->phase == LOCK_IDLE || j->phase == LOCK_LATER) &&
               (a->why == LOCK_WHY_NOTHING || lock_why_needs_operator(a->why));
}

/* What etcd does not take now is carried the next time. */
static void carry_news(const struct runner *r) {
        struct etcd_client client = r->etcd.client;
        struct error unused;

        client.timeout_ms = PROBE_TIMEOUT_MS;
        if (!r->facts.full)
                (void)peer_status_exchange(r->config, &client, &unused);
}

static int follow(struct runner *r, struct error *e) {
        char last[1024] = "", text[1024];
        struct lock_action a, said = { 0 };
        int k;

        carry_news(r); /* a renewal may be waiting for it */
        while (!stop) {
                if ((k = runner_lock(r, e)) == -EBUSY) {
                        runner_wait(r, upkeep_now_us() + BUSY_MS * UINT64_C(1000), &stop);
                        continue;
                }
                if (k < 0)
                        return k;
                if (runner_round(r, &a, e) != LOCK_OK) {
                        if (a.what != LOCK_PUT) { /* the next look tells who was faster */
                                tell(last, e->message);
                                runner_publish_state(r, e->message);
                        }
                        runner_unlock(r);
                        carry_news(r);
                        runner_wait(r, upkeep_now_us() + FAILED_MS * UINT64_C(1000), &stop);
                } else if (a.what == LOCK_WAIT) {
                        upkeep_why_text(r, &a, text, sizeof text);
                        if (!upkeep_same_why(&said, &a) || *r->ops->why)
                                tell(last, text);
                        runner_publish_state(r, a.why == LOCK_WHY_NOTHING && !*r->ops->why ? "" : text);
                        runner_unlock(r); /* a person's command goes before */
                        carry_news(r);
                        if (may_leave(r, &a))
                                return 0;
                        runner_wait(r, a.until_us, &stop);
                } else if (a.what == LOCK_WRITE_JOURNAL) {
                        tell_phase(last, &a.journal);
                        runner_publish_state(r, "");
                } else if (upkeep_deed_text(r, &a, text, sizeof text)) {
                        tell(last, text);
                        said = a;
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
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(freep) char *text = upkeep_paused_text(c);
        struct upkeep_etcd x;
        int r;

        if ((r = upkeep_etcd_init(&x, c, e)) < 0 || (r = etcd_get(&x.client, UPKEEP_PAUSED, &v, e)) < 0)
                return r;
        if (!text)
                return error_memory(e);
        if (v.revision == 0 && (r = etcd_put_if(&x.client, UPKEEP_PAUSED, 0, text, strlen(text), e)) < 0)
                return r;
        puts("upkeep is paused on all masters; `triarch upkeep resume` ends that");
        return 0;
}

static int resume(const struct config *c, struct error *e) {
        struct upkeep_etcd x;
        int r;

        if ((r = upkeep_etcd_init(&x, c, e)) < 0 || (r = etcd_delete(&x.client, UPKEEP_PAUSED, e)) < 0)
                return r;
        puts("upkeep goes on");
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
                return error_set(e, EXIT_INPUT, "upkeep: only defragment has --force");
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "watch"))
                return watch_run(e);
        if (r == 0 && common->n_args == 1 && !strcmp(common->args[0], "dns"))
                return dns_service_run(e);
        if (r == 0 && status)
                return (r = upkeep_config(&c, e)) < 0 ? r : upkeep_status_print(c, common->json, e);
        for (size_t i = 0; i < ARRAY_SIZE(verbs) && r == 0; i++)
                if (common->n_args == 1 && !strcmp(common->args[0], verbs[i].name)) {
                        r = upkeep_config(&c, e);
                        if (r == -ENOENT && verbs[i].run == run) /* the unit is on each machine */
                                return 0;
                        return r < 0 ? r : verbs[i].run(c, e);
                }
        return r < 0 ? r
                     : error_set(
                               e, EXIT_INPUT,
                               "upkeep: want status [-o json], defragment, pause, resume, run, watch or dns");
}

int cmd_upkeep(int argc, char **argv) {
        struct error e = { .status = EXIT_FAILED };
        struct common common;
        bool force = false;
        const struct opt table[] = {
                { "force", 0, OPT_FLAG, &force, NULL,
                  "defragment: a full etcd does not wait for members that are down" },
                { 0 },
        };
        int r = opt_parse(argc, argv, usage, table, &common, &e);

        if (r == 0)
                r = dispatch(&common, force, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
