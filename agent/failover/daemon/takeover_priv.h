/* The state that takeover.c, endpoint.c, roles.c and explanations.c share. */
#ifndef AGENT_DAEMON_TAKEOVER_PRIV_H
#define AGENT_DAEMON_TAKEOVER_PRIV_H

#include "agent/failover/daemon/explanations.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/decision/roles.h"
#include "agent/failover/health/probe_kms.h"
#include "agent/failover/health/probe_reads.h"
#include "agent/failover/health/usability_probes.h"

struct agent_takeover {
        sd_event_source *timer, *reads_timer;
        struct takeover state;
        struct port_probe ports[VRRP_LIST_MEMBERS][TAKEOVER_PORTS]; /* in the order of state.list */
        struct ready_probe ready[USABILITY_TARGETS];
        struct usability_probes probes;
        struct reads reads;
        struct reads_probe reads_probe;
        struct kms_probe kms;
        struct port_probe balancer, own_balancer; /* on the VIP, and on the node IP */
        uint64_t balancer_holder;
        enum port_state own_balancer_state; /* not probed until it has accepted a connection there */
        bool probing;                       /* see ready_probe_is_enabled() */
        struct takeover_report report;      /* of this node, in this round */
        uint8_t sent[TAKEOVER_MESSAGE_MAX];
        size_t sent_size; /* 0: the report is due */
        int64_t started_s;
        char endpoint_host[NODE_NAME_SIZE];
        uint16_t endpoint_port;
        struct agent_explanations explanations;
        struct roles roles;
        char disk_reason[HEALTH_REASON];
        uint64_t aborted_us;
        unsigned aborts;                                         /* during this fault */
        bool abort_logged, withdrawal_logged[VRRP_LIST_MEMBERS]; /* once for each fault */
        bool pause_logged;
};

/* Returns the member that holds the control plane's VIP, or 0 if that is unknown. */
uint64_t agent_takeover_holder(const struct agent *a);

/* Updates endpoint_host and endpoint_port. */
void endpoint_follow(const struct agent *a);
/* Returns the VIP that clients use. */
struct vrrp_ip endpoint_vip(const struct agent *a);
/* Collects the probes of the balancer and the KMS, and starts new ones. Call it in each round. */
void endpoint_probe(const struct agent *a, uint64_t holder);
/* Returns this machine's default routes for its report. */
uint8_t endpoint_routes(const struct config *c, const struct vrrp_ip *node_ip);

/* Returns the measurements of the local etcd member, which are empty with an external etcd. */
const struct etcd_disk *agent_roles_disk(const struct agent *a);
/* Decides about this master's other roles, and aborts connections if that is due. */
void agent_roles_step(struct agent *a, uint64_t now_us);

#endif
