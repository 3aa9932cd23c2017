#include "agent/machine/runtime/run.h"
#include "agent/base/common/wait.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_priv.h"
#include <errno.h>

#define SERVICE "/runtime.v1.RuntimeService/"
/* The pod is named and labeled like a static pod NAME on a node OWNER, so crictl shows it as one and a
 * kubelet would clean it up. */
#define NAME  "first-start"
#define OWNER "triarch"
#define POD   NAME "-" OWNER

enum { CALL_S = 30, GRACE_S = 10, ID_SIZE = 128 };
enum { MODE_CONTAINER = 1, MODE_NODE = 2 }; /* NamespaceMode */

/* The paths that a kubelet masks in every container, and those that it makes read-only. */
static const char *const masked[] = { "/proc/acpi",
                                      "/proc/asound",
                                      "/proc/interrupts",
                                      "/proc/kcore",
                                      "/proc/keys",
                                      "/proc/latency_stats",
                                      "/proc/sched_debug",
                                      "/proc/scsi",
                                      "/proc/timer_list",
                                      "/proc/timer_stats",
                                      "/sys/devices/virtual/powercap",
                                      "/sys/firmware" };
static const char *const read_only[] = { "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                         "/proc/sysrq-trigger" };

/* Returns item i of the list under `key`, or NULL past its end. */
static const struct ynode *nth(const struct ynode *map, const char *key, size_t i) {
        const struct ynode *list = ynode_get(map, key);

        return list && i < list->n ? list->items[i] : NULL;
}

static void put_labels(struct pb_out *q, unsigned field) {
        pb_entry(q, field, "io.kubernetes.pod.name", POD);
        pb_entry(q, field, "io.kubernetes.pod.namespace", "kube-system");
        pb_entry(q, field, "io.kubernetes.pod.uid", POD);
}

/* Writes the NamespaceOption and the seccomp profile of a security context. An empty profile selects the
 * runtime's default. */
static void put_confinement(struct pb_out *q, unsigned namespaces, unsigned seccomp) {
        struct pb_out options = { 0 };

        pb_number(&options, 1, MODE_NODE);
        pb_number(&options, 2, MODE_CONTAINER);
        pb_sub(q, namespaces, &options);
        pb_sub(q, seccomp, &(struct pb_out){ 0 });
}

/* PodSandboxConfig */
static void put_sandbox(struct pb_out *q, unsigned field, bool systemd) {
        struct pb_out config = { 0 }, metadata = { 0 }, security = { 0 }, os = { 0 };

        pb_text(&metadata, 1, POD);
        pb_text(&metadata, 2, POD);
        pb_text(&metadata, 3, "kube-system");
        pb_sub(&config, 1, &metadata);
        put_labels(&config, 6);
        put_confinement(&security, 1, 9);
        pb_text(&os, 1, systemd ? "/system.slice" : NULL);
        pb_sub(&os, 2, &security);
        pb_sub(&config, 8, &os);
        pb_sub(q, field, &config);
}

static void put_words(struct pb_out *config, unsigned field, const struct ynode *container, const char *key) {
        const struct ynode *word;

        for (size_t i = 0; (word = nth(container, key, i)); i++)
                pb_text(config, field, word->value);
}

static void put_environment(struct pb_out *config, const struct ynode *container) {
        const struct ynode *v;

        for (size_t i = 0; (v = nth(container, "env", i)); i++)
                pb_entry(config, 6, ynode_text(v, "name"), ynode_text(v, "value"));
}

static void put_mounts(struct pb_out *config, const struct static_pod *pod) {
        const struct ynode *spec = ynode_get(pod->docs.items[0], "spec"), *m, *volume;

        for (size_t i = 0; (m = nth(pod->container, "volumeMounts", i)); i++) {
                struct pb_out mount = { 0 };

                pb_text(&mount, 1, ynode_text(m, "mountPath"));
                for (size_t k = 0; (volume = nth(spec, "volumes", k)); k++)
                        if (!strcmp(ynode_text(volume, "name"), ynode_text(m, "name")))
                                pb_text(&mount, 2, ynode_text(ynode_get(volume, "hostPath"), "path"));
                pb_number(&mount, 3, ynode_get(m, "readOnly") != NULL);
                pb_sub(config, 7, &mount);
        }
}

/* LinuxContainerConfig */
static void put_linux(struct pb_out *config) {
        struct pb_out security = { 0 }, os = { 0 };

        put_confinement(&security, 3, 15);
        for (size_t i = 0; i < ARRAY_SIZE(masked); i++)
                pb_text(&security, 13, masked[i]);
        for (size_t i = 0; i < ARRAY_SIZE(read_only); i++)
                pb_text(&security, 14, read_only[i]);
        pb_sub(&os, 2, &security);
        pb_sub(config, 15, &os);
}

/* ContainerConfig */
static void put_container(struct pb_out *q, const struct static_pod *pod) {
        struct pb_out config = { 0 }, metadata = { 0 };

        pb_text(&metadata, 1, NAME);
        pb_sub(&config, 1, &metadata);
        cri_put_image(&config, 2, ynode_text(pod->container, "image"));
        put_words(&config, 3, pod->container, "command");
        put_words(&config, 4, pod->container, "args");
        put_environment(&config, pod->container);
        put_mounts(&config, pod);
        put_labels(&config, 9);
        pb_entry(&config, 9, "io.kubernetes.container.name", NAME);
        put_linux(&config);
        pb_sub(q, 2, &config);
}

static int read_id(void *target, struct pb_in *in) {
        struct pb_value id;

        return pb_find(*in, 1, &id) > 0 ? cri_copy(&id, target, ID_SIZE) : -EBADMSG;
}

/* Reads the first ID from ListPodSandboxResponse. The runtime allows only one sandbox with a given name. */
static int read_listed(void *target, struct pb_in *in) {
        struct pb_value item;
        int r = pb_find(*in, 1, &item);

        if (r <= 0)
                return r;
        *in = pb_within(&item);
        return read_id(target, in);
}

static int call(struct cri *c, const char *method, struct pb_out *q, struct cri_answer a, struct error *e) {
        struct grpc_status s;
        int r = cri_call(c, method, q, &a, CALL_S, &s);

        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

static int call_with_id(struct cri *c, const char *method, const char *id, struct error *e) {
        struct pb_out q = { 0 };

        pb_text(&q, 1, id);
        return call(c, method, &q, (struct cri_answer){ 0 }, e);
}

int run_start(struct cri *c, const struct static_pod *pod, bool systemd, struct error *e) {
        char id[ID_SIZE] = "";
        struct pb_out q = { 0 };
        int r;

        put_sandbox(&q, 1, systemd);
        if ((r = call(c, SERVICE "RunPodSandbox", &q, (struct cri_answer){ read_id, id }, e)) < 0)
                return r;
        pb_text(&q, 1, id);
        put_container(&q, pod);
        put_sandbox(&q, 3, systemd);
        if ((r = call(c, SERVICE "CreateContainer", &q, (struct cri_answer){ read_id, id }, e)) < 0)
                return r;
        return call_with_id(c, SERVICE "StartContainer", id, e);
}

/* The kubelet removes a pod that it does not know, so the removal here may fail. */
int run_try(struct cri *c, bool systemd, struct error *e) {
        char id[ID_SIZE] = "";
        struct pb_out q = { 0 };
        struct error unused;
        int r;

        (void)run_remove(c, &unused);
        put_sandbox(&q, 1, systemd);
        r = call(c, SERVICE "RunPodSandbox", &q, (struct cri_answer){ read_id, id }, e);
        (void)run_remove(c, &unused);
        return r;
}

int run_is_running(struct cri *c, struct error *e) {
        struct cri_container found;

        return cri_container_find(c, NAME, OWNER, &found, e);
}

/* containerd continues the request of a killed client, and refuses a removal meanwhile. Only the message
 * identifies that refusal. */
static bool is_busy(const struct error *e) {
        return strstr(e->message, "in starting state") || strstr(e->message, "in removing state");
}

static int remove_sandbox(struct cri *c, const char *id, struct error *e) {
        enum { LIMIT_US = CALL_S * 1000000, EVERY_MS = 100 };
        const struct waiting w = wait_begin(LIMIT_US, EVERY_MS);
        int r;

        do {
                if ((r = call_with_id(c, SERVICE "StopPodSandbox", id, e)) < 0)
                        return r;
                r = call_with_id(c, SERVICE "RemovePodSandbox", id, e);
                if (r != -EREMOTEIO || !is_busy(e))
                        return r;
        } while (wait_more(&w));
        return r;
}

int run_remove(struct cri *c, struct error *e) {
        struct pb_out q = { 0 }, filter = { 0 };
        struct cri_container found;
        char id[ID_SIZE] = "";
        int r;

        put_labels(&filter, 3);
        pb_sub(&q, 1, &filter);
        r = call(c, SERVICE "ListPodSandbox", &q, (struct cri_answer){ read_listed, id }, e);
        if (r < 0 || !*id)
                return r;
        if ((r = cri_container_find(c, NAME, OWNER, &found, e)) > 0)
                r = cri_container_stop(c, found.id, GRACE_S, e);
        if (r < 0)
                return r;
        return remove_sandbox(c, id, e);
}

int run_remove_all(struct cri *c, struct error *e) {
        for (;;) {
                struct pb_out everything = { 0 };
                char id[ID_SIZE] = "";
                int r = call(c, SERVICE "ListPodSandbox", &everything, (struct cri_answer){ read_listed, id },
                             e);

                if (r < 0 || !*id)
                        return r;
                if ((r = remove_sandbox(c, id, e)) < 0)
                        return r;
        }
}

/* ---- unsupported fields ---- */

/* All fields that a pod's spec may have, by path. The items of a list have the path of the list. */
static const struct {
        const char *path;
        const char *value; /* NULL: any string; "*": any value, because the field is ignored */
} known[] = {
        { ".containers.args", NULL },
        { ".containers.command", NULL },
        { ".containers.env.name", NULL },
        { ".containers.env.value", NULL },
        { ".containers.image", NULL },
        { ".containers.imagePullPolicy", "*" },
        { ".containers.livenessProbe", "*" },
        { ".containers.name", NULL },
        { ".containers.ports", "*" },
        { ".containers.readinessProbe", "*" },
        { ".containers.resources.requests", "*" },
        { ".containers.startupProbe", "*" },
        { ".containers.volumeMounts.mountPath", NULL },
        { ".containers.volumeMounts.name", NULL },
        { ".containers.volumeMounts.readOnly", "true" },
        { ".hostNetwork", "true" },
        { ".priority", "*" },
        { ".priorityClassName", "*" },
        { ".securityContext.seccompProfile.type", "RuntimeDefault" },
        { ".volumes.hostPath.path", NULL },
        { ".volumes.hostPath.type", "*" },
        { ".volumes.name", NULL },
};

/* Tests whether the value is supported. A string with '$' is not, because a kubelet expands $(NAME) and
 * $$. */
static bool is_known(const struct ynode *n, const char *path) {
        for (size_t i = 0; i < ARRAY_SIZE(known); i++) {
                const char *want = known[i].value;

                if (strcmp(known[i].path, path) != 0)
                        continue;
                if (want && *want == '*')
                        return true;
                return n->kind == YNODE_SCALAR && !ynode_is_null(n) &&
                       (want ? !strcmp(n->value, want) : !strchr(n->value, '$'));
        }
        return false;
}

static bool leads_to_known(const char *path) {
        size_t n = strlen(path);

        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (!strncmp(known[i].path, path, n) && (known[i].path[n] == '.' || !known[i].path[n]))
                        return true;
        return false;
}

static const char *first_unknown(const struct ynode *n, const char *path, const char *key) {
        const char *found = NULL;
        char below[128];

        if (is_known(n, path))
                return NULL;
        if (n->kind == YNODE_SCALAR || !leads_to_known(path))
                return key;
        for (size_t i = 0; i < n->n && !found; i++) {
                if (n->kind == YNODE_LIST) {
                        found = first_unknown(n->items[i], path, key);
                } else {
                        snprintf(below, sizeof below, "%.63s.%.63s", path, n->keys[i]->value);
                        found = first_unknown(n->items[i], below, n->keys[i]->value);
                }
        }
        return found;
}

const char *run_missing(const struct static_pod *pod) {
        const struct ynode *spec = ynode_get(pod->docs.items[0], "spec");

        if (ynode_get(spec, "containers")->n > 1)
                return "containers";
        return ynode_get(spec, "hostNetwork") ? first_unknown(spec, "", "spec") : "hostNetwork";
}
