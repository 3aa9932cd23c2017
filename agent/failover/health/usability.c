#include "agent/failover/health/usability.h"
#include <stdio.h>
#include <string.h>

#define SEC(n)      ((uint64_t)(n)*1000000)
#define HOLDER_US   (SEC(5) / 2)
#define TIMEOUT_US  SEC(2) /* on the holder; the first request has already waited as long */
#define BACKUP_US   SEC(5)
#define TROUBLE_US  SEC(3) /* how long before a failure the master's own checks must have been quick */
#define OVERLOAD_US SEC(30)
#define RECOVERY_US SEC(3)
#define LOST_VIP_US SEC(60)
enum { DOUBLINGS_MAX = 20 };

static void track(uint64_t *since_us, bool holds, uint64_t now_us) {
        if (!holds)
                *since_us = 0;
        else if (!*since_us)
                *since_us = now_us;
}

static bool has_lasted(uint64_t since_us, uint64_t duration_us, uint64_t now_us) {
        return since_us && now_us - since_us >= duration_us;
}

static void track_others(struct usability *u, const struct takeover *t, size_t self, uint64_t now_us) {
        const size_t holder = takeover_index(t, t->holder);
        const bool is_held = holder < t->list.n;

        if (u->list_gen != t->list.gen)
                memset(u->quick_since_us, 0, sizeof u->quick_since_us);
        u->list_gen = t->list.gen;
        for (size_t i = 0; i < t->list.n; i++)
                track(&u->quick_since_us[i], i != self && takeover_votes(t, i, TAKEOVER_BY_NODE_IP).quick,
                      now_us);
        track(&u->vip_works_since_us,
              is_held && holder != self && takeover_votes(t, holder, TAKEOVER_BY_VIP).works, now_us);
}

/* Returns the best master that has answered quickly for so long, or NULL. */
static const struct exchange_peer *find_usable(const struct usability *u, const struct takeover *t,
                                               const struct health_node *n, uint64_t duration_us,
                                               uint64_t now_us) {
        const struct exchange_peer *best = NULL;

        for (size_t i = 0; i < t->list.n; i++) {
                const struct exchange_peer *p = exchange_find(&n->exchange, t->list.v[i].id);

                if (!p || !evidence_fit(p, VRRP_DEGRADED, now_us) ||
                    !has_lasted(u->quick_since_us[i], duration_us, now_us))
                        continue;
                if (!best || evidence_ranks_before(p, best))
                        best = p;
        }
        return best;
}

/* Returns how long the failure must last (rules 2 and 3), or VRRP_NEVER. */
static uint64_t confirmation_us(const struct usability *u, const struct health_node *n,
                                enum takeover_answer cause, uint64_t now_us) {
        const uint64_t holder_us = cause == TAKEOVER_ANSWER_TIMEOUT ? TIMEOUT_US : HOLDER_US;
        const uint64_t usual_us = u->holds ? holder_us : BACKUP_US;
        const struct health_item *own = n->health->item;
        const bool etcd_fails =
                n->health->params.enabled[HEALTH_ETCD] && own[HEALTH_ETCD].class != VRRP_HEALTHY;

        if (cause >= TAKEOVER_ANSWER_REFUSED || !n->trouble_us ||
            now_us - n->trouble_us >= usual_us + TROUBLE_US)
                return usual_us;
        return etcd_fails || own[HEALTH_API_SERVER].class != VRRP_HEALTHY ? VRRP_NEVER : OVERLOAD_US;
}

static void detect(struct usability *u, const struct takeover *t, struct health_node *n,
                   enum takeover_answer cause, struct health_when when) {
        const uint64_t duration_us = confirmation_us(u, n, cause, when.us);
        const struct exchange_peer *usable = find_usable(u, t, n, duration_us, when.us);
        char reason[HEALTH_REASON];

        if (!usable || !has_lasted(u->unusable_since_us, duration_us, when.us))
                return;
        snprintf(reason, sizeof reason, "clients cannot use this API server%s (%s)",
                 u->holds ? " through the VIP" : "", takeover_failure_text(cause));
        u->lost_vip = u->holds;
        u->vip_losses += u->holds && u->vip_losses < DOUBLINGS_MAX;
        health_node_unusable(n, reason, u->holds ? usable->id : 0, when);
}

static bool has_recovered(const struct usability *u, uint64_t now_us) {
        if (!has_lasted(u->works_since_us, RECOVERY_US, now_us))
                return false;
        if (u->holds || !u->lost_vip)
                return true;
        return has_lasted(u->vip_works_since_us, (LOST_VIP_US / 2) << u->vip_losses, now_us);
}

void usability_step(struct usability *u, const struct takeover *t, struct health_node *n,
                    struct health_when when) {
        const size_t self = takeover_index(t, n->exchange.self);
        const bool holds = t->holder == n->exchange.self;
        /* The answers are outdated when a server that was down listens again. */
        const bool is_down = n->health->item[HEALTH_API_SERVER].last == HEALTH_REFUSED;
        struct takeover_votes votes;

        if (self == t->list.n)
                return;
        if (holds != u->holds)
                u->unusable_since_us = u->works_since_us = 0;
        u->holds = holds;
        votes = takeover_votes(t, self, holds ? TAKEOVER_BY_VIP : TAKEOVER_BY_NODE_IP);
        track(&u->unusable_since_us, votes.unusable && !is_down, when.us);
        track(&u->works_since_us, votes.works, when.us);
        track_others(u, t, self, when.us);

        /* The node IP shows the fault too, so it will also show the recovery. Rule 5 does not apply. */
        if (!holds && votes.unusable && u->lost_vip) {
                u->lost_vip = false;
                u->vip_losses--;
        }
        if (holds && has_lasted(u->works_since_us, RECOVERY_US, when.us)) {
                u->lost_vip = false;
                u->vip_losses = 0;
        }
        if (!*n->unusable && votes.unusable)
                detect(u, t, n, votes.cause, when);
        else if (*n->unusable && has_recovered(u, when.us))
                health_node_unusable(n, "", 0, when);
}
