#include "agent/failover/decision/diversion.h"
#include "agent/failover/decision/since.h"

static bool has_fault(const struct takeover *t, size_t self, size_t i, const struct exchange_peer *p) {
        return t->members[i].report.roles.reads == TAKEOVER_READS_STALL || !rank_serves(p->report.rank) ||
               takeover_cannot_forward(t, self, i);
}

void diversion_step(struct diversion *d, bool diverts, const struct health_node *n, const struct takeover *t,
                    const struct reads *reads, uint64_t now_us) {
        const size_t self = takeover_index(t, n->exchange.self);
        const bool holds = t->holder == n->exchange.self;
        /* While all servers stall, as in an election, a new connection would be no better. */
        const bool has_better = diverts || reads_state(reads, now_us) != TAKEOVER_READS_STALL;

        assert(self < t->list.n);
        d->targets = d->failed = d->lost = 0;
        for (size_t i = 0; i < t->list.n; i++) {
                const struct exchange_peer *p = exchange_find(&n->exchange, t->list.v[i].id);
                const bool is_overdue = !p || !is_within(p->last_us, EXCHANGE_EVERY_US, now_us);

                if (i == self || t->list.v[i].witness)
                        continue;
                /* Only as the holder, because after a pause the VIP can return before the next report. */
                track(&d->silent_since_us[i], holds && is_overdue && takeover_handshake_fails(t, self, i),
                      now_us);
                if (has_lasted(d->silent_since_us[i], READS_SPREAD_US, now_us))
                        d->lost |= 1U << i;
                track(&d->failing_since_us[i], is_overdue || (has_better && has_fault(t, self, i, p)),
                      now_us);
                if (has_lasted(d->failing_since_us[i], READS_SPREAD_US, now_us))
                        d->failed |= 1U << i;
                else if (diverts && reads_are_quick_on(t, i))
                        d->targets |= 1U << i;
        }
}
