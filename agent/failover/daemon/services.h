/* The agent's part of serviceAddresses. Each address of the pool is a virtual router with its own lease and
 * its own health status (agent/failover/services/placement.h), on the first VIP group's transport. A master
 * always holds it, whether or not a Service has it, so the lease never depends on the API server. Without a
 * pool, every function here does nothing. */
#ifndef AGENT_DAEMON_SERVICES_H
#define AGENT_DAEMON_SERVICES_H

#include "agent/failover/daemon/priv.h"
#include "agent/failover/health/http.h"
#include "agent/failover/status/report_services.h"
#include "agent/machine/host/forwarding.h"

/* Queries kube-proxy's health port, or the healthCheckNodePort of one Service. */
struct proxy_probe {
        struct agent_services *services;
        struct http_request request; /* url NULL: unused */
        char url[CONFIG_URL_SIZE + 16];
        bool local;
        struct http_call *call; /* NULL: none in flight */
        struct proxy_answers answers;
        uint64_t since_us; /* when it got its URL */
};

struct service_group {
        struct agent_services *services;
        const struct vrrp_ip *ip;
        struct vrrp_router *router;           /* NULL: not started yet */
        struct vrrp_router *opening;          /* becomes `router` */
        const struct table_address *assigned; /* points into the table; NULL: unassigned */
        struct proxy_probe probe;             /* only with externalTrafficPolicy: Local */
        enum placement_health health;
        bool active;
        uint64_t outranked_us; /* since when a peer that is just as healthy has a higher priority; 0: none */
};

/* The sysctl that keeps this master from forwarding each address family, or "". */
struct forwarding_off {
        char ipv4[HOST_FORWARDING_KEY], ipv6[HOST_FORWARDING_KEY];
};

struct agent_services {
        struct agent *agent;
        struct agent_transport *transport; /* NULL: the first VIP group has not started yet */
        struct service_group groups[POOL_MAX];
        size_t n;
        struct service_table table;
        bool has_table, standby, maintenance;
        bool unlisted;             /* a member list without this master is being stored */
        bool filtered, installing; /* the packet filter (agent/failover/services/filter.h) */
        uint64_t install_us;       /* the earliest time for another attempt */
        struct balance_kernel *nft;
        char problem[AGENT_PROBLEM];  /* why this master cannot hold the addresses, or "" */
        char obstacle[AGENT_PROBLEM]; /* the same for the first running router that has a problem */
        struct http *http;
        struct proxy_probe proxy;
        struct proxy_sync proxy_sync; /* of kube-proxy's last answer; unknown while it is unhealthy */
        uint64_t proxy_changed_us;    /* when that value last changed or was unknown */
        bool had_kube_proxy;          /* a table has reported it since the agent started */
        bool health_port_served;      /* a program has answered there, and is expected to answer again */
        struct forwarding_off forwarding_off;
        bool reading_forwarding;
        sd_event_source *timer;
};

/* services.c: the routers */
int agent_services_init(struct agent *a);
/* The steps that start the routers as soon as the first VIP group runs (bringup.h). The second one returns
 * true if they must be repeated. */
void agent_services_create(struct agent *a);
bool agent_services_start(struct agent *a);
/* Pass on a new member list: while it is being stored, and when it has been. */
void agent_services_storing(struct agent *a, const struct agent_transport *t, const struct vrrp_list *list);
void agent_services_list(struct agent *a, const struct agent_transport *t);
/* Make the addresses avoid this master: at the operator's request, or for a step that may stop the machine.
 */
void agent_services_standby(struct agent *a, bool on);
void agent_services_maintenance(struct agent *a, bool on);
void agent_services_stop(struct agent *a);
void agent_services_done(struct agent *a); /* after the worker has stopped */
/* Updates the health status of each address, and hands over those that have a better owner. */
void services_place(struct agent_services *s);

/* services_inputs.c: what the placement depends on */
int services_inputs_init(struct agent_services *s);
/* Installs the packet filter if necessary, and starts the probes. Call it once the node IP is known. */
void services_inputs_start(struct agent_services *s);
/* Makes the probes and services_place() run within that time, from the event loop. */
void services_tick_within(struct agent_services *s, uint64_t us);
void agent_services_reload(struct agent *a); /* reads the table in the worker */
void services_inputs_done(struct agent_services *s);

#endif
