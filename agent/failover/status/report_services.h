/* The Service addresses in the agent's status report (report.h), and their JSON and metrics. */
#ifndef AGENT_STATUS_REPORT_SERVICES_H
#define AGENT_STATUS_REPORT_SERVICES_H

#include "agent/failover/services/placement.h"
#include "agent/failover/services/table.h"
#include <jansson.h>
#include <stdio.h>

struct report_service_address {
        struct vrrp_ip ip;
        const char *service; /* "NAMESPACE/NAME"; "": unassigned or unknown */
        const char *policy;  /* "Cluster" or "Local"; "" without a Service */
        const char *owner;   /* a master's name; "": none */
        enum placement_reason reason;
        bool active;                  /* this master holds it */
        enum placement_health health; /* of this master */
};
struct report_services { /* all pointers are borrowed */
        struct report_service_address v[POOL_MAX];
        size_t n;
        const struct service_table *table; /* NULL: this node does not know the Services */
        const char *problem;               /* why this master cannot hold the addresses, or "" */
};

/* Returns a phrase for the verdict if an assigned address is unavailable, or if this master can hold none. */
const char *report_services_warning(const struct report_services *s);
/* `s` is NULL without a pool. There is then no warning and no metric, and the JSON is null. */
json_t *report_services_json(const struct report_services *s);
void report_services_metrics(FILE *f, const struct report_services *s);

#endif
