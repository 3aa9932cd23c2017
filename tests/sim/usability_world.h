/* Members on virtual time, with the agent's own lease, local checks, health exchange, clients' view and
 * decision. The model supplies the network and the servers (usability_servers.h). A seed gives the same
 * history each time. A copy of the world can be restored to the same address. */
#ifndef TESTS_SIM_USABILITY_WORLD_H
#define TESTS_SIM_USABILITY_WORLD_H

#include "agent/failover/decision/roles.h"
#include "agent/failover/health/usability_probes.h"
#include "tests/sim/usability_roles.h"
#include "tests/sim/usability_servers.h"
#include "vrrp/protocol/lease.h"
#include <stdio.h>

#define US_SEC(n) ((uint64_t)(n) * 1000000)
enum { US_MEMBERS = 5, US_NONE = US_MEMBERS, US_MESSAGES = 512, US_FLIGHTS = 8 };

struct us_member {
        struct us_world *world;
        size_t index;          /* its ID is index + 1 */
        bool without_reads;    /* it does not read the Lease */
        bool old;              /* its release neither probes nor applies the rule */
        uint32_t own_check_us; /* the duration of its apiServer check */
        uint64_t next_round_us;
        bool has_vip, listens;
        enum rank traced_rank;
        uint64_t next_check_us[HEALTH_CHECKS];
        struct us_flight { /* a local check, in the order of their starts */
                enum health_check check;
                struct health_result result;
        } flights[US_FLIGHTS];
        size_t n_flights;
        struct vrrp_lease lease;
        struct health health;
        struct health_node node;
        struct takeover takeover;
        struct usability_probes probes;
        struct etcd_disk disk;
        struct roles roles;
        struct reads reads;
        uint64_t reads_us[READS_PENDING], next_read_us; /* the starts of the pending reads; 0: none */
        size_t n_reads;
        struct {
                uint64_t done_us;
                enum takeover_answer answer;
        } requests[USABILITY_TARGETS];
        uint8_t sent[TAKEOVER_MESSAGE_MAX];
        size_t sent_size;
};
struct us_message {
        size_t from, to, size; /* size 0: a lease message */
        struct vrrp_lease_msg lease;
        uint8_t body[EXCHANGE_MAX];
};
struct us_world {
        size_t n;
        bool witness; /* the last member */
        enum vrrp_preempt preempt;
        FILE *trace; /* may be NULL */
        /* The faults, by [observer][master]. An answer of NONE means that the server is ready. */
        enum takeover_answer by_node_ip[US_MEMBERS][US_MEMBERS], by_vip[US_MEMBERS][US_MEMBERS];
        bool cut[US_MEMBERS][US_MEMBERS]; /* no datagram gets from the first to the second */
        struct us_server servers[US_MEMBERS];
        struct us_roles roles[US_MEMBERS];
        bool keeps_endpoints; /* nodeFailover is `report` or `disabled`, which are the same for the agent */
        size_t leader;        /* of etcd */
        uint64_t etcd_elects_until_us;

        uint64_t now_us, random;
        struct us_member m[US_MEMBERS];
        struct us_message queue[US_MESSAGES];
        size_t first, queued;

        size_t holder; /* the last one; US_NONE at first */
        unsigned moves;
        uint64_t moved_us;
        bool two_holders;
};

/* Starts the members. Set the first four fields, and zero the rest. */
void us_start(struct us_world *w, uint64_t *random);
void us_run(struct us_world *w, uint64_t duration_us);
void us_set_fault(struct us_world *w, size_t i, enum us_fault fault, bool on);
/* Turns the fast rules off on all members, also after their restarts. */
void us_stop_reads(struct us_world *w);

#endif
