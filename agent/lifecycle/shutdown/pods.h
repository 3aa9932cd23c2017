/* The classification of a single pod in a shutdown. Pure. */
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
        const json_t *object;
        struct kube_ref ref;
        const char *uid, *node;
        enum shutdown_role role;
        int64_t rank; /* lower ranks stop first: by priority, and DaemonSets after the pods that they serve */
        bool ready, terminating;

        /* These depend on the other pods, and are initially zero. */
        const char *exemption; /* why it is not stopped; "": that needs no explanation; NULL: it must stop */
        bool waits;            /* another pod must stop first, however long that takes */
};
/* Classifies a Pod. `webhooks` has the UIDs of the webhooks' pods as its keys, or is NULL. */
struct shutdown_pod shutdown_pod_of(const json_t *object, const json_t *webhooks);

/* Tests whether a Pod may have mounted its volumes: it runs, or has at least its sandbox. */
bool shutdown_pod_has_started(const json_t *object);

#endif
