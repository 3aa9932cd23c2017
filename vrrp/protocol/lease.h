/* The state machine of one group's majority lease (vrrp/protocol/lease_rules.h). It is pure: it uses no
 * clock, socket, log or malloc.
 *
 * Cost: each group sends its claims to every member, and every member acknowledges them. The VIP owner
 * therefore wakes up for every reply, and backups send packets, which they do not in VRRP.
 *
 * Times are microseconds of one CLOCK_MONOTONIC_RAW. The caller reads now_us separately for each event:
 * after a message was received, or immediately before an event that sends claims.
 *
 * This module relies on three things. vrrp/protocol/session.h (rule 2) drops replayed, duplicated and
 * reordered messages. The guard thread (rule 13) always removes the VIP at guard_us. The caller has
 * removed the VIP from the interface before the start. */
#ifndef VRRP_PROTOCOL_LEASE_H
#define VRRP_PROTOCOL_LEASE_H

#include "vrrp/protocol/class.h"
#include "vrrp/protocol/ip.h"
#include "vrrp/protocol/list.h"

#ifndef VRRP_NEVER
#define VRRP_NEVER UINT64_MAX
#endif

enum {
        VRRP_LEASE_SENT = 64,         /* recorded claims, whose ACKs still count; more than fit in D */
        VRRP_LEASE_ACTIONS = 8,       /* maximum per event */
        VRRP_LEASE_REMOVAL_US = 5000, /* minimum of R */
};

struct vrrp_rank {     /* ordered by class, then priority (higher first), then id (higher first) */
        uint8_t class; /* enum vrrp_class */
        uint8_t priority;
        uint64_t id;
};
struct vrrp_ballot { /* identifies one candidacy; num 0: none */
        uint64_t num, src, boot;
        uint32_t count; /* counts the candidacies of one boot */
};

/* vrrp/protocol/lease_rules.h describes each message type. */
enum vrrp_lease_type {
        VRRP_LEASE_CLAIM = 1,
        VRRP_LEASE_ACK,
        VRRP_LEASE_PROBE,
        VRRP_LEASE_YES,
        VRRP_LEASE_RESIGN,
        VRRP_LEASE_PREEMPT,
        VRRP_LEASE_NACK,
        VRRP_LEASE_N_TYPES,
};
struct vrrp_lease_msg {
        enum vrrp_lease_type type;
        uint64_t src;              /* the sender's member id, authenticated by the session */
        uint64_t gen;              /* generation of the sender's list */
        struct vrrp_rank rank;     /* the sender's rank; its id is src */
        bool standby;              /* the sender is in standby or a witness, so never a Candidate */
        struct vrrp_ballot ballot; /* CLAIM, ACK, RESIGN: the claimant's; PREEMPT, preempt PROBE: Active's */
        uint32_t k;                /* CLAIM, ACK: claim number within the ballot; PROBE, YES: probe number */
        bool active;               /* CLAIM: the sender holds the VIP, or is adding it */
        bool preempt;              /* PROBE, YES */
        uint64_t succ;             /* RESIGN: the named successor, 0: none */
        uint64_t released_src;     /* CLAIM: the member that resigned in the sender's favor; 0: none */
        struct vrrp_ballot released;
        const struct vrrp_list *list; /* NACK; sent: the lease's own list; received: valid during the step */
};

enum vrrp_lease_state {
        VRRP_LEASE_BACKUP,
        VRRP_LEASE_CANDIDATE,
        VRRP_LEASE_ACTIVE,
        VRRP_LEASE_LEAVING, /* has given up, and waits until the kernel has removed the VIP (rule 10) */
};
enum vrrp_lease_ev {
        VRRP_LEASE_EV_START,   /* The VIP is not on the interface (rule 3). Sent again after a suspend, with a
                                  new boot (rule 1): removes the VIP and resets all state except standby,
                                  link and stopping. */
        VRRP_LEASE_EV_TIMER,   /* deadline_us or guard_us was reached; a spurious event is harmless */
        VRRP_LEASE_EV_MESSAGE, /* msg is authenticated, valid in its session, and addressed to this node */
        VRRP_LEASE_EV_ADDED,   /* The kernel replied to ADD; error is 0 or a negative errno. Any error is also
                                  used if the add was skipped because guard_us had passed. */
        VRRP_LEASE_EV_REMOVED, /* The kernel replied to REMOVE and the VIP is gone. A pending ADD has either
                                  been answered or never will be. */
        VRRP_LEASE_EV_RANK,    /* the class or priority of this node changed */
        VRRP_LEASE_EV_GIVE_UP, /* An Active resigns and names succ (0: the best known member;
                                  VRRP_LEASE_NO_SUCC: no successor). Ignored in other states. */
        VRRP_LEASE_EV_STANDBY, /* on: give up the VIP and do not become a Candidate, but still vote */
        VRRP_LEASE_EV_LINK, /* on: the interface is usable, which is the initial state. off: give up the VIP
                               immediately, and do not become a Candidate. */
        VRRP_LEASE_EV_LIST, /* list is now on disk; it is adopted if its gen is higher (rule 12) */
        VRRP_LEASE_EV_GAP,  /* The node woke up more than A late and discarded its queued input (rule 14).
                               Precedes any other event. on: the VIP is on the interface. */
        VRRP_LEASE_EV_STOP, /* shutdown: give up the VIP, and never become a Candidate or vote again */
        VRRP_LEASE_EV_LOST, /* on: there are machines that a recovery removed (rule 16) */
};
constexpr uint64_t VRRP_LEASE_NO_SUCC = UINT64_MAX;
struct vrrp_lease_event {
        enum vrrp_lease_ev type;
        uint64_t now_us;
        uint64_t boot;                    /* START */
        const struct vrrp_lease_msg *msg; /* MESSAGE */
        const struct vrrp_list *list;     /* LIST */
        int error;                        /* ADDED */
        struct vrrp_rank rank;            /* RANK; id is ignored, priority 0: unchanged */
        uint64_t succ;                    /* GIVE_UP */
        bool on;                          /* STANDBY, LINK, GAP, GONE */
        const char *reason;               /* GIVE_UP, STANDBY, LINK, STOP, RANK: static text or NULL */
};

enum vrrp_lease_act {
        VRRP_LEASE_SEND,     /* send msg to dst (0: all other listed members; or VRRP_LIST_LOST) */
        VRRP_LEASE_ADD,      /* add the VIP if now < guard_us; reply with ADDED */
        VRRP_LEASE_REMOVE,   /* Remove the VIP in any state, even if an add is pending. Reply with REMOVED
                                exactly once. No second REMOVE is issued before the reply. */
        VRRP_LEASE_ANNOUNCE, /* The VIP is present. Announce it now and repeatedly, each time only before
                                guard_us (rule 15). */
        VRRP_LEASE_STORE,    /* Copy out->list, write it to disk, then feed LIST. The write runs outside the
                                event loop and may take any time. */
};
struct vrrp_lease_actions { /* perform in order, then re-arm at deadline_us and set the guard to guard_us */
        size_t n;
        struct {
                enum vrrp_lease_act what;
                uint64_t dst;
                struct vrrp_lease_msg msg; /* SEND; src, gen, rank, standby are filled in */
        } v[VRRP_LEASE_ACTIONS];
        const struct vrrp_list *list; /* STORE: valid as long as the event's message */
        const char *reason;           /* static text when the state changed, else NULL */
};

struct vrrp_lease_params {
        uint64_t self;        /* member id; in the list, unless this node has yet to be added */
        uint32_t interval_us; /* A; 10 ms .. 40.95 s */
        uint32_t removal_us;  /* R; at least VRRP_LEASE_REMOVAL_US */
        uint32_t add_us; /* Time budget for an add, at most A. A member does not become Active if less than
                            this remains before lease - R. */
        uint8_t priority, class;
        enum vrrp_preempt preempt; /* Which Active a Backup preempts: one of a worse class (health), also one
                                      of a lower priority in the same class (always), or none (never). */
        uint64_t preempt_delay_us; /* added to the 5 A for which a Backup must have been better */
        bool witness;              /* votes, but never becomes a Candidate */
        uint64_t seed;             /* for the random waits (rule 6) */
        struct vrrp_list list;     /* the newest list on disk */
};

struct vrrp_lease_peer {       /* indexed by position in the list */
        uint64_t last_us, gen; /* time and list generation of its last message */
        struct vrrp_rank rank;
        uint64_t nack_us; /* when the last NACK was sent to it; 0: never */
        uint64_t ack_us;  /* sent[k] of the newest claim of our ballot that it acknowledged; 0: none */
        uint32_t probe;   /* newest probe to which it replied YES */
        bool seen, standby;
};

struct vrrp_lease {
        struct vrrp_lease_params p; /* p.list is the adopted list */
        uint64_t d_us, e_us;        /* D, e */
        uint64_t random;            /* state of the random number generator */

        enum vrrp_lease_state state;
        uint64_t boot, maxnum;
        uint32_t count;
        struct vrrp_rank rank;
        struct vrrp_ballot ballot;         /* this node's candidacy */
        uint32_t k;                        /* newest claim */
        uint32_t probe, probe_first;       /* newest probe; first probe whose replies count */
        uint64_t sent_us[VRRP_LEASE_SENT]; /* send time of claim k, at k % VRRP_LEASE_SENT */
        uint64_t lease_us;                 /* expiry of the lease; 0: no lease */
        struct vrrp_ballot released;       /* ballot resigned in our favor; sent with each claim */
        uint64_t released_src;
        uint64_t stood_us, send_us, next_probe_us; /* start of the candidacy, next claim, next probe */
        bool probe_preempt;
        uint64_t isolated_us; /* when the lease expired; 0: a message has arrived since (rule 17) */
        uint64_t resend_us;   /* when the newest election probe is sent again; 0: never */
        uint64_t storing_gen, storing_us; /* newest list passed to STORE, and when */
        uint64_t dropped_gen;             /* newest received list that does not contain this node */
        uint64_t lost_us;                 /* next NACK to the lost machines; VRRP_NEVER: there are none */

        struct { /* the member that this node acknowledged; src 0: none */
                uint64_t src;
                struct vrrp_ballot ballot;
                uint64_t until_us;
        } promise;
        uint64_t down_us, silent_us;
        uint64_t better_since_us; /* since when this Backup outranks the Active; VRRP_NEVER: it does not */
        uint64_t active_id;       /* sender of the ACTIVE claims that are received; 0: none */
        uint64_t active_us;       /* time of the last such claim */
        struct vrrp_ballot active_ballot;
        struct vrrp_rank active_rank;
        struct vrrp_lease_former { /* the last Active, which may return after a pause (rule 17) */
                uint64_t id;       /* 0: none */
                uint32_t probe;    /* the first election probe since its last claim; 0: none */
                bool interrupted;  /* this node could not have received its claims for a while */
                uint64_t wait_us;  /* since when this node has waited for it; 0: not yet */
        } former;
        uint64_t succ; /* LEAVING: the successor to name */

        bool started, stopping, standby, link;
        bool adding, holds, removing; /* ADD is pending; the kernel has the VIP; REMOVE is pending */
        struct vrrp_lease_peer peers[VRRP_LIST_MEMBERS];
        struct vrrp_lease_counters {
                uint64_t elections, acks, refused_acks, probes, preempts, expired, list_changes;
        } counters;

        /* Outputs for the caller, updated by each step. */
        uint64_t deadline_us; /* the only timer; VRRP_NEVER: none */
        uint64_t guard_us;    /* While the VIP is or may be on the interface: lease - R, or 0 without a lease.
                                 Otherwise, and for the only member (rule 7), VRRP_NEVER. */
};

/* Initializes the lease. Returns -EINVAL if self or priority is 0, vrrp_list_check() rejects the list, the
 * interval or R is out of range, D - e - R < 2 A, or add_us > A. */
int vrrp_lease_init(struct vrrp_lease *l, const struct vrrp_lease_params *p);
/* Processes one event and overwrites *out (only the first n entries of v). Cannot fail. */
void vrrp_lease_step(struct vrrp_lease *l, const struct vrrp_lease_event *ev, struct vrrp_lease_actions *out);
bool vrrp_rank_better(const struct vrrp_rank *a, const struct vrrp_rank *b); /* strictly better */
unsigned vrrp_lease_majority(const struct vrrp_list *list);
const char *vrrp_lease_state_name(enum vrrp_lease_state s); /* "backup", "candidate", "active", "leaving" */

#endif
