/* The plan for `triarch drill`, which moves the VIP to each master and back while this machine sends API
 * requests through it. Planning is a pure function of the agent's status report and etcd's members. */
#ifndef AGENT_ADOPT_DRILL_H
#define AGENT_ADOPT_DRILL_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"
#include <jansson.h>

struct drill_plan {
        char address[46];
        unsigned vrid;
        char owner[256];                  /* the VIP owner before the drill */
        char to[CONFIG_MAX_MEMBERS][256]; /* in order; the last is the original owner */
        size_t n;
        bool transient; /* the drill is blocked, but only by problems that often clear within seconds */
};
enum { DRILL_FRESH_MS = 1000 }; /* by default, members report ten times within this period */

/* Plans a drill from the report of status/report.h, for the group with this virtualRouterID (0: the only
 * group). If `etcd` is NULL, etcd is not checked. Returns -EPERM with *e (EXIT_PREFLIGHT), which lists
 * every health problem that blocks the drill, or -EINVAL (EXIT_INPUT) if there is no such group. */
[[nodiscard]] int drill_plan(const json_t *report, const struct etcd_members *etcd, unsigned vrid,
                             struct drill_plan *ret, struct error *e);

#endif
