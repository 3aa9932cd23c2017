/* The session with one peer, which protects against replay (lease rule 2). Pure. seal.h handles
 * authentication.
 *
 * Each process has a random boot ID, so a clock that goes back or lost state does no harm. A datagram with
 * an unverified boot ID is dropped and answered with a CHALLENGE that carries a nonce. Only a RESPONSE
 * with that nonce verifies the boot ID. Within a verified boot, the sequence number must increase.
 * Replayed, duplicated and reordered datagrams are therefore never accepted, not even by a receiver that
 * has just started. Challenges and responses go to the peer's configured address, and none is larger than
 * the datagram that caused it.
 *
 * A nonce is used once. A challenge that is retransmitted within VRRP_SESSION_LIFE gaps repeats the nonce;
 * otherwise a response that takes longer than one gap would never be accepted. After that time the nonce
 * expires. The verified boot ID stays valid until another one is verified, so replaying datagrams of an
 * older boot causes challenges but does not break the session. */
#ifndef VRRP_PROTOCOL_SESSION_H
#define VRRP_PROTOCOL_SESSION_H

#include <stdint.h>

enum { VRRP_SESSION_LIFE = 16 }; /* in gaps: 4 A, longer than an acknowledgment may take */

struct vrrp_session {                 /* all 0: the initial state */
        uint64_t seq;                 /* last sequence number sent to this peer */
        bool known;                   /* peer_boot is verified */
        uint64_t peer_boot, last_seq; /* from the newest accepted datagram */
        uint64_t nonce, nonce_us;     /* our pending challenge and its start; 0: none */
        uint64_t challenged_us;       /* when a challenge was last sent */
        uint64_t answered_us,
                answered_rank;        /* for unverified boots: start of this gap; highest rank answered */
        uint64_t salt;                /* random input for the ranks of this gap */
        uint64_t dropped, challenges; /* counters */
};

enum vrrp_session_kind { VRRP_SESSION_DATA, VRRP_SESSION_CHALLENGE, VRRP_SESSION_RESPONSE };
enum vrrp_session_verdict {
        VRRP_SESSION_DROP,                  /* nothing to do */
        VRRP_SESSION_ACCEPT,                /* DATA: deliver it */
        VRRP_SESSION_CHALLENGE_IT,          /* drop it; send CHALLENGE with s->nonce */
        VRRP_SESSION_RESPOND,               /* CHALLENGE: send RESPONSE with the received nonce */
        VRRP_SESSION_RESPOND_AND_CHALLENGE, /* both: the peer has just started */
        VRRP_SESSION_VERIFIED,              /* RESPONSE: a new boot ID has been verified */
};

struct vrrp_session_datagram {
        enum vrrp_session_kind kind;
        uint64_t boot, seq, nonce; /* DATA: nonce 0 */
};

/* Processes an authenticated datagram from the peer. `random` must be 64 fresh random bits and not 0; it
 * becomes the nonce if a challenge is due. At most one challenge is sent per gap_us (A / 4).
 *
 * A challenge from an unknown boot also gets a response. Replayed old challenges must neither make this
 * node flood the peer nor keep the response from a peer that has just started. Each gap therefore gives
 * the boots a new, unpredictable ranking, and a challenge is answered only if it ranks higher than all
 * earlier ones in that gap. For n boots this gives about ln n responses per gap, and every boot is
 * eventually answered. */
enum vrrp_session_verdict vrrp_session_receive(struct vrrp_session *s, const struct vrrp_session_datagram *d,
                                               uint64_t now_us, uint64_t gap_us, uint64_t random);
/* Records an unsolicited challenge. It is sent at the start, so that sessions exist before they are
 * needed. The first datagram received afterward is challenged without delay, because the peer may not have
 * been running before. */
void vrrp_session_open(struct vrrp_session *s, uint64_t now_us, uint64_t random);
uint64_t vrrp_session_next_seq(struct vrrp_session *s);

#endif
