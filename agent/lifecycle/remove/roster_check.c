#include "agent/lifecycle/remove/roster.h"
#include <errno.h>

#define refuse(e, ...) error_file(e, -EBUSY, NULL, __VA_ARGS__)

const struct roster_master *roster_by_id(const struct roster *r, uint64_t id) {
        for (size_t i = 0; i < r->n; i++)
                if (r->v[i].who.id == id)
                        return &r->v[i];
        return NULL;
}

const struct roster_master *roster_find(const struct roster *r, const char *word) {
        for (size_t i = 0; i < r->n; i++)
                if (leaver_is(&r->v[i].who, word))
                        return &r->v[i];
        return NULL;
}

struct roster_count roster_count(const struct roster *r, const struct roster_master *without) {
        struct roster_count n = { 0 };

        for (const struct roster_master *m = r->v; m < r->v + r->n; m++) {
                if (m == without || m->learner)
                        continue;
                n.voters++;
                n.up += m->up;
                n.heard += !m->unheard;
                n.full += !m->who.witness;
                n.serving += m->serves;
                if (!m->up)
                        n.down = m;
                if (m->unheard)
                        n.unheard = m;
        }
        n.needed = n.voters / 2 + 1;
        return n;
}

static int check_agreed(const struct roster *r, struct error *e) {
        return r->agreed ? 0
                         : refuse(e,
                                  "etcd has no quorum, so its membership cannot change. Bring another master "
                                  "back. If most masters are permanently lost, use `triarch recover`");
}

static int check_rest(const struct roster *r, const struct roster_master *old, struct error *e) {
        struct roster_count rest = roster_count(r, old);

        if (rest.up < rest.needed && rest.down)
                return refuse(e,
                              "etcd would lose quorum without %s: %zu of %zu members would be up, and %zu "
                              "are needed. %s is down (%s). Bring it back%s",
                              old->who.name, rest.up, rest.voters, rest.needed, rest.down->who.name,
                              rest.down->why, old->up ? ", or remove it first" : "");
        if (rest.heard < rest.needed && rest.unheard)
                return refuse(e,
                              "the VIP would lose its majority without %s, because the agent on %s is "
                              "unreachable. Check `systemctl status triarch-agent` on that master",
                              old->who.name, rest.unheard->who.name);
        if (old->serves && rest.serving == 0)
                return refuse(e,
                              "%s has the only API server that responds. Repair another one first; `triarch "
                              "master list` shows what is wrong",
                              old->who.name);
        return 0;
}

int roster_may_remove(const struct roster *r, const struct roster_master *old, struct error *e) {
        int k = check_agreed(r, e);

        if (k < 0 || !old || old->learner)
                return k;
        if (roster_count(r, old).full == 0)
                return refuse(e,
                              "%s is the last master with an API server. Use `triarch master replace %s` to "
                              "replace it",
                              old->who.name, old->who.name);
        return check_rest(r, old, e);
}

int roster_may_replace(const struct roster *r, const struct roster_master *old, bool destroyed,
                       struct error *e) {
        const struct roster_master *down = roster_count(r, old).down;
        int k = check_agreed(r, e);

        if (k < 0)
                return k;
        if (old && destroyed && old->answers)
                return refuse(e,
                              "%s is not destroyed: it responds at %s. Power it off and wipe it, or replace "
                              "it without --old-machine-destroyed",
                              old->who.name, old->who.address);
        if (down && !r->external)
                return refuse(e,
                              "%s is down (%s), and etcd accepts no new member until that is resolved. Bring "
                              "it back, or run `triarch master %s %s` first",
                              down->who.name, down->why, old && old->up ? "replace" : "remove",
                              down->who.name);
        return !old || old->up || old->learner ? 0 : check_rest(r, old, e);
}
