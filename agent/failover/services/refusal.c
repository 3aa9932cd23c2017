#include "agent/failover/services/refusal.h"
#include <stdio.h>
#include <string.h>

static const struct {
        const char *word, *before, *after; /* the address stands between the two texts */
} texts[REFUSAL_KINDS] = {
        [REFUSAL_NONE] = { "", "", "" },
        [REFUSAL_POOL_FULL] = { "pool-full",
                                "all addresses in serviceAddresses are assigned. Delete a Service of type "
                                "LoadBalancer, or add addresses with `triarch config apply`",
                                "" },
        [REFUSAL_POOL_FAMILY] = { "pool-family",
                                  "serviceAddresses has no address of an IP family that the Service "
                                  "requires. "
                                  "Change spec.ipFamilies, or add addresses with `triarch config apply`",
                                  "" },
        [REFUSAL_MALFORMED] = { "malformed",
                                "the requested address is not a valid IP address. Correct "
                                "spec.loadBalancerIP or the annotation that requests it",
                                "" },
        [REFUSAL_AMBIGUOUS] = { "ambiguous",
                                "spec.loadBalancerIP and the annotations request more than one address of "
                                "the "
                                "same IP family. Request only one",
                                "" },
        [REFUSAL_FAMILY] = { "family", "the IP family of the requested address ",
                             " is not in spec.ipFamilies. Request another address, or change the families" },
        [REFUSAL_OUTSIDE] = { "outside", "the requested address ",
                              " is not in serviceAddresses. Request an address that `triarch services` "
                              "lists, "
                              "or remove the request" },
        [REFUSAL_TAKEN] = { "taken", "the requested address ",
                            " is assigned to another Service. Request another address, or give both Services "
                            "the same triarch.dev/sharing-key annotation" },
        [REFUSAL_FOREIGN] = { "foreign",
                              "the Service already has an address from another load balancer. Set "
                              "serviceClassOnly if that load balancer is still in use; otherwise request an "
                              "address from serviceAddresses",
                              "" },
        [REFUSAL_REMOVED] = { "removed", "the assigned address ",
                              " is no longer in serviceAddresses, so no master holds it. Add it again, or "
                              "request another address" },
        [REFUSAL_NO_POD] = { "no-pod", "traffic to ",
                             " is dropped: externalTrafficPolicy is Local, and no master has a ready pod of "
                             "the Service. Run a pod on a master, or use externalTrafficPolicy: Cluster" },
        [REFUSAL_SHARING_NAMESPACE] = { "sharing-namespace", "cannot share ",
                                        ": it is assigned to a Service in another namespace. Put both "
                                        "Services into one namespace, or use another address" },
        [REFUSAL_SHARING_PORT] = { "sharing-port", "cannot share ",
                                   ": another Service uses the same port and protocol there. Change the "
                                   "port, or use another address" },
        [REFUSAL_SHARING_POLICY] = { "sharing-policy", "cannot share ",
                                     ": its Services must all have externalTrafficPolicy Cluster, or all "
                                     "have Local and the same selector. Change the policy, or use another "
                                     "address" },
        [REFUSAL_SHARING_LIMIT] = { "sharing-limit", "cannot share ",
                                    ": the limit is 32 Services with 128 ports each. Use another address" },
        [REFUSAL_SHARING_LATE] = { "sharing-late",
                                   "the Service keeps the address that it already has. To share ",
                                   " with the Service that has the same sharing key, request that address" },
};

const char *refusal_text(const struct refusal *r, char out[REFUSAL_TEXT_SIZE]) {
        const char *after = texts[r->kind].after;

        snprintf(out, REFUSAL_TEXT_SIZE, "%s%s%s", texts[r->kind].before,
                 *after ? vrrp_ip_text(&r->ip).v : "", after);
        return out;
}

const char *refusal_word(enum refusal_kind kind) {
        return texts[kind].word;
}

enum refusal_kind refusal_of_word(const char *word) {
        for (enum refusal_kind kind = 0; kind < REFUSAL_KINDS; kind++)
                if (!strcmp(texts[kind].word, word))
                        return kind;
        return REFUSAL_NONE;
}
