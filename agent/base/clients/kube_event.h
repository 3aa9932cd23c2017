/* Kubernetes events that several masters may report at once. */
#ifndef AGENT_CLIENTS_KUBE_EVENT_H
#define AGENT_CLIENTS_KUBE_EVENT_H

#include "agent/base/clients/kube.h"

struct kube_event {
        struct kube_ref object;
        const char *uid;              /* of the object */
        const char *component, *host; /* the source */
        const char *type, *reason, *message;
        const char *occasion; /* any text; an object gets one event for each occasion */
        bool renew; /* update an existing event, which the API server deletes an hour after its last change */
};

/* Creates the event. Errors are as in kube.h; -EEXIST occurs only without `renew`. */
[[nodiscard]] int kube_event_write(struct kube *k, const struct kube_event *event, struct error *e);

#endif
