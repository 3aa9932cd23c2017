/* What an agent has to report, made up: a backup by VRRP whose clock is off, and an active one with the
 * sealed transport. */
#ifndef TESTS_REPORT_WORLD_H
#define TESTS_REPORT_WORLD_H

#include "agent/failover/status/report.h"
#include "version.h"
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BOTH_TIMES "system clock 2026-11-23T04:38:50.000Z, time source says 2026-11-23T04:38:50.251Z"
#define SEC(n)     ((uint64_t)(n) * 1000000)

struct world {
        struct vip_address address;
        struct vip_config vip;
        struct member members[2];
        struct config config;
        struct health health;
        struct history history;
        struct clock_state clock;
        struct etcd_facts etcd;
        struct report_group group;
        struct report_transport transport;
        struct report report;
};

static inline void snapshot(struct world *w) {
        static char n1[] = "n1", n2[] = "n2", eth0[] = "eth0";
        struct health_params p = { .fall = 2, .rise = 2, .interval_us = 100000 };

        *w = (struct world){ .address = { { AF_INET, { 10, 0, 0, 9 } }, 24 },
                             .members = { { .name = n1, .address = { AF_INET, { 10, 0, 0, 1 } } },
                                          { .name = n2, .address = { AF_INET, { 10, 0, 0, 2 } } } } };
        w->vip = (struct vip_config){ .addresses = &w->address,
                                      .n_addresses = 1,
                                      .interface = eth0,
                                      .vrid = 9,
                                      .interval_us = 100000,
                                      .election = VIP_ELECTION_PRIORITY,
                                      .members = w->members,
                                      .n_members = 2 };
        w->config = (struct config){ .node_name = n2, .time_max_offset_s = 0.1, .vips = { &w->vip, 1 } };
        p.enabled[HEALTH_API_SERVER] = p.enabled[HEALTH_CLOCK] = true;
        health_init(&w->health, &p, 0);
        health_report(&w->health, HEALTH_API_SERVER, HEALTH_OK, HEALTH_FAULT_NONE, "answers 200", SEC(1));
        health_report(&w->health, HEALTH_CLOCK, HEALTH_OFFSET, HEALTH_FAULT_NONE, "clock is 250.000 ms slow",
                      SEC(1));
        health_report(&w->health, HEALTH_CLOCK, HEALTH_OFFSET, HEALTH_FAULT_NONE,
                      "clock is \"251.000 ms\\\" slow", SEC(2));
        health_report(&w->health, HEALTH_API_SERVER, HEALTH_OK, HEALTH_FAULT_NONE, "answers 200", SEC(2));
        w->clock = (struct clock_state){ .verdict = CLOCK_OFFSET, .correction = 0.251, .error_bound = 0.26 };
        w->etcd = (struct etcd_facts){ ETCD_FLAG_YES, ETCD_FLAG_NO, ETCD_FLAG_UNKNOWN };
        history_add(&w->history, (struct timespec){ 1795408722, 5000000 }, "state", "backup", "active",
                    "no advertisement from an active router");
        w->group = (struct report_group){ .vip = &w->vip,
                                          .family = AF_INET,
                                          .routing = true,
                                          .router = { .state = VRRP_BACKUP,
                                                      .priority = 115,
                                                      .priority_configured = 230,
                                                      .link_up = true,
                                                      .self = { AF_INET, { 10, 0, 0, 2 } },
                                                      .active = { AF_INET, { 10, 0, 0, 1 } },
                                                      .since_us = SEC(4),
                                                      .peers = { { .address = { AF_INET, { 10, 0, 0, 1 } },
                                                                   .priority = 125,
                                                                   .class = VRRP_DEGRADED,
                                                                   .last_us = SEC(10) - 40000 } },
                                                      .n_peers = 1,
                                                      .counters = { .sent = 7, .bad_ttl = 3 } },
                                          .problem = "",
                                          .became_active = 2 };
        w->report = (struct report){ .config = &w->config,
                                     .wall = { 1795408730, 0 },
                                     .now_us = SEC(10),
                                     .router_now_us = SEC(10),
                                     .started_us = 0,
                                     .groups = &w->group,
                                     .n_groups = 1,
                                     .health = &w->health,
                                     .clock = &w->clock,
                                     .etcd = &w->etcd,
                                     .space = { 1234567891, 1 << 20, 2000 << 20 },
                                     .history = &w->history };
}

/* The same node with the sealed transport: active by a lease, one member heard, one never, a witness. */
static inline void snapshot_sealed(struct world *w) {
        static const char *const names[] = { "n1", "n2", "n3" };

        snapshot(w);
        w->vip.transport = VIP_TRANSPORT_SEALED;
        w->vip.election = VIP_ELECTION_MAJORITY;
        w->group.family = AF_UNSPEC;
        w->group.router.state = VRRP_ACTIVE;
        w->group.router.state_text = "active";
        w->group.router.active_id = 2;
        w->group.router.gen = 5;
        w->group.router.n_members = 3;
        w->group.router.majority = 2;
        w->group.router.lease_us = SEC(10) + 239000;
        w->group.router.lease.elections = 4;
        w->transport =
                (struct report_transport){ .interface = "eth0",
                                           .key_file = "/k",
                                           .keys_problem = "/k: is gone",
                                           .port = 7644,
                                           .sends = 2,
                                           .accepts = { 1, 2 },
                                           .n_accepts = 2,
                                           .gen = 5,
                                           .n_members = 3,
                                           .counters = { .sent = 9, .bad = { [VRRP_SEAL_BAD_TAG] = 3 } } };
        for (unsigned i = 0; i < 3; i++)
                w->transport.members[i] =
                        (struct report_member){ .id = i + 1,
                                                .name = names[i],
                                                .address = { AF_INET, { 10, 0, 0, (uint8_t)(i + 1) } },
                                                .reason = "" };
        w->transport.members[0] = (struct report_member){ .id = 1,
                                                          .name = "n1",
                                                          .address = { AF_INET, { 10, 0, 0, 1 } },
                                                          .session = true,
                                                          .last_us = SEC(10) - 30000,
                                                          .gen = 5,
                                                          .key_id = 2,
                                                          .priority = 250,
                                                          .standby = true,
                                                          .sends = 2,
                                                          .accepts = { 1, 2 },
                                                          .n_accepts = 2,
                                                          .known = true,
                                                          .class = VRRP_DEGRADED,
                                                          .reason = "etcd: no leader",
                                                          .fault = HEALTH_FAULT_ETCD,
                                                          .space = { 1800 << 20, 100 << 20, 2000 << 20 },
                                                          .compared = true,
                                                          .offset_s = -0.25,
                                                          .error_s = 0.001 };
        w->transport.members[1].self = w->transport.members[1].known = true;
        w->transport.members[1].decision =
                (struct report_decision){ .present = true, .rank.has_penalty = true };
        w->transport.members[2].witness = true;
        w->report.transports = &w->transport;
        w->report.n_transports = 1;
}

static inline json_t *json_of(const struct report *r) {
        CLEANUP(freep) char *text = NULL;
        json_t *o;
        size_t n;

        assert_int_equal(report_json(r, &text, &n), 0);
        o = json_loadb(text, n, 0, NULL);
        assert_non_null(o);
        return o;
}

static inline void has_line(const char *text, const char *line) {
        size_t n = strlen(line);

        for (const char *p = strstr(text, line); p; p = strstr(p + 1, line))
                if ((p == text || p[-1] == '\n') && p[n] == '\n')
                        return;
        fail_msg("no line \"%s\" in:\n%s", line, text);
}

#endif
