/* The health exchange (health/exchange.h) on the sealed transport, and its effects on this node. With
 * several transports, the first one that runs carries the exchange, because all have the same machines as
 * members. */
#include "agent/base/common/monotonic.h"
#include "agent/failover/daemon/explanations.h"
#include "agent/failover/daemon/priv.h"
#include <errno.h>
#include <sys/random.h>

/* Does not use the loop's cached time, because probe start times are compared with requests that arrived
 * in the same iteration. A stall between the two clocks' readings would look like a step of the system clock.
 */
struct health_when agent_health_now(void) {
        enum { TRIES = 8, APART_US = 1000 };
        int64_t before_us, us = monotonic_us();
        struct timespec t;
        int tries = 0;

        do {
                before_us = us;
                clock_gettime(CLOCK_REALTIME, &t);
                us = monotonic_us();
        } while (us - before_us > APART_US && ++tries < TRIES);
        return (struct health_when){ .us = (uint64_t)us,
                                     .system_ns = (int64_t)t.tv_sec * 1000000000 + t.tv_nsec };
}

/* ---- messages to and from the peers ---- */

static void on_message(void *userdata, const struct vrrp_sealed_in *in) {
        struct agent *a = userdata;

        if (in->type != VRRP_SEAL_HEALTH)
                return;
        health_node_receive(&a->node, in->src, in->body, in->size, agent_health_now());
        agent_clients_receive(a, in->body, in->size);
        agent_overview_receive(a, in->src, in->body, in->size);
        agent_takeover_receive(a, in->src, in->body, in->size);
        agent_explanations_receive(a, in->src, in->body, in->size);
        agent_balance_changed(a);
        agent_health_arm(a);
}

static void on_verified(void *userdata, uint64_t id) {
        struct agent *a = userdata;

        health_node_verified(&a->node, id, agent_health_now());
        agent_health_arm(a);
}

void agent_exchange_send(void *userdata, uint64_t dst, const uint8_t *body, size_t size) {
        struct agent *a = userdata;

        (void)vrrp_sealed_send(a->exchange->sealed, dst, 0, VRRP_SEAL_HEALTH, body,
                               size); /* counts its errors */
}

/* Notes that another master waits for fresh measurements. The loop starts the probes later. Otherwise a
 * probe that fails immediately would report its result while the request is still being handled. */
void agent_exchange_probe(void *userdata, unsigned checks) {
        struct agent *a = userdata;

        a->asked |= checks;
}

int agent_exchange_give_up(void *userdata, uint32_t group, uint64_t succ, const char *reason) {
        struct agent *a = userdata;
        int r = -EPERM;

        for (size_t i = 0; i < a->n_groups; i++) {
                struct agent_group *g = &a->groups[i];
                bool known = g->transport && vrrp_list_find(&g->transport->list, succ);

                if (g->router && (group == 0 || group == g->vip->vrid) &&
                    vrrp_router_give_up(g->router, known ? succ : 0, reason) == 0)
                        r = 0;
        }
        return r;
}

/* ---- this node's report ---- */

static void fill_keys(const struct agent_keys *k, struct health_self *s) {
        s->sends = k->keys.v[k->keys.send].id;
        for (size_t i = 0; i < k->keys.n && i < VRRP_KEYS; i++)
                s->accepts[s->n_accepts++] = k->keys.v[i].id;
}

static void fill_groups(const struct agent *a, struct health_self *s) {
        for (size_t i = 0; i < a->n_groups; i++) {
                const struct agent_group *g = &a->groups[i];
                struct vrrp_router_status status;

                s->standby |= g->standby;
                if (!g->router)
                        continue;
                vrrp_router_status(g->router, &status);
                if (status.state == VRRP_ACTIVE)
                        s->owns[g->vip->vrid / 8] |= (uint8_t)(1U << g->vip->vrid % 8);
        }
}

static void update_self(struct agent *a) {
        const struct agent_transport *t = a->exchange;
        const struct vrrp_list_member *m = vrrp_list_find(&t->list, t->self);
        struct health_self s = { .priority = t->vip->priority,
                                 .gen = t->list.gen,
                                 .witness = a->config->witness || (m && m->witness),
                                 .space = etcd_probe_space(a->etcd),
                                 .maintenance = a->maintenance };

        fill_keys(t->keys, &s);
        fill_groups(a, &s);
        health_node_list(&a->node, &t->list);
        health_node_self(&a->node, &s, agent_health_now());
}

static void probe_now(struct agent *a, unsigned checks) {
        if (a->api_server && checks >> HEALTH_API_SERVER & 1)
                http_probe_now(a->api_server);
        if (a->kubelet && checks >> HEALTH_KUBELET & 1)
                http_probe_now(a->kubelet);
        if (a->etcd && checks >> HEALTH_ETCD & 1)
                etcd_probe_now(a->etcd);
        if (a->clock && checks >> HEALTH_CLOCK & 1)
                clock_probe_now(a->clock);
        if (checks >> HEALTH_LINK & 1)
                agent_health_link(a);
}

void agent_exchange_due(struct agent *a) {
        unsigned asked = a->asked;

        if (!a->exchange)
                return;
        a->asked = 0;
        a->role_changed = false;
        update_self(a);
        probe_now(a, asked);
}

/* Routers call this in the middle of a state change, so the work is deferred. */
void agent_exchange_changed(struct agent *a) {
        a->role_changed = a->exchange != NULL;
        agent_health_arm(a);
}

int agent_exchange_join(struct agent *a, struct agent_transport *t) {
        static const struct vrrp_sealed_ops ops = { .message = on_message, .peer_restarted = on_verified };
        struct health_when now = agent_health_now();
        uint64_t seed;
        int r;

        if (a->exchange)
                return 0;
        if (getrandom(&seed, sizeof seed, GRND_NONBLOCK) != sizeof seed)
                seed = now.us; /* early in boot; the sessions also reject old replies */
        if ((r = vrrp_sealed_subscribe(t->sealed, 0, &ops, a)) < 0)
                return r;
        a->exchange = t;
        health_node_join(&a->node, t->self, seed, now);
        update_self(a);
        agent_health_arm(a);
        return 0;
}
