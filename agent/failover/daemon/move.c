/* POST /v1/vip/move, which moves the VIP to another node. The owner releases the VIP and names its
 * successor. Any other agent forwards the request to the owner, so the command works on every member. */
#include "agent/failover/daemon/priv.h"
#include "vrrp/link/clock.h"

/* With the sealed transport, the owner receives a message from every member in each interval. */
constexpr uint64_t REACHABLE_INTERVALS = 5;
enum { MOVE_WAIT_US = 1500000 };

/* ---- eligible successors ---- */

static bool is_reachable(const struct vrrp_router_status *s, const struct vrrp_peer *p) {
        return p->last_us && vrrp_now_us() < p->last_us + REACHABLE_INTERVALS * s->interval_us;
}

/* Returns why a member cannot hold the VIP, or "" if it can. Uses the ranks, or without the
 * member's health report, the group's information about it. */
static const char *why_ineligible(const struct agent_group *g, const struct vrrp_router_status *s,
                                  const struct vrrp_peer *p) {
        const struct agent *a = g->agent;
        const struct vrrp_list_member *m = g->transport ? vrrp_list_find(&g->transport->list, p->id) : NULL;
        const struct exchange_peer *x = a->exchange ? exchange_find(&a->node.exchange, p->id) : NULL;
        enum vrrp_class class = x ? x->report.class : p->class;

        if (m && m->witness)
                return "is a witness";
        if (!is_reachable(s, p) || (x && !exchange_fresh(x, agent_health_now().us)))
                return "is unreachable";
        if (x && x->report.standby)
                return "is in standby";
        if (x && decision_target(&a->node.standing.facts, p->id, false))
                return "";
        if (class == VRRP_FAILED)
                return "has the health status \"failed\"";
        return x || class > a->health.published ? "is less healthy than the current holder" : "";
}

bool agent_other_is_fit(const struct agent_group *g) {
        struct vrrp_router_status s;

        vrrp_router_status(g->router, &s);
        for (size_t i = 0; i < s.n_peers; i++)
                if (!*why_ineligible(g, &s, &s.peers[i]))
                        return true;
        return false;
}

/* ---- this node is the owner ---- */

static const struct vrrp_list_member *member_by_name(const struct agent_transport *t, const char *name) {
        for (size_t i = 0; i < t->list.n; i++)
                if (!strncmp(t->list.v[i].name, name, VRRP_LIST_NAME - 1))
                        return &t->list.v[i];
        return NULL;
}

static void refuse_unknown_member(const struct agent_transport *t, const char *name,
                                  struct control_page *ret) {
        char members[320];

        agent_members_text(&t->list, members, sizeof members);
        control_refuse(ret, 404, "member \"%.80s\" does not exist; %s", name, members);
}

static bool find_target(const struct agent_group *g, const struct agent_request *req, uint64_t *ret_id,
                        struct control_page *ret) {
        const struct vrrp_list_member *m;

        *ret_id = 0;
        if (!req->to)
                return true;
        if (!g->transport) {
                control_refuse(ret, 400,
                               "cannot move the VIP to %s: with transport ip, the node with the highest "
                               "priority takes over. Omit the node name",
                               req->to);
                return false;
        }
        if (!(m = member_by_name(g->transport, req->to)))
                refuse_unknown_member(g->transport, req->to, ret);
        else if (m->witness)
                control_refuse(ret, 400, "\"%s\" is a witness and cannot hold the VIP", req->to);
        else
                *ret_id = m->id;
        return *ret_id != 0;
}

/* Returns why the member cannot take over, or "" if it can. ID 0 means any member. */
static const char *target_problem(const struct agent_group *g, uint64_t id) {
        struct vrrp_router_status s;

        if (!id)
                return agent_other_is_fit(g) || !g->transport ? "" : "no other member can take over the VIP";
        vrrp_router_status(g->router, &s);
        for (size_t i = 0; i < s.n_peers; i++)
                if (s.peers[i].id == id)
                        return why_ineligible(g, &s, &s.peers[i]);
        return "is unreachable";
}

static void hand_over(struct agent_group *g, const struct agent_request *req, uint64_t id,
                      struct control_page *ret) {
        const char *problem = target_problem(g, id);
        const struct candidate *best = decision_target(&g->agent->node.standing.facts, 0, false);
        int r;

        if (g->transport && id == g->transport->self) {
                control_refuse(ret, 409, "this node already holds the VIP");
                return;
        }
        if (*problem && !req->force) {
                control_refuse(ret, 409, "%s%s%s. Use --force to move the VIP anyway", req->to ? req->to : "",
                               req->to ? " " : "", problem);
                return;
        }
        if (!id && best && g->transport && !*target_problem(g, best->id))
                id = best->id;
        r = vrrp_router_give_up(g->router, id, "moved by the operator");
        if (r < 0)
                control_refuse(ret, 409, "failed to release the VIP: %s", strerror(-r));
        else
                agent_answer(ret, json_pack("{s:s, s:s, s:s}", "address", agent_group_name(g).v, "from",
                                            g->agent->config->node_name, "to", req->to ? req->to : ""));
}

static const char *owner_name(const struct agent_group *g, const struct vrrp_router_status *s) {
        const struct vrrp_list_member *m =
                g->transport ? vrrp_list_find(&g->transport->list, s->active_id) : NULL;

        for (size_t i = 0; !m && i < g->vip->n_members; i++)
                if (vrrp_ip_equal(&g->vip->members[i].address, &s->active))
                        return g->vip->members[i].name;
        return m ? m->name : "";
}

/* ---- another node is the owner ---- */

static void ask_owner(struct agent_group *g, const struct agent_request *req,
                      const struct vrrp_router_status *s, uint64_t id, struct control_ticket *ticket,
                      struct control_page *ret) {
        struct agent *a = g->agent;
        struct agent_move *m = &a->moves[a->n_moves];
        enum exchange_moved unused;
        uint64_t nonce = 0;

        if (a->n_moves == AGENT_WAITING || !(nonce = health_node_move(&a->node, g->vip->vrid, id, req->force,
                                                                      agent_health_now(), &unused))) {
                control_refuse(ret, 503, "cannot forward the request to the VIP holder right now");
                return;
        }
        *m = (struct agent_move){
                .ticket = ticket, .group = g, .nonce = nonce, .until_us = agent_now_us(a) + MOVE_WAIT_US
        };
        snprintf(m->from, sizeof m->from, "%s", owner_name(g, s));
        snprintf(m->to, sizeof m->to, "%.*s", VRRP_LIST_NAME - 1, req->to ? req->to : "");
        sd_event_source_set_time(a->move_timer, a->moves[0].until_us); /* the first entry is the oldest */
        sd_event_source_set_enabled(a->move_timer, SD_EVENT_ONESHOT);
        a->n_moves++;
        ret->status = CONTROL_LATER;
}

static void fill_answer(const struct agent_move *m, enum exchange_moved result, struct control_page *page) {
        const struct vrrp_ip_text name = agent_group_name(m->group);
        const char *address = name.v;

        if (result == EXCHANGE_MOVED_DONE)
                agent_answer(page,
                             json_pack("{s:s, s:s, s:s}", "address", address, "from", m->from, "to", m->to));
        else if (result == EXCHANGE_MOVED_UNFIT)
                control_refuse(
                        page, 409,
                        "%s refused to hand over VIP %s: %s is unreachable from the holder, in standby "
                        "or less healthy. Use --force to move the VIP anyway",
                        m->from, address, *m->to ? m->to : "every other member");
        else
                control_refuse(page, 409, "%s holds VIP %s but did not respond", m->from, address);
}

static void finish(struct agent *a, size_t i, enum exchange_moved result) {
        struct agent_move m = a->moves[i];
        struct control_page page = { 0 };

        memmove(&a->moves[i], &a->moves[i + 1], (--a->n_moves - i) * sizeof a->moves[0]);
        fill_answer(&m, result, &page);
        control_answer(m.ticket, &page);
}

/* The request went to all peers, so NOT_ACTIVE from one of them says nothing about the others. */
void agent_moved(void *userdata, uint64_t nonce, enum exchange_moved result) {
        struct agent *a = userdata;

        for (size_t i = 0; i < a->n_moves && result != EXCHANGE_MOVED_NOT_ACTIVE; i++)
                if (a->moves[i].nonce == nonce) {
                        finish(a, i, result);
                        return;
                }
}

static int on_move_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;

        while (a->n_moves && a->moves[0].until_us <= usec)
                finish(a, 0, EXCHANGE_MOVED_NOT_ACTIVE);
        if (a->n_moves) {
                sd_event_source_set_time(s, a->moves[0].until_us);
                sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        }
        return 0;
}

int agent_move_init(struct agent *a) {
        int r = sd_event_add_time(a->loop, &a->move_timer, CLOCK_MONOTONIC, UINT64_MAX, AGENT_ACCURACY_US,
                                  on_move_timer, a);

        return r < 0 ? r : sd_event_source_set_enabled(a->move_timer, SD_EVENT_OFF);
}

void agent_move_done(struct agent *a) {
        sd_event_source_disable_unref(a->move_timer);
}

/* ---- the request ---- */

static void move(struct agent_group *g, const struct agent_request *req, struct control_ticket *ticket,
                 struct control_page *ret) {
        struct vrrp_router_status s;
        uint64_t id;

        if (!g->router) {
                control_refuse(ret, 409, "the virtual router for VIP %s is not running on this node yet: %s",
                               agent_group_name(g).v, g->problem);
                return;
        }
        if (!find_target(g, req, &id, ret))
                return;
        vrrp_router_status(g->router, &s);
        if (s.state == VRRP_ACTIVE)
                hand_over(g, req, id, ret);
        else if (vrrp_ip_none(&s.active))
                control_refuse(ret, 409, "no node is known to hold VIP %s", agent_group_name(g).v);
        else if (id && id == s.active_id)
                control_refuse(ret, 409, "%s already holds VIP %s", req->to, agent_group_name(g).v);
        else if (g->transport && g->agent->exchange)
                ask_owner(g, req, &s, id, ticket, ret);
        else
                control_refuse(ret, 409, "VIP %s is held by %s (%s). Run the command on that node",
                               agent_group_name(g).v, owner_name(g, &s), vrrp_ip_text(&s.active).v);
}

void agent_control_move(void *userdata, const struct control_request *q, struct control_page *ret) {
        CLEANUP(json_decrefp) json_t *doc = NULL;
        struct agent_group *g;
        struct agent_request req;

        if (agent_request_parse(q, &doc, &req, ret) && (g = agent_request_group(userdata, &req, ret)))
                move(g, &req, q->ticket, ret);
}
