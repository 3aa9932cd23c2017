#include "agent/lifecycle/shutdown/resume.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/shutdown/release.h"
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

bool shutdown_general_nodes_wait(struct shutdown_watch *w, struct shutdown_census census, int64_t now_us) {
        if (census.general_returned == 0) {
                w->general_us = 0;
                return false;
        }
        if (w->general_us == 0)
                w->general_us = now_us;
        return census.general_released == 0 && census.general_returned < census.general_expected &&
               now_us - w->general_us < SHUTDOWN_WAIT_S * INT64_C(1000000);
}

/* Removes the taints that are due, and adds the names of the other tainted nodes to `late`. */
static int release_nodes(struct kube *k, const json_t *nodes, bool general_wait, json_t *late,
                         struct error *e) {
        CLEANUP(jread_decref) json_t *due = json_array();
        json_t *object;
        size_t i;
        int r = 0;

        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                if (!node.taint)
                        continue;
                if (node.ready && !(node.general && general_wait))
                        r |= json_array_append(due, object);
                else
                        r |= json_object_set(late, node.name, json_true());
        }
        return r < 0 ? error_memory(e) : shutdown_release_nodes(k, due, e);
}

/* Reads all pods, so it is not repeated while the same nodes stay off. */
static int release_pods(struct shutdown_watch *w, struct kube *k, const json_t *late, struct error *e) {
        int r;

        if (w->restored_late > 0 && w->restored_late == json_object_size(late))
                return 0;
        r = shutdown_release_pods(k, late, e);
        w->restored_late = r == 0 ? json_object_size(late) : 0;
        return r;
}

/* Returns the number of nodes that keep the taint.
 *
 * The record is read after the nodes. So the taints of a new shutdown are either missing from the list, which
 * makes the patch fail, or the record shows that shutdown. */
static int release(struct shutdown_watch *w, struct kube *k, const struct etcd_client *etcd,
                   struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL, *late = json_object();
        struct shutdown_record record;
        bool general_wait;
        int r;

        if ((r = shutdown_nodes_list(k, &nodes, e)) < 0 || (r = shutdown_record_load(etcd, &record, e)) < 0)
                return r;
        if (record.state != SHUTDOWN_RESUMING)
                return 0;
        general_wait =
                !w->canceled && shutdown_general_nodes_wait(w, shutdown_census_of(nodes), monotonic_us());
        if ((r = shutdown_unpause(etcd, e)) < 0 || (r = release_nodes(k, nodes, general_wait, late, e)) < 0)
                return r;
        if ((r = release_pods(w, k, late, e)) == -EBUSY)
                return r;
        if (r < 0)
                clean_line(stderr,
                           "warning: failed to restore tolerationSeconds, which the masters keep trying: %s",
                           e->message);
        if (r < 0 || json_object_size(late) > 0)
                return (int)json_object_size(late);
        r = shutdown_record_change(etcd, &record, SHUTDOWN_NONE, e);
        return r == -EBUSY ? 0 : r;
}

int shutdown_resume(struct kube *k, const struct etcd_client *etcd, struct error *e) {
        int r = shutdown_record_set(etcd, SHUTDOWN_RESUMING, e);

        return r < 0 ? r : release(&(struct shutdown_watch){ .canceled = true }, k, etcd, e);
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
        shutdown_general_nodes_wait(w, census, monotonic_us()); /* their wait may begin now */
        w->restored_late = 0;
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
        if ((r = kube_open_local(c, &k, &e)) == 0)
                r = record.state == SHUTDOWN_RESUMING ? release(w, k, etcd, &e)
                                                      : decide(w, k, etcd, &record, &e);
        if (record.state == SHUTDOWN_NONE)
                return w->swept ? UINT_MAX : LATE_POLL_MS;
        if (r < 0 && r != -EBUSY && record.state == SHUTDOWN_RESUMING)
                clean_line(stderr, "failed to resume after the cluster shutdown: %s", e.message);
        return r >= 0 && record.state == SHUTDOWN_RESUMING && w->general_us == 0 ? LATE_POLL_MS : POLL_MS;
}
