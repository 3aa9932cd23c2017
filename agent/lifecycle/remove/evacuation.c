#include "agent/lifecycle/remove/evacuation.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/progress.h"
#include <signal.h>

constexpr int64_t SECOND_US = 1000000;

enum { PAUSE_MS = 1000 };

int evacuation_parse_timeouts(const char *drain, const char *applications, struct evacuation_options *ret,
                              struct error *e) {
        uint64_t us = EVACUATION_TIMEOUT_US;

        if (drain && (duration_parse(drain, &us) < 0 || us == 0 || us > INT64_MAX / 2))
                return error_set(e, EXIT_INPUT,
                                 "--timeout: invalid duration \"%s\": expected a value such as 10m", drain);
        ret->timeout_us = us;
        return sequence_parse_timeout(applications, &ret->application_timeout_us, e);
}

static void flush_warning(char *text) {
        if (*text)
                progress_print("[drain] warning: %s", text);
        *text = '\0';
}

/* ---- interruptions ---- */

static const int stop_signals[] = { SIGINT, SIGTERM, SIGHUP };
static volatile sig_atomic_t stop;

/* A later signal ends the process at once. timeout(1) and a terminal that hangs up send theirs twice. */
static void on_signal(int number) {
        static _Atomic int64_t first_us;

        if (!stop)
                first_us = monotonic_us();
        stop = number;
        if (monotonic_us() - first_us > SECOND_US) {
                signal(number, SIG_DFL);
                (void)raise(number);
        }
}

/* A signal that is ignored, as under nohup, stays ignored. */
static void catch_signals(struct sigaction old[ARRAY_SIZE(stop_signals)]) {
        const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };

        stop = 0;
        for (size_t i = 0; i < ARRAY_SIZE(stop_signals); i++) {
                sigaction(stop_signals[i], NULL, &old[i]);
                if (old[i].sa_handler != SIG_IGN)
                        sigaction(stop_signals[i], &action, NULL);
        }
}

/* The exit status is that of the signal, so that a shell's loop over several nodes stops too. */
static void deliver_signal(const struct sigaction old[ARRAY_SIZE(stop_signals)]) {
        for (size_t i = 0; i < ARRAY_SIZE(stop_signals); i++)
                sigaction(stop_signals[i], &old[i], NULL);
        if (stop)
                (void)raise(stop);
}

/* ---- the drain ---- */

/* The rule has the limit. If etcd fails meanwhile, the drain reports that. */
static void await_applications(const struct sequence *s) {
        struct waiting w = wait_begin(0, PAUSE_MS);
        struct progress progress = { .phase = "drain", .verbose = true };
        struct error why;

        while (!stop && !sequence_may_leave(s, &why) && s->memory->waits) {
                w.end_us = s->memory->rule.deadline.printed_s * SECOND_US;
                progress_update(&progress, &w, "to begin", why.message);
                wait_pause(PAUSE_MS);
        }
        flush_warning(s->memory->warning);
}

/* Returns true when the node is drained. */
static bool drain_once(const struct evacuation *x, const struct sequence *s, bool *must_record,
                       struct error *e) {
        struct drain_report report = { 0 };
        const struct drain d = { .node = x->node,
                                 .reason = "removal",
                                 .no_eviction = x->options.no_eviction,
                                 .deletes_bare = x->deletes_bare,
                                 .moves_dns = x->moves_dns,
                                 .report = &report };
        bool drained;

        if (x->guard && x->guard(x->userdata, e) < 0)
                return false;
        if (*must_record && !sequence_leave(s, e))
                return false;
        flush_warning(s->memory->warning);
        if (*must_record)
                progress_print("[drain] cordoning %s and evicting its pods", x->node);
        *must_record = false;
        (void)sequence_renew(x->etcd, x->node, e);
        drained = drain_node(x->kube, &d, e) > 0;
        flush_warning(report.warning);
        return drained;
}

static int give_up(const struct evacuation *x, const struct waiting *w, const struct error *why,
                   struct error *e) {
        const bool cordoned = drain_end(x->kube, x->node, e) < 0;
        char advice[EVACUATION_ADVICE_SIZE];

        return error_set(e, EXIT_FAILED, "failed to drain %s in %.0f s: %.450s. The node was not removed%s%s",
                         x->node, wait_seconds(w), why->message, cordoned ? ", and is still cordoned" : "",
                         evacuation_advice(x->kube, x->node, advice));
}

/* The cordon would keep pods with a local volume away, and other nodes would wait for them. */
static int interrupt(const struct evacuation *x, bool has_begun, struct error *e) {
        const bool cordoned = has_begun && drain_end(x->kube, x->node, e) < 0;

        return error_set(e, EXIT_FAILED, "interrupted. %s was not removed%s", x->node,
                         cordoned ? ", and is still cordoned" : "");
}

static int drain(const struct evacuation *x, const struct sequence *s, struct error *e) {
        struct waiting w = wait_begin(x->options.timeout_us, PAUSE_MS);
        struct progress progress = { .phase = "drain", .verbose = true };
        bool must_record = true;
        struct error why;

        while (!stop) {
                if (drain_once(x, s, &must_record, &why))
                        return 0;
                /* Another node was faster. That wait has its own limit, and is no part of the drain. */
                if (s->memory->waits) {
                        await_applications(s);
                        w = wait_begin(x->options.timeout_us, PAUSE_MS);
                        continue;
                }
                progress_update(&progress, &w, "for the pods to terminate", why.message);
                if (!wait_more(&w))
                        return give_up(x, &w, &why, e);
        }
        return interrupt(x, !must_record, e);
}

int evacuation_run(const struct evacuation *x, struct error *e) {
        struct sequence_node node = { .name = x->node, .drains = true };
        struct sequence_memory memory = { 0 };
        const struct sequence s = { .kube = x->kube,
                                    .etcd = x->etcd,
                                    .nodes = &node,
                                    .n_nodes = 1,
                                    .timeout_us = x->options.application_timeout_us,
                                    .removal = true,
                                    .memory = &memory };
        struct sigaction old[ARRAY_SIZE(stop_signals)];
        char advice[EVACUATION_ADVICE_SIZE];
        struct error unused;
        int r;

        if (*evacuation_advice(x->kube, x->node, advice))
                progress_print("[drain] warning: the drain of %s may time out%s", x->node, advice);
        catch_signals(old);
        await_applications(&s);
        r = drain(x, &s, e);
        /* The next node now waits for the evicted pods. If this fails, the record expires within seconds. */
        (void)sequence_return(x->etcd, x->node, 0, &unused);
        progress_clear();
        if (stop && r < 0)
                progress_print("[drain] %s", e->message);
        deliver_signal(old);
        return r;
}
