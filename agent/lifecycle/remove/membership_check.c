#include "agent/base/common/destroy.h"
#include "agent/lifecycle/remove/membership.h"
#include "agent/state/members/minority.h"
#include <errno.h>

#define refuse(e, ...) error_file(e, -EBUSY, NULL, __VA_ARGS__)

const struct membership_master *membership_by_id(const struct membership *all, uint64_t id) {
        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].who.id == id)
                        return &all->v[i];
        return NULL;
}

const struct membership_master *membership_find(const struct membership *all, const char *word) {
        for (size_t i = 0; i < all->n; i++)
                if (master_ref_is(&all->v[i].who, word))
                        return &all->v[i];
        return NULL;
}

struct membership_count membership_count(const struct membership *all,
                                         const struct membership_master *without) {
        struct membership_count n = { 0 };

        for (const struct membership_master *m = all->v; m < all->v + all->n; m++) {
                if (m == without || m->learner)
                        continue;
                n.voters++;
                n.up += m->up;
                n.reachable += !m->unreachable;
                n.full += !m->who.witness;
                n.serving += m->serves;
                if (!m->up)
                        n.down = m;
                if (m->unreachable)
                        n.unreachable = m;
        }
        n.needed = n.voters / 2 + 1;
        return n;
}

int membership_check_agreed(const struct membership *all, struct error *e) {
        if (all->agreed)
                return 0;
        if (all->minority)
                return refuse(e, "this master's etcd does not list a majority of the masters, so it may have "
                                 "started with empty or old data. " MINORITY_ADVICE);
        return refuse(e, "etcd has no quorum, so its membership cannot change. This master may only be cut "
                         "off: run `triarch status` on the others, and start those that are off. If most "
                         "masters are permanently lost, see `triarch recover --help`");
}

static int check_delays(const struct membership *all, const struct membership_master *old, struct error *e) {
        struct membership_count rest = membership_count(all, old);

        if (!old->up || rest.voters < 2) /* the quorum already needs the others */
                return 0;
        for (const struct membership_master *m = all->v; m < all->v + all->n; m++) {
                if (!m->up || !delay_is_harmful(m->delay.ms, old->delay.ms))
                        continue;
                rest.up--;
                if (rest.up < rest.needed)
                        return refuse(e,
                                      "writes could fail without %s, because etcd would depend on the member "
                                      "on %s (%s). Fix or replace %s first",
                                      old->who.name, m->who.name, m->delay.why, m->who.name);
        }
        return 0;
}

static bool costs_vip_majority(const struct membership_master *old, const struct membership_count *rest) {
        if (rest->reachable >= rest->needed || !rest->unreachable)
                return false;
        /* Without the local agent, the other votes are unknown, and there may be no majority to lose. */
        return !rest->unreachable->self || (old->answers && rest->voters > 1);
}

static int check_quorum(const struct membership *all, const struct membership_master *old, struct error *e) {
        const struct membership_count rest = membership_count(all, old);
        const struct destroy_facts facts = { .at_risk = rest.up < rest.needed && rest.down ? DESTROY_QUORUM
                                                                                           : 0 };

        if (destroy_decide(facts).action != DESTROY_REFUSE)
                return 0;
        return refuse(e,
                      "etcd would lose quorum without %s: %zu of %zu members would be up, and %zu "
                      "are needed. %s is down (%s). Bring it back%s",
                      old->who.name, rest.up, rest.voters, rest.needed, rest.down->who.name, rest.down->why,
                      old->up ? ", or remove it first" : "");
}

static int check_rest(const struct membership *all, const struct membership_master *old, struct error *e) {
        const struct membership_count rest = membership_count(all, old);
        const int k = check_quorum(all, old, e);

        if (k < 0)
                return k;
        if (costs_vip_majority(old, &rest))
                return refuse(e,
                              "the VIP would lose its majority without %s, because the agent on %s is "
                              "unreachable. Check `systemctl status triarch-agent` on that master",
                              old->who.name, rest.unreachable->who.name);
        if (old->serves && rest.serving == 0)
                return refuse(e,
                              "%s has the only API server that responds. Repair another one first; `triarch "
                              "master list` shows what is wrong",
                              old->who.name);
        return check_delays(all, old, e);
}

int membership_may_remove(const struct membership *all, const struct membership_master *old,
                          struct error *e) {
        int k = membership_check_agreed(all, e);

        if (k < 0 || !old || old->learner)
                return k;
        if (membership_count(all, old).full == 0)
                return refuse(e,
                              "%s is the last master with an API server. Use `triarch master replace %s` to "
                              "replace it",
                              old->who.name, old->who.name);
        return check_rest(all, old, e);
}

int membership_may_undo_join(const struct membership *all, const struct membership_master *self,
                             struct error *e) {
        const int k = membership_check_agreed(all, e);

        if (k < 0 || !self || self->learner)
                return k;
        if (membership_count(all, self).full == 0)
                return refuse(e, "%s is the last master with an API server, so the cluster would be lost",
                              self->who.name);
        return all->external ? 0 : check_quorum(all, self, e);
}

int membership_may_replace(const struct membership *all, const struct membership_master *old, bool destroyed,
                           struct error *e) {
        const struct membership_master *down = membership_count(all, old).down;
        int k = membership_check_agreed(all, e);

        if (k < 0)
                return k;
        if (old && destroyed && old->answers)
                return refuse(e,
                              "%s is not destroyed: it responds at %s. Copy the data of its local volumes "
                              "and wipe it, or replace "
                              "it without --old-machine-destroyed",
                              old->who.name, old->who.address);
        if (down && !all->external)
                return refuse(e,
                              "%s is down (%s), and etcd accepts no new member until that is resolved. Bring "
                              "it back, or run `triarch master %s %s` first",
                              down->who.name, down->why, old && old->up ? "replace" : "remove",
                              down->who.name);
        return !old || old->up || old->learner ? 0 : check_rest(all, old, e);
}
