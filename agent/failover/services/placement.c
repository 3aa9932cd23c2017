#include "agent/failover/services/placement.h"
#include <stdio.h>
#include <string.h>

enum { HTTP_OK = 200, HTTP_UNAVAILABLE = 503, NO_POD_ANSWERS = 2 };
enum {
        SYNC_US = 500000, /* kube-proxy updates its health port first, and the Services' ports afterwards */
        CURRENT_US = 10000000, /* a port can also fail by itself */
};
enum { RETURN_US = 30000000, RETURN_UNASSIGNED_US = 500000 };
enum { PRIORITY_STEP = 20, PRIORITY_LEAST = 10 };
constexpr uint64_t REACHABLE_INTERVALS = 2;
enum { LOWERED_PREFERRED = 8 }; /* the highest of the lowered priorities, which are below PRIORITY_LEAST */
enum { LOWERED_LEAST = 1 };

/* ---- this master's health ---- */

/* Before the first sync, lastUpdated is Go's zero time. Since Kubernetes 1.33 it is the current time after
 * that, and the times of the syncs are in the last field, "status". */
bool proxy_sync_parse(const char *body, struct proxy_sync *ret) {
        const char *name = strstr(body, "\"lastUpdated\""), *status = strstr(body, "\"status\"");
        const char *updated = name ? name + strcspn(name, "0123456789") : "";

        if (status)
                snprintf(ret->v, sizeof ret->v, "%s", status);
        else
                snprintf(ret->v, sizeof ret->v, "%.*s", (int)strcspn(updated, "\""), updated);
        return strncmp(updated, "0001-", 5) != 0;
}

void proxy_answers_record(struct proxy_answers *p, bool local, unsigned status, uint64_t now_us) {
        if (status == HTTP_OK)
                *p = (struct proxy_answers){ .last_us = now_us };
        else if (local && status == HTTP_UNAVAILABLE && p->no_pod < NO_POD_ANSWERS)
                p->no_pod = p->last_us ? p->no_pod + 1 : NO_POD_ANSWERS;
        p->conclusive_us =
                status == HTTP_OK || (status == HTTP_UNAVAILABLE && p->no_pod >= NO_POD_ANSWERS) ? now_us : 0;
}

bool proxy_answers_are_current(const struct proxy_answers *p, uint64_t changed_us, uint64_t now_us) {
        return p->conclusive_us > changed_us + SYNC_US && now_us < p->conclusive_us + CURRENT_US;
}

void proxy_answers_confirm(struct proxy_answers *p, uint64_t changed_us, uint64_t now_us) {
        if (p->no_pod == 0 && proxy_answers_are_current(p, changed_us, now_us))
                p->last_us = now_us;
}

static enum placement_health proxy_health(const struct placement_facts *f) {
        if (!f->proxy)
                return PLACEMENT_UNVERIFIED;
        if (f->proxy->no_pod >= NO_POD_ANSWERS)
                return PLACEMENT_NO_POD;
        if (!f->proxy->last_us && f->now_us <= f->asked_since_us + PLACEMENT_SILENT_US)
                return PLACEMENT_NO_ANSWER_YET;
        if (!f->proxy->last_us || f->now_us > f->proxy->last_us + PLACEMENT_SILENT_US)
                return PLACEMENT_NO_PROXY;
        return PLACEMENT_HEALTHY;
}

enum placement_health placement_health(const struct placement_facts *f) {
        const enum placement_health proxy = proxy_health(f);

        if (f->witness)
                return PLACEMENT_WITNESS;
        if (f->other_cluster)
                return PLACEMENT_OTHER_CLUSTER;
        if (f->unlisted)
                return PLACEMENT_UNLISTED;
        if (!f->filtered)
                return PLACEMENT_NO_FILTER;
        if (f->no_forwarding && proxy != PLACEMENT_NO_POD)
                return PLACEMENT_NO_FORWARDING;
        if (!f->has_table)
                return PLACEMENT_NO_TABLE;
        if (placement_class(proxy) != VRRP_HEALTHY)
                return proxy;
        return f->leaving ? PLACEMENT_LEAVING : f->cordoned ? PLACEMENT_CORDONED : proxy;
}

enum vrrp_class placement_class(enum placement_health h) {
        return h <= PLACEMENT_NO_POD ? VRRP_FAILED : h < PLACEMENT_UNVERIFIED ? VRRP_DEGRADED : VRRP_HEALTHY;
}

const char *placement_health_text(enum placement_health h) {
        static const char *const texts[] = {
                [PLACEMENT_WITNESS] = "this node is a witness",
                [PLACEMENT_OTHER_CLUSTER] = "this master fails the cluster identity check",
                [PLACEMENT_UNLISTED] = "this master is not in the member list",
                [PLACEMENT_NO_FILTER] = "the packet filter is not installed",
                [PLACEMENT_NO_POD] = "this master has no ready pod of the Service",
                [PLACEMENT_NO_FORWARDING] = "IP forwarding is disabled on this master",
                [PLACEMENT_NO_TABLE] = "the allocator has not reported yet",
                [PLACEMENT_NO_PROXY] = "kube-proxy or its replacement is not healthy on this master",
                [PLACEMENT_NO_ANSWER_YET] = "waiting for the first answer from kube-proxy on this master",
                [PLACEMENT_LEAVING] = "this master is in standby or under maintenance",
                [PLACEMENT_CORDONED] = "this master is cordoned",
                [PLACEMENT_UNVERIFIED] = "the cluster has no kube-proxy, so forwarding is not checked",
                [PLACEMENT_HEALTHY] = "this master can forward the traffic",
        };

        return texts[h];
}

/* ---- the order of the masters ---- */

uint8_t placement_priority(const struct vrrp_list *list, uint64_t self, size_t position) {
        size_t masters = 0, own = 0, distance;

        for (size_t i = 0; i < list->n; i++) {
                masters += !list->v[i].witness;
                own += !list->v[i].witness && list->v[i].id < self;
        }
        if (own == masters) /* this member is not a listed master */
                return PRIORITY_LEAST;
        distance = (own + masters - position % masters) % masters;
        if (position / masters %
            2) /* every second address of a master has the other neighbor as its fallback */
                distance = (masters - distance) % masters;
        if (distance * PRIORITY_STEP > PLACEMENT_PREFERRED - PRIORITY_LEAST)
                return PRIORITY_LEAST;
        return (uint8_t)(PLACEMENT_PREFERRED - distance * PRIORITY_STEP);
}

static bool may_miss_rules(enum placement_health h) {
        return h == PLACEMENT_NO_TABLE || h == PLACEMENT_NO_PROXY || h == PLACEMENT_NO_ANSWER_YET ||
               h == PLACEMENT_UNVERIFIED;
}

uint8_t placement_effective_priority(uint8_t priority, enum placement_health h) {
        const int distance = (PLACEMENT_PREFERRED - priority) / PRIORITY_STEP;

        if (h == PLACEMENT_NO_FORWARDING)
                return LOWERED_LEAST;
        if (!may_miss_rules(h))
                return priority;
        return (uint8_t)(distance < LOWERED_PREFERRED ? LOWERED_PREFERRED - distance : LOWERED_LEAST);
}

bool placement_is_urgent(const struct vrrp_peer *better, enum placement_health own) {
        return better->class < placement_class(own) || own == PLACEMENT_NO_FORWARDING ||
               (may_miss_rules(own) && better->priority >= PRIORITY_LEAST);
}

bool placement_returns(bool assigned, bool failback, uint64_t outranked_us) {
        return assigned ? failback && outranked_us >= RETURN_US : outranked_us >= RETURN_UNASSIGNED_US;
}

static bool outranks(const struct vrrp_peer *a, const struct vrrp_peer *b) {
        return a->class != b->class ? a->class < b->class
                                    : a->class != VRRP_FAILED && a->priority > b->priority;
}

const struct vrrp_peer *placement_better_peer(const struct vrrp_router_status *s,
                                              const struct vrrp_list *list, enum vrrp_class own,
                                              uint64_t now_us) {
        const struct vrrp_peer self = { .class = own, .priority = s->priority_configured }, *best = NULL;

        for (const struct vrrp_peer *p = s->peers; p < s->peers + s->n_peers; p++) {
                const struct vrrp_list_member *m = vrrp_list_find(list, p->id);

                if (m && !m->witness && p->gen == s->gen && p->last_us &&
                    now_us < p->last_us + REACHABLE_INTERVALS * s->interval_us &&
                    outranks(p, best ? best : &self))
                        best = p;
        }
        return best;
}

/* ---- the explanation ---- */

enum placement_reason placement_reason(const struct vrrp_router_status *s, enum vrrp_class own, bool local) {
        struct vrrp_peer owner = { .class = own, .priority = s->priority_configured };

        if (!s->active_id)
                return PLACED_NOWHERE;
        for (size_t i = 0; i < s->n_peers; i++)
                if (s->peers[i].id == s->active_id)
                        owner = s->peers[i];
        if (owner.class != VRRP_HEALTHY)
                return local && owner.class == VRRP_FAILED ? PLACED_WITHOUT_POD : PLACED_ON_DEGRADED;
        if (local)
                return PLACED_WITH_POD;
        if (owner.priority == PLACEMENT_PREFERRED || owner.priority == LOWERED_PREFERRED)
                return PLACED_ON_PREFERRED;
        return PLACED_ON_FALLBACK;
}

static const struct {
        const char *word, *text;
} reasons[] = {
        [PLACED_NOWHERE] = { "no-owner", "no reachable master holds the address" },
        [PLACED_WITHOUT_POD] = { "no-pod", "no master has a ready pod, so traffic is dropped" },
        [PLACED_ON_DEGRADED] = { "degraded", "the holder is degraded, but no master is healthier" },
        [PLACED_WITH_POD] = { "local-pod", "the holder has a ready pod" },
        [PLACED_ON_PREFERRED] = { "preferred", "the holder is the preferred master" },
        [PLACED_ON_FALLBACK] = { "fallback", "the preferred master is or was unavailable" },
};

const char *placement_reason_word(enum placement_reason r) {
        return reasons[r].word;
}

const char *placement_reason_text(enum placement_reason r) {
        return reasons[r].text;
}
