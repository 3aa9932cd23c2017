#include "agent/machine/runtime/cri_running.h"
#include "agent/machine/runtime/cri_priv.h"
#include <errno.h>

#define SERVICE "/runtime.v1.RuntimeService/"

enum { CALL_S = 4, STATE_RUNNING = 1, NAMESPACE_OF_NODE = 2 };

static void running_done(struct cri_running *x) {
        char *texts[] = { x->id,      x->sandbox,        x->name,     x->pod,
                          x->pod_uid, x->namespace,      x->pre_stop, x->ports,
                          x->grace,   x->deletion_grace, x->pod_ip };

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                free(texts[i]);
        for (size_t i = 0; i < x->n_mounts; i++)
                free(x->mounts[i]);
        free(x->mounts);
}

void cri_running_list_done(struct cri_running_list *l) {
        for (size_t i = 0; i < l->n; i++)
                running_done(&l->v[i]);
        free(l->v);
        *l = (struct cri_running_list){ 0 };
}

/* ---- the list ---- */

/* Reads a label or an annotation. */
static int read_entry(struct cri_running *x, const struct pb_value *entry) {
        enum { LABELS = 8, ANNOTATIONS = 9 };
        const struct {
                unsigned field;
                const char *key;
                char **target;
        } known[] = {
                { LABELS, "io.kubernetes.container.name", &x->name },
                { LABELS, "io.kubernetes.pod.name", &x->pod },
                { LABELS, "io.kubernetes.pod.uid", &x->pod_uid },
                { LABELS, "io.kubernetes.pod.namespace", &x->namespace },
                { ANNOTATIONS, "io.kubernetes.container.preStopHandler", &x->pre_stop },
                { ANNOTATIONS, "io.kubernetes.container.ports", &x->ports },
                { ANNOTATIONS, "io.kubernetes.pod.terminationGracePeriod", &x->grace },
                { ANNOTATIONS, "io.kubernetes.pod.deletionGracePeriod", &x->deletion_grace },
        };
        CLEANUP(freep) char *key = NULL;
        CLEANUP(freep) char *value = NULL;
        int r;

        if (entry->field != LABELS && entry->field != ANNOTATIONS)
                return 0;
        r = pb_copy_entry(entry, &key, &value);
        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(known); i++)
                if (known[i].field == entry->field && !*known[i].target && !strcmp(key, known[i].key))
                        *known[i].target = TAKE_PTR(value);
        return r;
}

static bool is_of_kubelet(const struct cri_running *x) {
        return x->id && x->sandbox && x->name && x->pod && x->pod_uid && x->namespace;
}

static int read_container(struct cri_running_list *l, struct pb_in in) {
        CLEANUP(running_done) struct cri_running x = { .labels.unread = true };
        bool running = false;
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0) {
                if (f.field == 1)
                        r = pb_copy_text(&f, &x.id);
                else if (f.field == 2)
                        r = pb_copy_text(&f, &x.sandbox);
                else if (f.field == 6)
                        running = f.number == STATE_RUNNING;
                else
                        r = read_entry(&x, &f);
                if (r < 0)
                        return r;
        }
        if (r < 0 || !running || !is_of_kubelet(&x))
                return r;
        if (!ARRAY_RESIZE(l->v, l->n + 1))
                return -ENOMEM;
        l->v[l->n++] = x;
        x = (struct cri_running){ 0 };
        return 0;
}

int cri_running_read_list(void *list, struct pb_in *in) {
        struct pb_value item;
        int r;

        while ((r = pb_next(in, &item)) > 0) {
                if (item.field != 1)
                        continue;
                if ((r = read_container(list, pb_within(&item))) < 0)
                        return r;
        }
        return r;
}

int cri_running_list(struct cri *c, struct cri_running_list *ret, struct error *e) {
        struct pb_out q = { 0 }, filter = { 0 }, state = { 0 };
        struct grpc_status s;
        int r;

        pb_number(&state, 1, STATE_RUNNING);
        pb_sub(&filter, 2, &state);
        pb_sub(&q, 1, &filter);
        r = cri_call(c, SERVICE "ListContainers", &q, &(struct cri_answer){ cri_running_read_list, ret },
                     CALL_S, &s);
        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* ---- one container ---- */

/* Follows a path of field numbers, which ends with 0. Returns the same values as pb_find(). */
static int find_nested(struct pb_in in, const unsigned *path, struct pb_value *ret) {
        for (; *path; path++) {
                const int r = pb_find(in, *path, ret);

                if (r <= 0)
                        return r;
                in = pb_within(ret);
        }
        return 1;
}

static int add_mount(struct cri_running *x, const struct pb_value *mount) {
        struct pb_value host_path;
        int r = pb_find(pb_within(mount), 2, &host_path);

        if (r <= 0)
                return r;
        if (!ARRAY_RESIZE(x->mounts, x->n_mounts + 1))
                return -ENOMEM;
        x->mounts[x->n_mounts] = NULL;
        if ((r = pb_copy_text(&host_path, &x->mounts[x->n_mounts])) < 0)
                return r;
        x->n_mounts++;
        return 0;
}

/* Calls `read` for each entry of a repeated field of the response's status. */
static int read_repeated(struct cri_running *x, const struct pb_in *in, unsigned field,
                         int (*read)(struct cri_running *, const struct pb_value *)) {
        struct pb_value status, f;
        struct pb_in fields;
        int r = pb_find(*in, 1, &status);

        if (r <= 0)
                return r;
        fields = pb_within(&status);
        while ((r = pb_next(&fields, &f)) > 0) {
                if (f.field != field)
                        continue;
                if ((r = read(x, &f)) < 0)
                        return r;
        }
        return r;
}

int cri_running_read_mounts(void *container, struct pb_in *in) {
        enum { MOUNTS = 14 };

        return read_repeated(container, in, MOUNTS, add_mount);
}

static int read_pod_label(struct cri_running *x, const struct pb_value *label) {
        CLEANUP(freep) char *key = NULL;
        CLEANUP(freep) char *value = NULL;
        const int r = pb_copy_entry(label, &key, &value);

        if (r < 0)
                return r;
        x->labels.daemon_set |= !strcmp(key, "pod-template-generation");
        x->labels.job |= !strcmp(key, "job-name") || !strcmp(key, "batch.kubernetes.io/job-name");
        return 0;
}

/* status.linux.namespaces.options.network, and status.network.ip */
static int read_network(struct cri_running *x, const struct pb_in *in) {
        struct pb_value f;
        int r = find_nested(*in, (const unsigned[]){ 1, 6, 1, 2, 1, 0 }, &f);

        if (r < 0)
                return r;
        x->host_network = r > 0 && f.number == NAMESPACE_OF_NODE;
        r = find_nested(*in, (const unsigned[]){ 1, 5, 1, 0 }, &f);
        return r > 0 ? pb_copy_text(&f, &x->pod_ip) : r;
}

int cri_running_read_sandbox(void *container, struct pb_in *in) {
        enum { LABELS = 7 };
        struct cri_running *x = container;
        const int r = read_repeated(x, in, LABELS, read_pod_label);

        x->labels.unread = r < 0;
        return r < 0 ? r : read_network(x, in);
}

static int ask(struct cri *c, const char *method, const char *id, const struct cri_answer *a,
               struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        pb_text(&q, 1, id);
        r = cri_call(c, method, &q, a, CALL_S, &s);
        if (r == -EREMOTEIO && s.code == GRPC_NOT_FOUND)
                return 0;
        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

int cri_running_inspect(struct cri *c, struct cri_running *x, struct error *e) {
        int r = ask(c, SERVICE "ContainerStatus", x->id, &(struct cri_answer){ cri_running_read_mounts, x },
                    e);

        if (r < 0)
                return r;
        return ask(c, SERVICE "PodSandboxStatus", x->sandbox,
                   &(struct cri_answer){ cri_running_read_sandbox, x }, e);
}
