/* The rounds of the takeover checks (health/takeover.h). Each one collects the probes of the previous round,
 * reports them to the other members, and starts new ones. */
#include "agent/base/common/ports.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/health/probe_takeover.h"
#include <errno.h>

enum { ACCURACY_US = 100000 };

struct agent_takeover {
        sd_event_source *timer;
        struct takeover state;
        struct port_probe ports[VRRP_LIST_MEMBERS][TAKEOVER_PORTS]; /* in the order of state.list */
        struct ready_probe ready;
};

/* Returns 0 if this node does not run that server. */
static uint16_t own_port(const struct config *c, size_t kind) {
        if (!c->cluster)
                return 0;
        if (kind == TAKEOVER_ETCD)
                return c->etcd_external.endpoints.n ? 0 : PORT_ETCD_MEMBERS;
        return c->witness ? 0 : c->bind_port;
}

static uint32_t vips_checksum(const struct config *c) {
        uint32_t sum = 0;

        for (const struct vip_config *v = c->vips.items; v < c->vips.items + c->vips.n; v++)
                for (size_t i = 0; v->transport == VIP_TRANSPORT_SEALED && i < v->n_addresses; i++)
                        sum += takeover_checksum(v->vrid, &v->addresses[i].ip);
        return sum;
}

static void cancel_probes(struct agent_takeover *t) {
        for (size_t i = 0; i < t->state.list.n; i++)
                for (size_t kind = 0; kind < TAKEOVER_PORTS; kind++)
                        port_probe_finish(&t->ports[i][kind]);
}

static void follow_list(struct agent_takeover *t, const struct agent_transport *transport) {
        if (t->state.list.gen == transport->list.gen)
                return;
        cancel_probes(t);
        memset(&t->state, 0, sizeof t->state);
        t->state.list = transport->list;
        t->state.election_port = transport->vip->port;
}

static void collect_self(const struct agent *a, size_t i, struct takeover_report *report) {
        struct agent_takeover *t = a->takeover;

        t->state.members[i].reachable = true;
        for (size_t kind = 0; kind < TAKEOVER_PORTS; kind++)
                if (port_probe_finish(&t->ports[i][kind]) == PORT_CONNECTED)
                        report->ports[kind] = own_port(a->config, kind);
        memcpy(report->not_ready, t->ready.fault, sizeof report->not_ready);
}

static void collect_peer(const struct agent *a, size_t i, struct takeover_report *report) {
        struct agent_takeover *t = a->takeover;
        struct takeover_blocked blocked = { .id = t->state.list.v[i].id };
        const struct exchange_peer *peer = exchange_find(&a->node.exchange, blocked.id);

        t->state.members[i].reachable = peer && exchange_fresh(peer, agent_health_now().us);
        if (!t->state.members[i].reachable)
                blocked.kinds = 1U << TAKEOVER_ELECTION;
        for (size_t kind = 0; kind < TAKEOVER_PORTS; kind++)
                if (port_probe_finish(&t->ports[i][kind]) == PORT_NO_CONNECTION)
                        blocked.kinds |= (uint8_t)(1U << kind);
        if (blocked.kinds)
                report->blocked[report->n_blocked++] = blocked;
}

static void start_probes(const struct agent *a, size_t i) {
        struct agent_takeover *t = a->takeover;
        const struct vrrp_list_member *m = &t->state.list.v[i];

        for (size_t kind = 0; kind < TAKEOVER_PORTS; kind++) {
                uint16_t port = m->id == a->exchange->self ? own_port(a->config, kind)
                                                           : t->state.members[i].report.ports[kind];

                if (port)
                        port_probe_start(&t->ports[i][kind], a->loop, &m->address, port);
        }
}

static void run_round(struct agent *a) {
        struct takeover_report report = { .vips = vips_checksum(a->config) };
        struct agent_takeover *t = a->takeover;
        uint8_t message[TAKEOVER_MESSAGE_MAX];
        size_t size;

        follow_list(t, a->exchange);
        for (size_t i = 0; i < t->state.list.n; i++) {
                if (t->state.list.v[i].id == a->exchange->self)
                        collect_self(a, i, &report);
                else
                        collect_peer(a, i, &report);
                start_probes(a, i);
        }
        ready_probe_step(&t->ready, a->http, a->config);
        /* Decoding our own message sanitizes the reason, as it does on the other members. */
        size = takeover_encode(&report, message);
        agent_exchange_send(a, 0, message, size);
        agent_takeover_receive(a, a->exchange->self, message, size);
        takeover_judge(&t->state);
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;

        (void)usec;
        sd_event_source_set_time_relative(s, TAKEOVER_ROUND_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        if (a->exchange)
                run_round(a);
        return 0;
}

int agent_takeover_init(struct agent *a) {
        struct agent_takeover *t = a->takeover = calloc(1, sizeof *t);
        int r;

        if (!t)
                return -ENOMEM;
        r = sd_event_add_time_relative(a->loop, &t->timer, CLOCK_MONOTONIC, 0, ACCURACY_US, on_timer, a);
        return r < 0 ? r : sd_event_source_set_priority(t->timer, SD_EVENT_PRIORITY_IDLE);
}

void agent_takeover_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size) {
        struct takeover_report report;

        if (takeover_decode(body, size, &report))
                takeover_store(&a->takeover->state, src, &report);
}

const struct takeover_problems *agent_takeover_problems(const struct agent *a) {
        return &a->takeover->state.problems;
}

void agent_takeover_done(struct agent *a) {
        struct agent_takeover *t = TAKE_PTR(a->takeover);

        if (!t)
                return;
        cancel_probes(t);
        ready_probe_done(&t->ready);
        sd_event_source_disable_unref(t->timer);
        free(t);
}
