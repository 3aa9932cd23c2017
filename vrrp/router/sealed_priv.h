/* The internals of the sealed transport, shared by sealed.c (members and keys), sealed_send.c and
 * sealed_receive.c. */
#ifndef VRRP_ROUTER_SEALED_PRIV_H
#define VRRP_ROUTER_SEALED_PRIV_H

#include "vrrp/link/sealed_socket.h"
#include "vrrp/protocol/pack.h"
#include "vrrp/protocol/session.h"
#include "vrrp/router/sealed.h"

#include <net/if.h>

struct sealed_peer {
        struct vrrp_sealed *s;
        uint64_t id, own_id, last_us;
        bool lost;
        struct vrrp_ip address;
        uint8_t network[VRRP_SEAL_CLUSTER]; /* vrrp_sealed_network() of its address and the node IP */
        uint16_t key_id;
        struct vrrp_session session;
        int fd; /* or a negative errno that says why there is no socket */
        sd_event_source *io;
        bool knows_packs;      /* it has sent one in this session */
        struct vrrp_pack pack; /* the messages that wait for vrrp_sealed_uncork() */
};
struct sealed_subscriber {
        const struct vrrp_sealed_ops *ops; /* NULL: no subscriber */
        void *userdata;
};
struct vrrp_sealed {
        sd_event *loop;
        char interface[IFNAMSIZ];
        unsigned ifindex;
        struct vrrp_ip address;
        uint16_t port;
        uint64_t self, boot, challenge_gap_us;
        uint8_t cluster[VRRP_SEAL_CLUSTER];
        struct vrrp_keyring *ring;
        void (*before_io)(void *userdata);
        void *userdata;

        struct vrrp_sealed_lost lost[VRRP_LIST_MEMBERS];
        size_t n_lost;
        struct sealed_peer *peers[2 * VRRP_LIST_MEMBERS];
        size_t n;
        uint64_t seq;     /* at least the last sequence number sent to any member that is no longer listed */
        uint64_t changes; /* counts changes of peers[] and their sockets; check it after any callback */
        struct sealed_subscriber groups[VRRP_SEALED_GROUPS + VRRP_SEALED_HIGH_GROUPS];
        uint32_t high_groups[VRRP_SEALED_HIGH_GROUPS]; /* the numbers of the last entries; 0: unused */
        struct vrrp_sealed_counters counters;
        int unknown;      /* socket for datagrams from unknown senders; negative: none */
        uint64_t dropped; /* drops counted by sockets that are now closed */

        uint64_t random; /* the next nonce, generated in advance; 0: none yet */
        unsigned corks;  /* nesting depth of vrrp_sealed_cork() */
        bool receiving;  /* batch is in use */
        struct vrrp_sealed_batch batch;
};

int sealed_on_io(sd_event_source *source, int fd, uint32_t events, void *userdata);
/* Finds a peer. Returns NULL if there is none with this id. */
struct sealed_peer *sealed_find_peer(const struct vrrp_sealed *s, uint64_t id);
void sealed_flush(struct sealed_peer *p); /* sends its pack, unless that is empty */
void sealed_send_nonce(struct sealed_peer *p, enum vrrp_seal_type type, uint64_t nonce);
/* Returns the next nonce without consuming it, or 0 if getrandom() fails. */
uint64_t sealed_random(struct vrrp_sealed *s);
/* Returns the subscriber of a group, or NULL. */
struct sealed_subscriber *sealed_subscriber(struct vrrp_sealed *s, uint32_t group);

#endif
