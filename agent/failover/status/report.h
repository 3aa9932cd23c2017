/* The agent's status report: a snapshot, and pure functions that format it as Prometheus metrics, as JSON
 * and as the status page. The JSON is a stable interface (`triarch status -o json`, GET /v1/status). */
#ifndef AGENT_STATUS_REPORT_H
#define AGENT_STATUS_REPORT_H

#include "agent/base/config/settings.h"
#include "agent/failover/balance/rules.h"
#include "agent/failover/decision/explanation.h"
#include "agent/failover/health/checks.h"
#include "agent/failover/health/exchange_wire.h"
#include "agent/failover/health/expiry.h"
#include "agent/failover/health/identity.h"
#include "agent/failover/health/probe.h"
#include "agent/failover/health/summary.h"
#include "agent/failover/health/takeover.h"
#include "agent/failover/status/history.h"
#include "agent/failover/status/info_wire.h"
#include "agent/failover/status/report_nodes.h"
#include "agent/failover/status/report_services.h"
#include "agent/failover/status/subjects.h"
#include "agent/failover/status/timeline.h"
#include "vrrp/protocol/keyring.h"
#include "vrrp/router/group.h"
#include "vrrp/router/sealed.h"
#include <jansson.h>

struct report_group { /* one virtual router */
        const struct vip_config *vip;
        uint8_t family; /* selects the addresses of `vip`; AF_UNSPEC: all */
        bool routing;   /* `router` is valid */
        bool standby;   /* as requested */
        struct vrrp_router_status router;
        const char *problem; /* why there is no router yet, or "" */
        uint64_t became_active, lost_active;
};
struct report_decision { /* about one member, for the first group's VIP */
        bool present, holds;
        struct explanation_rank rank;
        struct explanation_stay stay;
};
struct report_member { /* an entry in the member list of an interface's sealed groups */
        uint64_t id;
        const char *name;
        struct vrrp_ip address;
        bool witness, self, standby;
        bool maintenance;                   /* a maintenance step may have stopped a component there */
        bool session;                       /* verified and, for a peer, reachable */
        uint64_t last_us;                   /* time of its last datagram; 0: never */
        uint64_t gen;                       /* of its member list; 0: unknown */
        uint16_t key_id;                    /* of its last datagram; 0: none */
        uint16_t sends, accepts[VRRP_KEYS]; /* key IDs that it reports; sends 0: not reported */
        size_t n_accepts;
        uint8_t priority;
        struct report_decision decision;
        bool known; /* it has reported the next three fields */
        enum vrrp_class class;
        enum health_fault fault;
        const char *reason;
        bool compared;             /* the next five fields are valid */
        bool has_source;           /* of time */
        double offset_s, system_s; /* its clock minus ours: corrected time, raw system clock */
        double error_s;            /* the error bound of both */
        double correction_s;       /* if its chronyd reports an offset above the limit; otherwise 0 */
        uint16_t fsync_ms;         /* of its etcd; 0: unknown */
        bool loses_packets;
        struct etcd_space space;                     /* from a peer's recent report */
        struct exchange_check checks[HEALTH_CHECKS]; /* none is enabled until it has reported them */
        const struct member_info *info;              /* NULL: unknown */
};
struct report_transport { /* the sealed transport of one interface */
        const char *interface, *key_file, *keys_problem;
        uint16_t port, sends, accepts[VRRP_KEYS];
        size_t n_accepts;
        struct vrrp_sealed_counters counters;
        uint64_t unknown_sender_us, unauthenticated_us; /* when those counters last grew; 0: never */
        uint64_t gen, gen_us; /* of the member list, and when it last changed; 0: unknown */
        struct report_member members[VRRP_LIST_MEMBERS];
        size_t n_members;
};
struct role_actions { /* against sick masters (decision/roles.h), since the agent started */
        uint64_t transfers, withdrawals, aborted;
};
struct report_sources {            /* what the facts need beyond the rest of the report */
        bool watcher_is_due;       /* systemd runs triarch-watch.service, or it has been seen */
        bool components, findings; /* it has published them */
        bool reads, reads_refused; /* the agent reads the probe's Lease (health/reads.h); in vain */
};
struct report { /* all pointers are borrowed */
        const struct config *config;
        struct timespec wall;        /* now, CLOCK_REALTIME */
        uint64_t now_us, started_us; /* CLOCK_MONOTONIC */
        uint64_t router_now_us;      /* now, on the clock that router and member times use */
        const struct report_group *groups;
        size_t n_groups;
        const struct report_transport *transports;
        size_t n_transports;
        const struct health *health;
        enum identity_state identity;
        const struct clock_state *clock; /* NULL: not checked */
        const struct etcd_facts *etcd;   /* NULL: not checked */
        struct etcd_space space;         /* of the local etcd member */
        const struct expiry *expiry;     /* NULL or n 0: unknown */
        struct conflicts conflicts;      /* that any member has found */
        const struct history *history;
        const struct timeline *timeline; /* NULL: none */
        const struct summary *summary;   /* NULL: unknown */
        const struct member_info *info;  /* of this node; NULL: unknown */
        const struct balance *balance;   /* active apiServerLoadBalancing rules; NULL: disabled or unknown */
        const char *balance_problem;     /* "" if there is none */
        uint64_t class_changes;          /* since the agent started */
        const struct report_services *services;   /* NULL without serviceAddresses */
        const struct loss_state *nodes;           /* NULL: unknown */
        const struct takeover_problems *takeover; /* NULL: none */
        const struct node_findings *findings;     /* of all nodes; NULL: none */
        int64_t unchecked_since_s;                /* 0, unless the watcher is stopped */
        struct role_actions role_actions;
        struct report_sources sources;
        const struct facts *facts; /* NULL: not observed yet; see report_facts.h */
};

/* These set *ret to malloc'ed, NUL-terminated text. They return 0 or -ENOMEM. */
int report_json(const struct report *r, char **ret, size_t *ret_size);
int report_metrics(const struct report *r, char **ret, size_t *ret_size);

/* Returns how many datagrams had a wrong key or tag. */
static inline uint64_t report_unauthenticated(const struct report_transport *t) {
        return t->counters.bad[VRRP_SEAL_BAD_KEY] + t->counters.bad[VRRP_SEAL_BAD_TAG];
}
/* Returns the name of the group's VIP owner, or "" if that is unknown. */
const char *report_owner_name(const struct report *r, const struct report_group *g);

/* Helpers of report_json(), in report_vip.c. They return new references. */
json_t *report_vip_json(const struct report *r, const struct report_group *g);
json_t *report_vips_json(const struct report *r);
json_t *report_peers_json(const struct report *r);
json_t *report_members_json(const struct report *r);
json_t *report_transports_json(const struct report *r);
/* Helpers of report_metrics(), in metrics.c and metrics_vip.c. Label values come from a fixed set or from
 * the configuration, because free text would create a new series with every change. */
void report_metric_head(FILE *f, const char *name, const char *type, const char *help);
void report_metric_gauge(FILE *f, const char *name, const char *help, int64_t value); /* without labels */
void report_metric_label(FILE *f, const char *text); /* writes an escaped label value */
void report_vip_metrics(FILE *f, const struct report *r);
void report_cluster_metrics(FILE *f, const struct report *r);   /* metrics_cluster.c */
void report_component_metrics(FILE *f, const struct report *r); /* metrics_components.c */
/* report_clocks.c */
struct clock_findings;
void report_clock_findings(const struct report *r, struct clock_findings *ret);
void report_clock_finding_metrics(FILE *f, const struct report *r);
/* report_conflicts.c */
void report_conflict_metrics(FILE *f, const struct conflicts *all);
json_t *report_conflicts_json(const struct conflicts *all);
void report_conflicts_read(const json_t *list, struct conflicts *ret); /* skips invalid entries */
/* Returns the age of a router or member timestamp, in milliseconds. */
uint64_t report_age_ms(const struct report *r, uint64_t us);
const char *report_seal_verdict(enum vrrp_seal_verdict v); /* why a datagram was rejected, such as "tag" */
/* Returns the group's first VIP in its address family. */
const struct vrrp_ip *report_group_address(const struct report_group *g);

#endif
