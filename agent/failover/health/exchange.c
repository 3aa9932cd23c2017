#include "agent/failover/health/exchange.h"
#include "agent/base/util/macros.h"

enum { DELAY_MAX_US = 1000000, STEP_MAX_NS = 5000000 };

static void send_message(struct exchange *x, uint64_t dst, const struct exchange_message *m) {
        uint8_t body[EXCHANGE_MAX];
        size_t n = exchange_encode(m, body, sizeof body);

        if (n > 0)
                x->ops.send(x->userdata, dst, body, n);
}

/* COMPAT(0.7.0): it reads the rank and the code only from separate messages. So it does with UPKEEP, IDLE and
 * SPACE. */
static void send_report(struct exchange *x, uint64_t dst, const struct exchange_message *m) {
        const struct exchange_message fault = { .type = EXCHANGE_FAULT,
                                                .fault = { m->report.clock_ns, m->report.fault } };

        if (m->report.fault)
                send_message(x, dst, &fault);
        if (m->report.rank != RANK_GOOD && m->report.rank != exchange_implied_rank(&m->report))
                send_message(x, dst,
                             &(struct exchange_message){ .type = EXCHANGE_RANK, .rank = m->report.rank });
        send_message(x, dst, m);
}

static uint64_t next_nonce(struct exchange *x) {
        if (x->nonce == 0)
                x->nonce++;
        return x->nonce++;
}

void exchange_init(struct exchange *x, uint64_t self, uint64_t seed, const struct exchange_ops *ops,
                   void *userdata) {
        *x = (struct exchange){ .self = self, .nonce = seed, .ops = *ops, .userdata = userdata };
}

void exchange_set_list(struct exchange *x, const struct vrrp_list *list) {
        size_t n = 0;

        for (size_t i = 0; i < x->n; i++)
                if (vrrp_list_find(list, x->peer[i].id))
                        x->peer[n++] = x->peer[i];
        x->n = n;
}

const struct exchange_peer *exchange_find(const struct exchange *x, uint64_t id) {
        for (size_t i = 0; i < x->n; i++)
                if (x->peer[i].id == id)
                        return &x->peer[i];
        return NULL;
}

/* Returns the entry of a peer. Adds one for a new peer if the table has room. */
static struct exchange_peer *peer_of(struct exchange *x, uint64_t id) {
        struct exchange_peer *p = (struct exchange_peer *)exchange_find(x, id);

        if (p || id == x->self || x->n == EXCHANGE_PEERS)
                return p;
        p = &x->peer[x->n++];
        *p = (struct exchange_peer){ .id = id };
        return p;
}

void exchange_verified(struct exchange *x, uint64_t id) {
        for (size_t i = 0; i < x->n; i++)
                if (x->peer[i].id == id)
                        x->peer[i].told = false;
        x->owes = true;
}

bool exchange_fresh(const struct exchange_peer *p, uint64_t now_us) {
        return p->seen && now_us - p->last_us < EXCHANGE_FRESH_US;
}

bool exchange_compared(const struct exchange_peer *p, uint64_t now_us) {
        return exchange_fresh(p, now_us) && p->compared && now_us - p->compared_us < EXCHANGE_FRESH_US;
}

/* Returns the system clock minus the monotonic clock. Slewing affects both, so only a step changes it. */
static int64_t base_ns(struct exchange_now now) {
        return now.clock_ns - now.correction_ns - (int64_t)now.us * 1000;
}

static int64_t step_since(int64_t before_ns, struct exchange_now now) {
        const int64_t step_ns = base_ns(now) - before_ns;

        return step_ns > STEP_MAX_NS || step_ns < -STEP_MAX_NS ? step_ns : 0;
}

double exchange_step_s(const struct exchange_peer *p, struct exchange_now now) {
        return (double)step_since(p->compared_base_ns, now) / 1e9;
}

bool exchange_was_stepped(const struct exchange *x, struct exchange_now now) {
        return x->sent_us &&
               step_since(base_ns((struct exchange_now){ x->sent_us, x->sent_ns, x->sent_correction_ns }),
                          now) != 0;
}

void exchange_send_report(struct exchange *x, const struct exchange_report *own, struct exchange_now now) {
        struct exchange_message m = { .type = EXCHANGE_REPORT, .report = *own };

        m.report.clock_ns = now.clock_ns;
        x->owes = false;
        x->own = *own;
        x->sent_ns = now.clock_ns;
        x->sent_correction_ns = now.correction_ns;
        x->sent_us = now.us;
        send_report(x, 0, &m);
        if (own->maintenance)
                send_message(x, 0, &(struct exchange_message){ .type = EXCHANGE_MAINTENANCE });
        else if (x->sent_maintenance)
                send_message(x, 0, &(struct exchange_message){ .type = EXCHANGE_IDLE });
        x->sent_maintenance = own->maintenance;
        if (own->space.size)
                send_message(x, 0, &(struct exchange_message){ .type = EXCHANGE_SPACE, .space = own->space });
}

/* If the report's FAULT message was lost, the last code still holds while the reason names the same check. */
static enum health_fault fault_of(const struct exchange_peer *p, const struct exchange_report *r) {
        const enum health_fault last = p->report.fault, general = health_fault_read("", r->reason);

        if (p->next_fault.code && p->next_fault.clock_ns == r->clock_ns)
                return p->next_fault.code;
        return health_fault_check(last) == health_fault_check(general) ? last : general;
}

static void on_report(struct exchange *x, struct exchange_peer *p, const struct exchange_message *m,
                      struct exchange_now now) {
        const enum health_fault fault = fault_of(p, &m->report);

        x->owes |= !p->told;
        p->told = p->seen = true;
        p->last_us = now.us;
        p->report = m->report;
        p->report.rank = p->next_rank != RANK_GOOD ? p->next_rank : exchange_implied_rank(&m->report);
        p->next_rank = RANK_GOOD;
        p->report.fault = fault;
        p->next_fault.code = HEALTH_FAULT_NONE;
        for (size_t i = 0; i < sizeof m->report.owns; i++)
                if (m->report.owns[i] != 0)
                        p->owned_us = now.us;
        if (m->nonce != 0) {
                p->answers = m->nonce;
                p->answer = m->report;
        } else {
                struct exchange_message echo = { .type = EXCHANGE_ECHO };

                echo.echo.t1 = m->report.clock_ns;
                echo.echo.t2 = echo.echo.t3 = now.clock_ns;
                echo.echo.correction_ns = now.correction_ns;
                send_message(x, p->id, &echo);
        }
}

/* Computes the offset between the two clocks. The round-trip time comes from the monotonic clock. If the
 * wall clock disagrees with it, the wall clock was stepped in the meantime, and the sample is discarded.
 * The timestamps in reports alone would not do, because both clocks may drift between two reports. With an
 * immediate echo, the error is at most half the round-trip time, regardless of queuing. */
static void on_echo(const struct exchange *x, struct exchange_peer *p, const struct exchange_message *m,
                    struct exchange_now now) {
        int64_t wall_elapsed_ns = now.clock_ns - x->sent_ns, peer_delay_ns = m->echo.t3 - m->echo.t2;
        uint64_t elapsed_us = now.us - x->sent_us;
        int64_t elapsed_ns = (int64_t)elapsed_us * 1000, step_ns = wall_elapsed_ns - elapsed_ns;

        if (m->echo.t1 != x->sent_ns || elapsed_us > DELAY_MAX_US || peer_delay_ns < 0 ||
            peer_delay_ns > elapsed_ns || step_ns > STEP_MAX_NS || step_ns < -STEP_MAX_NS)
                return;
        p->offset_s = ((double)(m->echo.t2 - m->echo.t1) + (double)(m->echo.t3 - now.clock_ns)) / 2e9;
        p->system_s = p->offset_s - (double)(m->echo.correction_ns - x->sent_correction_ns) / 1e9;
        p->error_s = (double)(elapsed_ns - peer_delay_ns) / 2e9;
        p->compared = true;
        p->compared_us = now.us;
        p->compared_base_ns = base_ns(now);
}

static void answer(struct exchange *x, struct exchange_peer *p, const struct exchange_report *own,
                   struct exchange_now now) {
        struct exchange_message m = { .type = EXCHANGE_REPORT, .nonce = p->wants.nonce, .report = *own };

        m.report.clock_ns = now.clock_ns;
        for (size_t c = 0; c < HEALTH_CHECKS; c++)
                m.report.check[c].fresh = p->wants.asked >> c & 1;
        p->wants.nonce = 0;
        send_report(x, p->id, &m);
}

static void on_measure(struct exchange *x, struct exchange_peer *p, const struct exchange_message *m,
                       struct exchange_now now) {
        unsigned can = 0;

        for (unsigned c = 0; c < HEALTH_CHECKS; c++)
                if (x->own.check[c].enabled)
                        can |= 1U << c;
        p->wants.nonce = m->nonce;
        p->wants.asked_us = now.us;
        p->wants.asked = p->wants.missing = m->measure & can;
        if (p->wants.missing == 0)
                answer(x, p, &x->own, now);
        else
                x->ops.measure(x->userdata, p->wants.missing);
}

void exchange_measured(struct exchange *x, enum health_check c, uint64_t started_us,
                       const struct exchange_report *own, struct exchange_now now) {
        x->own = *own;
        for (size_t i = 0; i < x->n; i++) {
                struct exchange_peer *p = &x->peer[i];

                if (p->wants.nonce == 0 || started_us < p->wants.asked_us)
                        continue;
                p->wants.missing &= ~(1U << c);
                if (p->wants.missing == 0)
                        answer(x, p, own, now);
        }
}

static void on_move(struct exchange *x, struct exchange_peer *p, const struct exchange_message *m,
                    uint64_t now_us) {
        struct exchange_message reply = { .type = EXCHANGE_MOVED,
                                          .nonce = m->nonce,
                                          .moved = EXCHANGE_MOVED_NOT_ACTIVE };

        if (x->ops.move)
                reply.moved = x->ops.move(x->userdata, m->move.group, m->move.member, m->move.force, now_us);
        send_message(x, p->id, &reply);
}

void exchange_receive(struct exchange *x, uint64_t src, const uint8_t *body, size_t size,
                      struct exchange_now now) {
        struct exchange_peer *p = peer_of(x, src);
        struct exchange_message m;

        if (!p || !exchange_decode(body, size, &m))
                return;
        switch (m.type) {
        case EXCHANGE_REPORT:
                on_report(x, p, &m, now);
                break;
        case EXCHANGE_ECHO:
                on_echo(x, p, &m, now);
                break;
        case EXCHANGE_MEASURE:
                on_measure(x, p, &m, now);
                break;
        case EXCHANGE_MOVE:
                on_move(x, p, &m, now.us);
                break;
        case EXCHANGE_MOVED:
                if (x->ops.moved)
                        x->ops.moved(x->userdata, m.nonce, m.moved);
                break;
        case EXCHANGE_RANK:
                p->next_rank = m.rank;
                break;
        case EXCHANGE_FAULT:
                p->next_fault = m.fault;
                break;
        case EXCHANGE_SPACE:
                p->space = m.space;
                p->space_us = now.us;
                break;
        case EXCHANGE_CLIENTS: /* not decoded here */
        case EXCHANGE_INFO:
        case EXCHANGE_TAKEOVER:
        case EXCHANGE_DECISION:
                break;
        case EXCHANGE_MAINTENANCE:
                p->maintenance_us = now.us;
                break;
        case EXCHANGE_IDLE:
                p->maintenance_us = 0;
                break;
        }
}

uint64_t exchange_ask(struct exchange *x, unsigned checks) {
        struct exchange_message m = { .type = EXCHANGE_MEASURE, .nonce = next_nonce(x), .measure = checks };

        send_message(x, 0, &m);
        return m.nonce;
}

uint64_t exchange_move(struct exchange *x, uint32_t group, uint64_t member, bool force) {
        struct exchange_message m = { .type = EXCHANGE_MOVE, .nonce = next_nonce(x) };

        m.move.group = group;
        m.move.member = member;
        m.move.force = force;
        send_message(x, 0, &m);
        return m.nonce;
}
