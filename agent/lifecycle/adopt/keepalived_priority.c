/* The election settings of a keepalived instance: state, priority, weights and preemption. They depend on
 * each other and may appear in any order, so they are evaluated after the whole instance has been read.
 * The behavior was measured with keepalived 2.2.7. */
#include "agent/lifecycle/adopt/keepalived_priv.h"

enum { PRIORITY_MAX = 254, PRIORITY_DEFAULT = 100 };
#define PREEMPT_DELAY_MAX UINT64_C(1000)

int keepalived_take_state(struct keepalived_parsing *p, const struct kstatement *s) {
        const char *state = s->n_words > 1 ? s->words[1] : "";

        if (p->master && !strcmp(state, "BACKUP")) {
                keepalived_read_as(p, s, "state BACKUP follows state MASTER, so keepalived ignores it");
                return 0;
        }
        p->state = s;
        p->master = !strcmp(state, "MASTER");
        if (!p->master && strcmp(state, "BACKUP") != 0)
                keepalived_read_as(p, s, "state \"%.20s\" is unknown, so keepalived uses BACKUP", state);
        return 0;
}

int keepalived_take_priority(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t v = PRIORITY_DEFAULT;

        if (s->n_words < 2 || !keepalived_number(s->words[1], 1, KEEPALIVED_OWNER, &v))
                keepalived_read_as(p, s,
                                   "priority \"%.20s\" is not a number from 1 to 255, so keepalived uses %d",
                                   s->n_words > 1 ? s->words[1] : "", PRIORITY_DEFAULT);
        p->priority_at = s;
        p->priority = (unsigned)v;
        return 0;
}

int keepalived_take_nopreempt(struct keepalived_parsing *p, const struct kstatement *s) {
        p->nopreempt = s;
        return 0;
}

int keepalived_take_preempt(struct keepalived_parsing *p, const struct kstatement *s) {
        (void)s;
        p->nopreempt = NULL;
        return 0;
}

int keepalived_take_preempt_delay(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t us = 0;

        if (s->n_words < 2 || !keepalived_seconds(s->words[1], PREEMPT_DELAY_MAX, &us) ||
            us > PREEMPT_DELAY_MAX * KEEPALIVED_SECOND_US) {
                keepalived_read_as(p, s,
                                   "preempt_delay \"%.20s\" is not a number of seconds from 0 to 1000, so "
                                   "keepalived ignores it",
                                   s->n_words > 1 ? s->words[1] : "");
                return 0;
        }
        p->preempt_delay = s;
        p->instance->preempt_delay_us = (uint32_t)us;
        return 0;
}

/* ---- combining the settings ---- */

/* Computes the effective priority. State MASTER without a priority means the VRRP address owner (255). */
static void finish_priority(struct keepalived_parsing *p, const struct kstatement *s) {
        int effective;

        if (!p->priority_at)
                p->priority = p->master ? KEEPALIVED_OWNER : PRIORITY_DEFAULT;
        effective = (int)p->priority + keepalived_weights(p, s);
        if (p->priority == KEEPALIVED_OWNER)
                keepalived_add_note(
                        p,
                        p->priority_at ? p->priority_at
                        : p->state     ? p->state
                                       : s,
                        "AddressOwner",
                        "%s makes this router the VRRP address owner, which reclaims the VIP "
                        "regardless of its health. Set a priority of at most 254. If you ignore this "
                        "error, triarch uses 254",
                        p->priority_at ? "priority 255"
                                       : "state MASTER without a priority (which means 255)");
        else if (effective < 1)
                p->priority = 1;
        else
                p->priority = (unsigned)(effective < PRIORITY_MAX ? effective : PRIORITY_MAX);
        p->instance->priority = (uint8_t)p->priority;
}

void keepalived_finish_election(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_instance *i = p->instance;
        bool owner, master;

        finish_priority(p, s);
        owner = i->priority == KEEPALIVED_OWNER;
        /* In strict mode only the address owner starts as master. Without a state, the address owner does
         * too. */
        master = p->state ? p->master && (owner || !p->strict) : owner;
        i->nopreempt = p->nopreempt && !master && !owner;
        if (p->nopreempt && !i->nopreempt)
                keepalived_read_as(p, p->nopreempt, "nopreempt has no effect with %s, so keepalived preempts",
                                   master ? "state MASTER" : "priority 255");
        if (p->preempt_delay && (master || p->strict)) {
                keepalived_read_as(p, p->preempt_delay,
                                   "preempt_delay has no effect %s, so keepalived uses 0",
                                   master ? "with state MASTER" : "in strict mode");
                i->preempt_delay_us = 0;
        }
}
