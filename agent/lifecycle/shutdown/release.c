#include "agent/lifecycle/shutdown/release.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/shutdown/nodes.h"
#include "agent/lifecycle/shutdown/writer.h"
#include <errno.h>

enum { CALL_MS = 5000, WEBHOOK_MS = 35000 }; /* the API server waits up to 30 s for a webhook */

static const struct kube_ref all_pods = { "v1", "Pod", NULL, NULL };

struct pass {
        struct shutdown_writer *writer;
        const json_t *nodes;
        int result;
};

/* The webhook may need other pods, so all get the toleration. Those that it guards itself fail. */
static int tolerate(void *userdata, const json_t *object, bool deleted) {
        const struct shutdown_pod pod = shutdown_pod_of(object, NULL);
        const struct pass *p = userdata;

        if (!deleted && !*pod.node)
                shutdown_pod_tolerate(p->writer, &pod, p->nodes);
        return 0;
}

/* Outlasts a webhook that does not respond. The API server then ignores it, or names it. */
static int untaint_patiently(struct kube *k, const json_t *nodes, struct error *e) {
        int r = 0;

        kube_limits(k, WEBHOOK_MS, 0);
        for (size_t i = 0; r == 0 && i < json_array_size(nodes); i++) {
                const struct shutdown_node node = shutdown_node_of(json_array_get(nodes, i));

                r = shutdown_node_taint(k, &node, NULL, e);
        }
        kube_limits(k, CALL_MS, 0);
        return r;
}

int shutdown_release_nodes(struct kube *k, const json_t *nodes, struct error *e) {
        CLEANUP(shutdown_writer_done) struct shutdown_writer w = { .api.kube = k };
        CLEANUP(jread_decref) json_t *refused = json_array();
        int conflict = 0, r;
        json_t *object;
        size_t i;

        json_array_foreach(nodes, i, object) {
                const struct shutdown_node node = shutdown_node_of(object);

                r = shutdown_node_taint(k, &node, NULL, e);
                if (r == -EBUSY)
                        conflict = r;
                else if (r < 0 && json_array_append(refused, object) < 0)
                        return error_memory(e);
        }
        if (json_array_size(refused) == 0)
                return conflict;
        if ((r = kube_each(k, &all_pods, tolerate, &(struct pass){ .writer = &w, .nodes = refused }, NULL,
                           e)) < 0)
                return r;
        r = untaint_patiently(k, refused, e);
        return r < 0 ? r : conflict;
}

static int unprotect(void *userdata, const json_t *object, bool deleted) {
        const struct shutdown_pod pod = shutdown_pod_of(object, NULL);
        struct pass *p = userdata;
        int r;

        if (deleted || json_object_get(p->nodes, pod.node))
                return 0;
        r = shutdown_pod_unprotect(p->writer, &pod);
        if (r == -EBUSY || r == -EAGAIN)
                p->result = r;
        else if (r < 0)
                clean_line(stderr, "warning: failed to restore tolerationSeconds: %s",
                           p->writer->failure.message);
        return 0;
}

int shutdown_release_pods(struct kube *k, const json_t *late, struct error *e) {
        CLEANUP(shutdown_writer_done) struct shutdown_writer w = { .api.kube = k };
        struct pass p = { .writer = &w, .nodes = late };
        int r = kube_each(k, &all_pods, unprotect, &p, NULL, e);

        if (r < 0)
                return r;
        if (p.result < 0)
                *e = w.failure;
        return p.result;
}
