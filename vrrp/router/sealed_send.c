/* The sending side of the sealed transport. */
#include "vrrp/router/sealed_priv.h"

#include <errno.h>

/* Authenticates a message with the next sequence number of the peer's session, and sends it. */
static int send_datagram(struct sealed_peer *p, uint32_t group, uint8_t type, const void *body, size_t size) {
        struct vrrp_sealed *s = p->s;
        struct vrrp_seal_header h = {
                .type = type, .group = group, .src = p->own_id, .dst = p->id, .boot = s->boot
        };
        uint8_t datagram[VRRP_SEAL_MAX];
        size_t n;
        int r = p->fd < 0 ? -ENOTCONN : 0;

        h.seq = vrrp_session_next_seq(&p->session);
        memcpy(h.cluster, p->network, sizeof h.cluster);
        n = vrrp_seal(s->ring, &h, body, size, datagram, sizeof datagram);
        if (n == 0)
                r = -EMSGSIZE;
        if (r == 0)
                r = vrrp_sealed_socket_send(p->fd, datagram, n);
        if (r < 0)
                s->counters.send_errors++;
        else
                s->counters.sent++;
        return r;
}

void sealed_send_nonce(struct sealed_peer *p, enum vrrp_seal_type type, uint64_t nonce) {
        uint8_t body[VRRP_SEAL_NONCE];
        struct vrrp_writer w = { .p = body, .left = sizeof body };

        vrrp_write_uint(&w, nonce, sizeof body);
        send_datagram(p, 0, (uint8_t)type, body,
                      sizeof body); /* no retry: the next datagram causes another */
}

void sealed_flush(struct sealed_peer *p) {
        if (p->pack.size > 0)
                (void)send_datagram(p, 0, VRRP_SEAL_PACK, p->pack.v, p->pack.size); /* counts its errors */
        p->pack.size = 0;
}

/* Of a VIP's messages, only the periodic ones are packed. */
static bool may_pack(const struct sealed_peer *p, uint32_t group, uint8_t type) {
        bool periodic =
                type == VRRP_SEAL_LEASE + VRRP_LEASE_CLAIM || type == VRRP_SEAL_LEASE + VRRP_LEASE_ACK;

        return p->s->corks > 0 && (group >= VRRP_SEALED_GROUPS || (group != 0 && periodic && p->knows_packs));
}

static int send_message(struct sealed_peer *p, uint32_t group, uint8_t type, const void *body, size_t size) {
        const struct vrrp_packed m = { group, type, body, size };
        const bool pack = may_pack(p, group, type);

        if (pack && vrrp_pack_add(&p->pack, &m))
                return 0;
        sealed_flush(p);
        return pack && vrrp_pack_add(&p->pack, &m) ? 0 : send_datagram(p, group, type, body, size);
}

int vrrp_sealed_send(struct vrrp_sealed *s, uint64_t dst, uint32_t group, uint8_t type, const void *body,
                     size_t size) {
        struct sealed_peer *p;
        int result = 0;

        if (dst != 0 && dst != VRRP_LIST_LOST) {
                p = sealed_find_peer(s, dst);
                return p && !p->lost ? send_message(p, group, type, body, size) : -ENOENT;
        }
        for (size_t i = 0; i < s->n; i++) {
                bool meant = s->peers[i]->lost == (dst == VRRP_LIST_LOST);
                int r = meant ? send_message(s->peers[i], group, type, body, size) : 0;

                result = result < 0 ? result : r;
        }
        return result;
}

void vrrp_sealed_cork(struct vrrp_sealed *s) {
        s->corks++;
}

void vrrp_sealed_uncork(struct vrrp_sealed *s) {
        if (--s->corks > 0)
                return;
        for (size_t i = 0; i < s->n; i++)
                sealed_flush(s->peers[i]);
}
