#include "agent/failover/daemon/links.h"
#include "agent/base/config/follow.h"
#include "agent/failover/daemon/services.h"
#include <errno.h>

enum { SEARCH_US = 200000 }; /* while a node IP is missing; the routers watch only their own interfaces */

/* A search for the node IPs of some groups, which runs in the kernel queue. */
struct search {
        struct vrrp_job job;
        struct agent *agent;
        struct query {
                struct agent_group *group; /* not for the thread */
                struct vrrp_attachment at;
                char current[IF_NAMESIZE], found[IF_NAMESIZE]; /* "": none */
        } *v;
        size_t n;
};

struct agent_links {
        sd_event_source *timer;
        struct search waiting, running; /* for the groups without and with a router */
        bool changed;                   /* during the latter */
};

/* ---- following the node IP ---- */

static bool is_same_query(const struct query *a, const struct query *b) {
        return !strcmp(a->current, b->current) && !vrrp_ip_none(&a->at.node_ip) &&
               vrrp_ip_equal(&a->at.node_ip, &b->at.node_ip);
}

static void search(void *arg) {
        const struct query *not_found = NULL;
        struct search *s = arg;

        for (struct query *q = s->v; q < s->v + s->n; q++) {
                if (not_found && is_same_query(q, not_found))
                        continue; /* hundreds of searches would delay the routers on other interfaces */
                if (vrrp_locate(&q->at, *q->current ? q->current : NULL, q->found))
                        continue;
                *q->found = '\0';
                not_found = q;
        }
}

static void add_query(struct search *s, struct agent_group *g, struct vrrp_attachment at) {
        struct query *q = &s->v[s->n++];

        *q = (struct query){ .group = g, .at = at };
        config_interface_name(g->vip, q->current);
}

static void relocate(const struct query *q) {
        struct agent_group *g = q->group;
        char before[IF_NAMESIZE], text[HISTORY_REASON];

        snprintf(before, sizeof before, "%s", g->vip->interface ? g->vip->interface : "");
        if (!*q->found || !strcmp(before, q->found)) /* the group of the other address family has moved it */
                return;
        if (!config_move_group(g->agent->config, g->vip, q->found))
                return;
        snprintf(text, sizeof text, "the VIP %s follows the node IP from %s to %s", agent_group_name(g).v,
                 before, g->vip->interface);
        if (*before)
                agent_note(g->agent, LOG_NOTICE, "notice", text);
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

/* Updates the interfaces in the configuration, and moves the transports. */
static void located(void *arg) {
        struct search *s = arg;

        for (size_t i = 0; i < s->n; i++)
                relocate(&s->v[i]);
        move_transports(s->agent);
}

void agent_links_locate(struct agent *a) {
        struct search *s = &a->links->waiting;

        s->n = 0;
        for (struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++)
                if (!g->router)
                        add_query(s, g, config_attachment(a->config, g->vip));
        vrrp_queue_submit(vrrp_host_queue(a->host), &s->job);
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

/* Begins a search for the node IPs that running groups have lost. Returns false if there are none. */
static bool search_lost_node_ips(struct agent *a) {
        struct search *s = &a->links->running;
        struct vrrp_attachment at;

        s->n = 0;
        for (struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++)
                if (g->router && !is_attached(g, &at))
                        add_query(s, g, at);
        if (s->n > 0)
                vrrp_queue_submit(vrrp_host_queue(a->host), &s->job);
        return s->n > 0;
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

static void end_review(struct agent *a, uint64_t pause_us) {
        sd_event_source_set_time(a->links->timer, a->links->changed ? 0 : agent_now_us(a) + pause_us);
        move_transports(a); /* first, so that an owner's resignation reaches the peers */
        move_routers(a);
        agent_health_link(a);
}

static void searched(void *arg) {
        struct search *s = arg;

        located(s);
        end_review(s->agent, SEARCH_US);
}

static int on_review(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;

        (void)usec;
        a->links->changed = false;
        sd_event_source_set_time(s, UINT64_MAX);
        if (!search_lost_node_ips(a))
                end_review(a, AGENT_ROUTINE_US); /* sysctls, routes and ports change without an event */
        return 0;
}

void agent_links_changed(struct agent *a) {
        if (a->links && a->links->running.job.busy)
                a->links->changed = true;
        else if (a->links)
                sd_event_source_set_time(a->links->timer, 0);
}

static int search_init(struct search *s, struct agent *a, void (*done)(void *)) {
        *s = (struct search){ .job = { .work = search, .done = done, .arg = s }, .agent = a };
        s->v = calloc(a->n_groups, sizeof *s->v);
        return s->v ? 0 : -ENOMEM;
}

int agent_links_init(struct agent *a) {
        struct agent_links *l;
        int r;

        if (a->n_groups == 0)
                return 0;
        if (!(l = a->links = calloc(1, sizeof *l)))
                return -ENOMEM;
        if ((r = search_init(&l->waiting, a, located)) < 0 ||
            (r = search_init(&l->running, a, searched)) < 0 ||
            (r = sd_event_add_time(a->loop, &l->timer, CLOCK_MONOTONIC, UINT64_MAX, AGENT_ACCURACY_US,
                                   on_review, a)) < 0)
                return r;
        return sd_event_source_set_enabled(l->timer, SD_EVENT_ON);
}

void agent_links_done(struct agent *a) {
        struct agent_links *l = TAKE_PTR(a->links);

        if (!l)
                return;
        sd_event_source_disable_unref(l->timer);
        free(l->waiting.v);
        free(l->running.v);
        free(l);
}
