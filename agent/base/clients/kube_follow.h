/* A lasting watch on one object, which connects again by itself. Each connection costs one request, which
 * the API server answers from its cache, and so also while etcd elects a leader. */
#ifndef AGENT_CLIENTS_KUBE_FOLLOW_H
#define AGENT_CLIENTS_KUBE_FOLLOW_H

#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/wait.h"

struct kube_follow {
        /* The caller sets and owns these, and zeroes the rest. */
        const char *kubeconfig; /* read for each connection, because the endpoint or the CA may change */
        const char *preferred;  /* a server to try before that of the kubeconfig, or NULL */
        const struct kube_ref *ref;
        kube_object_fn fn; /* gets the object after each connection, if it exists, and after each change */
        void *userdata;
        unsigned keepalive_s;
        unsigned retry_ms,
                retry_max_ms; /* the pause grows with the outage; up to as much is added at random */

        bool open;         /* the API server has accepted the watch */
        unsigned failures; /* connections in a row that failed, or ended at once */
        struct kube_watch *watch;
        struct waiting connection, outage, pause;
};
void kube_follow_done(struct kube_follow *f);

/* Waits up to timeout_ms, and delivers what has arrived. Returns a negative errno with *e if a connection has
 * failed or ended. The object may then be deleted unnoticed. Call it again in any case. */
[[nodiscard]] int kube_follow_run(struct kube_follow *f, unsigned timeout_ms, struct error *e);

#endif
