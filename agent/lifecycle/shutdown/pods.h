/* The rules for which pods a shutdown stops, and in which order. Errors are as in
 * agent/base/clients/kube.h. */
#ifndef AGENT_SHUTDOWN_PODS_H
#define AGENT_SHUTDOWN_PODS_H

#include "agent/base/clients/kube.h"
#include <stdint.h>

enum shutdown_role {
        SHUTDOWN_POD_IDLE,        /* not scheduled, or completed */
        SHUTDOWN_POD_SYSTEM,      /* static or system-critical: the applications need it while they stop */
        SHUTDOWN_POD_BARE,        /* no controller would recreate it */
        SHUTDOWN_POD_TOLERANT,    /* its replacement would start at once */
        SHUTDOWN_POD_WEBHOOK,     /* without it, the API server might refuse the requests that resume */
        SHUTDOWN_POD_APPLICATION, /* the only role that is stopped */
};

struct shutdown_pod { /* borrows from the Pod */
        struct kube_ref ref;
        const char *uid, *node;
        enum shutdown_role role;
        int64_t rank; /* lower ranks stop first: by priority, and DaemonSets after the pods that they serve */
        bool terminating;
};
/* Classifies a Pod. `webhooks` is the result of shutdown_webhook_pods(), or NULL. Pure. */
struct shutdown_pod shutdown_pod_of(const json_t *object, const json_t *webhooks);

/* Finds the pods that serve admission webhooks. The keys of the object *ret are their UIDs. */
int shutdown_webhook_pods(struct kube *k, json_t **ret, struct error *e);

/* Removes the time limits of a pod's tolerations, and saves them in an annotation. Otherwise Kubernetes
 * deletes the pod if its node starts five minutes after the masters. */
int shutdown_pod_protect(struct kube *k, const json_t *object, struct error *e);
/* Restores the limits, if the pod has that annotation. */
int shutdown_pod_unprotect(struct kube *k, const json_t *object, struct error *e);

#endif
