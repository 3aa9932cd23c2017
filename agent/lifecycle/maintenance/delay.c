#include "agent/lifecycle/maintenance/delay.h"
#include "agent/base/common/jread.h"
#include "agent/failover/health/checks.h"
#include "agent/failover/health/takeover.h"

enum {
        HARMFUL_MS = 500, /* two such fsyncs in a row exceed etcd's election timeout */
        HARMFUL_FACTOR = 2,
        NOTICEABLE_MS = 100, /* etcd's heartbeat interval */
        NOTICEABLE_FACTOR = 4,
};

static bool etcd_times_out(const json_t *member) {
        const json_t *check =
                json_find(json_object_get(member, "checks"), "name", health_check_name(HEALTH_ETCD));

        return !strcmp(json_text(check, "class"), health_class_name(VRRP_DEGRADED)) &&
               !strcmp(json_text(check, "last"), health_outcome_name(HEALTH_TIMEOUT));
}

struct delay delay_of(const struct standby_state *agent, const char *name) {
        const json_t *member = standby_member(agent, name);
        struct delay d = { .ms = (uint16_t)json_int(member, "fsyncMs") };

        if (json_flag(member, "losesPackets"))
                return (struct delay){ DELAY_ENDLESS_MS, "the network loses its large packets" };
        /* A disk that hangs completes no fsync that could be measured. */
        if (d.ms == 0 && etcd_times_out(member))
                return (struct delay){ DELAY_ENDLESS_MS, "its health check times out" };
        if (d.ms > 0)
                snprintf(d.why, sizeof d.why, "its disk is slow: fsync takes %u ms", d.ms);
        return d;
}

static bool cannot_connect(const struct standby_state *agent, const char *from, const char *to) {
        const json_t *p;
        size_t i;

        json_array_foreach(json_object_get(agent->report, "takeoverProblems"), i, p) {
                if (takeover_kind_parse(json_text(p, "kind")) == TAKEOVER_ETCD &&
                    !strcmp(json_text(p, "seenBy"), from) && !strcmp(json_text(p, "node"), to))
                        return true;
        }
        return false;
}

/* One direction is enough for etcd. Of two members without any, a quorum can still use the first. */
struct delay delay_without_self(const struct standby_state *agent, const char *name) {
        const char *listed = json_text(standby_member(agent, name), "name");
        struct delay d = delay_of(agent, name);
        const json_t *m;
        size_t i;

        json_array_foreach(json_object_get(agent->report, "members"), i, m) {
                const char *other = json_text(m, "name");

                if (json_flag(m, "self") || strcmp(other, listed) >= 0)
                        continue;
                if (cannot_connect(agent, listed, other) && cannot_connect(agent, other, listed)) {
                        d.ms = DELAY_ENDLESS_MS;
                        snprintf(d.why, sizeof d.why, "it cannot connect to etcd on %.64s", other);
                }
        }
        return d;
}

bool delay_is_harmful(unsigned ms, unsigned stopping_ms) {
        return ms >= HARMFUL_MS && ms >= HARMFUL_FACTOR * stopping_ms;
}

bool delay_is_noticeable(const struct standby_state *agent, const char *name) {
        const enum health_fault fault = standby_member_fault(standby_member(agent, name));
        const unsigned ms = delay_of(agent, name).ms;

        if (fault == HEALTH_FAULT_SLOW_DISK || fault == HEALTH_FAULT_DISK_TIMEOUT || ms == DELAY_ENDLESS_MS)
                return true;
        return ms >= NOTICEABLE_MS && ms >= NOTICEABLE_FACTOR * delay_of(agent, NULL).ms;
}
