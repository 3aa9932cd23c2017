#include "agent/lifecycle/certs/verify.h"
#include "agent/lifecycle/certs/leaf_rules.h"
#include <assert.h>

enum verify_state verify_state(const struct verification *v, const struct pki_leaf *leaf) {
        if (v->last_days_s == 0 || leaf->missing || leaf->unfit)
                return VERIFY_NONE;
        if (memcmp(leaf->hash, v->old, sizeof v->old) == 0)
                return v->refusals > 0 ? VERIFY_ROLLED_BACK : VERIFY_NONE;
        return memcmp(leaf->hash, v->new, sizeof v->new) == 0 || !LEAF_RULE(FOREIGN) ? VERIFY_OPEN
                                                                                     : VERIFY_NONE;
}

bool verify_holds_others(const struct verification *v, const struct pki_leaf *leaf) {
        return verify_state(v, leaf) != VERIFY_NONE && (v->refusals > 0 || LEAF_RULE(UNPROVEN));
}

/* A master with its own rejection considers only that one; otherwise two masters would wait for each
 * other. A request to an external CA changes no file, so it never waits. */
static bool waits(const struct verification *v, const struct pki_leaf *leaf, bool refused_elsewhere) {
        if (leaf->external || verify_state(v, leaf) == VERIFY_OPEN)
                return false;
        if (verify_state(v, leaf) == VERIFY_ROLLED_BACK)
                return v->refusals >= VERIFY_TRIES && LEAF_RULE(TRIES);
        return refused_elsewhere && LEAF_RULE(HOLD);
}

time_t verify_due_at(const struct verification *v, const struct pki_leaf *leaf, const struct due *d,
                     bool refused_elsewhere) {
        time_t due = due_at(leaf, d), last = LEAF_RULE(LAST) ? due_last_weeks(leaf, d) : INT64_MAX;

        return waits(v, leaf, refused_elsewhere) && last > due ? last : due;
}

bool verify_begin(struct verification *v, const struct pki_leaf *leaf, const struct due *d,
                  const struct served *port, const unsigned char hash[32]) {
        /* If a server has been down since it rejected a certificate, the next one is verified too. */
        if (verify_state(v, leaf) != VERIFY_ROLLED_BACK) {
                *v = (struct verification){ 0 };
                if (leaf->unfit || !served_is(port, leaf->hash))
                        return false;
        }
        memcpy(v->old, leaf->hash, sizeof v->old);
        memcpy(v->new, hash, sizeof v->new);
        v->last_weeks_s = due_last_weeks(leaf, d);
        v->last_days_s = due_last_days(leaf, d);
        v->stays = false;
        return true;
}

enum verify_verdict verify_judge(struct verification *v, const struct served *port, time_t now) {
        assert(v->last_days_s != 0); /* verify_state() has returned VERIFY_OPEN */
        if (served_is(port, v->new))
                return VERIFY_PASSED;
        v->refusals += v->refusals < VERIFY_TRIES;
        if (port->state == SERVED_CERT)
                v->stays = now >= v->last_weeks_s;
        else
                v->stays = (now >= v->last_days_s && LEAF_RULE(SPENT)) || !LEAF_RULE(BACK);
        return v->stays ? VERIFY_UNCHANGED : VERIFY_ROLL_BACK;
}

/* A server is right to ignore an unusable file, and would fail to start with it. */
bool verify_wants_restart(const struct verification *v, const struct pki_leaf *leaf,
                          const struct served *port, time_t now) {
        if (leaf->missing || leaf->unfit || leaf->begins > now || !LEAF_RULE(RESTART))
                return false;
        if (verify_state(v, leaf) == VERIFY_OPEN && !v->stays) /* it may be about to reload */
                return false;
        return port->state == SERVED_CERT && port->ends < leaf->ends &&
               (port->ends - now <= DUE_WEEKS_S || !LEAF_RULE(NEEDLESS));
}
