/* The rules that decide which master should hold a Service address. They ignore the API server, etcd and the
 * clock, which the traffic does not need. The lease (vrrp/protocol/lease_rules.h) decides which master may
 * hold it. Pure. */
#ifndef AGENT_SERVICES_PLACEMENT_H
#define AGENT_SERVICES_PLACEMENT_H

#include "vrrp/router/group.h"

enum {
        /* kube-proxy's rules stay in place while it restarts. */
        PLACEMENT_SILENT_US = 10000000,
        PLACEMENT_PREFERRED = 250, /* the priority of an address's preferred master */
};

/* A text that changes whenever kube-proxy syncs its rules; "": unknown. */
struct proxy_sync {
        char v[256];
};
/* Reads the body of kube-proxy's /healthz. Returns false if kube-proxy has not written any rule yet, although
 * it reports itself as healthy. */
bool proxy_sync_parse(const char *body, struct proxy_sync *ret);

/* What kube-proxy has answered on its health port, or on a Service's healthCheckNodePort. */
struct proxy_answers {
        uint64_t last_us;       /* the last answer that counted; 0: none */
        unsigned no_pod;        /* consecutive answers that the node has no ready pod */
        uint64_t conclusive_us; /* the last request's result, if it needs no confirmation; otherwise 0 */
};
/* Records an HTTP status, or 0 for a request that failed. `local` means a healthCheckNodePort. */
void proxy_answers_record(struct proxy_answers *p, bool local, unsigned status, uint64_t now_us);
/* Tells whether a healthCheckNodePort would only repeat its last answer. The answer changes only when
 * kube-proxy syncs its rules or becomes unhealthy; `changed_us` is when its health port last showed either.
 */
bool proxy_answers_are_current(const struct proxy_answers *p, uint64_t changed_us, uint64_t now_us);
/* Records that the health port shows no change, which counts as a repetition of a current answer. */
void proxy_answers_confirm(struct proxy_answers *p, uint64_t changed_us, uint64_t now_us);

/* A master's condition for one address, from the worst to the best. */
enum placement_health {
        PLACEMENT_WITNESS,
        PLACEMENT_OTHER_CLUSTER, /* the cluster identity check fails */
        PLACEMENT_UNLISTED,
        PLACEMENT_NO_FILTER,
        PLACEMENT_NO_POD,
        PLACEMENT_NO_FORWARDING, /* only pods on this master's host network are reachable */
        PLACEMENT_NO_TABLE,
        PLACEMENT_NO_PROXY,
        PLACEMENT_NO_ANSWER_YET, /* kube-proxy opens the port of a new Service at its next sync */
        PLACEMENT_LEAVING,
        PLACEMENT_CORDONED,
        PLACEMENT_UNVERIFIED, /* healthy as far as known: the replacement of kube-proxy has no health port */
        PLACEMENT_HEALTHY,
};
struct placement_facts {
        bool witness, other_cluster, unlisted, filtered, no_forwarding, has_table, cordoned;
        bool leaving;                      /* in standby, or under maintenance that may stop the machine */
        const struct proxy_answers *proxy; /* NULL: no program is expected to answer */
        uint64_t asked_since_us;           /* when the requests for these answers began */
        uint64_t now_us;
};
enum placement_health placement_health(const struct placement_facts *f);
/* A master that is leaving counts as degraded, not as failed: it keeps an address whose only pod it runs. */
enum vrrp_class placement_class(enum placement_health h);
const char *placement_health_text(enum placement_health h);

/* Returns this member's priority for the address at `position` in the pool. The order of the masters differs
 * for each address, which spreads the addresses, also after the loss of one master. */
uint8_t placement_priority(const struct vrrp_list *list, uint64_t self, size_t position);
/* Lowers the priority of a master that may have no forwarding rules below that of any other master with the
 * same health status. */
uint8_t placement_effective_priority(uint8_t priority, enum placement_health h);
/* Tells whether a better peer must get the address at once, because this master serves it less well. */
bool placement_is_urgent(const struct vrrp_peer *better, enum placement_health own);
/* Tells whether an address returns to a peer that has been preferred, but not healthier, for `outranked_us`.
 * A move breaks connections, so the address of a Service returns only with `failback`. The owner decides
 * alone, so the masters need not agree on that setting. */
bool placement_returns(bool assigned, bool failback, uint64_t outranked_us);
/* Returns the reachable peer that is a better owner than this master with class `own`, or NULL. */
const struct vrrp_peer *placement_better_peer(const struct vrrp_router_status *s,
                                              const struct vrrp_list *list, enum vrrp_class own,
                                              uint64_t now_us);

/* Why an address is where it is. */
enum placement_reason {
        PLACED_NOWHERE,
        PLACED_WITHOUT_POD,
        PLACED_ON_DEGRADED,
        PLACED_WITH_POD,
        PLACED_ON_PREFERRED,
        PLACED_ON_FALLBACK,
};
enum placement_reason placement_reason(const struct vrrp_router_status *s, enum vrrp_class own, bool local);
const char *placement_reason_word(enum placement_reason r); /* stable, such as "no-pod" */
const char *placement_reason_text(enum placement_reason r);
static inline bool placement_drops_traffic(enum placement_reason r) {
        return r <= PLACED_WITHOUT_POD;
}

#endif
