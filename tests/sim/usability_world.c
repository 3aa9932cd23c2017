#include "tests/sim/usability_world.h"
#include "tests/sim/random.h"
#include <assert.h>
#include <string.h>

enum {
        TICK_US = 10000, /* also the delay of each datagram */
        INTERVAL_US = 100000,
        REQUEST_US = 20000,
        GROUP = 1,
};

static struct health_when when(const struct us_member *m) {
        return (struct health_when){ .us = m->world->now_us };
}

static bool is_witness(const struct us_world *w, size_t i) {
        return w->witness && i == w->n - 1;
}

static void post(struct us_world *w, uint64_t dst, const struct us_message *message) {
        for (size_t to = 0; to < w->n; to++) {
                struct us_message *slot = &w->queue[(w->first + w->queued) % US_MESSAGES];

                if (to == message->from || (dst && dst != to + 1) || w->cut[message->from][to])
                        continue;
                if (!us_is_connected(w, message->from) || !us_is_connected(w, to))
                        continue;
                assert(w->queued < US_MESSAGES);
                *slot = *message;
                slot->to = to;
                w->queued++;
        }
}

/* ---- the router ---- */

static void note_holder(struct us_member *m) {
        struct us_world *w = m->world;

        for (size_t i = 0; i < w->n; i++)
                w->two_holders |= w->m[i].has_vip;
        m->has_vip = true;
        if (w->trace)
                fprintf(w->trace, "%8.2f n%zu takes the VIP\n", (double)w->now_us / 1e6, m->index);
        if (w->holder != US_NONE && w->holder != m->index) {
                w->moves++;
                w->moved_us = w->now_us;
        }
        w->holder = m->index;
}

/* Returns true, and the kernel's reply in *event, if the step has added or removed the VIP. */
static bool step_lease(struct us_member *m, struct vrrp_lease_event *event) {
        struct vrrp_lease_actions actions;
        bool replies = false;

        event->now_us = m->world->now_us;
        vrrp_lease_step(&m->lease, event, &actions);
        for (size_t i = 0; i < actions.n; i++) {
                const enum vrrp_lease_act what = actions.v[i].what;

                if (what == VRRP_LEASE_SEND)
                        post(m->world, actions.v[i].dst,
                             &(struct us_message){ .from = m->index, .lease = actions.v[i].msg });
                if (what != VRRP_LEASE_ADD && what != VRRP_LEASE_REMOVE)
                        continue;
                m->has_vip = false;
                if (what == VRRP_LEASE_ADD)
                        note_holder(m);
                *event = (struct vrrp_lease_event){ .type = m->has_vip ? VRRP_LEASE_EV_ADDED
                                                                       : VRRP_LEASE_EV_REMOVED };
                replies = true;
        }
        return replies;
}

static void feed(struct us_member *m, struct vrrp_lease_event event) {
        while (step_lease(m, &event))
                ;
}

static uint64_t known_holder(const struct us_member *m) {
        return m->lease.state == VRRP_LEASE_ACTIVE ? m->index + 1 : m->lease.active_id;
}

/* ---- the health node's callbacks ---- */

static void on_published(void *userdata, enum vrrp_class from, enum vrrp_class to, const char *reason) {
        struct us_member *m = userdata;

        if (m->world->trace)
                fprintf(m->world->trace, "%8.2f n%zu %s -> %s: %s\n", (double)m->world->now_us / 1e6,
                        m->index, health_class_name(from), health_class_name(to), reason);
}

static void on_election_changed(void *userdata) {
        struct us_member *m = userdata;

        feed(m, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_RANK,
                                           .rank.class = (uint8_t)m->node.election });
}

static void on_send(void *userdata, uint64_t dst, const uint8_t *body, size_t size) {
        struct us_member *m = userdata;
        struct us_message message = { .from = m->index, .size = size };

        assert(size <= sizeof message.body);
        memcpy(message.body, body, size);
        post(m->world, dst, &message);
}

static void on_probe(void *userdata, unsigned checks) {
        struct us_member *m = userdata;

        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (checks >> c & 1)
                        m->next_check_us[c] = m->world->now_us;
}

static int on_give_up(void *userdata, uint32_t group, uint64_t succ, const char *reason) {
        (void)group;
        (void)reason;
        feed(userdata, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_GIVE_UP, .succ = succ });
        return 0;
}

/* ---- the local checks ---- */

static void start_checks(struct us_member *m) {
        static const uint64_t interval_us[HEALTH_CHECKS] = { [HEALTH_API_SERVER] = 250000,
                                                             [HEALTH_ETCD] = US_SEC(1),
                                                             [HEALTH_KUBELET] = US_SEC(5) };
        const uint64_t now_us = m->world->now_us;

        for (enum health_check c = 0; c < HEALTH_CHECKS; c++) {
                if (!m->health.params.enabled[c] || now_us < m->next_check_us[c] ||
                    m->n_flights == US_FLIGHTS)
                        continue;
                m->next_check_us[c] = now_us + interval_us[c];
                m->flights[m->n_flights] = (struct us_flight){ c, us_check(m->world, m->index, c) };
                m->flights[m->n_flights++].result.started_us = now_us;
        }
}

/* A result cancels the older requests of its check. */
static void finish_check(struct us_member *m, size_t index) {
        struct us_flight done = m->flights[index];
        char text[HEALTH_REASON];
        size_t kept = 0;

        for (size_t i = 0; i < m->n_flights; i++)
                if (i > index || m->flights[i].check != done.check)
                        m->flights[kept++] = m->flights[i];
        m->n_flights = kept;
        if (done.check == HEALTH_ETCD) {
                us_read_metrics(m->world, m->index, done.result.took_us);
                roles_amend(&m->roles, etcd_disk_fsync_ms(&m->disk, m->world->now_us), &done.result, text);
        }
        health_node_result(&m->node, done.check, &done.result, when(m));
}

static void finish_checks(struct us_member *m) {
        for (size_t i = 0; i < m->n_flights; i++)
                if (m->world->now_us >= m->flights[i].result.started_us + m->flights[i].result.took_us)
                        finish_check(m, i);
}

/* ---- the takeover checks, as agent/failover/daemon/takeover.c drives them ---- */

static void start_request(struct us_member *m, size_t target) {
        struct us_world *w = m->world;
        const bool by_vip = target == USABILITY_VIP;
        const uint64_t timeout_us = (uint64_t)USABILITY_TIMEOUT_US * (target == m->index ? 2 : 1);
        struct us_reply reply = us_request(w, m->index, by_vip ? w->holder : target, by_vip);

        if (reply.took_us >= timeout_us)
                reply = (struct us_reply){ TAKEOVER_ANSWER_TIMEOUT, timeout_us };
        m->requests[target].answer = reply.answer;
        m->requests[target].done_us = w->now_us + reply.took_us;
}

static void send_if_changed(struct us_member *m) {
        struct takeover_report report = { .ports = { 2380, m->listens ? 6443 : 0 } };
        uint8_t message[TAKEOVER_MESSAGE_MAX];
        size_t size;

        for (size_t i = 0; m->world->roles[m->index].reaches_only_leader && i < m->world->n; i++)
                if (i != m->index && i != m->world->leader)
                        report.blocked[report.n_blocked++] =
                                (struct takeover_blocked){ i + 1, 1U << TAKEOVER_ETCD };
        if (!m->old) {
                report.answers = usability_probes_answers(&m->probes, &m->takeover, m->world->now_us);
                report.roles = roles_report(&m->roles, &m->disk, &m->reads, m->world->now_us);
        }
        size = takeover_encode(&report, message);
        if (size == m->sent_size && !memcmp(message, m->sent, size))
                return;
        memcpy(m->sent, message, size);
        m->sent_size = size;
        on_send(m, 0, message, size);
        takeover_store(&m->takeover, m->index + 1, &report);
}

static void start_read(struct us_member *m) {
        struct reads_actions actions;

        m->next_read_us = 0;
        if (m->without_reads || is_witness(m->world, m->index))
                return;
        actions = reads_step(&m->reads, &m->takeover, m->index, m->world->now_us);
        m->next_read_us = actions.next_us;
        if (actions.start)
                m->reads_us[m->n_reads++ % READS_PENDING] = m->world->now_us;
}

static void update(struct us_member *m) {
        struct usability_actions actions;

        m->takeover.holder = known_holder(m);
        send_if_changed(m);
        if (m->old)
                return;
        health_node_view(&m->node, &m->takeover, when(m));
        actions = usability_probes_step(&m->probes, &m->takeover, m->index, m->world->now_us);
        for (size_t target = 0; target < USABILITY_TARGETS; target++)
                if (actions.start >> target & 1)
                        start_request(m, target);
        start_read(m);
        roles_step(&m->roles, &m->node, &m->takeover, &m->disk, &m->reads, m->world->now_us);
        send_if_changed(m);
}

static void finish_reads(struct us_member *m) {
        const uint64_t now_us = m->world->now_us;

        for (size_t i = 0; i < READS_PENDING; i++) {
                const uint64_t started_us = m->reads_us[i];
                enum read_result result;

                if (!started_us || !us_read(m->world, m->index, started_us, &result))
                        continue;
                m->reads_us[i] = 0;
                if (result != READ_FAILED)
                        memset(m->reads_us, 0, sizeof m->reads_us);
                reads_result(&m->reads, result, started_us, now_us);
                update(m);
        }
        if (m->next_read_us && now_us >= m->next_read_us)
                update(m);
}

static void run_round(struct us_member *m) {
        for (size_t i = 0; i < m->world->n; i++) {
                const struct exchange_peer *peer = exchange_find(&m->node.exchange, i + 1);

                m->takeover.members[i].reachable =
                        i == m->index || (peer && exchange_fresh(peer, m->world->now_us));
        }
        m->listens = !is_witness(m->world, m->index) && !us_has(m->world, m->index, US_CRASH);
        m->sent_size = 0;
        update(m);
        takeover_judge(&m->takeover);
        m->next_round_us += TAKEOVER_ROUND_US;
}

static void finish_requests(struct us_member *m) {
        for (size_t target = 0; target < USABILITY_TARGETS; target++)
                if (m->probes.v[target].pending && m->requests[target].done_us <= m->world->now_us) {
                        usability_probes_result(&m->probes, target, m->requests[target].answer,
                                                m->world->now_us);
                        update(m);
                }
}

/* ---- the loop ---- */

static void deliver(struct us_world *w, const struct us_message *message) {
        struct us_member *m = &w->m[message->to];
        struct takeover_report report;

        if (us_has(w, m->index, US_POWER))
                return;
        if (!message->size)
                feed(m, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_MESSAGE, .msg = &message->lease });
        else if (takeover_decode(message->body, message->size, &report)) {
                takeover_store(&m->takeover, message->from + 1, &report);
                update(m);
        } else
                health_node_receive(&m->node, message->from + 1, message->body, message->size, when(m));
}

static void report_role(struct us_member *m) {
        const bool standby = us_has(m->world, m->index, US_STANDBY);
        struct health_self self;

        if (m->has_vip == (m->node.self.owns[0] != 0) && standby == m->node.self.standby)
                return;
        feed(m, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_STANDBY, .on = standby });
        self = m->node.self;
        self.owns[0] = m->has_vip ? 1U << GROUP : 0;
        self.standby = standby;
        health_node_self(&m->node, &self, when(m));
}

static void tick(struct us_member *m) {
        const uint64_t now_us = m->world->now_us;

        if (now_us >= m->lease.deadline_us || now_us >= m->lease.guard_us)
                feed(m, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_TIMER });
        report_role(m);
        start_checks(m);
        finish_checks(m);
        if (now_us % US_SEC(1) == 0) /* the kubelet's readiness probe */
                us_request(m->world, m->index, m->index, false);
        if (now_us >= m->node.deadline_us)
                health_node_tick(&m->node, when(m));
        finish_requests(m);
        finish_reads(m);
        if (now_us >= m->next_round_us)
                run_round(m);
        if (m->world->trace && m->traced_rank != m->node.standing.facts.rank)
                fprintf(m->world->trace, "%8.2f n%zu has rank %d\n", (double)now_us / 1e6, m->index,
                        m->traced_rank = m->node.standing.facts.rank);
}

void us_run(struct us_world *w, uint64_t duration_us) {
        for (const uint64_t end_us = w->now_us + duration_us; w->now_us < end_us;) {
                size_t due = w->queued;

                w->now_us += TICK_US;
                if (w->now_us % INTERVAL_US == 0)
                        us_run_roles(w);
                for (size_t i = 0; i < w->n; i++)
                        if (!us_has(w, i, US_POWER))
                                tick(&w->m[i]);
                for (; due > 0; due--) {
                        deliver(w, &w->queue[w->first]);
                        w->first = (w->first + 1) % US_MESSAGES;
                        w->queued--;
                }
        }
}

static void start_health(struct us_member *m, uint8_t priority) {
        static const struct health_node_ops ops = { on_published, on_send, on_probe,
                                                    on_give_up,   NULL,    on_election_changed };
        const bool witness = is_witness(m->world, m->index);
        const struct health_params params = {
                .enabled = { [HEALTH_API_SERVER] = !witness, [HEALTH_ETCD] = true, [HEALTH_KUBELET] = true },
                .fall = 2,
                .rise = 2,
                .interval_us = INTERVAL_US,
                .timeout_us = { US_CHECK_TIMEOUT_US, US_ETCD_TIMEOUT_US }
        };

        health_node_init(&m->node, &m->health, &params, &ops, m, when(m));
        health_node_self(&m->node, &(struct health_self){ .priority = priority, .witness = witness },
                         when(m));
        health_node_join(&m->node, m->index + 1, 1000 * m->index, when(m));
}

static void start_member(struct us_world *w, size_t i, const struct vrrp_list *list, uint64_t *random) {
        struct us_member *m = &w->m[i];
        struct vrrp_lease_params params = { .self = i + 1,
                                            .interval_us = INTERVAL_US,
                                            .removal_us = 2 * TICK_US,
                                            .priority = (uint8_t)(250 - 30 * i - sim_splitmix(random) % 20),
                                            .preempt = w->preempt,
                                            .witness = is_witness(w, i),
                                            .seed = sim_splitmix(random),
                                            .list = *list };
        int r;

        *m = (struct us_member){ .world = w,
                                 .index = i,
                                 .without_reads = m->without_reads,
                                 .own_check_us = REQUEST_US,
                                 .next_round_us = w->now_us + sim_splitmix(random) % TAKEOVER_ROUND_US,
                                 .takeover.list = *list,
                                 .reads.late_us = READS_LATE_US,
                                 .probes = { .timeout_us = USABILITY_TIMEOUT_US, .reaches_vip = true } };
        start_health(m, params.priority);
        params.class = (uint8_t)m->health.published;
        r = vrrp_lease_init(&m->lease, &params);
        assert(r == 0);
        feed(m, (struct vrrp_lease_event){ .type = VRRP_LEASE_EV_START, .boot = sim_splitmix(random) });
}

void us_start(struct us_world *w, uint64_t *random) {
        struct vrrp_list list = { .gen = 1, .n = w->n };

        w->now_us = US_SEC(1);
        w->holder = US_NONE;
        w->random = sim_splitmix(random);
        for (size_t i = 0; i < w->n; i++) {
                list.v[i] = (struct vrrp_list_member){ .id = i + 1,
                                                       .address = { AF_INET, { 10, 0, 0, (uint8_t)(i + 1) } },
                                                       .witness = is_witness(w, i) };
                snprintf(list.v[i].name, sizeof list.v[i].name, "n%zu", i);
        }
        for (size_t i = 0; i < w->n; i++)
                start_member(w, i, &list, random);
}

void us_stop_reads(struct us_world *w) {
        for (struct us_member *m = w->m; m < w->m + w->n; m++) {
                m->without_reads = true;
                m->reads = (struct reads){ 0 };
                memset(m->reads_us, 0, sizeof m->reads_us);
        }
}

void us_set_fault(struct us_world *w, size_t i, enum us_fault fault, bool on) {
        const struct vrrp_list list = w->m[i].takeover.list;

        if (us_has(w, i, fault) == on)
                return;
        w->servers[i].faults ^= 1U << fault;
        w->servers[i].since_us[fault] = w->now_us;
        if (fault <= US_ETCD_HANGS && on) /* it may have led etcd, whose election takes 1 to 2 s */
                w->etcd_elects_until_us = w->now_us + US_SEC(1) + sim_splitmix(&w->random) % US_SEC(1);
        if (fault == US_POWER && on)
                w->m[i].has_vip = false;
        else if (fault == US_POWER)
                start_member(w, i, &list, &w->random);
}
