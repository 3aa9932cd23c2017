#include "agent/machine/runtime/stale.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/kubelet_file.h"
#include "agent/machine/host/kubelet_settings.h"
#include "agent/machine/runtime/cri_detect.h"
#include "agent/machine/runtime/cri_pods.h"
#include "agent/machine/runtime/stale_rules.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/stat.h>

enum { ROUND_US = 10000000, API_MS = 2000, SOON_MS = 5000, IDLE_MS = 60000, NAMED_PODS = 4 };

/* ---- the facts ---- */

struct survey { /* starts as zeros */
        struct cri *cri;
        struct cri_instances all;
        struct kube *kube;
        bool api_failed; /* so that a round waits for it only once */
        struct waiting limit;
};

static void survey_done(struct survey *s) {
        cri_free(s->cri);
        cri_instances_done(&s->all);
        kube_free(s->kube);
}

static int survey_begin(struct survey *s) {
        char socket[PATH_MAX];
        struct error unused; /* other checks report a runtime that does not answer */
        int r;

        if (!host_kubelet_setting("", "container-runtime-endpoint", "containerRuntimeEndpoint", socket) ||
            !*socket)
                snprintf(socket, sizeof socket, "%s", cri_detect("", CRI_CONTAINERD) ?: CRI_CONTAINERD);
        if ((r = cri_new(socket, &s->cri, &unused)) < 0 ||
            (r = cri_instances_list(s->cri, &s->all, &unused)) < 0)
                return r;
        stale_sort(&s->all);
        s->limit = wait_begin(ROUND_US, 0);
        return 0;
}

/* If several manifests fit the pod's name, all of them must allow the removal. */
static enum stale_policy ask_manifests(const struct cri_instance *x) {
        CLEANUP(globfree) glob_t files = { 0 };
        enum stale_policy policy = STALE_UNKNOWN;
        char path[PATH_MAX];
        struct stat st;

        if (!host_kubelet_setting("", "pod-manifest-path", "staticPodPath", path) || !*path)
                snprintf(path, sizeof path, KUBE_MANIFESTS_DIR);
        if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
                text_append(path, sizeof path, "/*");
        root_glob("", path, &files);
        for (size_t i = 0; i < files.gl_pathc && policy != STALE_RUNS_ONCE; i++) {
                CLEANUP(kubelet_file_done) struct kubelet_file f = { 0 };
                enum stale_policy own;

                kubelet_file_load("", files.gl_pathv[i], KUBELET_KIND_POD, &f);
                if (f.document && (own = stale_policy_of_manifest(x, f.document)) != STALE_UNKNOWN)
                        policy = own;
        }
        return policy;
}

static enum stale_policy ask_api(struct survey *s, const struct cri_instance *x) {
        CLEANUP(jread_decref) json_t *pod = NULL;
        struct error unused;
        int r;

        if (!s->kube && !s->api_failed)
                s->api_failed = kube_open(KUBE_KUBELET_CONF, NULL, &s->kube, NULL) < 0;
        if (s->api_failed || wait_is_over(&s->limit))
                return STALE_UNKNOWN;
        kube_limits(s->kube, API_MS, 0);
        r = kube_get(s->kube, &(struct kube_ref){ "v1", "Pod", x->namespace, x->pod }, &pod, &unused);
        if (r == 0)
                return stale_policy_of_pod(&s->all, x, pod);
        if (r == -ENOENT)
                return STALE_POD_ENDED;
        s->api_failed = r != -EPERM; /* a kubelet may not ask for a pod that has left its node */
        return STALE_UNKNOWN;
}

/* The CRI does not carry the restart policy. After a boot without the API, the kubelet starts only static
 * pods, so their manifests suffice to get the control plane back. */
static enum stale_policy policy_of(struct survey *s, const struct cri_instance *x) {
        enum stale_policy policy;

        if (cri_pod_is_static(x->pod_uid))
                return ask_manifests(x);
        policy = ask_api(s, x);
        return policy != STALE_UNKNOWN ? policy : stale_policy_of_labels(&s->all, x);
}

static bool clock_is_trusted(void) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct clock_check check;
        struct error unused;

        if (config_load(TRIARCH_CONFIG_FILE, NULL, &c, &unused) == 0)
                clock_check_master("", c, &check);
        else
                clock_check_worker("", &check);
        return check.trust == CLOCK_TRUSTED;
}

/* ---- the removal ---- */

struct history {
        size_t resume;     /* the instance at which the last round ran out of time */
        bool has_reported; /* a failure, which is not logged again before a round has none */
};

static bool has_stale(const struct cri_instances *all) {
        for (size_t i = 0; i < all->n; i++)
                if (stale_hides_newer(all, &all->v[i]))
                        return true;
        return false;
}

/* Returns false if a removal has failed. */
static bool remove_if_allowed(struct survey *s, const struct cri_instance *x, bool quiet) {
        const char *kind = x->is_sandbox ? "sandbox" : "container";
        struct error e;

        if (!stale_hides_newer(&s->all, x) || policy_of(s, x) != STALE_RESTARTS)
                return true;
        if (cri_instance_remove(s->cri, x, &e) == 0) {
                fprintf(stderr,
                        "removed the dead %s %.13s of pod %s/%s. It hid a newer one from the kubelet, "
                        "because "
                        "the clock was set back\n",
                        kind, x->id, x->namespace, x->pod);
                return true;
        }
        if (!quiet)
                fprintf(stderr, "failed to remove the dead %s %.13s of pod %s/%s: %s\n", kind, x->id,
                        x->namespace, x->pod, e.message);
        return false;
}

/* A network plugin may need the API to release a sandbox. So the static pods come first, and the others take
 * turns. */
static void remove_stale(struct survey *s, struct history *h) {
        size_t i = 0;
        bool ok = true;

        for (; i < s->all.n && cri_pod_is_static(s->all.v[i].pod_uid) && !wait_is_over(&s->limit); i++)
                ok &= remove_if_allowed(s, &s->all.v[i], h->has_reported);
        for (i = MAX(i, h->resume); i < s->all.n && !wait_is_over(&s->limit); i++)
                ok &= remove_if_allowed(s, &s->all.v[i], h->has_reported);
        h->resume = i < s->all.n ? i : 0;
        h->has_reported = !ok;
}

static bool has_future(const struct cri_instances *all) {
        const time_t now_s = time(NULL);

        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].created_ns / 1000000000 > now_s)
                        return true;
        return false;
}

/* Returns the pause before the next round. At boot, the runtime may start later than this service. */
static int run_round(struct history *h, int last_pause_ms) {
        CLEANUP(survey_done) struct survey s = { 0 };

        if (survey_begin(&s) < 0)
                return MIN(last_pause_ms + SOON_MS, IDLE_MS);
        if (has_stale(&s.all) && clock_is_trusted())
                remove_stale(&s, h);
        return has_future(&s.all) || has_stale(&s.all) ? SOON_MS : IDLE_MS;
}

void stale_remove_once(void) {
        (void)run_round(&(struct history){ 0 }, 0);
}

struct stale_remover {
        pthread_t thread;
        int stop;
};

static void *repeat(void *arg) {
        const struct stale_remover *s = arg;
        struct history h = { 0 };
        int pause_ms = 0;

        while (poll(&(struct pollfd){ s->stop, POLLIN, 0 }, 1, pause_ms) <= 0)
                pause_ms = run_round(&h, pause_ms);
        return NULL;
}

int stale_remover_start(struct stale_remover **ret, struct error *e) {
        CLEANUP(freep) struct stale_remover *s = malloc(sizeof *s);
        int r;

        if (!s)
                return error_memory(e);
        s->stop = eventfd(0, EFD_CLOEXEC);
        r = s->stop < 0 ? errno : pthread_create(&s->thread, NULL, repeat, s);
        if (r != 0) {
                closep(&s->stop);
                return error_errno(e, -r, NULL, "failed to start the removal of stale containers");
        }
        *ret = TAKE_PTR(s);
        return 0;
}

void stale_remover_stop(struct stale_remover *s) {
        if (!s)
                return;
        (void)eventfd_write(s->stop, 1);
        pthread_join(s->thread, NULL);
        close(s->stop);
        free(s);
}

/* ---- the finding ---- */

struct pod_names {
        char text[NODE_FINDING_TEXT / 2];
        const char *last_uid;
        size_t n, shown;
};

static void add_pod(struct pod_names *names, const struct cri_instance *x) {
        const size_t needed = strlen(x->namespace) + strlen(x->pod) + sizeof ", /";

        if (names->last_uid && !strcmp(names->last_uid, x->pod_uid))
                return;
        names->last_uid = x->pod_uid;
        names->n++;
        if (names->shown < NAMED_PODS && strlen(names->text) + needed <= sizeof names->text)
                text_append(names->text, sizeof names->text, "%s%s/%s", names->shown++ ? ", " : "",
                            x->namespace, x->pod);
}

static void report(const struct pod_names *names, const char *advice, struct node_findings *out) {
        char more[48] = "";

        if (names->n > names->shown)
                snprintf(more, sizeof more, " and %zu more", names->n - names->shown);
        if (names->n > 0)
                node_findings_add(
                        out,
                        "the clock was set back, so the kubelet mistakes a dead container or sandbox "
                        "for the newest in %s%s. %s",
                        names->text, more, advice);
}

void stale_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(survey_done) struct survey s = { 0 };
        struct pod_names kept = { 0 }, pending = { 0 };

        if (is_offline_root(ctx->root) || survey_begin(&s) < 0)
                return;
        for (size_t i = 0; i < s.all.n; i++) {
                const struct cri_instance *x = &s.all.v[i];
                const enum stale_policy policy =
                        stale_hides_newer(&s.all, x) ? policy_of(&s, x) : STALE_POD_ENDED;

                if (policy != STALE_POD_ENDED)
                        add_pod(policy == STALE_RESTARTS ? &pending : &kept, x);
        }
        report(&kept,
               "triarch leaves it, because a finished container could run again. Replace each of these pods",
               out);
        report(&pending,
               "triarch removes it while the clock is correct. If this finding remains, replace each of "
               "these pods",
               out);
}
