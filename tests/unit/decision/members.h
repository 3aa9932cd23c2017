/* One real health node and its roles, among members whose reports the test dictates. The node is the first
 * member, and IDs are positions plus one. */
#ifndef TESTS_UNIT_DECISION_MEMBERS_H
#define TESTS_UNIT_DECISION_MEMBERS_H

#include "agent/base/util/macros.h"
#include "agent/failover/decision/roles.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MS(n) ((uint64_t)(n) * 1000)
enum { STEP_MS = 250, MEMBERS_MAX = 5, CHECK_TIMEOUT_US = 500000 };

struct fake_member {
        enum takeover_answer own, others; /* the answers of its API server on the node IP */
        struct takeover_roles roles;      /* of the first member, only `leads` and `fsync_ms` count */
        enum read_result read;            /* of the first member. READ_FAILED: they stall */
        struct exchange_report report;
        bool silent, maintenance;
        bool blocked; /* no handshake with its API server completes */
};
struct members {
        struct fake_member m[MEMBERS_MAX];
        enum takeover_answer vip; /* NONE: the same as on the holder's node IP */
        struct health_result checks[HEALTH_CHECKS];

        uint64_t now_us;
        struct health health;
        struct health_node node;
        struct takeover takeover; /* the test may set `holder` */
        struct etcd_disk disk;
        struct reads reads;
        struct roles roles;
        char moved_for[HEALTH_REASON];
};

static inline void ignore_status(void *userdata, enum vrrp_class from, enum vrrp_class to,
                                 const char *reason) {
        (void)userdata, (void)from, (void)to, (void)reason;
}

static inline void ignore_message(void *userdata, uint64_t dst, const uint8_t *body, size_t size) {
        (void)userdata, (void)dst, (void)body, (void)size;
}

static inline int hand_over(void *userdata, uint32_t group, uint64_t successor, const char *reason) {
        struct members *w = userdata;

        (void)group;
        w->takeover.holder = successor;
        w->vip = TAKEOVER_ANSWER_NONE;
        snprintf(w->moved_for, sizeof w->moved_for, "%s", reason);
        return 0;
}

static inline void report_answers(struct members *w, size_t i) {
        struct takeover *t = &w->takeover;
        struct takeover_report r = { .ports = { 2380, 6443 }, .roles = w->m[i].roles };

        r.roles.stuck = i == 0 && w->roles.stuck;
        r.answers = (struct takeover_answers){ .present = true, .holder = t->holder, .n_nodes = t->list.n };
        r.answers.vip = w->vip ? w->vip : w->m[t->holder - 1].others;
        for (size_t k = 0; k < t->list.n; k++)
                r.answers.nodes[k] =
                        (struct takeover_node_answer){ k + 1, k == i ? w->m[k].own : w->m[k].others };
        for (size_t k = 0; k < t->list.n; k++)
                if (w->m[k].blocked)
                        r.blocked[r.n_blocked++] = (struct takeover_blocked){ k + 1, 1U << TAKEOVER_API };
        t->members[i].reachable = !w->m[i].silent;
        takeover_store(t, i + 1, &r);
}

static inline void report_health(struct members *w, size_t i) {
        struct exchange_peer *p = &w->node.exchange.peer[i - 1];

        p->id = i + 1;
        p->seen = !w->m[i].silent;
        if (!w->m[i].silent)
                p->last_us = w->now_us;
        p->maintenance_us = w->m[i].maintenance ? w->now_us : 0;
        p->report = p->answer = w->m[i].report;
        p->answers = w->node.nonce;
        if (w->takeover.holder == p->id)
                p->owned_us = w->now_us;
}

static inline void step(struct members *w) {
        const struct health_when when = { .us = w->now_us += MS(STEP_MS) };
        const struct health_self self = { .owns = { w->takeover.holder == 1 ? 2 : 0 },
                                          .maintenance = w->m[0].maintenance };

        for (size_t i = 0; i < w->takeover.list.n; i++)
                report_answers(w, i);
        for (size_t i = 1; i < w->takeover.list.n; i++)
                report_health(w, i);
        health_node_self(&w->node, &self, when);
        health_node_view(&w->node, &w->takeover, when);
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (w->health.params.enabled[c])
                        health_node_result(&w->node, c, &w->checks[c], when);
        w->reads.late_us = READS_LATE_US;
        w->disk.leads = w->m[0].roles.leads;
        w->disk.mean_us = MS(w->m[0].roles.fsync_ms - 1);
        w->disk.measured_us = w->now_us;
        if (reads_step(&w->reads, &w->takeover, 0, w->now_us).start)
                reads_result(&w->reads, w->m[0].read, w->now_us, w->now_us);
        roles_step(&w->roles, &w->node, &w->takeover, &w->disk, &w->reads, w->now_us);
}

static inline void run(struct members *w, unsigned ms) {
        for (unsigned i = 0; i < ms / STEP_MS; i++)
                step(w);
}

/* Starts n healthy members. The first one leads etcd. */
static inline void start(struct members *w, size_t n, uint64_t holder) {
        static const struct health_node_ops ops = { .published = ignore_status,
                                                    .send = ignore_message,
                                                    .give_up = hand_over };
        const struct health_params params = { .enabled = { true, true },
                                              .fall = 2,
                                              .timeout_us = { CHECK_TIMEOUT_US, CHECK_TIMEOUT_US } };
        const struct exchange_check good = { .enabled = true, .fresh = true, .last = HEALTH_OK };
        const struct health_when when = { .us = MS(1000) };

        *w = (struct members){ .now_us = when.us, .takeover = { .list.n = n, .holder = holder } };
        for (size_t i = 0; i < n; i++) {
                w->takeover.list.v[i].id = i + 1;
                w->m[i] = (struct fake_member){ .own = TAKEOVER_ANSWER_QUICK,
                                                .others = TAKEOVER_ANSWER_QUICK,
                                                .roles = { .leads = i == 0, .fsync_ms = 2 },
                                                .report = { .priority = (uint8_t)(200 - i),
                                                            .check = { good, good } } };
        }
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                w->checks[c] = (struct health_result){ .outcome = HEALTH_OK, .detail = "the detail" };
        health_node_init(&w->node, &w->health, &params, &ops, w, when);
        health_node_join(&w->node, 1, 1, when);
        w->node.exchange.n = n - 1;
        run(w, 4000);
}

static inline void set_answers(struct members *w, size_t i, enum takeover_answer answer) {
        w->m[i].own = w->m[i].others = answer;
}

static inline void set_hang(struct members *w, bool on) {
        set_answers(w, 0, on ? TAKEOVER_ANSWER_TIMEOUT : TAKEOVER_ANSWER_QUICK);
        w->checks[HEALTH_API_SERVER].outcome = on ? HEALTH_TIMEOUT : HEALTH_OK;
}

/* Asserts that the condition is false for `ms`, and true at most three steps later. */
#define EXPECT_AFTER(w, ms, condition)                                                                       \
        do {                                                                                                 \
                for (unsigned at_ms = 0; at_ms < (ms); at_ms += STEP_MS) {                                   \
                        step(w);                                                                             \
                        assert_false(condition);                                                             \
                }                                                                                            \
                for (int more = 0; more < 3 && !(condition); more++)                                         \
                        step(w);                                                                             \
                assert_true(condition);                                                                      \
        } while (0)

#endif
