/* The agent's report as a typed value; docs/reference/json.md explains the fields. The agent may be an older
 * or a newer release, so a field that is missing or has another type reads as "", 0 or false, and the agent's
 * words for states stay strings. No string is NULL. Pure. */
#ifndef AGENT_CLI_STATUS_REPORT_H
#define AGENT_CLI_STATUS_REPORT_H

#include "agent/base/clients/clock_compare.h"
#include "agent/base/clients/etcd_space.h"
#include "agent/failover/health/conflict.h"
#include "agent/failover/health/fault.h"
#include "agent/failover/health/takeover.h"
#include "agent/failover/nodes/state.h"
#include "agent/failover/status/subjects.h"

#define STATUS_LIST(type)                                                                                    \
        struct {                                                                                             \
                typeof(type) *v;                                                                             \
                size_t n;                                                                                    \
        }

enum status_flag { STATUS_FLAG_ABSENT, STATUS_FLAG_UNKNOWN, STATUS_FLAG_NO, STATUS_FLAG_YES };

struct status_health_check {
        const char *name, *class, *reason, *last, *last_detail;
        bool last_ok;
};
struct status_node_health {
        const char *class, *reason;
        enum health_fault fault;
        STATUS_LIST(struct status_health_check) checks;
};

struct status_router {
        const char *address, *interface, *owner, *owner_name, *promised_to, *problem, *obstacle;
        const char *state; /* the phase of the lease, if there is one */
        STATUS_LIST(const char *) addresses;
        long long id, state_ms, priority, priority_configured;
        long long majority, members, generation, lease_ms;
        bool active, majority_election, standby, link_down;
};
struct status_decision { /* the texts are "" if the agent does not report them */
        const char *rank, *cause, *message;
        long long wait_ms, penalty_ms;
        bool has_penalty;
};
struct status_member {
        const char *name, *address, *role, *version;
        struct status_node_health health;
        long long priority, key_id, generation, age_ms;
        struct status_decision decision;
        double clock_offset_s;
        bool has_age, has_clock_offset;
        bool self, session, witness, standby, maintenance;
        struct components components;
        enum node_registration registration;
};
struct status_peer {
        const char *name, *address, *class;
        long long priority, age_ms;
};
struct status_rejections {
        long long count, age_ms; /* since the agent started; since the last one */
};
struct status_transport {
        const char *interface, *key_file, *keys_problem;
        struct status_rejections unknown_sender, unauthenticated;
        long long generation_age_ms; /* since the member list changed; -1: unknown */
};

struct status_space {
        const char *name;
        struct etcd_space usage;
        bool data_near_quota, file_near_quota;
};
struct status_event {
        const char *time, *what, *from, *to, *reason;
};

struct status_service_address {
        const char *address, *service, *policy, *owner, *message, *class_reason;
        bool degraded_here; /* class_reason then explains the message */
        STATUS_LIST(const char *) shared_with;
};
struct status_refusal {
        const char *service, *message;
};
struct status_services {
        bool configured, known;
        const char *problem, *warning;
        STATUS_LIST(struct status_service_address) addresses;
        STATUS_LIST(struct status_refusal) refusals;
        long long refused; /* may exceed refusals.n */
};

struct status_report {
        const char *node, *version, *advertise_address;
        long long uptime_ms;
        long long unchecked_since_s; /* positive if the watcher is stopped */
        bool kubernetes;             /* false: the agent only manages VIPs */
        struct status_node_health health;
        struct components components;
        bool clock_faulty;
        const char *clock_times;
        struct clock_findings clocks;

        const char *vip_self; /* this node's address in the first VIP group */
        bool vip_standby;
        STATUS_LIST(struct status_router) routers;
        STATUS_LIST(struct status_member) members; /* once for each interface; none with plain VRRP */
        STATUS_LIST(struct status_peer) peers;
        STATUS_LIST(struct status_transport) transports;
        struct conflicts conflicts;
        struct takeover_problems takeover;
        long long reset_pause_ms;

        struct {
                bool present, is_learner;
                enum status_flag has_leader, is_leader;
        } etcd;
        bool has_space;
        STATUS_LIST(struct status_space) space;

        struct {
                bool spreads;
                const char *problem;
                STATUS_LIST(const char *) targets;
        } balance;
        struct status_services services;
        bool has_nodes, nodes_unknown;
        struct loss_state nodes;
        STATUS_LIST(struct status_event) history;
        struct facts facts; /* of the agent's subjects */

        /* Private: the owners of the strings and of the lists. */
        json_t *source;
        STATUS_LIST(void *) lists;
        bool out_of_memory;
};

enum status_strings {
        STATUS_VERBATIM,
        STATUS_SANITIZED, /* for text output: names and reasons come from other machines */
};
/* Reads what agent_status() returned. Fails only for lack of memory. *ret needs status_report_done() in every
 * case. */
[[nodiscard]] int status_report_read(json_t *o, enum status_strings strings, struct status_report *ret,
                                     struct error *e);
void status_report_done(struct status_report *r);
/* Reads the result of etcd_space_json(), and borrows its name. */
struct status_space status_space_read(const json_t *o);

/* Returns how many of the members this agent can reach, itself included. */
size_t status_reachable(const struct status_report *r);
bool status_quorum_lost(const struct status_report *r);
/* Returns false if a request to this master's API server would probably run into its timeout. */
bool status_api_may_respond(const struct status_report *r);

#endif
