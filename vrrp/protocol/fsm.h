/* The state machine of an RFC 9568 virtual router. It is pure: it uses no clock, socket, log or malloc.
 * Version 2 (RFC 3768) differs in three ways: its skew time is a fraction of a second regardless of the
 * interval, intervals are not learned, and an Active does not reply to a lower priority.
 *
 * Extensions to the RFC's state machine (section 6.4):
 * - The priority can change at run time.
 * - An Active can give up on request, which ends its role but does not stop the router.
 * - The preempt mode `health` preempts only a priority that indicates a worse class (class.h). The mode
 *   `never` does so too, if the priority indicates the class unambiguously.
 * - Preemption can be delayed.
 * - The damage from a forged interval is limited. If the Active advertises an interval above the limit, a
 *   Backup queries it before taking over. A live Active replies to the lower priority, and its interval is
 *   then trusted.
 * - An Active that was not scheduled for so long that the others have timed out yields to any router from
 *   which it then receives an advertisement.
 *
 * Times are microseconds on one monotonic clock. */
#ifndef VRRP_PROTOCOL_FSM_H
#define VRRP_PROTOCOL_FSM_H

#include "vrrp/protocol/class.h"
#include <stddef.h>
#include <stdint.h>

#ifndef VRRP_NEVER
#define VRRP_NEVER UINT64_MAX
#endif
constexpr uint32_t VRRP_INTERVAL_MAX_US = 40950000; /* 4095 centiseconds */

enum vrrp_state { VRRP_INIT, VRRP_BACKUP, VRRP_ACTIVE };
enum vrrp_ev {
        VRRP_EV_START,
        VRRP_EV_RESUME,   /* like START, but Active immediately: another program here already has the role */
        VRRP_EV_DEADLINE, /* now_us has reached deadline_us */
        VRRP_EV_ADVERT,   /* an advertisement that passed every receive check */
        VRRP_EV_PRIORITY, /* prio: the new effective priority; 0, and 255 unless configured, are ignored */
        VRRP_EV_GIVE_UP,  /* like PRIORITY; an Active also resigns with priority 0 and becomes Backup */
        VRRP_EV_STOP,
};
struct vrrp_event {
        enum vrrp_ev type;
        uint64_t now_us;
        uint8_t prio;
        uint32_t interval_us; /* ADVERT: sender's Max Advertise Interval */
        uint8_t src[16];      /* ADVERT: sender's primary address, in the format of vrrp_ip.b */
};
enum vrrp_act {
        VRRP_ACT_ADVERTISE, /* send an advertisement with priority out->prio[i] */
        VRRP_ACT_CLAIM,     /* add the VIPs and announce them */
        VRRP_ACT_ANNOUNCE,  /* announce them again: neighbors may have learned another owner */
        VRRP_ACT_RELEASE,   /* remove the VIPs */
};
enum { VRRP_MAX_ACTIONS = 4 };
struct vrrp_actions {
        size_t n;
        enum vrrp_act v[VRRP_MAX_ACTIONS];
        uint8_t prio[VRRP_MAX_ACTIONS];
        const char *reason; /* static text when the state changed, else NULL */
};
struct vrrp_fsm {
        /* set by vrrp_fsm_init() */
        uint8_t prio_configured, prio;
        uint8_t version;
        uint32_t interval_us, interval_max_us; /* learned intervals are capped to interval_max_us */
        enum vrrp_preempt preempt;
        uint64_t preempt_delay_us;
        uint8_t self[16];
        /* run-time state */
        enum vrrp_state state;
        uint32_t active_interval_us; /* Active_Adver_Interval, learned */
        uint64_t deadline_us;        /* the caller's only timer; VRRP_NEVER: none */
        uint64_t sent_us;            /* Active: time of the last advertisement */
        uint64_t preempt_at_us; /* Backup: a worse Active is tolerated until then; VRRP_NEVER: none seen */
        uint32_t verified_us;   /* Backup: an interval above the limit that the Active confirmed; 0: none */
        bool doubted;           /* Backup: the Active advertises a longer interval than was learned */
        bool asked; /* Backup: has queried that Active with an advertisement, without taking over */
        const char *down_reason; /* Backup: why the Active_Down_Timer would fire; static text */
};
struct vrrp_fsm_params {
        uint8_t priority; /* 1..255; 255: address owner */
        uint8_t version;  /* 2; else 3 */
        uint32_t interval_us;
        uint32_t interval_max_us; /* 0: max(2 * interval_us, 1 s); a forged packet costs four of these */
        enum vrrp_preempt preempt;
        uint64_t preempt_delay_us; /* starts when a worse Active is first seen; priority 255 does not wait */
        uint8_t self[16];
};
void vrrp_fsm_init(struct vrrp_fsm *f, const struct vrrp_fsm_params *p);
/* Processes one event and overwrites *out. The caller performs out->v in order, then re-arms its timer at
 * f->deadline_us (VRRP_NEVER: none). Cannot fail. */
void vrrp_fsm_step(struct vrrp_fsm *f, const struct vrrp_event *ev, struct vrrp_actions *out);
const char *vrrp_fsm_state_name(enum vrrp_state s); /* "initialize", "backup", "active" */

#endif
