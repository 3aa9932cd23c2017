#include "agent/failover/nodes/notice.h"
#include "agent/base/common/jread.h"
#include <inttypes.h>

#define SILENT "triarch.dev/silent"
#define DEAD   "triarch.dev/dead"
#define SERIAL "triarch.dev/serial"

enum { AFTER_NOT_READY_S = 30 };

void loss_notice_done(struct loss_notice *n) {
        ip_set_done(&n->silent);
        ip_set_done(&n->dead);
}

/* ---- the content ---- */

static enum loss_stage stage_of(const struct cached_node *n, int64_t now_ms, time_t now) {
        const struct evidence *e = &n->evidence;
        /* If the operator has extended the grace period, Kubernetes marks the Node, possibly after the
         * window. */
        const bool is_marked = !n->ready && evidence_is_stale(e);

        if (!e->lost || e->exempt)
                return LOSS_STAGE_NONE;
        if (evidence_is_silent(e, LOSS_VOTE_ROUNDS, now_ms))
                return n->progress.confirmed || is_marked ? LOSS_STAGE_DEAD : LOSS_STAGE_SILENT;
        return is_marked && llabs(now - n->ready_since) < AFTER_NOT_READY_S ? LOSS_STAGE_DEAD
                                                                            : LOSS_STAGE_NONE;
}

bool loss_stages_update(struct cache *c, int64_t now_ms, time_t now) {
        bool changed = false;

        for (size_t i = 0; i < c->nodes.n; i++) {
                struct cached_node *n = c->nodes.v[i];
                const enum loss_stage stage = stage_of(n, now_ms, now);

                changed |= stage != n->stage;
                n->stage = stage;
                if (stage == LOSS_STAGE_NONE)
                        ip_set_done(&n->addresses);
        }
        return changed;
}

typedef void (*address_fn)(struct loss_notice *notice, struct cached_node *node, const struct vrrp_ip *ip);

/* Visits the address of each node, and of each pod in a Service. Other controllers' slices prove nothing. */
static void each_address(const struct cache *c, address_fn fn, struct loss_notice *notice) {
        for (size_t i = 0; i < c->nodes.n; i++) {
                struct cached_node *n = c->nodes.v[i];

                fn(notice, n, &n->ip);
        }
        for (size_t i = 0; i < c->slices.n; i++) {
                const struct cached_slice *s = c->slices.v[i];

                for (size_t j = 0; s->owner == SLICE_OF_CONTROLLER && j < s->n; j++) {
                        struct cached_node *n = cache_find(&c->nodes, s->v[j].node);

                        if (n)
                                fn(notice, n, &s->v[j].ip);
                }
        }
}

static void remember(struct loss_notice *notice, struct cached_node *node, const struct vrrp_ip *ip) {
        (void)notice;
        if (node->stage != LOSS_STAGE_NONE)
                ip_set_add(&node->addresses, ip, LOSS_NODE_ADDRESSES);
}

static void spare(struct loss_notice *notice, struct cached_node *node, const struct vrrp_ip *ip) {
        if (node->stage != LOSS_STAGE_DEAD)
                ip_set_remove(&notice->dead, ip);
        if (node->stage == LOSS_STAGE_NONE)
                ip_set_remove(&notice->silent, ip);
}

void loss_notice_make(struct cache *c, struct loss_notice *ret) {
        each_address(c, remember, ret);
        for (size_t i = 0; i < c->nodes.n; i++) {
                const struct cached_node *n = c->nodes.v[i];
                struct ip_set *set = n->stage == LOSS_STAGE_DEAD ? &ret->dead : &ret->silent;

                for (size_t j = 0; j < n->addresses.n; j++)
                        ip_set_add(set, &n->addresses.v[j], LOSS_NOTICE_ADDRESSES);
        }
        each_address(c, spare, ret);
}

/* ---- the format ---- */

static json_t *write_set(const struct ip_set *s) {
        CLEANUP(freep) char *text = calloc(s->n + 1, INET6_ADDRSTRLEN);
        char *end = text;

        if (!text)
                return NULL;
        for (size_t i = 0; i < s->n; i++)
                end = stpcpy(stpcpy(end, i > 0 ? " " : ""), vrrp_ip_text(&s->v[i]).v);
        return json_string(text);
}

json_t *loss_notice_patch(const struct loss_notice *n, int64_t serial) {
        return json_pack("{s:{s:{s:o, s:o, s:o}}}", "metadata", "annotations", SILENT, write_set(&n->silent),
                         DEAD, write_set(&n->dead), SERIAL, json_sprintf("%" PRId64, serial));
}

static void read_set(const char *text, struct ip_set *ret) {
        while (*text) {
                const size_t length = strcspn(text, " ");
                char word[INET6_ADDRSTRLEN + 1]; /* a truncated word is too long for an address */
                struct vrrp_ip ip;

                snprintf(word, sizeof word, "%.*s", (int)length, text);
                if (vrrp_ip_parse(word, &ip) == 0)
                        ip_set_add(ret, &ip, LOSS_NOTICE_ADDRESSES);
                text += length + strspn(text + length, " ");
        }
}

const char *loss_notice_read(const json_t *lease, struct loss_notice *ret) {
        const json_t *annotations = json_at(lease, "metadata", "annotations");

        read_set(json_text(annotations, SILENT), &ret->silent);
        read_set(json_text(annotations, DEAD), &ret->dead);
        return json_text(annotations, SERIAL);
}
