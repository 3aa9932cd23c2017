/* Reads any JSON as the pods, nodes and ReplicaSet of CoreDNS, and plans with them. No plan
 * may evict the last ready pod. */
#include "agent/base/common/jread.h"
#include "agent/failover/dns/move.h"
#include "tests/fuzz/exact.h"

enum { NOW = 1800000000 };

static void check(const struct dns_pods *pods, struct dns_plan plan, const json_t *replica_set) {
        bool other = false;

        if (plan.action == DNS_SURGE)
                json_decref(dns_surge_pod(pods, &plan, replica_set));
        for (size_t i = 0; i < pods->n; i++)
                other |= pods->v[i].ready && &pods->v[i] != plan.pod;
        if (plan.action != DNS_DONE && !plan.pod)
                abort();
        if (plan.action == DNS_EVICT && plan.pod->ready && !other)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(jread_decref) json_t *input = jread_parse(data, size);
        CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
        const json_t *nodes = json_object_get(input, "nodes");

        if (!input || dns_pods_parse(json_object_get(input, "pods"), &pods) < 0)
                return 0;
        check(&pods, dns_plan_spread(&pods, nodes, "", NOW), json_object_get(input, "replicaSet"));
        check(&pods, dns_plan_evacuate(&pods, nodes, "a", NOW), json_object_get(input, "replicaSet"));
        return 0;
}
