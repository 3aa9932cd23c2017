/* The record of the applied manifests, in the ConfigMap kube-system/triarch-manifests:
 *
 *      {"sets": "REF REF", "basis": "REF REF", "holder": NODE, "heldAt": S, "problem": TEXT,
 *       "objects": [{"apiVersion": V, "kind": K, "namespace": NS, "name": N, "state": "applied",
 *                    "why": TEXT, "note": TEXT}]}
 *
 * Releases up to 0.7.0 stored "format": 2 for large sets, with the same meaning as 1. The next format is 3.
 *
 * An object is listed before it is applied, so that an interrupted run leaves none that a later one cannot
 * find. The record is also the lock of a run: each write is a compare-and-set. Errors are as in
 * agent/base/clients/kube.h. */
#ifndef AGENT_MANIFESTS_INVENTORY_H
#define AGENT_MANIFESTS_INVENTORY_H

#include "agent/base/common/node_name.h"
#include "agent/state/manifests/set.h"

extern const struct kube_ref inventory_ref;

enum inventory_state {
        INVENTORY_PENDING, /* to be applied or pruned */
        INVENTORY_APPLIED,
        INVENTORY_FAILED,
        INVENTORY_KEPT, /* has left the files, or is a changed hook, and is deleted only on request */
        INVENTORY_STATES,
};
const char *inventory_state_word(enum inventory_state s);

enum { INVENTORY_DIGEST = 32 };
struct inventory_item { /* all strings are owned */
        struct kube_ref ref;
        enum inventory_state state;
        char *why;  /* of a failure, or NULL */
        char *note; /* the API server's warnings, or why an object is kept; or NULL */
        /* Only during a run. A stored digest would let the ConfigMap's readers guess a Secret's values. */
        uint8_t digest[INVENTORY_DIGEST];
        bool collides; /* only during a run: as in struct write_result */
};
struct inventory {
        struct inventory_item *v;
        size_t n;
        char *sets;  /* as inventory_sets() gave them for the last run that began; may be NULL */
        char *basis; /* the sets that the states refer to: older ones if that run had a problem; may be NULL
                      */
        char problem[1024];          /* why that run could not apply anything, or "" */
        char holder[NODE_NAME_SIZE]; /* "" if no run is in progress */
        int64_t held_s;
        char version[32]; /* the resourceVersion; "" if there is no record */
};
void inventory_done(struct inventory *x);

/* *ret needs inventory_done() in every case. */
[[nodiscard]] int inventory_load(struct kube *k, struct inventory *ret, struct error *e);
/* Returns -EBUSY if another run has written since the load or the last store. */
[[nodiscard]] int inventory_store(struct kube *k, struct inventory *x, struct error *e);
/* Returns the "objects" array. */
json_t *inventory_json(const struct inventory *x);

struct inventory_item *inventory_find_object(const struct inventory *x, const struct kube_ref *ref);
/* Finds or adds an object, and gives it that API version. Returns NULL if out of memory. */
struct inventory_item *inventory_put(struct inventory *x, const struct kube_ref *ref);
void inventory_remove(struct inventory *x, size_t i);
size_t inventory_count(const struct inventory *x, enum inventory_state state);

/* Returns the references of the configuration's sets as one malloc'ed text, or NULL if out of memory. */
char *inventory_sets(const struct config *c);
/* Tests whether the last run was for the sets of `c`, and has left nothing to do. */
bool inventory_is_complete(const struct inventory *x, const struct config *c);

#endif
