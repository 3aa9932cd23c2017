#include "agent/lifecycle/maintenance/lock_record.h"
#include "agent/lifecycle/maintenance/lock_priv.h"
#include <errno.h>

const char *lock_record_failure(const struct lock_record *r, const char *change) {
        for (size_t i = 0; i < r->n_failures; i++)
                if (lock_same(r->failures[i].change, change))
                        return r->failures[i].node;
        return NULL;
}

int lock_record_clear(struct lock_record *r, const char *node, uint64_t seen) {
        if (!*node || !lock_same(r->node, node))
                return -ENOENT;
        *r->node = '\0';
        r->held = false;
        r->number = (r->number > seen ? r->number : seen) + 1;
        return 0;
}

bool lock_record_drop(struct lock_record *r, const char *node) {
        size_t before = r->n_failures;
        bool had = *node && lock_same(r->node, node);

        if (had) { /* keep the number: a higher one could hide that etcd was reverted */
                *r->node = '\0';
                r->held = false;
        }
        r->n_failures = 0;
        for (size_t i = 0; i < before; i++)
                if (!lock_same(r->failures[i].node, node))
                        r->failures[r->n_failures++] = r->failures[i];
        return had || r->n_failures < before;
}

void lock_record_add_failure(struct lock_record *r, const char *change, const char *node) {
        if (lock_record_failure(r, change))
                return;
        if (r->n_failures == LOCK_FAILURES_MAX) {
                memmove(&r->failures[0], &r->failures[1], sizeof r->failures - sizeof r->failures[0]);
                r->n_failures--;
        }
        lock_copy(r->failures[r->n_failures].change, LOCK_CHANGE, change);
        lock_copy(r->failures[r->n_failures++].node, NODE_NAME_SIZE, node);
}

void lock_record_forget(struct lock_record *r, const char *change) {
        for (size_t i = 0; i < r->n_failures; i++)
                if (lock_same(r->failures[i].change, change)) {
                        r->n_failures--;
                        memmove(&r->failures[i], &r->failures[i + 1],
                                (r->n_failures - i) * sizeof r->failures[0]);
                        return;
                }
}
