/* A static pod's container as the kubelet has it made, by a real container runtime, and what
 * agent/machine/runtime/cri_container.h finds and stops.
 *
 * cripod SOCKET run NAME NODE IMAGE COMMAND...    prints the container's id. It logs to $POD_LOGS/0.log
 *     $POD_ATTEMPT, $POD_LABEL, $POD_SANDBOX      its attempt, one more label's key, and an existing sandbox
 * cripod SOCKET stop-sandbox ID
 * cripod SOCKET find NAME NODE                    "ID MICROSECONDS", or "none"
 * cripod SOCKET exec ID COMMAND...                "status N"
 * cripod SOCKET compare ID MANIFEST               the difference from its container "main", or "same"
 * cripod SOCKET stop-all SECONDS                  all but the static pods, which $POD_UID marks for `run`
 * cripod SOCKET remove-all                        the sandboxes, as `reset` does
 * cripod SOCKET stop ID SECONDS */
#include "agent/machine/runtime/cri_compare.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_pods.h"
#include "agent/machine/runtime/cri_priv.h"
#include "agent/machine/runtime/run.h"
#include <errno.h>
#include <unistd.h>

enum { TIMEOUT_S = 60, NODE_NAMESPACE = 2 };

static int read_id(void *target, struct pb_in *in) {
        struct pb_value v;
        int r = pb_find(*in, 1, &v);

        return r > 0 ? cri_copy(&v, target, 128) : r;
}

static int ask(struct cri *c, const char *method, struct pb_out *q, char id[128], struct error *e) {
        struct grpc_status s;
        int r = cri_call(c, method, q, &(struct cri_answer){ id ? read_id : NULL, id }, TIMEOUT_S, &s);

        return r < 0 ? cri_failed(c, r, &s, e) : 0;
}

/* By default, each run has another, so that a pod can run again. */
static uint64_t attempt(void) {
        const char *given = getenv("POD_ATTEMPT");

        return given ? strtoull(given, NULL, 10) : (uint64_t)getpid();
}

static void put_labels(struct pb_out *config, unsigned field, const char *pod) {
        const char *uid = getenv("POD_UID");

        pb_entry(config, field, "io.kubernetes.pod.name", pod);
        pb_entry(config, field, "io.kubernetes.pod.namespace", "kube-system");
        pb_entry(config, field, "io.kubernetes.pod.uid", uid ? uid : "5e0c1f52-7a51-4c0e-9d55-0b6a3f1c2d4e");
}

/* PodSandboxConfig, in the host's network as the control plane's are. */
static void put_pod(struct pb_out *q, unsigned field, const char *pod) {
        struct pb_out config = { 0 }, metadata = { 0 }, options = { 0 }, security = { 0 }, os = { 0 };
        const char *label = getenv("POD_LABEL");

        pb_text(&metadata, 1, pod);
        pb_text(&metadata, 2, pod);
        pb_text(&metadata, 3, "kube-system");
        pb_number(&metadata, 4, attempt());
        pb_sub(&config, 1, &metadata);
        pb_text(&config, 3, getenv("POD_LOGS"));
        pb_number(&options, 1, NODE_NAMESPACE);
        pb_sub(&security, 1, &options);
        pb_sub(&os, 2, &security);
        put_labels(&config, 6, pod);
        if (label)
                pb_entry(&config, 6, label, "1");
        pb_sub(&config, 8, &os);
        pb_sub(q, field, &config);
}

static void put_container(struct pb_out *q, const char *name, const char *pod, char **image_and_command) {
        struct pb_out config = { 0 }, metadata = { 0 }, image = { 0 };

        pb_text(&metadata, 1, name);
        pb_number(&metadata, 2, attempt());
        pb_sub(&config, 1, &metadata);
        pb_text(&image, 1, *image_and_command);
        pb_sub(&config, 2, &image);
        for (char **word = image_and_command + 1; *word; word++)
                pb_text(&config, 3, *word);
        pb_entry(&config, 9, "io.kubernetes.container.name", name);
        put_labels(&config, 9, pod);
        pb_text(&config, 11, "0.log");
        pb_sub(q, 2, &config);
}

static int run(struct cri *c, char **args, struct error *e) {
        char pod[256], sandbox[128] = "", id[128] = "";
        const char *existing = getenv("POD_SANDBOX");
        struct pb_out q = { 0 };
        int r;

        snprintf(pod, sizeof pod, "%s-%s", args[0], args[1]);
        if (!existing) {
                put_pod(&q, 1, pod);
                if ((r = ask(c, "/runtime.v1.RuntimeService/RunPodSandbox", &q, sandbox, e)) < 0)
                        return r;
        }
        pb_text(&q, 1, existing ? existing : sandbox);
        put_container(&q, args[0], pod, args + 2);
        put_pod(&q, 3, pod);
        if ((r = ask(c, "/runtime.v1.RuntimeService/CreateContainer", &q, id, e)) < 0)
                return r;
        pb_text(&q, 1, id);
        if ((r = ask(c, "/runtime.v1.RuntimeService/StartContainer", &q, NULL, e)) == 0)
                puts(id);
        return r;
}

static int stop_sandbox(struct cri *c, const char *id, struct error *e) {
        struct pb_out q = { 0 };

        pb_text(&q, 1, id);
        return ask(c, "/runtime.v1.RuntimeService/StopPodSandbox", &q, NULL, e);
}

static int find(struct cri *c, char **args, struct error *e) {
        struct cri_container found;
        int r = cri_container_find(c, args[0], args[1], &found, e);

        if (r > 0)
                printf("%s %lld\n", found.id, (long long)found.started_us);
        else if (r == 0)
                puts("none");
        return r;
}

static int exec(struct cri *c, char **args, struct error *e) {
        int32_t status;
        int r = cri_container_exec(c, args[0], (const char *const *)args + 1, TIMEOUT_S, &status, e);

        if (r == 0)
                printf("status %d\n", status);
        else if (r == -ENOEXEC)
                puts("cannot start");
        return r;
}

static int compare(struct cri *c, char **args, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        char difference[CRI_DIFFERENCE_SIZE];
        int r;

        if ((r = static_pod_parse(args[1], strlen(args[1]), "", &pod, e)) < 0 ||
            (r = cri_compare(c, args[0], &pod, "main", difference, e)) < 0)
                return r;
        puts(*difference ? difference : "same");
        return 0;
}

int main(int argc, char **argv) {
        CLEANUP(cri_freep) struct cri *c = NULL;
        struct error e = { .message = "usage" };
        int r = -EINVAL;

        if (argc == 4 && !strcmp(argv[2], "stop-all") && (r = cri_new(argv[1], &c, &e)) == 0)
                r = cri_pods_stop(c, (unsigned)atoi(argv[3]), &e);
        if (argc == 4 && !strcmp(argv[2], "stop-sandbox") && (r = cri_new(argv[1], &c, &e)) == 0)
                r = stop_sandbox(c, argv[3], &e);
        if (argc == 3 && !strcmp(argv[2], "remove-all") && (r = cri_new(argv[1], &c, &e)) == 0)
                r = run_remove_all(c, &e);
        if (argc >= 5 && (r = cri_new(argv[1], &c, &e)) == 0)
                r = !strcmp(argv[2], "run") && argc > 6 ? run(c, argv + 3, &e)
                    : !strcmp(argv[2], "find")          ? find(c, argv + 3, &e)
                    : !strcmp(argv[2], "compare")       ? compare(c, argv + 3, &e)
                    : !strcmp(argv[2], "exec")          ? exec(c, argv + 3, &e)
                    : !strcmp(argv[2], "stop") ? cri_container_stop(c, argv[3], (unsigned)atoi(argv[4]), &e)
                                               : -EINVAL;
        if (r < 0)
                fprintf(stderr, "%s\n", e.message);
        return r < 0;
}
