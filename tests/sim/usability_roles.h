/* The model of etcd's disks and leadership, of the `kubernetes` Service, and of the service that carries out
 * the orders of agent/failover/decision/roles.h. */
#ifndef TESTS_SIM_USABILITY_ROLES_H
#define TESTS_SIM_USABILITY_ROLES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct us_roles { /* of one member */
        /* The test sets these. */
        uint64_t fsync_us, leader_fsync_us; /* the second is added while it leads */
        bool busy, service_stopped, refuses_leadership, balancer_exited;
        bool reaches_only_leader; /* on the peer port */

        uint64_t sum_us, count, fsync_began_us, fsync_ends_us;
        uint64_t renewed_us; /* its master lease */
        bool in_service, has_pods;
        unsigned attempts, transfers, withdrawals, aborts; /* of its own roles */
};

struct us_world;
uint64_t us_fsync_us(const struct us_world *w, size_t i);
/* Reads the member's metrics if that is due after a check that took `check_us`. */
void us_read_metrics(struct us_world *w, size_t i, uint64_t check_us);
/* Call this every 100 ms. */
void us_run_roles(struct us_world *w);

#endif
