#include "agent/failover/status/timeline_observe.h"
#include "agent/base/common/clean.h"
#include "agent/failover/health/exchange.h"
#include "agent/failover/status/report_cluster.h"
#include <sys/param.h>

enum { SAME_MOMENT_MS = 100 }; /* a peer's time of acquisition varies with the delay of its message */

/* An election says only who won. The cause is with the previous owner: it either says why it released the
 * VIP, or it has become unreachable. Writes "" if neither is known. */
static void explain(const struct report_cluster *c, const struct report_group *g, const char *previous,
                    char out[INFO_REASON]) {
        *out = '\0';
        for (size_t i = 0; i < c->status.n; i++) {
                const struct info_group *release = info_group(c->members[i].info, g->vip->vrid);

                if (strcmp(status_master_name(&c->status.masters[i]), previous) != 0)
                        continue;
                if (release && !release->holds)
                        snprintf(out, INFO_REASON, "%.30s released the VIP: %.90s", previous,
                                 release->reason);
                else if (c->status.masters[i].health == STATUS_UNREACHABLE)
                        snprintf(out, INFO_REASON, "%.63s became unreachable", previous);
        }
}

/* Returns the information of another master that says that it holds the VIP, or NULL. */
static const struct member_info *owner_info(const struct report_cluster *c, const struct report_group *g) {
        for (const struct report_member *m = c->members; m < c->members + c->status.n; m++) {
                const struct info_group *said = info_group(m->info, g->vip->vrid);

                if (!m->self && m->id == g->router.active_id && said && said->holds)
                        return m->info;
        }
        return NULL;
}

static void annotate(struct timeline *t, struct timeline_change *change, int64_t since_ms,
                     const char *reason) {
        if (since_ms > 0 && llabs(since_ms - change->since_ms) > SAME_MOMENT_MS) {
                change->since_ms = since_ms;
                t->edits++;
        }
        if (*reason && strcmp(change->reason, reason) != 0) {
                snprintf(change->reason, sizeof change->reason, "%s", reason);
                clean_blank(change->reason);
                t->edits++;
        }
}

static void observe_owner(struct timeline *t, const struct report *r, const struct report_cluster *c,
                          const struct report_group *g) {
        const struct vrrp_ip_text vip = vrrp_ip_text(report_group_address(g));
        const struct vrrp_ip_text address = vrrp_ip_text(&g->router.active);
        const char *name = report_owner_name(r, g);
        const struct member_info *info = owner_info(c, g);
        const struct info_group *said = info_group(info, g->vip->vrid);
        const struct timeline_change *previous;
        struct timeline_change *change;
        int64_t now_ms = report_wall_ms(r), since_ms = 0;
        char reason[INFO_REASON] = "";
        bool watched; /* no gap lies between the previous owner and this one */

        change = timeline_set(t, TIMELINE_OWNER, vip.v, *name ? name : address.v, now_ms);
        if (!*change->value)
                return;
        previous = timeline_previous_owner(t, change);
        watched = previous && timeline_end(t, previous)->kind != TIMELINE_GAP;
        if (said) {
                annotate(t, change, now_ms - (int64_t)(said->age_ms + report_age_ms(r, info->at_us)),
                         said->reason);
                return;
        }
        if (g->router.state == VRRP_ACTIVE)
                since_ms = now_ms - (int64_t)report_age_ms(r, g->router.since_us);
        else if (watched && !change->since_ms && strcmp(previous->value, change->value) != 0)
                since_ms = change->at_ms;
        if (watched && !*change->reason && now_ms - change->at_ms < TIMELINE_EXPLAIN_MS)
                explain(c, g, previous->value, reason);
        annotate(t, change, since_ms, reason);
}

/* A master is declared unreachable after some seconds, but the state began with its last datagram. */
static void observe_health(struct timeline *t, const struct report *r, const struct status_master *m,
                           uint64_t last_us) {
        const struct timeline_change *before = timeline_current(t, TIMELINE_HEALTH, status_master_name(m));
        int64_t now_ms = report_wall_ms(r), before_ms = before ? before->at_ms : now_ms;
        uint64_t edits = t->edits;
        struct timeline_change *change = timeline_set(t, TIMELINE_HEALTH, status_master_name(m),
                                                      status_health_name(m->health), now_ms);

        if (t->edits != edits && m->health == STATUS_UNREACHABLE && last_us)
                change->since_ms = MAX(before_ms, now_ms - (int64_t)report_age_ms(r, last_us));
}

void timeline_observe(struct timeline *t, const struct report *r) {
        struct report_cluster c;

        report_cluster(r, &c);
        for (size_t i = 0; i < c.status.n; i++) /* after a start, the first sessions take a moment */
                if (c.members[i].session || r->now_us - r->started_us >= EXCHANGE_FRESH_US)
                        observe_health(t, r, &c.status.masters[i], c.members[i].last_us);
        for (size_t i = 0; i < r->n_groups; i++)
                if (r->groups[i].routing)
                        observe_owner(t, r, &c, &r->groups[i]);
}
