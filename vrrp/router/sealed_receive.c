#include "agent/base/util/macros.h"
#include "vrrp/link/clock.h"
#include "vrrp/protocol/bytes.h"
#include "vrrp/router/sealed_priv.h"

enum {
        BATCHES = 4,      /* per member and wake-up, so that other members and timers are not starved */
        ALL_BATCHES = 256 /* more batches than a socket's queue holds */
};

static bool read_nonce(const struct vrrp_sealed_datagram *d, uint64_t *ret) {
        struct vrrp_reader r = { .p = d->body, .left = d->size };

        *ret = vrrp_read_u64(&r);
        return !r.bad && r.left == 0 && *ret != 0 && d->header.group == 0;
}

static enum vrrp_session_kind kind_of(uint8_t type) {
        if (type == VRRP_SEAL_CHALLENGE)
                return VRRP_SESSION_CHALLENGE;
        return type == VRRP_SEAL_RESPONSE ? VRRP_SESSION_RESPONSE : VRRP_SESSION_DATA;
}

static void notify_peer_restarted(struct vrrp_sealed *s, uint64_t id) {
        for (size_t i = 0; i < ARRAY_SIZE(s->groups); i++)
                if (s->groups[i].ops && s->groups[i].ops->peer_restarted)
                        s->groups[i].ops->peer_restarted(s->groups[i].userdata, id);
}

static void send_challenge(struct sealed_peer *p) {
        p->s->counters.challenges++;
        sealed_send_nonce(p, VRRP_SEAL_CHALLENGE, p->session.nonce);
}

static void deliver_message(struct vrrp_sealed *s, uint64_t src, const struct vrrp_packed *m,
                            uint64_t now_us) {
        const struct sealed_subscriber *to = sealed_subscriber(s, m->group);
        struct vrrp_sealed_in in = {
                .src = src, .now_us = now_us, .type = m->type, .body = m->body, .size = m->size
        };

        if (!to) {
                s->counters.unclaimed++;
                return;
        }
        to->ops->message(to->userdata, &in);
}

static void deliver(struct vrrp_sealed *s, const struct vrrp_sealed_datagram *d, uint64_t now_us) {
        struct vrrp_packed m = { d->header.group, d->header.type, d->body, d->size };
        struct vrrp_reader r = { .p = d->body, .left = d->size };

        if (d->header.type != VRRP_SEAL_PACK) {
                deliver_message(s, d->header.src, &m, now_us);
                return;
        }
        while (vrrp_pack_next(&r, &m))
                deliver_message(s, d->header.src, &m, vrrp_now_us()); /* lease rule 1: no cached time */
        s->counters.bad[VRRP_SEAL_BAD_FORM] += r.bad;
}

static void accept_data(struct sealed_peer *p, const struct vrrp_sealed_datagram *d, uint64_t now_us,
                        bool keep) {
        struct vrrp_sealed *s = p->s;

        p->last_us = now_us;
        p->key_id = d->header.key_id;
        p->knows_packs |= d->header.type == VRRP_SEAL_PACK;
        s->counters.received++;
        if (keep)
                deliver(s, d, now_us);
        else
                s->counters.discarded++;
}

/* Handles an authenticated datagram. The peer may have been freed when this returns. */
static void receive_authentic(struct sealed_peer *p, const struct vrrp_sealed_datagram *d, bool keep) {
        struct vrrp_sealed *s = p->s;
        struct vrrp_session_datagram in = { kind_of(d->header.type), d->header.boot, d->header.seq, 0 };
        uint64_t now_us = vrrp_now_us(), dropped = p->session.dropped, random = sealed_random(s);
        enum vrrp_session_verdict v;

        if ((in.kind != VRRP_SESSION_DATA && !read_nonce(d, &in.nonce)) || random == 0) {
                s->counters.bad[VRRP_SEAL_BAD_FORM]++;
                return;
        }
        v = vrrp_session_receive(&p->session, &in, now_us, s->challenge_gap_us, random);
        s->counters.replays += p->session.dropped - dropped;
        if (p->session.nonce == random)
                s->random = 0; /* the nonce has been used */
        if (v == VRRP_SESSION_RESPOND || v == VRRP_SESSION_RESPOND_AND_CHALLENGE)
                sealed_send_nonce(p, VRRP_SEAL_RESPONSE, in.nonce);
        if (v == VRRP_SESSION_CHALLENGE_IT || v == VRRP_SESSION_RESPOND_AND_CHALLENGE)
                send_challenge(p);
        if (v == VRRP_SESSION_VERIFIED)
                p->knows_packs = false; /* it may run an older release now */
        if (v == VRRP_SESSION_VERIFIED && !p->lost)
                notify_peer_restarted(s, p->id);
        if (v == VRRP_SESSION_ACCEPT && (!p->lost || d->header.type == VRRP_SEAL_LEASE + VRRP_LEASE_NACK))
                accept_data(p, d, now_us, keep);
}

static void receive_one(struct sealed_peer *p, const uint8_t *datagram, size_t size, bool keep) {
        struct vrrp_sealed *s = p->s;
        struct vrrp_sealed_datagram d;
        const struct vrrp_seal_direction way = { .cluster = p->network, .src = p->id, .dst = p->own_id };
        enum vrrp_seal_verdict v = vrrp_seal_open(s->ring, &way, datagram, size, &d);

        if (v == VRRP_SEAL_OK)
                receive_authentic(p, &d, keep);
        else
                s->counters.bad[v]++;
}

/* Receives one batch. Returns false if the queue is empty, or if the list has changed, which may have
 * freed this peer. */
static bool receive_batch(struct sealed_peer *p, bool keep) {
        struct vrrp_sealed *s = p->s;
        uint64_t changes = s->changes;
        size_t n = vrrp_sealed_socket_receive(p->fd, &s->batch);

        for (size_t i = 0; i < n; i++) {
                receive_one(p, s->batch.v[i], s->batch.size[i], keep);
                if (s->changes != changes)
                        return false;
        }
        return n == VRRP_SEALED_BATCH;
}

static void receive(struct sealed_peer *p, unsigned batches, bool keep) {
        struct vrrp_sealed *s = p->s;

        if (s->receiving || p->fd < 0)
                return;
        s->receiving = true;
        vrrp_sealed_cork(s);
        while (batches-- > 0 && receive_batch(p, keep))
                ;
        vrrp_sealed_uncork(s);
        s->receiving = false;
}

int sealed_on_io(sd_event_source *source, int fd, uint32_t events, void *userdata) {
        struct sealed_peer *p = userdata;
        struct vrrp_sealed *s = p->s;
        uint64_t changes = s->changes;

        (void)source, (void)fd, (void)events;
        if (s->before_io)
                s->before_io(s->userdata);
        if (s->changes == changes)
                receive(p, BATCHES, true);
        return 0;
}

static void receive_all(struct vrrp_sealed *s, unsigned batches, bool keep) {
        uint64_t changes = s->changes;

        for (size_t i = 0; i < s->n && s->changes == changes; i++)
                receive(s->peers[i], batches, keep);
}

void vrrp_sealed_drain(struct vrrp_sealed *s) {
        receive_all(s, BATCHES, true);
}

void vrrp_sealed_discard(struct vrrp_sealed *s) {
        receive_all(s, ALL_BATCHES, false);
}
