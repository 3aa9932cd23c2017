/* The rule by which the clients' view (takeover.h) changes this master's health status. The status then
 * decides the election, as for any other fault. Pure.
 *
 * 1. The holder is judged through the VIP, and a backup on its node IP.
 * 2. A master fails if the members cannot use it while another master, which could hold the VIP, answers them
 *    quickly. Both must last for 2.5 s on the holder (2 s after timeouts), and for 5 s on a backup. So a
 * shared fault changes nothing. The holder names that other master as its successor.
 * 3. If overload can cause the failure, and the master's own checks of the API server or etcd were slow or
 * bad too, the failure is left to those checks (evidence.h). If they stay healthy, it counts after 30 s.
 * 4. The master recovers when the members have used it for 3 s, whatever became of the other masters.
 * 5. A fault that affects only the VIP cannot be probed on a backup. A master that lost the VIP in this way
 *    therefore stays failed until the VIP has worked elsewhere for 60 s. That time doubles with each such
 * loss, until the VIP works on this master. If all masters share the fault, the VIP tries each of them once.
 */
#ifndef AGENT_HEALTH_USABILITY_H
#define AGENT_HEALTH_USABILITY_H

#include "agent/failover/health/node.h"
#include "agent/failover/health/takeover.h"

struct usability { /* starts zeroed. A time `since` is 0 while its condition does not hold */
        bool holds;
        uint64_t unusable_since_us, works_since_us;
        uint64_t list_gen, quick_since_us[VRRP_LIST_MEMBERS];
        bool lost_vip; /* rule 5 */
        unsigned vip_losses;
        uint64_t vip_works_since_us;
};

/* Applies the rule to `n`, through health_node_unusable(). Call it in each round and after each report, if
 * the apiServer check is enabled. */
void usability_step(struct usability *u, const struct takeover *t, struct health_node *n,
                    struct health_when when);

#endif
