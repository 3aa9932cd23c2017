#include "agent/base/util/macros.h"
#include "vrrp/link/clock.h"
#include "vrrp/link/netlink.h"
#include "vrrp/protocol/bytes.h"
#include "vrrp/router/sealed_priv.h"

#include <errno.h>
#include <openssl/sha.h>
#include <sys/random.h>

DEFINE_CLEANUP(struct vrrp_sealed *, vrrp_sealed_free)

static uint64_t draw(void) {
        uint64_t v = 0;

        while (v == 0)
                if (getrandom(&v, sizeof v, 0) != sizeof v)
                        return 0;
        return v;
}

uint64_t sealed_random(struct vrrp_sealed *s) {
        if (s->random == 0)
                s->random = draw();
        return s->random;
}

static uint64_t take_random(struct vrrp_sealed *s) {
        uint64_t v = sealed_random(s);

        s->random = 0;
        return v;
}

int vrrp_sealed_new(sd_event *loop, const struct vrrp_sealed_params *p, struct vrrp_keyring *ring,
                    void (*before_io)(void *userdata), void *userdata, struct vrrp_sealed **ret) {
        CLEANUP(vrrp_sealed_freep) struct vrrp_sealed *s = NULL;
        size_t size = strnlen(p->interface, IFNAMSIZ);

        if (p->self == 0 || vrrp_ip_none(&p->address) || size == 0 || size == IFNAMSIZ || p->port == 0)
                return -EINVAL;
        s = calloc(1, sizeof *s);
        if (!s)
                return -ENOMEM;
        s->unknown = -ENOTCONN;
        memcpy(s->interface, p->interface, size);
        if (!(s->ifindex = vrrp_interface_index(s->interface)))
                return -errno;
        if (!(s->boot = draw()))
                return -errno;
        s->address = p->address;
        s->port = p->port;
        s->self = p->self;
        s->challenge_gap_us = p->challenge_gap_us;
        memcpy(s->cluster, p->cluster, sizeof s->cluster);
        s->before_io = before_io;
        s->userdata = userdata;
        s->loop = sd_event_ref(loop);
        s->ring = ring;
        *ret = TAKE_PTR(s);
        return 0;
}

static void close_counted(struct vrrp_sealed *s, int *fd) {
        if (*fd < 0)
                return;
        s->dropped += vrrp_sealed_dropped(*fd);
        close(*fd);
        *fd = -ENOTCONN;
}

static void write_address(struct vrrp_writer *w, const struct vrrp_ip *a) {
        vrrp_write_uint(w, a->family == AF_INET ? 4 : 6, 1);
        vrrp_write_bytes(w, a->b, sizeof a->b);
}

void vrrp_sealed_network(const uint8_t cluster[VRRP_SEAL_CLUSTER], const struct vrrp_ip *a,
                         const struct vrrp_ip *b, uint8_t ret[VRRP_SEAL_CLUSTER]) {
        bool in_order = vrrp_ip_compare(a, b) <= 0;
        uint8_t all[VRRP_SEAL_CLUSTER + 2 * (1 + sizeof a->b)], digest[SHA256_DIGEST_LENGTH];
        struct vrrp_writer w = { .p = all, .left = sizeof all };

        vrrp_write_bytes(&w, cluster, VRRP_SEAL_CLUSTER);
        write_address(&w, in_order ? a : b);
        write_address(&w, in_order ? b : a);
        SHA256(all, sizeof all, digest);
        memcpy(ret, digest, VRRP_SEAL_CLUSTER);
}

static void close_peer(struct sealed_peer *p) {
        p->io = sd_event_source_disable_unref(p->io);
        close_counted(p->s, &p->fd);
        p->fd = -ENOTCONN;
}

static void free_peer(struct sealed_peer *p) {
        sealed_flush(p);
        if (p->session.seq > p->s->seq)
                p->s->seq = p->session.seq;
        p->s->changes++;
        close_peer(p);
        free(p);
}

void vrrp_sealed_free(struct vrrp_sealed *s) {
        if (!s)
                return;
        for (size_t i = 0; i < s->n; i++)
                free_peer(s->peers[i]);
        close_counted(s, &s->unknown);
        vrrp_keyring_free(s->ring);
        sd_event_unref(s->loop);
        free(s);
}

struct sealed_peer *sealed_find_peer(const struct vrrp_sealed *s, uint64_t id) {
        for (size_t i = 0; i < s->n; i++)
                if (s->peers[i]->id == id)
                        return s->peers[i];
        return NULL;
}

static int watch(struct sealed_peer *p) {
        int r = sd_event_add_io(p->s->loop, &p->io, p->fd, EPOLLIN, sealed_on_io, p);

        if (r >= 0)
                r = sd_event_source_set_priority(p->io, SD_EVENT_PRIORITY_IMPORTANT);
        if (r >= 0)
                sd_event_source_set_description(p->io, "sealed");
        return r;
}

static int open_peer(struct sealed_peer *p) {
        const struct vrrp_sealed *s = p->s;
        struct vrrp_sealed_path path = {
                .interface = s->interface,
                .ifindex = s->ifindex,
                .port = s->port,
                .own = s->address,
                .peer = p->address,
                .network = p->network,
                .own_id = p->own_id,
                .peer_id = p->id,
        };
        int r;

        p->fd = vrrp_sealed_socket(&path);
        if (p->fd < 0)
                return p->fd;
        if ((r = watch(p)) < 0)
                close_peer(p);
        return r;
}

static void challenge(struct sealed_peer *p) {
        uint64_t nonce = take_random(p->s);

        if (nonce == 0 || p->fd < 0)
                return;
        vrrp_session_open(&p->session, vrrp_now_us(), nonce);
        p->s->counters.challenges++;
        sealed_send_nonce(p, VRRP_SEAL_CHALLENGE, nonce);
}

/* The peers that need a socket. */
struct wanted {
        size_t n;
        struct wanted_peer {
                uint64_t id, own_id;
                struct vrrp_ip address;
                bool lost;
        } v[2 * VRRP_LIST_MEMBERS];
};

static void want(const struct vrrp_sealed *s, const struct vrrp_list *list, struct wanted *ret) {
        ret->n = 0;
        for (const struct vrrp_list_member *m = list->v; m < list->v + list->n; m++)
                if (m->id != s->self && m->id != 0)
                        ret->v[ret->n++] = (struct wanted_peer){ m->id, s->self, m->address, false };
        for (const struct vrrp_sealed_lost *g = s->lost; g < s->lost + s->n_lost; g++)
                if (!vrrp_list_find(list, g->id) && !vrrp_list_at(list, &g->address))
                        ret->v[ret->n++] = (struct wanted_peer){ g->id, g->own_id, g->address, true };
}

static bool is_wanted(const struct wanted *w, const struct sealed_peer *p) {
        for (size_t i = 0; i < w->n; i++)
                if (w->v[i].id == p->id)
                        return w->v[i].own_id == p->own_id && w->v[i].lost == p->lost;
        return false;
}

/* Opens a socket for a member that has none, or whose address has changed. */
static int keep_peer(struct sealed_peer *p, const struct wanted_peer *m) {
        int r;

        if (p->fd >= 0 && vrrp_ip_equal(&p->address, &m->address))
                return 0;
        p->s->changes++;
        close_peer(p);
        p->address = m->address;
        vrrp_sealed_network(p->s->cluster, &p->s->address, &p->address, p->network);
        if ((r = open_peer(p)) < 0)
                return r;
        challenge(p);
        return 0;
}

static int add_peer(struct vrrp_sealed *s, const struct wanted_peer *m) {
        struct sealed_peer *p = calloc(1, sizeof *p);

        if (!p)
                return -ENOMEM;
        p->s = s;
        p->id = m->id;
        p->own_id = m->own_id;
        p->lost = m->lost;
        p->fd = -ENOTCONN;
        p->session.seq = s->seq; /* the peer may still have a session from an earlier list */
        s->peers[s->n++] = p;
        return keep_peer(p, m);
}

static void drop_unwanted(struct vrrp_sealed *s, const struct wanted *w) {
        size_t kept = 0;

        for (size_t i = 0; i < s->n; i++)
                if (is_wanted(w, s->peers[i]))
                        s->peers[kept++] = s->peers[i];
                else
                        free_peer(s->peers[i]);
        s->n = kept;
}

/* Closes the sockets if the interface was replaced, because they are bound to the old one. The sessions
 * are kept. */
static void follow_interface(struct vrrp_sealed *s) {
        unsigned now = vrrp_interface_index(s->interface);

        if (now == 0 || now == s->ifindex)
                return;
        s->ifindex = now;
        s->changes++;
        for (size_t i = 0; i < s->n; i++)
                close_peer(s->peers[i]);
        close_counted(s, &s->unknown);
}

/* Opens the socket that counts datagrams from unknown senders, or closes it if there are no peers. If it
 * cannot be opened, the only effect is that those datagrams are not counted. */
static void count_unknown_senders(struct vrrp_sealed *s) {
        if (s->n == 0)
                close_counted(s, &s->unknown);
        else if (s->unknown < 0)
                s->unknown = vrrp_sealed_unknown_senders(s->interface, s->ifindex, &s->address, s->port);
}

int vrrp_sealed_set_list(struct vrrp_sealed *s, const struct vrrp_list *list) {
        struct wanted w;
        int result = 0;

        if (list->n > VRRP_LIST_MEMBERS)
                return -EINVAL;
        follow_interface(s);
        want(s, list, &w);
        drop_unwanted(s, &w);
        for (size_t i = 0; i < w.n; i++) {
                struct sealed_peer *p = sealed_find_peer(s, w.v[i].id);
                int r = p ? keep_peer(p, &w.v[i]) : add_peer(s, &w.v[i]);

                result = result < 0 ? result : r;
        }
        count_unknown_senders(s);
        return result;
}

bool vrrp_sealed_set_interface(struct vrrp_sealed *s, const char *interface) {
        if (!strcmp(s->interface, interface))
                return false;
        snprintf(s->interface, sizeof s->interface, "%s", interface);
        return true;
}

int vrrp_sealed_error(const struct vrrp_sealed *s) {
        int error = 0;

        for (size_t i = 0; i < s->n; i++) {
                if (s->peers[i]->lost)
                        continue;
                if (s->peers[i]->fd >= 0)
                        return 0;
                error = s->peers[i]->fd;
        }
        return error;
}

void vrrp_sealed_set_lost(struct vrrp_sealed *s, const struct vrrp_sealed_lost *lost, size_t n) {
        for (s->n_lost = 0; s->n_lost < n && s->n_lost < ARRAY_SIZE(s->lost); s->n_lost++)
                s->lost[s->n_lost] = lost[s->n_lost];
}

void vrrp_sealed_set_keys(struct vrrp_sealed *s, struct vrrp_keyring *ring) {
        vrrp_keyring_free(s->ring);
        s->ring = ring;
}

static size_t find_high(const struct vrrp_sealed *s, uint32_t group) {
        size_t i = 0;

        while (i < VRRP_SEALED_HIGH_GROUPS && s->high_groups[i] != group)
                i++;
        return i;
}

struct sealed_subscriber *sealed_subscriber(struct vrrp_sealed *s, uint32_t group) {
        size_t i = group < VRRP_SEALED_GROUPS ? group : VRRP_SEALED_GROUPS + find_high(s, group);

        return i < ARRAY_SIZE(s->groups) && s->groups[i].ops ? &s->groups[i] : NULL;
}

int vrrp_sealed_subscribe(struct vrrp_sealed *s, uint32_t group, const struct vrrp_sealed_ops *ops,
                          void *userdata) {
        size_t i = group < VRRP_SEALED_GROUPS ? group : VRRP_SEALED_GROUPS + find_high(s, 0);

        if (!ops->message)
                return -EINVAL;
        if (sealed_subscriber(s, group))
                return -EEXIST;
        if (i == ARRAY_SIZE(s->groups))
                return -ENOSPC;
        if (i >= VRRP_SEALED_GROUPS)
                s->high_groups[i - VRRP_SEALED_GROUPS] = group;
        s->groups[i] = (struct sealed_subscriber){ .ops = ops, .userdata = userdata };
        return 0;
}

void vrrp_sealed_unsubscribe(struct vrrp_sealed *s, uint32_t group) {
        struct sealed_subscriber *subscriber = sealed_subscriber(s, group);

        if (!subscriber)
                return;
        *subscriber = (struct sealed_subscriber){ 0 };
        if (group >= VRRP_SEALED_GROUPS)
                s->high_groups[find_high(s, group)] = 0;
}

int vrrp_sealed_restart(struct vrrp_sealed *s) {
        uint64_t boot = draw();

        if (boot == 0)
                return -errno;
        s->boot = boot;
        s->seq = 0;
        for (size_t i = 0; i < s->n; i++) {
                s->peers[i]->session = (struct vrrp_session){ 0 };
                s->peers[i]->pack.size = 0;
                s->peers[i]->knows_packs = false;
                challenge(s->peers[i]);
        }
        return 0;
}

uint64_t vrrp_sealed_boot(const struct vrrp_sealed *s) {
        return s->boot;
}

size_t vrrp_sealed_peers(const struct vrrp_sealed *s, struct vrrp_sealed_peer *out, size_t max) {
        size_t n = 0;

        for (size_t i = 0; i < s->n && n < max; i++) {
                const struct sealed_peer *p = s->peers[i];

                if (p->lost)
                        continue;
                out[n++] = (struct vrrp_sealed_peer){ .id = p->id,
                                                      .last_us = p->last_us,
                                                      .address = p->address,
                                                      .session = p->session.known,
                                                      .key_id = p->key_id };
        }
        return n;
}

const struct vrrp_sealed_counters *vrrp_sealed_counters(struct vrrp_sealed *s) {
        s->counters.unknown = s->dropped + vrrp_sealed_dropped(s->unknown);
        for (size_t i = 0; i < s->n; i++)
                s->counters.unknown += vrrp_sealed_dropped(s->peers[i]->fd);
        return &s->counters;
}
