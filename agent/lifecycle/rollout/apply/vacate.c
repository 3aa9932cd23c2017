#include "agent/lifecycle/rollout/apply/vacate.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/failover/dns/move.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/node/drain.h"

#define CORDON_FILE "cordoned.json"

enum { CALL_MS = 3000 };

/* Uses the control plane endpoint, because a broken local API server is one reason for maintenance. */
static int open_api(struct kube **ret, struct error *e) {
        int r = kube_open(KUBE_ADMIN_CONF, NULL, ret, e);

        if (r == 0)
                kube_limits(*ret, CALL_MS, 0);
        return r;
}

static int record_cordon(struct error *e) {
        CLEANUP(jread_decref) json_t *old = state_file_load("", CORDON_FILE), *empty = json_object();
        int r = old ? 0 : state_file_store("", CORDON_FILE, empty);

        return r < 0 ? error_errno(e, r, UPKEEP_DIR "/" CORDON_FILE, "failed to write") : 0;
}

static struct drain drain_of(const struct vacate *v) {
        return (struct drain){ .node = v->config->node_name,
                               .reason = "maintenance",
                               .no_eviction = v->no_eviction,
                               .moves_dns = !v->config->dns_disabled };
}

static bool is_drained(const struct vacate *v, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        const struct drain d = drain_of(v);
        struct error why;

        if (open_api(&k, &why) == 0 && record_cordon(&why) == 0 && drain_node(k, &d, &why) > 0)
                return true;
        error_file(e, 0, NULL, "draining: %s%s%s", why.file, *why.file ? ": " : "", why.message);
        return false;
}

static int move_dns(const struct vacate *v, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        const struct drain d = drain_of(v);
        int r;

        if ((r = open_api(&k, e)) < 0)
                return r;
        if ((r = dns_evacuate_step(k, d.node, e)) != DNS_CORDON)
                return r;
        /* The file comes first, so that no interruption leaves a cordon that is never removed. */
        if ((r = record_cordon(e)) < 0)
                return r;
        if ((r = drain_cordon(k, &d, e)) < 0)
                return r;
        return DNS_CORDON;
}

static bool is_dns_moved(struct vacate *v, struct error *e) {
        int r = move_dns(v, e);
        /* A failure of the first request means that the API is down, and then no pod can move. */
        bool hopeless = r == DNS_STAYS || (r < 0 && !v->begun_us);

        if (r == DNS_DONE)
                return true;
        if (!v->begun_us)
                v->begun_us = monotonic_us();
        if (!hopeless && monotonic_us() - v->begun_us < DNS_EVACUATE_S * INT64_C(1000000))
                return false;
        snprintf(v->warning, sizeof v->warning, "%s%.900s",
                 r == DNS_STAYS ? "" : "continuing without moving CoreDNS: ", e->message);
        return true;
}

bool vacate_step(struct vacate *v, struct error *e) {
        if (v->done)
                return true;
        if (v->drain)
                v->done = is_drained(v, e);
        else
                v->done = v->config->dns_disabled || is_dns_moved(v, e);
        return v->done;
}

static bool is_in_maintenance(const struct lock_journal *j, bool healthy) {
        if (j->due.step != LOCK_STEP_COMMAND && j->due.step != LOCK_STEP_MAINTENANCE)
                return false;
        return j->phase == LOCK_BEGUN || (j->phase == LOCK_VERIFYING && !healthy);
}

bool vacate_release(const struct config *c, const struct lock_journal *j, bool healthy, struct error *e) {
        CLEANUP(jread_decref) json_t *cordoned = state_file_load("", CORDON_FILE);
        CLEANUP(kube_freep) struct kube *k = NULL;

        if (!cordoned || is_in_maintenance(j, healthy))
                return true;
        if (open_api(&k, e) < 0 || drain_end(k, c->node_name, e) < 0)
                return false;
        state_file_remove("", CORDON_FILE);
        return true;
}
