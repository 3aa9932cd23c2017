/* The whole control plane as the agent's report shows it, in the form that the verdict needs
 * (agent/failover/status/verdict.h). `triarch status` knows more, because it also asks etcd. Pure. */
#ifndef AGENT_STATUS_REPORT_CLUSTER_H
#define AGENT_STATUS_REPORT_CLUSTER_H

#include "agent/failover/status/report.h"
#include "agent/failover/status/verdict.h"

struct report_cluster { /* borrows from the report, and must not be moved */
        struct status_cluster status;
        struct report_member members[VRRP_LIST_MEMBERS]; /* in the order of status.masters: by name */
        struct vrrp_ip_text unowned_vip;
};
void report_cluster(const struct report *r, struct report_cluster *ret);

/* Fills m->checks from this node's health. */
void report_own_checks(const struct health *h, struct report_member *m);
/* These judge a member's information, which may be NULL. */
bool report_certificate_expires_soon(const struct report *r, const struct member_info *info);
bool report_snapshot_is_overdue(const struct report *r, const struct member_info *info);

static inline int64_t report_wall_ms(const struct report *r) {
        return (int64_t)r->wall.tv_sec * 1000 + r->wall.tv_nsec / 1000000;
}

#endif
