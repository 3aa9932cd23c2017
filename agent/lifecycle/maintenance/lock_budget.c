/* Rule 5: the disruption budget, which says what must be running elsewhere before something stops here. */
#include "agent/lifecycle/maintenance/lock_priv.h"

static bool is_witness(const struct lock_facts *f) {
        for (size_t i = 0; i < f->n_masters; i++)
                if (f->masters[i].self)
                        return f->masters[i].witness;
        return false;
}

bool lock_serves_alone(const struct lock_facts *f) {
        for (size_t i = 0; i < f->n_masters; i++)
                if (!f->masters[i].self && !f->masters[i].witness)
                        return f->n_masters == 1;
        return f->n_masters > 0;
}

static bool other_api_responds(const struct lock_facts *f, const char **whom) {
        for (size_t i = 0; i < f->n_masters; i++) {
                const struct lock_master *m = &f->masters[i];

                if (m->self || m->witness)
                        continue;
                if (m->answers)
                        return true;
                *whom = m->name;
        }
        return false;
}

/* Checks that the other voters also form a majority without the slow ones. */
static enum lock_why prompt_voters(const struct lock_facts *f, size_t all, const char **whom) {
        size_t prompt = 0;

        for (const struct lock_master *m = f->masters; m < f->masters + f->n_masters; m++) {
                if (m->self && !m->in_sync) /* the quorum already does without it */
                        return LOCK_WHY_NOTHING;
                if (m->self || !m->voter || !m->in_sync)
                        continue;
                if (m->slow)
                        *whom = m->name;
                else
                        prompt++;
        }
        return prompt > all / 2 ? LOCK_WHY_NOTHING : LOCK_WHY_SLOW;
}

/* Checks etcd's quorum for a step that stops this voter. *whom is set to another voter that is not in
 * sync. */
static enum lock_why voters(const struct lock_facts *f, const struct lock_due *due, const char **whom) {
        size_t all = 0, rest = 0;
        bool self = false;

        for (size_t i = 0; i < f->n_masters; i++) {
                const struct lock_master *m = &f->masters[i];

                all += m->voter;
                rest += m->voter && !m->self && m->in_sync;
                self |= m->voter && m->self;
                if (m->voter && !m->self && !m->in_sync)
                        *whom = m->name;
        }
        if (!self)
                return LOCK_WHY_NOTHING;
        if (rest > all / 2)
                return prompt_voters(f, all, whom);
        if (all > 2)
                return LOCK_WHY_VOTERS;
        if (LOCK_RULE(COMMAND) && !due->by_command)
                return LOCK_WHY_COMMAND;
        return rest + 1 < all ? LOCK_WHY_VOTERS : LOCK_WHY_NOTHING;
}

/* Checks the VIP's majority. A machine that stops also loses its VIP vote, even with an external etcd.
 * With two machines neither can be spared, so the check is skipped. */
static enum lock_why agents(const struct lock_facts *f, const char **whom) {
        size_t rest = 0;

        if (!f->lease || f->n_masters <= 2 || !LOCK_RULE(AGENTS))
                return LOCK_WHY_NOTHING;
        for (const struct lock_master *m = f->masters; m < f->masters + f->n_masters; m++) {
                rest += !m->self && m->reachable;
                if (!m->self && !m->reachable)
                        *whom = m->name;
        }
        return rest > f->n_masters / 2 ? LOCK_WHY_NOTHING : LOCK_WHY_AGENTS;
}

static enum lock_why budget(const struct lock_facts *f, const struct lock_due *due, const char **missing) {
        enum lock_stops stops = lock_due_stops(due);
        enum lock_why why;

        *missing = "";
        if (stops < LOCK_STOPS_APISERVER)
                return LOCK_WHY_NOTHING;
        if (f->n_masters == 0) /* the member list could not be read, which does not mean a single master */
                return LOCK_WHY_ETCD;
        if (lock_serves_alone(f)) {
                bool allowed = due->by_command || (stops == LOCK_STOPS_APISERVER && due->last_week);

                if (!allowed && LOCK_RULE(COMMAND))
                        return LOCK_WHY_COMMAND;
        } else if (LOCK_RULE(APISERVER) && !is_witness(f) && !other_api_responds(f, missing))
                return LOCK_WHY_APISERVER;
        *missing = "";
        why = stops >= LOCK_STOPS_ETCD && LOCK_RULE(VOTERS) ? voters(f, due, missing) : LOCK_WHY_NOTHING;
        return why == LOCK_WHY_NOTHING && stops == LOCK_STOPS_MACHINE ? agents(f, missing) : why;
}

/* Counts the masters that may be shutting down as down, and returns the name of one, or NULL. A part of this
 * master that is down already can be stopped without them. */
static const char *discount_leaving(const struct lock_facts *f, struct lock_facts *ret) {
        const struct lock_master *self = NULL;
        const char *name = NULL;

        *ret = *f;
        for (size_t i = 0; i < f->n_masters; i++)
                if (f->masters[i].self)
                        self = &f->masters[i];
        for (size_t i = 0; self && i < f->n_masters; i++) {
                struct lock_master *m = &ret->masters[i];

                if (m->self || !m->leaving)
                        continue;
                m->in_sync &= !self->in_sync;
                m->answers &= !self->answers;
                name = f->masters[i].name;
        }
        return name;
}

enum lock_why lock_budget(const struct lock_facts *f, const struct lock_due *due, const char **whom) {
        const char *unused, *leaving, **missing = whom ? whom : &unused;
        const enum lock_why why = budget(f, due, missing);
        struct lock_facts without;

        if (why != LOCK_WHY_NOTHING)
                return why;
        leaving = discount_leaving(f, &without);
        if (!leaving || budget(&without, due, &unused) == LOCK_WHY_NOTHING)
                return LOCK_WHY_NOTHING;
        *missing = leaving;
        return LOCK_WHY_LEAVING;
}
