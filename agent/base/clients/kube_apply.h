/* Functions that apply rendered templates to the cluster. */
#ifndef AGENT_CLIENTS_KUBE_APPLY_H
#define AGENT_CLIENTS_KUBE_APPLY_H

#include "agent/base/clients/kube.h"

enum kube_mode {
        KUBE_SHARED, /* server-side apply; a field that another manager has changed is a conflict (-EBUSY) */
        KUBE_OURS,   /* forced server-side apply, for objects that kubeadm also overwrites on every run */
        KUBE_ONCE,   /* created if missing, and otherwise left unchanged */
};
enum kube_outcome { KUBE_KEPT, KUBE_MADE, KUBE_CHANGED };
/* Reports the outcome for one object, such as "ConfigMap kube-system/kubeadm-config". */
typedef void (*kube_report_fn)(void *userdata, enum kube_outcome outcome, const char *object);

/* Applies one object. *ret_outcome is KUBE_KEPT if its resourceVersion did not change. */
[[nodiscard]] int kube_put(struct kube *k, const json_t *object, enum kube_mode mode,
                           enum kube_outcome *ret_outcome, struct error *e);

/* Tells whether the API server says that one of an array of objects does not exist. It stops at the first
 * other failure. */
bool kube_lacks_any(struct kube *k, const json_t *objects);

/* A rendered template. */
struct kube_text {
        const char *name; /* used in messages */
        const char *text;
        size_t size;
        enum kube_mode mode;
};
/* Applies all documents of the text in order, and stops at the first failure. Idempotent. `report` may be
 * NULL. */
[[nodiscard]] int kube_apply(struct kube *k, const struct kube_text *t, kube_report_fn report, void *userdata,
                             struct error *e);

/* Converts the documents of a text into the array of JSON objects that kube_apply() sends. Returns -EINVAL
 * for invalid input. Pure. */
[[nodiscard]] int kube_objects_parse(const char *text, size_t size, const char *name, json_t **ret,
                                     struct error *e);

#endif
