#include "agent/failover/dns/spread.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/node_name.h"
#include "agent/failover/dns/move.h"

enum {
        READ_MS = 700, /* short, because the caller sends no probe meanwhile */
        MOVE_MS = 5000,
        LIST_US = 3000000,
        CALM_US = 9000000, /* while the pods are spread, or none can move */
};

static int spread(struct dns_spreader *s, struct kube *k, const struct config *c, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        char holder[NODE_NAME_SIZE];
        struct dns_plan plan;
        int r;

        kube_limits(k, MOVE_MS, 0);
        if (dns_spread_scope(&s->pods) == DNS_ALL_NODES) {
                if ((r = dns_nodes_load(k, &s->pods, NULL, &nodes, e)) < 0)
                        return r;
        }
        plan = dns_plan_spread(&s->pods, nodes, "", time(NULL));
        if (plan.action == DNS_SURGE) {
                if ((r = s->lock_holder(c, READ_MS, holder, sizeof holder, e)) < 0)
                        return r;
                plan = dns_plan_spread(&s->pods, nodes, holder, time(NULL));
        }
        /* The list of nodes is large in a large cluster. */
        s->move_us = plan.action == DNS_DONE && json_array_size(nodes) > 8 ? monotonic_us() + CALM_US : 0;
        return dns_perform(k, &s->pods, &plan, e);
}

static bool is_settled(const struct dns_pods *pods) {
        for (size_t i = 0; i < pods->n; i++)
                if (!pods->v[i].ready)
                        return false;
        return pods->n > 1 && !dns_needs_spreading(pods);
}

bool dns_spread(struct dns_spreader *s, struct kube *k, const struct config *c, struct error *e) {
        int r;

        kube_limits(k, READ_MS, 0);
        r = dns_pods_load(k, &s->pods, e); /* `triarch status` reports the API server's health */
        s->list_us = monotonic_us() + (r == 0 && is_settled(&s->pods) ? CALM_US : LIST_US);
        if (r < 0)
                return false;
        dns_withdraw_drained(k, &s->pods);
        if (monotonic_us() < s->move_us || !dns_needs_spreading(&s->pods))
                return false;
        if ((r = spread(s, k, c, e)) < 0)
                s->move_us = monotonic_us() + CALM_US;
        return r != 0;
}
