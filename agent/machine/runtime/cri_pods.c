#include "agent/machine/runtime/cri_pods.h"
#include "agent/base/common/wait.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_priv.h"
#include <errno.h>

#define SERVICE   "/runtime.v1.RuntimeService/"
#define UID_LABEL "io.kubernetes.pod.uid"

enum { CALL_S = 20, ID_SIZE = 128, STATIC_UID_LENGTH = 32 };

/* The differences between the messages Container and PodSandbox. */
struct kind {
        const char *list_method;
        unsigned state_field, labels_field;
        uint64_t state; /* of the items that are wanted */
};
static const struct kind containers = { SERVICE "ListContainers", 6, 8, 1 };
static const struct kind sandboxes = { SERVICE "ListPodSandbox", 3, 5, 0 };

struct listing {
        const struct kind *kind;
        const char *label, *value; /* NULL: of all pods but the static ones */
        struct pb_out request;
        char (*ids)[ID_SIZE];
        size_t n;
};

static void listing_done(struct listing *l) {
        free(l->ids);
}

/* A static pod's UID is a hash, which is shorter than a UUID. Unlike an annotation, no tenant can set it. */
bool cri_pod_is_static(const char *uid) {
        return strlen(uid) == STATIC_UID_LENGTH;
}

static int read_label(const struct listing *l, const struct pb_value *label, bool *is_wanted) {
        CLEANUP(freep) char *key = NULL;
        CLEANUP(freep) char *value = NULL;
        int r = pb_copy_entry(label, &key, &value);

        if (r == 0 && !strcmp(key, l->label ?: UID_LABEL))
                *is_wanted = l->label ? !strcmp(value, l->value) : !cri_pod_is_static(value);
        return r;
}

static int read_item(struct listing *l, struct pb_in in) {
        char id[ID_SIZE] = "";
        bool is_wanted = !l->label;
        uint64_t state = 0;
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0) {
                if (f.field == 1)
                        r = cri_copy(&f, id, sizeof id);
                else if (f.field == l->kind->state_field)
                        state = f.number;
                else if (f.field == l->kind->labels_field)
                        r = read_label(l, &f, &is_wanted);
                if (r < 0)
                        return r;
        }
        if (r < 0 || !is_wanted || state != l->kind->state)
                return r;
        if (!ARRAY_RESIZE(l->ids, l->n + 1))
                return -ENOMEM;
        memcpy(l->ids[l->n++], id, sizeof id);
        return 0;
}

static int read_items(void *target, struct pb_in *in) {
        struct pb_value item;
        int r;

        while ((r = pb_next(in, &item)) > 0) {
                if (item.field != 1)
                        continue;
                if ((r = read_item(target, pb_within(&item))) < 0)
                        return r;
        }
        return r;
}

static int list(struct cri *c, struct listing *l, struct error *e) {
        struct grpc_status s;
        int r = cri_call(c, l->kind->list_method, &l->request, &(struct cri_answer){ read_items, l }, CALL_S,
                         &s);

        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

static int stop_containers(struct cri *c, unsigned grace_s, struct error *e) {
        const struct waiting grace = wait_begin(grace_s * UINT64_C(1000000), 0);
        CLEANUP(listing_done) struct listing l = { .kind = &containers };
        int result = list(c, &l, e);

        for (size_t i = 0; i < l.n; i++) {
                /* A container that ignores the signal must leave time for the others. */
                const int r = cri_container_stop(c, l.ids[i], wait_left_s(&grace) / 2, e);

                if (r < 0)
                        result = r;
        }
        return result;
}

/* Frees the pods' addresses and host ports. That may fail, because a network plugin may need the cluster. */
static void stop_sandboxes(struct cri *c) {
        const struct waiting limit = wait_begin(CALL_S * UINT64_C(1000000), 0);
        CLEANUP(listing_done) struct listing l = { .kind = &sandboxes };
        struct error unused;

        (void)list(c, &l, &unused);
        for (size_t i = 0; i < l.n && !wait_is_over(&limit); i++) {
                struct pb_out q = { 0 };
                struct grpc_status s;

                pb_text(&q, 1, l.ids[i]);
                (void)cri_call(c, SERVICE "StopPodSandbox", &q, &(struct cri_answer){ 0 }, CALL_S, &s);
        }
}

int cri_pods_stop(struct cri *c, unsigned grace_s, struct error *e) {
        const int r = stop_containers(c, grace_s, e);

        stop_sandboxes(c);
        return r;
}

int cri_pod_has_sandbox(struct cri *c, const char *name, const char *node, struct error *e) {
        char pod[512];
        CLEANUP(listing_done)
        struct listing l = { .kind = &sandboxes, .label = "io.kubernetes.pod.name", .value = pod };
        struct pb_out filter = { 0 };
        int r;

        snprintf(pod, sizeof pod, "%s-%s", name, node);
        pb_entry(&filter, 3, "io.kubernetes.pod.namespace", "kube-system");
        pb_sub(&l.request, 1, &filter);
        r = list(c, &l, e);
        return r < 0 ? r : l.n > 0;
}
