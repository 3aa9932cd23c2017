#include "agent/lifecycle/remove/evacuation.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/progress.h"

#define DEFAULT_WAIT_US (ABSENCE_TIMEOUT_S * INT64_C(1000000)) /* also while another node is out */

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

/* The sequence has the limit. If etcd fails meanwhile, the drain reports that. */
static void await_previous(const struct sequence *s) {
        const struct waiting w = wait_begin((uint64_t)s->timeout_us, PAUSE_MS);
        struct progress progress = { .phase = "drain", .verbose = true };
        struct error why;

        while (!sequence_may_leave(s, &why)) {
                progress_update(&progress, &w, "for the previous node", why.message);
                if (!wait_more(&w))
                        break;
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
        *must_record = false;
        flush_warning(s->memory->warning);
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

static int drain(const struct evacuation *x, const struct sequence *s, struct error *e) {
        const struct waiting w = wait_begin(x->options.timeout_us, PAUSE_MS);
        struct progress progress = { .phase = "drain", .verbose = true };
        bool must_record = true;
        struct error why;

        progress_print("[drain] cordoning %s and evicting its pods", x->node);
        while (!drain_once(x, s, &must_record, &why)) {
                progress_update(&progress, &w, "for the pods to terminate", why.message);
                if (!wait_more(&w))
                        return give_up(x, &w, &why, e);
        }
        return 0;
}

int evacuation_run(const struct evacuation *x, struct error *e) {
        struct sequence_node node = { .name = x->node, .drains = true };
        struct sequence_memory memory = { 0 };
        const struct sequence s = { .kube = x->kube,
                                    .etcd = x->etcd,
                                    .nodes = &node,
                                    .n_nodes = 1,
                                    .timeout_us = x->options.application_timeout_us ?: DEFAULT_WAIT_US,
                                    .memory = &memory };
        struct error unused;
        int r;

        await_previous(&s);
        r = drain(x, &s, e);
        progress_clear();
        /* The next node now waits for the evicted pods. If this fails, the record expires. */
        (void)sequence_return(x->etcd, x->node, 0, &unused);
        return r;
}
