#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_priv.h"
#include <errno.h>
#include <inttypes.h>

enum { ASK_TIMEOUT_S = 20, RESULT_TIMEOUT_S = 2, AFTER_KILL_S = 30 };
enum { STATE_RUNNING = 1, STATE_EXITED = 2 }; /* ContainerState */

/* The criteria and result of a search in the ListContainers response. */
struct search {
        char pod[512]; /* "kube-apiserver-host1": the name of the mirror pod */
        unsigned state;
        char id[128];
        uint64_t created; /* creation time of `id`, in nanoseconds */
};

static int label_is_pod(const struct pb_value *v, const char *pod, bool *ret) {
        CLEANUP(freep) char *key = NULL;
        CLEANUP(freep) char *value = NULL;
        int r = pb_copy_entry(v, &key, &value);

        if (r == 0 && !strcmp(key, "io.kubernetes.pod.name") && !strcmp(value, pod))
                *ret = true;
        return r;
}

/* Reads one Container message, and keeps the pod's newest container in *s. */
static int read_container(struct search *s, struct pb_in in) {
        uint64_t created = 0;
        char id[128] = "";
        bool is_pod = false, exited = false;
        struct pb_value f;
        int r;

        while ((r = pb_next(&in, &f)) > 0) {
                if (f.field == 1)
                        r = cri_copy(&f, id, sizeof id);
                else if (f.field == 6)
                        exited = f.number == STATE_EXITED;
                else if (f.field == 7)
                        created = f.number;
                else if (f.field == 8)
                        r = label_is_pod(&f, s->pod, &is_pod);
                if (r < 0)
                        return r;
        }
        if (r == 0 && is_pod && exited == (s->state == STATE_EXITED) && *id && created >= s->created) {
                memcpy(s->id, id, sizeof id);
                s->created = created;
        }
        return r;
}

static int read_list(void *target, struct pb_in *in) {
        struct pb_value f;
        int r;

        while ((r = pb_next(in, &f)) > 0) {
                if (f.field != 1)
                        continue;
                if ((r = read_container(target, pb_within(&f))) < 0)
                        return r;
        }
        return r;
}

/* Builds the filter, in which the runtime compares labels only for equality. The pod name, which includes
 * the node name, is checked in read_container(), so other pods in the list cannot cause a wrong match. */
static void put_filter(struct pb_out *q, const char *name, unsigned which) {
        struct pb_out filter = { 0 }, state = { 0 };

        pb_number(&state, 1, which);
        pb_sub(&filter, 2, &state);
        pb_entry(&filter, 4, "io.kubernetes.container.name", name);
        pb_entry(&filter, 4, "io.kubernetes.pod.namespace", "kube-system");
        pb_sub(q, 1, &filter);
}

/* ContainerStatusResponse.status.started_at, nanoseconds */
static int read_started(void *target, struct pb_in *in) {
        struct pb_value status, at;
        int r;

        if ((r = pb_find(*in, 1, &status)) <= 0)
                return r;
        if ((r = pb_find(pb_within(&status), 5, &at)) > 0)
                *(uint64_t *)target = at.number;
        return r;
}

/* ContainerStatusResponse.status.finished_at and exit_code */
static int read_exit_status(void *target, struct pb_in *in) {
        struct cri_exited *x = target;
        struct pb_value status, f;
        int r = pb_find(*in, 1, &status);

        if (r <= 0)
                return r;
        if ((r = pb_find(pb_within(&status), 6, &f)) > 0)
                x->finished_us = (int64_t)(f.number / 1000);
        if (r < 0)
                return r;
        if ((r = pb_find(pb_within(&status), 7, &f)) > 0)
                x->status = (int32_t)f.number;
        return r;
}

/* Returns 1 if the container is found, or 0 if there is none or it was removed after it was listed. */
static int find(struct cri *c, const char *pod, const char *name, const char *node, struct search *found,
                const struct cri_answer *status, struct error *e) {
        struct pb_out list = { 0 }, one = { 0 };
        struct grpc_status s;
        int r;

        snprintf(found->pod, sizeof found->pod, "%s-%s", pod, node);
        put_filter(&list, name, found->state);
        r = cri_call(c, "/runtime.v1.RuntimeService/ListContainers", &list,
                     &(struct cri_answer){ read_list, found }, ASK_TIMEOUT_S, &s);
        if (r < 0)
                return cri_failed(c, r, &s, e);
        if (!*found->id)
                return 0;
        pb_text(&one, 1, found->id);
        r = cri_call(c, "/runtime.v1.RuntimeService/ContainerStatus", &one, status, ASK_TIMEOUT_S, &s);
        if (r == -EREMOTEIO && s.code == GRPC_NOT_FOUND)
                return 0;
        return r < 0 ? cri_failed(c, r, &s, e) : 1;
}

int cri_container_find(struct cri *c, const char *name, const char *node, struct cri_container *ret,
                       struct error *e) {
        return cri_container_find_in(c, name, name, node, ret, e);
}

int cri_container_find_in(struct cri *c, const char *pod, const char *name, const char *node,
                          struct cri_container *ret, struct error *e) {
        struct search found = { .state = STATE_RUNNING };
        uint64_t ns = 0;
        int r = find(c, pod, name, node, &found, &(struct cri_answer){ read_started, &ns }, e);

        *ret = (struct cri_container){ .started_us = (int64_t)(ns / 1000) };
        memcpy(ret->id, found.id, sizeof ret->id);
        return r;
}

int cri_container_exited(struct cri *c, const char *name, const char *node, struct cri_exited *ret,
                         struct error *e) {
        struct search found = { .state = STATE_EXITED };
        int r;

        *ret = (struct cri_exited){ 0 };
        r = find(c, name, name, node, &found, &(struct cri_answer){ read_exit_status, ret }, e);
        ret->created_us = (int64_t)(found.created / 1000);
        return r;
}

int cri_container_result(struct cri *c, const char *id, struct cri_exited *ret, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret = (struct cri_exited){ 0 };
        pb_text(&q, 1, id);
        r = cri_call(c, "/runtime.v1.RuntimeService/ContainerStatus", &q,
                     &(struct cri_answer){ read_exit_status, ret }, RESULT_TIMEOUT_S, &s);
        if (r == -EREMOTEIO && s.code == GRPC_NOT_FOUND)
                return 0;
        return r < 0 ? cri_failed(c, r, &s, e) : ret->finished_us > 0;
}

int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        pb_text(&q, 1, id);
        pb_number(&q, 2, grace_s);
        r = cri_call(c, "/runtime.v1.RuntimeService/StopContainer", &q, &(struct cri_answer){ NULL, NULL },
                     grace_s + AFTER_KILL_S, &s);
        if (r == -EREMOTEIO && s.code == GRPC_NOT_FOUND)
                return 0;
        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* ExecSyncResponse.exit_code */
static int read_exit_code(void *target, struct pb_in *in) {
        struct pb_value code;
        int r = pb_find(*in, 3, &code);

        if (r > 0)
                *(int32_t *)target = (int32_t)code.number;
        return r;
}

int cri_container_exec(struct cri *c, const char *id, const char *const *argv, unsigned timeout_s,
                       int32_t *ret_status, struct error *e) {
        struct pb_out q = { 0 };
        struct grpc_status s;
        int r;

        *ret_status = 0;
        pb_text(&q, 1, id);
        for (; *argv; argv++)
                pb_bytes(&q, 2, *argv, strlen(*argv));
        pb_number(&q, 3, timeout_s);
        r = cri_call(c, "/runtime.v1.RuntimeService/ExecSync", &q,
                     &(struct cri_answer){ read_exit_code, ret_status }, timeout_s + 1, &s);
        if (r < 0)
                (void)cri_failed(c, r, &s, e);
        return r == -EREMOTEIO && s.code == GRPC_UNKNOWN ? -ENOEXEC : r < 0 ? r : 0;
}
