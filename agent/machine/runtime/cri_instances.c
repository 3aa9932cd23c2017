#include "agent/machine/runtime/cri_instances.h"
#include "agent/machine/runtime/cri_priv.h"
#include <errno.h>

#define SERVICE "/runtime.v1.RuntimeService/"

enum { LIST_S = 4, REMOVE_S = 10 };
enum { SANDBOX_NOTREADY = 1, CONTAINER_CREATED = 0, CONTAINER_EXITED = 2 };

/* The field numbers of the messages PodSandbox and Container, and of the attempt in their metadata. */
struct fields {
        bool is_sandbox;
        unsigned metadata, attempt, state, created, labels;
};
static const struct fields sandbox_fields = { true, 2, 4, 3, 4, 5 };
static const struct fields container_fields = { false, 3, 2, 6, 7, 8 };

void cri_instances_done(struct cri_instances *all) {
        free(all->v);
        *all = (struct cri_instances){ 0 };
}

/* The kubelet overwrites a pod's own labels of the same name. */
static int read_label(struct cri_instance *x, const struct pb_value *label) {
        CLEANUP(freep) char *key = NULL;
        CLEANUP(freep) char *value = NULL;
        const int r = pb_copy_entry(label, &key, &value);

        if (r < 0)
                return r;
        if (!strcmp(key, "io.kubernetes.pod.uid"))
                snprintf(x->pod_uid, sizeof x->pod_uid, "%s", value);
        else if (!strcmp(key, "io.kubernetes.pod.name"))
                snprintf(x->pod, sizeof x->pod, "%s", value);
        else if (!strcmp(key, "io.kubernetes.pod.namespace"))
                snprintf(x->namespace, sizeof x->namespace, "%s", value);
        else if (!strcmp(key, "io.kubernetes.container.name") && !x->is_sandbox)
                snprintf(x->name, sizeof x->name, "%s", value);
        else if (!strcmp(key, "pod-template-hash") || !strcmp(key, "controller-revision-hash"))
                x->labels.replica = true;
        else if (!strcmp(key, "job-name") || !strcmp(key, "batch.kubernetes.io/job-name"))
                x->labels.job = true;
        return 0;
}

static int read_attempt(struct cri_instance *x, const struct pb_value *metadata, unsigned field) {
        struct pb_value attempt;
        const int r = pb_find(pb_within(metadata), field, &attempt);

        if (r > 0)
                x->attempt = attempt.number;
        return r;
}

/* The kubelet never starts a container that it has left in the state "created". It creates another. */
static bool is_dead(bool is_sandbox, uint64_t state) {
        return is_sandbox ? state == SANDBOX_NOTREADY
                          : state == CONTAINER_CREATED || state == CONTAINER_EXITED;
}

static int read_instance(struct cri_instances *all, const struct fields *fields, struct pb_in in) {
        struct cri_instance x = { .is_sandbox = fields->is_sandbox };
        uint64_t state = 0;
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0) {
                if (f.field == 1)
                        r = cri_copy(&f, x.id, sizeof x.id);
                else if (f.field == fields->metadata)
                        r = read_attempt(&x, &f, fields->attempt);
                else if (f.field == 2)
                        r = cri_copy(&f, x.sandbox, sizeof x.sandbox);
                else if (f.field == fields->state)
                        state = f.number;
                else if (f.field == fields->created)
                        x.created_ns = (int64_t)f.number;
                else if (f.field == fields->labels)
                        r = read_label(&x, &f);
                if (r < 0)
                        return r;
        }
        if (r < 0 || !*x.id || !*x.pod_uid || (!x.is_sandbox && !*x.name))
                return r;
        if (!ARRAY_RESIZE(all->v, all->n + 1))
                return -ENOMEM;
        x.is_dead = is_dead(x.is_sandbox, state);
        all->v[all->n++] = x;
        return 0;
}

static int read_instances(struct cri_instances *all, const struct fields *fields, struct pb_in *in) {
        struct pb_value item;
        int r;

        while ((r = pb_next(in, &item)) > 0)
                if (item.field == 1 && (r = read_instance(all, fields, pb_within(&item))) < 0)
                        break;
        return r;
}

int cri_instances_read_sandboxes(void *all, struct pb_in *in) {
        return read_instances(all, &sandbox_fields, in);
}

int cri_instances_read_containers(void *all, struct pb_in *in) {
        return read_instances(all, &container_fields, in);
}

static int list(struct cri *c, const char *method, const struct cri_answer *a, struct error *e) {
        struct grpc_status s;
        const int r = cri_call(c, method, &(struct pb_out){ 0 }, a, LIST_S, &s);

        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* The sandboxes come first, so that a dead one cannot have a container that the second list lacks. */
int cri_instances_list(struct cri *c, struct cri_instances *ret, struct error *e) {
        const int r = list(c, SERVICE "ListPodSandbox",
                           &(struct cri_answer){ cri_instances_read_sandboxes, ret }, e);

        if (r < 0)
                return r;
        return list(c, SERVICE "ListContainers", &(struct cri_answer){ cri_instances_read_containers, ret },
                    e);
}

int cri_instance_remove(struct cri *c, const struct cri_instance *x, struct error *e) {
        const char *method = x->is_sandbox ? SERVICE "RemovePodSandbox" : SERVICE "RemoveContainer";
        struct pb_out id = { 0 };
        struct grpc_status s;
        int r;

        pb_text(&id, 1, x->id);
        r = cri_call(c, method, &id, &(struct cri_answer){ 0 }, REMOVE_S, &s);
        if (r >= 0 || (r == -EREMOTEIO && s.code == GRPC_NOT_FOUND))
                return 0;
        return cri_failed(c, r, &s, e);
}
