#include "agent/lifecycle/shutdown/resume.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/lifecycle/shutdown/pods.h"
#include <errno.h>

enum { POLL_MS = 2000, LATE_POLL_MS = 20000 };

bool shutdown_resume_is_due(struct shutdown_watch *w, const struct shutdown_record *record,
                            struct shutdown_census census, int64_t now_us) {
        /* If no node is expected, the command was interrupted before its first taint. */
        const bool begun = census.returned > 0 || census.expected == 0;

        if (!begun || w->revision != record->revision)
                w->first_us = 0;
        w->revision = record->revision;
        if (!begun)
                return false;
        if (w->first_us == 0)
                w->first_us = now_us;
        /* While a command is stopping the cluster, the taints may still be those of the last shutdown. */
        return (record->state == SHUTDOWN_STOPPED && census.returned == census.expected) ||
               now_us - w->first_us >= SHUTDOWN_WAIT_S * INT64_C(1000000);
}

static int unprotect_pods(struct kube *k, const char *node, struct error *e) {
        CLEANUP(jread_decref) json_t *pods = NULL;
        const json_t *pod;
        size_t i;
        int r = kube_list_pods(k, node, &pods, e);

        json_array_foreach(pods, i, pod) {
                int result = shutdown_pod_unprotect(k, pod, e);

                if (result == -EBUSY || result == -EAGAIN)
                        return result;
                if (result < 0) /* an admission policy must not keep the node tainted */
                        clean_line(stderr, "warning: failed to restore tolerationSeconds: %s", e->message);
        }
        return r;
}

/* Returns the number of nodes that keep the taint. The taints are removed in a pass of their own, so that
 * the scheduler sees all nodes at almost the same time. */
static int release_ready_nodes(struct kube *k, const json_t *nodes, struct error *e) {
        const json_t *object;
        int left = 0, failure = 0, r;
        size_t i;

        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                if (node.taint && node.ready && (r = unprotect_pods(k, node.name, e)) < 0)
                        return r;
        }
        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                left += node.taint && !node.ready;
                if (node.taint && node.ready && (r = shutdown_node_taint(k, &node, NULL, e)) < 0)
                        failure = r;
        }
        return failure ? failure : left;
}

/* The record is read after the nodes. So the taints of a new shutdown are either missing from the list, which
 * makes the patch fail, or the record shows that shutdown. */
static int release(struct kube *k, const struct etcd_client *etcd, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct shutdown_record record;
        int r;

        if ((r = shutdown_nodes_list(k, &nodes, e)) < 0 || (r = shutdown_record_load(etcd, &record, e)) < 0 ||
            record.state != SHUTDOWN_RESUMING)
                return r;
        if ((r = shutdown_unpause(etcd, e)) < 0 || (r = release_ready_nodes(k, nodes, e)) != 0)
                return r;
        r = shutdown_record_change(etcd, &record, SHUTDOWN_NONE, e);
        return r == -EBUSY ? 0 : r;
}

int shutdown_resume(struct kube *k, const struct etcd_client *etcd, struct error *e) {
        int r = shutdown_record_set(etcd, SHUTDOWN_RESUMING, e);

        return r < 0 ? r : release(k, etcd, e);
}

/* Changes the state to SHUTDOWN_RESUMING if that is due. */
static int decide(struct shutdown_watch *w, struct kube *k, const struct etcd_client *etcd,
                  const struct shutdown_record *record, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct shutdown_census census;
        int r = shutdown_nodes_list(k, &nodes, e);

        if (r < 0)
                return r;
        census = shutdown_census_of(nodes);
        w->swept = record->state == SHUTDOWN_NONE && census.tainted == 0;
        if (record->state == SHUTDOWN_NONE ? w->swept
                                           : !shutdown_resume_is_due(w, record, census, monotonic_us()))
                return 0;
        if ((r = shutdown_record_change(etcd, record, SHUTDOWN_RESUMING, e)) == 0)
                clean_line(stderr, "resuming after the cluster shutdown: %zu of %zu nodes have restarted",
                           census.returned, census.expected);
        return r;
}

unsigned shutdown_watch_step(struct shutdown_watch *w, const struct config *c,
                             const struct etcd_client *etcd) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct shutdown_record record;
        struct error e;
        int r;

        if (c->witness)
                return UINT_MAX;
        if (shutdown_record_load(etcd, &record, &e) < 0)
                return POLL_MS;
        if (record.state == SHUTDOWN_NONE && w->swept)
                return UINT_MAX;
        if ((r = rendered_kube(c, &k, &e)) == 0)
                r = record.state == SHUTDOWN_RESUMING ? release(k, etcd, &e)
                                                      : decide(w, k, etcd, &record, &e);
        if (record.state == SHUTDOWN_NONE)
                return w->swept ? UINT_MAX : LATE_POLL_MS;
        if (r < 0 && r != -EBUSY && record.state == SHUTDOWN_RESUMING)
                clean_line(stderr, "failed to resume after the cluster shutdown: %s", e.message);
        return r > 0 ? LATE_POLL_MS : POLL_MS;
}
