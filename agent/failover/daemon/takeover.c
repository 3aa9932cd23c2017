/* The rounds of the takeover checks (health/takeover.h). Each one collects the probes of the previous round,
 * reports them to the other members, and starts new ones. The requests to the API servers decide where the
 * VIP goes (decision/vip.h), so their results are reported at once. */
#include "agent/base/common/ports.h"
#include "agent/failover/daemon/takeover_priv.h"
#include <errno.h>
#include <sys/param.h>

enum { TIMEOUT_FACTOR = 5 }; /* a new connection may take so much longer than the apiServer check */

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
        for (size_t i = 0; i < USABILITY_TARGETS; i++)
                ready_probe_reset(&t->ready[i]);
        kms_probe_reset(&t->kms);
        port_probe_finish(&t->balancer);
        port_probe_finish(&t->own_balancer);
        t->probes = (struct usability_probes){ .timeout_us = t->probes.timeout_us,
                                               .reaches_vip = t->probes.reaches_vip };
}

static void follow_list(struct agent_takeover *t, const struct agent_transport *transport) {
        if (t->state.list.gen == transport->list.gen)
                return;
        cancel_probes(t);
        memset(&t->state, 0, sizeof t->state);
        memset(&t->explanations, 0, sizeof t->explanations);
        t->state.list = transport->list;
        t->state.election_port = transport->vip->port;
}

static void collect_self(const struct agent *a, size_t i, struct takeover_report *report) {
        struct agent_takeover *t = a->takeover;

        t->state.members[i].reachable = true;
        report->routes = endpoint_routes(a->config, &t->state.list.v[i].address);
        for (size_t kind = 0; kind < TAKEOVER_PORTS; kind++)
                if (port_probe_finish(&t->ports[i][kind]) == PORT_CONNECTED)
                        report->ports[kind] = own_port(a->config, kind);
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

                /* Without its agent, only this probe tells whether balanced connections still work. */
                if (kind == TAKEOVER_API && a->config->api_load_balancing && !t->state.members[i].reachable)
                        port = a->config->bind_port;
                if (port)
                        port_probe_start(&t->ports[i][kind], a->loop, &m->address, port);
        }
}

/* ---- the clients' view ---- */

/* The first group is that of the control plane. */
uint64_t agent_takeover_holder(const struct agent *a) {
        struct vrrp_router_status s;

        if (!a->groups->router || !a->groups->transport)
                return 0;
        vrrp_router_status(a->groups->router, &s);
        return s.state == VRRP_ACTIVE             ? a->exchange->self
               : s.active_id == a->exchange->self ? 0
                                                  : s.active_id;
}

static size_t member_of(const struct agent_takeover *t, size_t target) {
        return target == USABILITY_VIP ? takeover_index(&t->state, t->state.holder) : target;
}

static struct ready_target locate(const struct agent *a, size_t target) {
        const struct agent_takeover *t = a->takeover;
        const size_t node = member_of(t, target);
        const uint16_t port = t->state.members[node].report.ports[TAKEOVER_API];
        struct ready_target r = { .host = t->endpoint_host,
                                  .ip = t->state.list.v[node].address,
                                  .port = port ? port : a->config->bind_port,
                                  .timeout_us = t->probes.timeout_us };

        /* The server waits for etcd twice before it names the failed check, which `status` should show. */
        if (t->state.list.v[node].id == a->exchange->self)
                r.timeout_us *= 2;
        if (target == USABILITY_VIP)
                r.ip = endpoint_vip(a);
        return r;
}

static void start_requests(const struct agent *a, size_t self, uint64_t now_us) {
        struct agent_takeover *t = a->takeover;
        const struct usability_actions actions = usability_probes_step(&t->probes, &t->state, self, now_us);

        for (size_t i = 0; i < USABILITY_TARGETS; i++) {
                struct ready_target target;

                if (actions.reset >> i & 1)
                        ready_probe_reset(&t->ready[i]);
                if (!(actions.start >> i & 1))
                        continue;
                target = locate(a, i);
                if (ready_probe_start(&t->ready[i], a->http, &a->config->health.api_server, &target) < 0)
                        usability_probes_result(&t->probes, i, TAKEOVER_ANSWER_NONE, now_us);
        }
}

static void start_reads(const struct agent *a, size_t self, uint64_t now_us) {
        struct agent_takeover *t = a->takeover;
        const struct reads_actions actions = reads_step(&t->reads, &t->state, self, now_us);

        if (actions.start && reads_probe_start(&t->reads_probe, a->http, a->config, now_us) < 0)
                reads_result(&t->reads, READ_DOWN, now_us, now_us);
        sd_event_source_set_time(t->reads_timer, actions.next_us);
        sd_event_source_set_enabled(t->reads_timer, SD_EVENT_ONESHOT);
}

/* ---- the report ---- */

static void send_if_changed(struct agent *a, size_t self, uint64_t now_us) {
        struct agent_takeover *t = a->takeover;
        uint8_t message[TAKEOVER_MESSAGE_MAX];
        struct takeover_report decoded;
        size_t size;

        if (t->probing)
                t->report.answers = usability_probes_answers(&t->probes, &t->state, now_us);
        memcpy(t->report.not_ready, t->ready[self].fault, sizeof t->report.not_ready);
        t->report.roles = roles_report(&t->roles, agent_roles_disk(a), &t->reads, now_us);
        size = takeover_encode(&t->report, message);
        if (size == t->sent_size && !memcmp(message, t->sent, size))
                return;
        memcpy(t->sent, message, size);
        t->sent_size = size;
        agent_exchange_send(a, 0, message, size);
        /* Decoding our own message sanitizes the reason, as it does on the other members. */
        if (takeover_decode(message, size, &decoded))
                takeover_store(&t->state, a->exchange->self, &decoded);
}

/* Runs in each round, and after each result and each report of another member. */
static void update(struct agent *a) {
        struct agent_takeover *t = a->takeover;
        const size_t self = takeover_index(&t->state, a->exchange->self);
        const struct health_when now = agent_health_now();

        if (self == t->state.list.n)
                return;
        t->state.holder = agent_takeover_holder(a);
        t->state.shuts_down = t->ready[self].shuts_down;
        t->state.balances = a->config->api_load_balancing;
        send_if_changed(a, self, now.us);
        if (t->probing) {
                health_node_view(&a->node, &t->state, now);
                start_requests(a, self, now.us);
                agent_health_arm(a);
        }
        if (t->probing && !a->config->witness)
                start_reads(a, self, now.us);
        agent_roles_step(a, now.us);
        send_if_changed(a, self, now.us); /* with the new verdict on the roles */
}

static void on_read(void *userdata, enum read_result result, uint64_t started_us) {
        struct agent *a = userdata;

        reads_result(&a->takeover->reads, result, started_us, agent_health_now().us);
        update(a);
}

static int on_reads_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        (void)s;
        (void)usec;
        update(userdata);
        return 0;
}

static void on_answer(struct ready_probe *p, enum takeover_answer answer) {
        struct agent *a = p->userdata;
        struct agent_takeover *t = a->takeover;
        const size_t target = (size_t)(p - t->ready);

        usability_probes_result(&t->probes, target, answer, agent_health_now().us);
        update(a);
}

static void run_round(struct agent *a) {
        struct agent_takeover *t = a->takeover;

        follow_list(t, a->exchange);
        endpoint_follow(a);
        t->probing = a->http && *t->endpoint_host && ready_probe_is_enabled(a->config);
        endpoint_probe(a, agent_takeover_holder(a));
        t->report = (struct takeover_report){ .vips = vips_checksum(a->config) };
        t->sent_size = 0;
        for (size_t i = 0; i < t->state.list.n; i++) {
                if (t->state.list.v[i].id == a->exchange->self)
                        collect_self(a, i, &t->report);
                else
                        collect_peer(a, i, &t->report);
                start_probes(a, i);
        }
        update(a);
        takeover_judge(&t->state);
        agent_explanations_round(a);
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
        const struct config *c = a->config;
        int r;

        if (!t)
                return -ENOMEM;
        for (size_t i = 0; i < USABILITY_TARGETS; i++) {
                t->ready[i].done = on_answer;
                t->ready[i].userdata = a;
        }
        t->probes.timeout_us = MAX(TIMEOUT_FACTOR * c->health.api_server.timeout_us, USABILITY_TIMEOUT_US);
        t->reads.late_us = MAX(c->health.api_server.timeout_us / 5 * 4, READS_LATE_US);
        t->reads_probe = (struct reads_probe){ .done = on_read, .userdata = a };
        t->started_s = time(NULL);
        snprintf(t->endpoint_host, sizeof t->endpoint_host, "%s", c->endpoint_host ? c->endpoint_host : "");
        t->endpoint_port = c->endpoint_port;
        r = sd_event_add_time(a->loop, &t->reads_timer, CLOCK_MONOTONIC, UINT64_MAX, AGENT_ACCURACY_US,
                              on_reads_timer, a);
        if (r < 0)
                return r;
        r = sd_event_add_time_relative(a->loop, &t->timer, CLOCK_MONOTONIC, 0, AGENT_ACCURACY_US, on_timer,
                                       a);
        return r < 0 ? r : sd_event_source_set_priority(t->timer, SD_EVENT_PRIORITY_IDLE);
}

void agent_takeover_receive(struct agent *a, uint64_t src, const uint8_t *body, size_t size) {
        struct takeover_report report;

        if (!takeover_decode(body, size, &report))
                return;
        takeover_store(&a->takeover->state, src, &report);
        update(a);
}

bool agent_takeover_fails(const struct agent *a, uint64_t id) {
        const struct takeover *t = a->takeover && a->exchange ? &a->takeover->state : NULL;
        size_t self, node;

        if (!t)
                return false;
        self = takeover_index(t, a->exchange->self);
        node = takeover_index(t, id);
        if (self == t->list.n || node == t->list.n)
                return false;
        return takeover_cannot_forward(t, self, node);
}

const struct takeover_problems *agent_takeover_problems(const struct agent *a) {
        return &a->takeover->state.problems;
}

void agent_takeover_done(struct agent *a) {
        struct agent_takeover *t = TAKE_PTR(a->takeover);

        if (!t)
                return;
        cancel_probes(t);
        reads_probe_reset(&t->reads_probe);
        sd_event_source_disable_unref(t->reads_timer);
        sd_event_source_disable_unref(t->timer);
        free(t);
}
