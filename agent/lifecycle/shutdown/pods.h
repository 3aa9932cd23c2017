/* What a shutdown keeps of each Pod, and the pod's classification. A parsed Pod is too large to keep. Pure.
 */
#ifndef AGENT_SHUTDOWN_PODS_H
#define AGENT_SHUTDOWN_PODS_H

#include "agent/base/clients/kube.h"
#include "agent/lifecycle/drain/storage.h"
#include <stdint.h>

/* An annotation: a JSON array with the tolerationSeconds of each toleration, or null where it has none. */
#define SHUTDOWN_SAVED_LIMITS "triarch.dev/toleration-seconds"
/* The annotation of a pod that triarch has made tolerate any shutdown taint. Its replacement will not. */
#define SHUTDOWN_TOLERATED "triarch.dev/shutdown-tolerated"

/* The fields that shutdown_pods_add() reads, as in kube_filter.h, and those of its volumes. */
#define SHUTDOWN_POD_FIELDS(volumes)                                                                         \
        "metadata{namespace name uid deletionTimestamp ownerReferences{kind uid controller} "                \
        "annotations{" SHUTDOWN_SAVED_LIMITS " " SHUTDOWN_TOLERATED "}} "                                    \
        "spec{nodeName priority tolerations volumes{" volumes "}} status{phase conditions{type status}}"

enum shutdown_role {
        SHUTDOWN_POD_IDLE,        /* not scheduled, or completed */
        SHUTDOWN_POD_SYSTEM,      /* static or system-critical: the applications need it while they stop */
        SHUTDOWN_POD_BARE,        /* no controller would recreate it */
        SHUTDOWN_POD_TOLERANT,    /* its replacement would start at once */
        SHUTDOWN_POD_WEBHOOK,     /* without it, the API server might refuse the requests that resume */
        SHUTDOWN_POD_APPLICATION, /* the only role that is stopped */
};

struct shutdown_pod {
        char *strings; /* holds the following ones, which are "" if the Pod lacks them */
        struct kube_ref ref;
        const char *uid, *node;
        const char *controller, *controller_uid; /* the first is its kind */
        const char *tolerations, *saved_limits;  /* JSON text */
        enum shutdown_role role;
        int64_t rank; /* lower ranks stop first: by priority, and DaemonSets after the pods that they serve */
        bool ready, terminating;
        bool started;  /* it may have mounted its volumes: it runs, or has at least its sandbox */
        bool tolerant; /* of any shutdown taint */

        /* These depend on other objects, and are initially zero. */
        struct storage_traits mounts; /* without `port`, with which any tenant could keep a pod running */
        bool has_claim;
        const char *exemption; /* why it is not stopped; "": that needs no explanation; NULL: it must stop */
        bool waits;            /* another pod must stop first, however long that takes */
};

struct shutdown_pods { /* initially zero */
        struct shutdown_pod *v;
        size_t n, room;
        size_t text_size; /* of all strings */
};
void shutdown_pods_done(struct shutdown_pods *pods);

/* Classifies and appends a Pod. `webhooks` has the UIDs of the webhooks' pods as its keys, or is NULL.
 * Returns the new element, or NULL if out of memory. */
struct shutdown_pod *shutdown_pods_add(struct shutdown_pods *pods, const json_t *object,
                                       const json_t *webhooks);

/* Sorts by namespace, controller and name. */
void shutdown_pods_sort(struct shutdown_pods pods);
/* Returns the borrowed range of sorted pods that one object controls. */
struct shutdown_pods shutdown_pods_of(struct shutdown_pods pods, const char *namespace,
                                      const char *controller_uid);

#endif
