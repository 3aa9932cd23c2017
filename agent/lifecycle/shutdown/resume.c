#include "agent/lifecycle/shutdown/resume.h"
#include "agent/base/clients/kube_parallel.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/lifecycle/shutdown/writer.h"
#include <assert.h>
#include <errno.h>

enum { POLL_MS = 2000, LATE_POLL_MS = 20000, POLL_MS_PER_NODE = 20 };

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
        const size_t usable = census.general_returned - census.general_starting;

        if (census.general_returned == 0) {
                w->general_us = 0;
                return false;
        }
        if (w->general_us == 0)
                w->general_us = now_us;
        return census.general_released == 0 && usable < census.general_expected &&
               now_us - w->general_us < SHUTDOWN_WAIT_S * INT64_C(1000000);
}

/* ---- the writes that let applications start again ----
 *
 * An admission webhook may be down until its own pod has a node, so no write depends on the success of
 * another. Errors are as in agent/base/clients/kube.h. */

enum { CALL_MS = 5000, WEBHOOK_MS = 35000 }; /* the API server waits up to 30 s for a webhook */

enum { BATCH_TEXT_SIZE = 512 << 10 }; /* about a thousand pods */

/* One kind of write to the pods. They are collected in batches, because the service has a memory limit. */
struct pass {
        struct kube *kube;
        kube_item_fn write; /* for a pod of the batch */
        const json_t *nodes;
        struct shutdown_pods batch;
        struct shutdown_writer writer;
        int result;
};

static void pass_done(struct pass *p) {
        shutdown_writer_done(&p->writer);
}

static void write_batch(struct pass *p) {
        kube_parallel(p->kube, p->batch.n, p->write, p);
        shutdown_pods_done(&p->batch);
}

static int add_to_batch(void *userdata, const json_t *object, bool deleted) {
        struct pass *p = userdata;

        (void)deleted;
        if (!shutdown_pods_add(&p->batch, object, NULL))
                return -ENOMEM;
        if (p->batch.text_size >= BATCH_TEXT_SIZE)
                write_batch(p);
        return 0;
}

static int write_pods(struct pass *p, bool (*keep)(const json_t *object), struct error *e) {
        const struct kube_query q = { .ref = { .api_version = "v1", .kind = "Pod" },
                                      .fields = SHUTDOWN_POD_FIELDS(""),
                                      .keep = keep };
        int r = kube_query_each(p->kube, &q, add_to_batch, p, NULL, e);

        write_batch(p);
        if (r < 0)
                return r;
        if (p->result < 0)
                *e = p->writer.failure;
        return p->result;
}

static bool is_unscheduled(const json_t *pod) {
        return !*json_text(json_object_get(pod, "spec"), "nodeName");
}

/* The webhook may need other pods, so all get the toleration. Those that it guards itself fail. */
static bool tolerate(struct kube *k, size_t index, void *userdata) {
        struct pass *p = userdata;

        shutdown_pod_tolerate(&p->writer, k, &p->batch.v[index], p->nodes);
        return true;
}

struct untainting {
        const json_t *nodes;
        json_t *refused; /* receives the Nodes that fail without a conflict; NULL: stop at the first failure
                          */
        size_t released, conflicts, timed_out;
        int result;
        struct error *error;
};

static bool untaint(struct kube *k, size_t index, void *userdata) {
        struct untainting *u = userdata;
        json_t *object = json_array_get(u->nodes, index);
        const struct shutdown_node node = shutdown_node_of(object);
        struct error e;
        int r;

        /* A webhook that does not respond would cost a timeout for each node. It may guard only some, so the
         * skipped ones come first in the next attempt. */
        if (u->released == 0 && u->timed_out >= KUBE_PARALLEL_MIN)
                return json_array_insert(u->refused, 0, object) == 0;
        if ((r = shutdown_node_taint(k, &node, NULL, &e)) == 0) {
                u->released++;
                return true;
        }
        u->timed_out += kube_response_timed_out(k);
        u->conflicts += r == -EBUSY;
        u->result = r;
        *u->error = e;
        return r == -EBUSY || (u->refused && json_array_append(u->refused, object) == 0);
}

/* Outlasts a webhook that does not respond. The API server then ignores it, or names it. */
static int untaint_patiently(struct kube *k, const json_t *nodes, struct error *e) {
        struct untainting u = { .nodes = nodes, .error = e };

        kube_limits(k, WEBHOOK_MS, 0);
        kube_parallel(k, json_array_size(nodes), untaint, &u);
        kube_limits(k, CALL_MS, 0);
        return u.result;
}

/* Removes the taint from an array of tainted Nodes. Where that fails, it lets the pending pods tolerate the
 * taint, and returns the error. Returns -EBUSY if the next attempt may succeed. */
static int untaint_nodes(struct kube *k, const json_t *nodes, struct error *e) {
        CLEANUP(jread_decref) json_t *refused = json_array();
        CLEANUP(pass_done) struct pass p = { .kube = k, .write = tolerate, .nodes = refused };
        struct untainting u = { .nodes = nodes, .refused = refused, .error = e };
        int r;

        kube_parallel(k, json_array_size(nodes), untaint, &u);
        if (json_array_size(refused) == 0)
                return u.result;
        /* One timeout of a busy API server is not a reason to change all pods. Conflicts show that another
         * master is ahead. */
        if (u.released > 0 || u.conflicts > json_array_size(refused))
                return -EBUSY;
        if ((r = write_pods(&p, is_unscheduled, e)) < 0 || (r = untaint_patiently(k, refused, e)) < 0)
                return r;
        return json_array_size(refused) < json_array_size(nodes) ? -EBUSY : 0;
}

static bool is_protected(const json_t *pod) {
        return kube_string(pod, "metadata", "annotations", SHUTDOWN_SAVED_LIMITS, NULL) != NULL;
}

static bool unprotect(struct kube *k, size_t index, void *userdata) {
        struct pass *p = userdata;
        const struct shutdown_pod *pod = &p->batch.v[index];
        int r;

        if (json_object_get(p->nodes, pod->node))
                return true;
        r = shutdown_pod_unprotect(&p->writer, k, pod);
        if (r == -EBUSY || r == -EAGAIN)
                p->result = r;
        else if (r < 0)
                clean_line(stderr, "warning: failed to restore tolerationSeconds: %s",
                           p->writer.failure.message);
        return true;
}

/* Restores the tolerationSeconds of all pods, except on the nodes whose names are the keys of `late`. It
 * returns only errors that are worth a retry, and prints a warning for the others. */
static int unprotect_pods(struct kube *k, const json_t *late, struct error *e) {
        CLEANUP(pass_done) struct pass p = { .kube = k, .write = unprotect, .nodes = late };

        return write_pods(&p, is_protected, e);
}

/* ---- resuming ---- */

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
        return r < 0 ? error_memory(e) : untaint_nodes(k, due, e);
}

/* Reads all pods, so it is not repeated while the same nodes stay off. */
static int release_pods(struct shutdown_watch *w, struct kube *k, const json_t *late, struct error *e) {
        int r;

        if (w->restored_late > 0 && w->restored_late == json_object_size(late))
                return 0;
        r = unprotect_pods(k, late, e);
        w->restored_late = r == 0 ? json_object_size(late) : 0;
        return r;
}

/* Returns the number of nodes that keep the taint. */
static int release(struct shutdown_watch *w, struct kube *k, const struct etcd_client *etcd,
                   struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL, *late = json_object();
        struct shutdown_record record;
        bool general_wait;
        int r;

        if ((r = shutdown_nodes_list(k, &nodes, e)) < 0)
                return r;
        w->nodes = json_array_size(nodes);
        /* The record is read after the nodes. So the taints of a new shutdown are either missing from the
         * list, which makes the patch fail, or the record shows that shutdown. */
        if ((r = shutdown_record_load(etcd, &record, e)) < 0)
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
        /* Last, because the masters repeat the steps above only while the state is SHUTDOWN_RESUMING. */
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
        bool due;
        int r;

        assert(record->state != SHUTDOWN_RESUMING);
        if ((r = shutdown_nodes_list(k, &nodes, e)) < 0)
                return r;
        w->nodes = json_array_size(nodes);
        census = shutdown_census_of(nodes);
        shutdown_general_nodes_wait(w, census, monotonic_us()); /* their wait may begin now */
        w->restored_late = 0;
        w->swept = record->state == SHUTDOWN_NONE && census.tainted == 0;
        if (record->state == SHUTDOWN_NONE)
                due = census.tainted > 0; /* a recovery has dropped their record */
        else
                due = shutdown_resume_is_due(w, record, census, monotonic_us());
        if (!due)
                return 0;
        if ((r = shutdown_record_change(etcd, record, SHUTDOWN_RESUMING, e)) == 0)
                clean_line(stderr, "resuming after the cluster shutdown: %zu of %zu nodes have restarted",
                           census.returned, census.expected);
        return r;
}

/* Each poll lists all Nodes, and competes with the shutdown for the API server. */
static unsigned poll_ms(const struct shutdown_watch *w) {
        const size_t ms = w->nodes * POLL_MS_PER_NODE;

        if (ms > LATE_POLL_MS)
                return LATE_POLL_MS;
        return ms > POLL_MS ? (unsigned)ms : POLL_MS;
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
        if (record.state != SHUTDOWN_RESUMING)
                return poll_ms(w);
        if (r < 0 && r != -EBUSY)
                clean_line(stderr, "failed to resume after the cluster shutdown: %s", e.message);
        if (r < 0)
                return POLL_MS;
        return w->general_us == 0 ? LATE_POLL_MS : poll_ms(w);
}
