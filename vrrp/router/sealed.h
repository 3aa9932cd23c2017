/* The `sealed` transport: authenticated unicast datagrams between listed members. Each peer has one
 * connected UDP socket on the VIP's interface, and a session that is established by a challenge. An agent
 * has one transport per interface, which all groups on that interface and the agents' own exchange share.
 * The transport does not interpret messages and logs nothing. Invalid datagrams are counted, and a flood
 * of them costs only the time to read them, one member after another.
 *
 * The sockets are tied to the interface index. If the interface is removed, nothing is received and
 * sends are counted as failed until vrrp_sealed_set_list() reopens them on its replacement. If the node IP is
 * removed and added again, the sockets resume working. */
#ifndef VRRP_ROUTER_SEALED_H
#define VRRP_ROUTER_SEALED_H

#include "vrrp/protocol/list.h"
#include "vrrp/protocol/seal.h"
#include <systemd/sd-event.h>

enum {
        VRRP_SEALED_GROUPS = 256,     /* the VRIDs, and group 0 */
        VRRP_SEALED_HIGH_GROUPS = 16, /* subscriptions to groups with higher numbers */
};

struct vrrp_sealed_params {
        const char *interface;  /* borrowed during the call */
        struct vrrp_ip address; /* the node IP on that interface */
        uint16_t port;          /* VRRP_SEAL_PORT */
        uint64_t self;          /* this node's member id */
        uint8_t cluster[VRRP_SEAL_CLUSTER];
        uint64_t challenge_gap_us; /* A / 4 of the fastest group */
};
struct vrrp_sealed_in {
        uint64_t src, now_us; /* now_us was read after the datagram was received */
        uint8_t type;
        const uint8_t *body;
        size_t size;
};
/* The callbacks of a subscriber. They may send, subscribe, unsubscribe and set another list, but must not
 * free the transport. vrrp_sealed_drain() and vrrp_sealed_discard() do nothing inside a callback. */
struct vrrp_sealed_ops {
        void (*message)(void *userdata, const struct vrrp_sealed_in *in);
        void (*peer_restarted)(void *userdata, uint64_t id); /* a new session is verified; may be NULL */
};
struct vrrp_sealed_peer { /* the status of one peer */
        uint64_t id, last_us;
        struct vrrp_ip address;
        bool session;
        uint16_t key_id; /* of its last datagram */
};
struct vrrp_sealed_counters {
        uint64_t sent, received, send_errors, challenges, replays, discarded,
                unclaimed; /* replays: dropped by the session; discarded: after a late wake-up; unclaimed: for
                              a group without a subscriber */
        uint64_t bad[VRRP_SEAL_N_VERDICTS];
        uint64_t unknown; /* dropped by the kernel: unknown sender, or wrong destination */
};

/* Computes the network field of datagrams between two addresses (vrrp/protocol/seal.h). Members use the
 * same ids and key on all networks that they share; this field makes a datagram invalid if it is replayed
 * on another network. */
void vrrp_sealed_network(const uint8_t cluster[VRRP_SEAL_CLUSTER], const struct vrrp_ip *a,
                         const struct vrrp_ip *b, uint8_t ret[VRRP_SEAL_CLUSTER]);

struct vrrp_sealed;
/* Creates the transport, which takes ownership of the keyring on success. before_io, which may be NULL, is
 * called first in every handler, so that a late wake-up is detected before any input is read (rule 14).
 * Returns -ENODEV if the interface does not exist, or -EINVAL. */
int vrrp_sealed_new(sd_event *loop, const struct vrrp_sealed_params *p, struct vrrp_keyring *ring,
                    void (*before_io)(void *userdata), void *userdata, struct vrrp_sealed **ret);
void vrrp_sealed_free(struct vrrp_sealed *s);
/* Opens sockets for exactly the listed members, except this node. Members that remain listed keep their
 * sessions. Returns a negative errno if some sockets could not be opened (-EADDRNOTAVAIL: the node IP is
 * missing, or IPv6 duplicate address detection has not finished). The other sockets still work. Another
 * call with the same list retries the missing sockets, or reopens all of them if the interface was
 * recreated. */
int vrrp_sealed_set_list(struct vrrp_sealed *s, const struct vrrp_list *list);
/* Selects the interface for the next vrrp_sealed_set_list(). Returns true if it is a different one. */
bool vrrp_sealed_set_interface(struct vrrp_sealed *s, const char *interface);
/* Returns a negative errno if there are other members and none of them has a socket, otherwise 0. */
int vrrp_sealed_error(const struct vrrp_sealed *s);
/* The machines that a recovery removed (lease rule 16), at most VRRP_LIST_MEMBERS. The next
 * vrrp_sealed_set_list() opens their sockets, unless a member has the same id or address. They are sent
 * only messages addressed to VRRP_LIST_LOST, only their lists are delivered, and vrrp_sealed_peers() omits
 * them. */
struct vrrp_sealed_lost {
        uint64_t id, own_id; /* own_id: the member id that it expects at this node's address */
        struct vrrp_ip address;
};
void vrrp_sealed_set_lost(struct vrrp_sealed *s, const struct vrrp_sealed_lost *lost, size_t n);
void vrrp_sealed_set_keys(struct vrrp_sealed *s, struct vrrp_keyring *ring);
/* Subscribes to a group; group 0 is the agents' own exchange. `ops` is borrowed. Returns -EEXIST if the
 * group already has a subscriber, or -ENOSPC if too many high groups have one. */
int vrrp_sealed_subscribe(struct vrrp_sealed *s, uint32_t group, const struct vrrp_sealed_ops *ops,
                          void *userdata);
void vrrp_sealed_unsubscribe(struct vrrp_sealed *s, uint32_t group);
/* Sends a message to dst (0: every listed member), without blocking. A datagram that cannot be sent is
 * counted and dropped, and the first such error is returned. Returns -ENOENT if dst is not listed, or
 * -EMSGSIZE if the body is longer than VRRP_SEAL_BODY. */
int vrrp_sealed_send(struct vrrp_sealed *s, uint64_t dst, uint32_t group, uint8_t type, const void *body,
                     size_t size);
/* Between these two calls, the messages that vrrp/protocol/pack.h allows are collected, and then sent to each
 * peer in as few datagrams as possible. Messages keep their order, and errors are only counted. Calls may be
 * nested. The transport does this itself while it delivers messages. */
void vrrp_sealed_cork(struct vrrp_sealed *s);
void vrrp_sealed_uncork(struct vrrp_sealed *s);
/* vrrp_sealed_drain() delivers the queued datagrams, up to a limit. vrrp_sealed_discard() reads them, but
 * keeps only their sequence numbers (rule 14). */
void vrrp_sealed_drain(struct vrrp_sealed *s);
void vrrp_sealed_discard(struct vrrp_sealed *s);
/* Chooses a new boot ID and discards all sessions, after a suspend (rule 1). */
int vrrp_sealed_restart(struct vrrp_sealed *s);
uint64_t vrrp_sealed_boot(const struct vrrp_sealed *s);
size_t vrrp_sealed_peers(const struct vrrp_sealed *s, struct vrrp_sealed_peer *out, size_t max);
const struct vrrp_sealed_counters *vrrp_sealed_counters(struct vrrp_sealed *s);

#endif
