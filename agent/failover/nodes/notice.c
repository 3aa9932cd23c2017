#include "agent/failover/nodes/notice.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/jread.h"
#include "agent/failover/nodes/selection.h"
#include <inttypes.h>

#define SILENT   "triarch.dev/silent"
#define DEAD     "triarch.dev/dead"
#define SERIAL   "triarch.dev/serial"
#define API_MARK "api"

enum { AFTER_NOT_READY_S = 30, WORD_SIZE = INET6_ADDRSTRLEN + sizeof ",65535," API_MARK };

void loss_notice_done(struct loss_notice *n) {
        ip_set_done(&n->silent);
        loss_notice_drop_dead(n);
        n->n_api_servers = 0;
}

void loss_notice_drop_dead(struct loss_notice *n) {
        ip_set_done(&n->dead);
        n->n_dead_ports = 0;
}

static bool has_endpoint(const struct vrrp_endpoint *v, size_t n, const struct vrrp_endpoint *backend) {
        for (const struct vrrp_endpoint *p = v; p < v + n; p++)
                if (p->port == backend->port && vrrp_ip_equal(&p->ip, &backend->ip))
                        return true;
        return false;
}

bool loss_notice_is_dead(const struct loss_notice *n, const struct vrrp_endpoint *backend) {
        return has_endpoint(n->dead_ports, n->n_dead_ports, backend) || ip_set_has(&n->dead, &backend->ip);
}

bool loss_notice_is_api_server(const struct loss_notice *n, const struct vrrp_endpoint *backend) {
        return has_endpoint(n->api_servers, n->n_api_servers, backend);
}

static void add_api_server(struct loss_notice *n, const struct vrrp_ip *ip, uint16_t port) {
        const struct vrrp_endpoint backend = { *ip, port };

        if (port != 0 && n->n_api_servers < LOSS_NOTICE_API_SERVERS &&
            !loss_notice_is_api_server(n, &backend))
                n->api_servers[n->n_api_servers++] = backend;
}

static void add_dead_port(struct loss_notice *n, const struct vrrp_ip *ip, uint16_t port) {
        const struct vrrp_endpoint backend = { *ip, port };

        if (port != 0 && n->n_dead_ports < LOSS_NOTICE_PORTS && !loss_notice_is_dead(n, &backend))
                n->dead_ports[n->n_dead_ports++] = backend;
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

/* The dead addresses that stay in a Service. */
struct keeping {
        const struct cache *cache;
        struct loss_notice *notice;
        struct ip_set *kept;
};

/* The connections of a headless Service are not translated, and so are never released. */
static bool is_forwarded(const struct cache *c, const struct cached_slice *s) {
        return !cache_find(&c->headless, s->service);
}

static void keep(const struct keeping *k, const struct cached_slice *s, const struct vrrp_ip *ip) {
        if (!ip_set_has(&k->notice->dead, ip) || !is_forwarded(k->cache, s))
                return;
        ip_set_remove(&k->notice->dead, ip);
        ip_set_add(&k->notice->silent, ip, LOSS_NOTICE_ADDRESSES);
        ip_set_add(k->kept, ip, LOSS_NOTICE_ADDRESSES);
}

static void keep_unchangeable(const struct keeping *k, const struct cached_slice *s) {
        if (selection_may_change(k->cache, s))
                return;
        for (const struct cached_endpoint *p = s->v; p < s->v + s->n; p++)
                if (p->ready)
                        keep(k, s, &p->ip);
}

static void release_ports(const struct keeping *k, const struct cached_slice *s, const struct vrrp_ip *ip) {
        if (!ip_set_has(k->kept, ip) || !is_forwarded(k->cache, s))
                return;
        for (size_t i = 0; i < LOSS_SLICE_PORTS; i++)
                add_dead_port(k->notice, ip, s->ports[i]);
}

static int spare_kept_endpoints(const struct cache *c, struct loss_notice *notice) {
        CLEANUP(selection_done) struct selection s = { 0 };
        CLEANUP(ip_set_done) struct ip_set kept = { 0 };
        const struct keeping k = { c, notice, &kept };
        const int r = selection_of_dead(c, &s);

        if (r < 0)
                return r;
        for (size_t i = 0; i < c->slices.n; i++)
                keep_unchangeable(&k, c->slices.v[i]);
        for (size_t i = 0; i < s.n; i++)
                if (s.v[i].kept)
                        keep(&k, s.v[i].slice, &s.v[i].endpoint->ip);
        for (size_t i = 0; i < s.n; i++)
                if (!s.v[i].kept)
                        release_ports(&k, s.v[i].slice, &s.v[i].endpoint->ip);
        return 0;
}

static void add_api_servers(const struct cache *c, struct loss_notice *notice) {
        const struct cached_slice *s = cache_find(&c->slices, API_SLICE);

        for (size_t i = 0; s && s->owner == SLICE_OF_API_SERVERS && i < c->nodes.n; i++) {
                const struct cached_node *n = c->nodes.v[i];

                if (n->member && n->stage != LOSS_STAGE_NONE && !vrrp_ip_none(&n->ip))
                        add_api_server(notice, &n->ip, s->ports[0]);
        }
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
        add_api_servers(c, ret);
        if (ret->dead.n > 0 && spare_kept_endpoints(c, ret) < 0)
                loss_notice_drop_dead(ret);
}

/* ---- the format ---- */

static char *write_ports(const char *text, char *end, const struct vrrp_endpoint *v, size_t n,
                         const char *suffix) {
        for (size_t i = 0; i < n; i++)
                end += snprintf(end, WORD_SIZE, "%s%s,%u%s", end > text ? " " : "", vrrp_ip_text(&v[i].ip).v,
                                v[i].port, suffix);
        return end;
}

/* `ports` may be NULL. */
static json_t *write_words(const struct ip_set *s, const struct loss_notice *ports) {
        CLEANUP(freep) char *text = calloc(s->n + LOSS_NOTICE_PORTS + LOSS_NOTICE_API_SERVERS, WORD_SIZE);
        char *end = text;

        if (!text)
                return NULL;
        for (size_t i = 0; i < s->n; i++)
                end = stpcpy(stpcpy(end, i > 0 ? " " : ""), vrrp_ip_text(&s->v[i]).v);
        if (ports) {
                end = write_ports(text, end, ports->dead_ports, ports->n_dead_ports, "");
                write_ports(text, end, ports->api_servers, ports->n_api_servers, "," API_MARK);
        }
        return json_string(text);
}

json_t *loss_notice_patch(const struct loss_notice *n, int64_t serial) {
        return json_pack("{s:{s:{s:o, s:o, s:o}}}", "metadata", "annotations", SILENT,
                         write_words(&n->silent, NULL), DEAD, write_words(&n->dead, n), SERIAL,
                         json_sprintf("%" PRId64, serial));
}

struct word { /* ADDRESS[,PORT[,MARK]] */
        struct vrrp_ip ip;
        const char *port, *mark; /* may be NULL */
};

static void read_silent(const struct word *w, struct loss_notice *ret) {
        if (!w->port)
                ip_set_add(&ret->silent, &w->ip, LOSS_NOTICE_ADDRESSES);
}

static void read_dead(const struct word *w, struct loss_notice *ret) {
        uint64_t number;

        if (!w->port)
                ip_set_add(&ret->dead, &w->ip, LOSS_NOTICE_ADDRESSES);
        else if (!decimal_parse(w->port, 1, UINT16_MAX, &number))
                return;
        else if (!w->mark)
                add_dead_port(ret, &w->ip, (uint16_t)number);
        else if (!strcmp(w->mark, API_MARK))
                add_api_server(ret, &w->ip, (uint16_t)number);
}

static void read_words(const char *text, void (*fn)(const struct word *w, struct loss_notice *ret),
                       struct loss_notice *ret) {
        while (*text) {
                const size_t length = strcspn(text, " ");
                char word[WORD_SIZE], *rest = word;
                struct word w;

                snprintf(word, sizeof word, "%.*s", (int)length, text);
                strsep(&rest, ",");
                w.port = strsep(&rest, ",");
                w.mark = rest;
                if (length < sizeof word && vrrp_ip_parse(word, &w.ip) == 0)
                        fn(&w, ret);
                text += length + strspn(text + length, " ");
        }
}

const char *loss_notice_read(const json_t *lease, struct loss_notice *ret) {
        const json_t *annotations = json_at(lease, "metadata", "annotations");

        read_words(json_text(annotations, SILENT), read_silent, ret);
        read_words(json_text(annotations, DEAD), read_dead, ret);
        return json_text(annotations, SERIAL);
}
