#include "agent/maintenance/lock_record.h"
#include "agent/maintenance/lock_priv.h"
#include <errno.h>

const char *turn_record_refuted(const struct turn_record *r, const char *change) {
        for (size_t i = 0; i < r->n_refuted; i++)
                if (turn_same(r->refuted[i].change, change))
                        return r->refuted[i].node;
        return NULL;
}

int turn_record_clear(struct turn_record *r, const char *node, uint64_t seen) {
        if (!*node || !turn_same(r->node, node))
                return -ENOENT;
        *r->node = '\0';
        r->held = false;
        r->number = (r->number > seen ? r->number : seen) + 1;
        return 0;
}

bool turn_record_drop(struct turn_record *r, const char *node) {
        size_t before = r->n_refuted;
        bool had = *node && turn_same(r->node, node);

        if (had) { /* the number stays: a higher one could hide that etcd was set back */
                *r->node = '\0';
                r->held = false;
        }
        r->n_refuted = 0;
        for (size_t i = 0; i < before; i++)
                if (!turn_same(r->refuted[i].node, node))
                        r->refuted[r->n_refuted++] = r->refuted[i];
        return had || r->n_refuted < before;
}

void turn_record_refute(struct turn_record *r, const char *change, const char *node) {
        if (turn_record_refuted(r, change))
                return;
        if (r->n_refuted == TURN_REFUTED) {
                memmove(&r->refuted[0], &r->refuted[1], sizeof r->refuted - sizeof r->refuted[0]);
                r->n_refuted--;
        }
        turn_copy(r->refuted[r->n_refuted].change, TURN_CHANGE, change);
        turn_copy(r->refuted[r->n_refuted++].node, TURN_NODE, node);
}

void turn_record_forget(struct turn_record *r, const char *change) {
        for (size_t i = 0; i < r->n_refuted; i++)
                if (turn_same(r->refuted[i].change, change)) {
                        r->n_refuted--;
                        memmove(&r->refuted[i], &r->refuted[i + 1],
                                (r->n_refuted - i) * sizeof r->refuted[0]);
                        return;
                }
}
