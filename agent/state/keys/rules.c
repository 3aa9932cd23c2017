#include "agent/state/keys/rules.h"
#include <assert.h>
#include <errno.h>

bool key_goal(const struct key_state *now, enum key_request request, struct key_id *ret) {
        const struct key_id active = now->v[0], last = now->v[now->n - 1];

        if (request == KEY_DISABLE)
                *ret = KEY_STATE_OFF.v[0];
        else if (request == KEY_ENABLE && !key_id_is_identity(active))
                *ret = active;
        else if (now->has_next && !key_id_is_identity(last))
                *ret = last;
        else
                return false;
        return true;
}

bool key_continues(const struct key_state *now, struct key_id goal, enum key_request request) {
        bool replaces_key = false;

        assert(now->n >= 1);
        if (key_id_is_identity(goal) || request != KEY_ROTATE)
                return key_id_is_identity(goal) == (request == KEY_DISABLE);
        for (size_t i = 0; i < now->n - now->has_next; i++)
                replaces_key |= !key_id_is_identity(now->v[i]) && !key_id_same(now->v[i], goal);
        return replaces_key;
}

static bool accept_all(struct key_state *s, const struct key_state *others) {
        for (size_t i = 0; i < others->n; i++)
                if (!key_state_accept(s, others->v[i]))
                        return false;
        return true;
}

int key_stages(const struct key_state *now, struct key_id goal, struct key_state out[KEY_STAGES]) {
        const struct key_state alone = { .v = { goal }, .n = 1 };
        struct key_state s = *now;
        int n = 0;

        assert(now->n >= 1 && now->n <= KEY_STATE_MAX);
        if (!key_state_accepts(&s, goal) && KEY_RULE(READ)) {
                s.has_next = false; /* a write stage that was rolled back may have used the old one */
                if (!key_state_accept(&s, goal))
                        return -E2BIG;
                s.has_next = true;
                out[n++] = s;
        }
        if (!key_id_same(s.v[0], goal)) {
                s = alone;
                if (KEY_RULE(PREVIOUS) && !accept_all(&s, now))
                        return -E2BIG;
                out[n++] = s;
        }
        if (s.n > 1)
                out[n++] = alone;
        return n;
}

struct key_state key_kept(const struct key_state *now, const struct key_state *given) {
        return KEY_RULE(KEEP) ? *now : *given;
}

bool key_drops(const struct key_state *from, const struct key_state *to) {
        for (size_t i = 0; i < from->n; i++)
                if (!key_state_accepts(to, from->v[i]))
                        return true;
        return false;
}

/* A master is at `to` when a halted stage is retried. A generation that keeps the state may always begin,
 * because that is how a master with another state is repaired. The caller then checks that no Secret
 * needs a provider that the repair drops. */
bool key_may_begin(const struct key_state *runs, const struct key_state *from, const struct key_state *to) {
        return key_state_same(from, to) || key_state_same(runs, from) || key_state_same(runs, to) ||
               !KEY_RULE(AGREE);
}

bool key_may_join(const struct key_state *own, const struct key_state *current,
                  const struct key_state *wanted) {
        return (key_state_same(own, current) && key_state_same(own, wanted)) || !KEY_RULE(JOIN);
}

enum key_purge key_purge_next(bool clean, bool compacted) {
        if (!clean && KEY_RULE(REWRITE))
                return KEY_PURGE_REWRITE;
        return !compacted && KEY_RULE(COMPACT) ? KEY_PURGE_COMPACT : KEY_PURGE_DONE;
}

/* The manifest and the configuration differ if a stage was interrupted between the two writes. The active
 * provider stays, because an old snapshot must not bring back a key that was replaced for a reason. */
bool key_recovered(const struct key_state *runs, const struct key_state *configured,
                   const struct key_state *used, struct key_state *ret) {
        *ret = key_state_same(runs, configured) ? *configured : *runs;
        return accept_all(ret, configured) && (!KEY_RULE(RECOVER) || accept_all(ret, used));
}
