#include "agent/failover/daemon/links.h"
#include "agent/base/config/follow.h"
#include "agent/failover/daemon/services.h"

enum {
        SEARCH_US = 200000,  /* while a node IP is missing; the routers watch only their own interfaces */
        REVIEW_US = 1000000, /* otherwise, because sysctls, routes and ports change without an event */
        ACCURACY_US = 50000,
};

/* ---- following the node IP ---- */

static bool relocate(struct agent_group *g, const struct vrrp_attachment *at) {
        char before[IF_NAMESIZE], text[HISTORY_REASON];

        snprintf(before, sizeof before, "%s", g->vip->interface ? g->vip->interface : "");
        if (!config_follow_node_ip(g->agent->config, g->vip, at))
                return false;
        snprintf(text, sizeof text, "the VIP %s follows the node IP from %s to %s", agent_group_name(g).v,
                 before, g->vip->interface);
        if (*before)
                agent_note(g->agent, LOG_NOTICE, "notice", text);
        return true;
}

static void move_transports(struct agent *a) {
        for (size_t i = 0; i < a->n_transports; i++) {
                struct agent_transport *t = a->transports[i];

                if (!t->sealed || !vrrp_sealed_set_interface(t->sealed, t->vip->interface))
                        continue;
                agent_transport_connect(t);
                agent_recheck(a); /* retries the sockets that failed */
        }
}

void agent_links_locate(struct agent_group *g) {
        struct vrrp_attachment at = config_attachment(g->agent->config, g->vip);

        if (relocate(g, &at))
                move_transports(g->agent);
}

/* Returns true if the group's interface has a node IP, which it remembers for a later search. */
static bool is_attached(struct agent_group *g, struct vrrp_attachment *ret) {
        struct vrrp_ip ip;

        *ret = config_attachment(g->agent->config, g->vip);
        if (!vrrp_ip_none(&g->node_ip))
                ret->node_ip = g->node_ip;
        ip = vrrp_attachment_address(ret, vrrp_router_interface(g->router));
        if (vrrp_ip_none(&ip))
                return false;
        g->node_ip = ip;
        return true;
}

static bool has_same_node_ip(const struct agent_group *a, const struct agent_group *b) {
        return !strcmp(a->vip->interface, b->vip->interface) && vrrp_ip_equal(&a->node_ip, &b->node_ip);
}

/* Updates the interfaces in the configuration. Returns true if a group had to search for its node IP. */
static bool relocate_all(struct agent *a) {
        const struct agent_group *not_found = NULL;
        bool searched = false;

        for (struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++) {
                struct vrrp_attachment at;

                if (!g->router || is_attached(g, &at))
                        continue;
                searched = true;
                if (not_found && has_same_node_ip(g, not_found))
                        continue; /* hundreds of searches would delay the routers on other interfaces */
                if (!relocate(g, &at))
                        not_found = g;
        }
        return searched;
}

static void move_routers(struct agent *a) {
        for (struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++)
                if (g->router)
                        vrrp_router_set_interface(g->router, g->vip->interface);
        for (size_t i = 0; a->services && i < a->services->n; i++)
                if (a->services->groups[i].router)
                        vrrp_router_set_interface(a->services->groups[i].router, a->groups[0].vip->interface);
}

/* ---- the check ---- */

static bool is_blocked(struct agent_group *g) {
        if (g->router)
                return vrrp_router_obstacle(g->router, g->problem, sizeof g->problem);
        /* During a takeover, the router starts only after the node has become healthy. */
        return !(g->agent->keep && g->link_up);
}

/* The health status applies to all groups, so an additional group alone does not fail the check. If its
 * network were down on all masters, they would all have failed, and the API server's VIP would no longer
 * leave a master whose API server has crashed. */
bool agent_links_check(struct agent *a, char detail[HEALTH_REASON]) {
        const struct agent_group *first = NULL;
        bool any_works = false;

        for (struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++)
                if (!is_blocked(g))
                        any_works = true;
                else if (!first)
                        first = g;
        snprintf(detail, HEALTH_REASON, "%s", first ? first->problem : "link is up");
        if (!first)
                return true;
        return any_works && !(a->config->cluster && first->vip == config_vip(a->config));
}

/* ---- the timer ---- */

static int on_review(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;
        bool searched = relocate_all(a);

        (void)usec;
        sd_event_source_set_time(s, agent_now_us(a) + (searched ? SEARCH_US : REVIEW_US));
        move_transports(a); /* first, so that an owner's resignation reaches the peers */
        move_routers(a);
        agent_health_link(a);
        return 0;
}

void agent_links_changed(struct agent *a) {
        if (a->links_timer)
                sd_event_source_set_time(a->links_timer, 0);
}

int agent_links_init(struct agent *a) {
        int r;

        if (a->n_groups == 0)
                return 0;
        r = sd_event_add_time(a->loop, &a->links_timer, CLOCK_MONOTONIC, UINT64_MAX, ACCURACY_US, on_review,
                              a);
        return r < 0 ? r : sd_event_source_set_enabled(a->links_timer, SD_EVENT_ON);
}

void agent_links_done(struct agent *a) {
        a->links_timer = sd_event_source_disable_unref(a->links_timer);
}
