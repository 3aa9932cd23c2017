/* Rule 5: what must run elsewhere before something stops here. */
#include "agent/maintenance/lock_priv.h"

static bool is_witness(const struct turn_facts *f) {
        for (size_t i = 0; i < f->n_masters; i++)
                if (f->masters[i].self)
                        return f->masters[i].witness;
        return false;
}

bool turn_serves_alone(const struct turn_facts *f) {
        for (size_t i = 0; i < f->n_masters; i++)
                if (!f->masters[i].self && !f->masters[i].witness)
                        return f->n_masters == 1;
        return f->n_masters > 0;
}

static bool other_answers(const struct turn_facts *f, const char **whom) {
        for (size_t i = 0; i < f->n_masters; i++) {
                const struct turn_master *m = &f->masters[i];

                if (m->self || m->witness)
                        continue;
                if (m->answers)
                        return true;
                *whom = m->name;
        }
        return false;
}

/* A step that stops this voter. *whom: another one that is missing. */
static enum turn_why voters(const struct turn_facts *f, const struct turn_due *due, const char **whom) {
        size_t all = 0, rest = 0;
        bool self = false;

        for (size_t i = 0; i < f->n_masters; i++) {
                const struct turn_master *m = &f->masters[i];

                all += m->voter;
                rest += m->voter && !m->self && m->in_step;
                self |= m->voter && m->self;
                if (m->voter && !m->self && !m->in_step)
                        *whom = m->name;
        }
        if (!self || rest > all / 2)
                return TURN_WHY_NOTHING;
        if (all > 2)
                return TURN_WHY_VOTERS;
        if (TURN_RULE(COMMAND) && !due->by_command)
                return TURN_WHY_COMMAND;
        return rest + 1 < all ? TURN_WHY_VOTERS : TURN_WHY_NOTHING;
}

/* A machine takes its vote for the address along, also where etcd is elsewhere. Of two none can be spared. */
static enum turn_why agents(const struct turn_facts *f, const char **whom) {
        size_t rest = 0;

        if (!f->lease || f->n_masters <= 2 || !TURN_RULE(AGENTS))
                return TURN_WHY_NOTHING;
        for (const struct turn_master *m = f->masters; m < f->masters + f->n_masters; m++) {
                rest += !m->self && m->heard;
                if (!m->self && !m->heard)
                        *whom = m->name;
        }
        return rest > f->n_masters / 2 ? TURN_WHY_NOTHING : TURN_WHY_AGENTS;
}

enum turn_why turn_budget(const struct turn_facts *f, const struct turn_due *due, const char **whom) {
        enum turn_stops stops = turn_step_stops(due->step);
        const char *unused, **missing = whom ? whom : &unused;
        enum turn_why why;

        *missing = "";
        if (stops < TURN_STOPS_APISERVER)
                return TURN_WHY_NOTHING;
        if (f->n_masters == 0) /* the list could not be read: that is not "alone" */
                return TURN_WHY_ETCD;
        if (turn_serves_alone(f)) {
                bool allowed = due->by_command || (stops == TURN_STOPS_APISERVER && due->last_week);

                if (!allowed && TURN_RULE(COMMAND))
                        return TURN_WHY_COMMAND;
        } else if (TURN_RULE(APISERVER) && !is_witness(f) && !other_answers(f, missing))
                return TURN_WHY_APISERVER;
        *missing = "";
        why = stops >= TURN_STOPS_ETCD && TURN_RULE(VOTERS) ? voters(f, due, missing) : TURN_WHY_NOTHING;
        return why == TURN_WHY_NOTHING && stops == TURN_STOPS_MACHINE ? agents(f, missing) : why;
}
