#include "agent/failover/daemon/services.h"

static void fill_address(const struct service_group *g, struct report_service_address *ret) {
        struct vrrp_router_status status = { 0 };
        const struct vrrp_list_member *owner = NULL;

        if (g->router) {
                vrrp_router_status(g->router, &status);
                owner = vrrp_list_find(&g->services->transport->list, status.active_id);
        }
        *ret = (struct report_service_address){
                .ip = *g->ip,
                .service = g->assigned ? g->assigned->service : "",
                .policy = !g->assigned     ? ""
                          : g->probe.local ? "Local"
                                           : "Cluster",
                .owner = owner ? owner->name : "",
                .reason = placement_reason(&status, placement_class(g->health), g->probe.local),
                .active = g->active,
                .health = g->router ? g->health : PLACEMENT_NO_FILTER,
        };
}

const struct report_services *agent_services_report(const struct agent *a, struct report_services *ret) {
        const struct agent_services *s = a->services;

        if (!s)
                return NULL;
        *ret = (struct report_services){ .n = s->n,
                                         .table = s->has_table ? &s->table : NULL,
                                         .problem = *s->problem ? s->problem : s->obstacle };
        if (!*ret->problem && !s->has_table && !a->config->witness)
                ret->problem = "the allocator has not reported yet. See `journalctl -u triarch-services`";
        for (size_t i = 0; i < s->n; i++)
                fill_address(&s->groups[i], &ret->v[i]);
        return ret;
}
