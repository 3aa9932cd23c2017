/* The phase wait-control-plane, which waits until the static pods are healthy. All components are probed
 * concurrently, each at the address in its manifest, so that extraArgs and patches are respected. */
#include "agent/base/clients/curl.h"
#include "agent/base/clients/http_error.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/machine/runtime/pod_reason.h"
#include "agent/setup/init/crash_watch.h"
#include "agent/setup/init/phase.h"
#include "agent/state/render/component.h"
#include <errno.h>
#include <sys/stat.h>

enum { PAUSE_MS = 100, POLL_MS = 1000 };
constexpr int REPORT_S = 10;
constexpr long TRY_TIMEOUT_MS = 2000;

/* A URL that is probed repeatedly, and its latest result. */
struct probe {
        const char *name; /* "kube-scheduler"; NULL for the API server and the kubelet */
        CURL *curl;
        bool up;
        char url[COMPONENT_URL_SIZE];
        char last[320]; /* "healthy", or the error */
        char body[160];
        size_t body_size;
        char curl_error[CURL_ERROR_SIZE];
};

static size_t keep_start(char *data, size_t size, size_t n, void *userdata) {
        struct probe *p = userdata;
        size_t room = sizeof p->body - 1 - p->body_size, take = n < room ? n : room;

        (void)size;
        memcpy(p->body + p->body_size, data, take);
        p->body_size += take;
        p->body[p->body_size] = '\0';
        return n;
}

static int probe_open(struct probe *p) {
        if (!(p->curl = curl_easy_init()))
                return -ENOMEM;
        curl_defaults(p->curl, p->url, "http,https");
        curl_set(p->curl, CURLOPT_TIMEOUT_MS, TRY_TIMEOUT_MS);
        curl_set(p->curl, CURLOPT_FRESH_CONNECT, 1L);
        curl_set(p->curl, CURLOPT_FORBID_REUSE, 1L);
        curl_set(p->curl, CURLOPT_WRITEFUNCTION, keep_start);
        curl_set(p->curl, CURLOPT_WRITEDATA, p);
        curl_set(p->curl, CURLOPT_ERRORBUFFER, p->curl_error);
        curl_set(p->curl, CURLOPT_PRIVATE, p);
        return 0;
}

static void probe_evaluate(struct probe *p, CURLcode r) {
        const struct http_error fault = http_error_of(p->body);
        long status = 0;

        curl_easy_getinfo(p->curl, CURLINFO_RESPONSE_CODE, &status);
        p->up = r == CURLE_OK && status == 200;
        if (r != CURLE_OK)
                snprintf(p->last, sizeof p->last, "%s",
                         *p->curl_error ? p->curl_error : curl_easy_strerror(r));
        else if (!p->up)
                snprintf(p->last, sizeof p->last, "HTTP %ld%s%.*s", status, fault.size ? ": " : "",
                         fault.size, fault.text);
        else
                snprintf(p->last, sizeof p->last, "healthy");
}

static bool probe_run(struct probe *p) {
        if (!p->curl)
                return true; /* the probe is disabled */
        p->body_size = 0;
        *p->body = *p->curl_error = '\0';
        probe_evaluate(p, curl_easy_perform(p->curl));
        return p->up;
}

static int api_server_open(const struct phase_ctx *ctx, struct probe *p) {
        char ca[PATH_MAX], crt[PATH_MAX], key[PATH_MAX], server[CONFIG_HOST_PORT_SIZE];
        int r;

        snprintf(p->url, sizeof p->url, "https://%s/livez",
                 config_host_port(ctx->config->advertise_address, ctx->config->bind_port, server));
        if ((r = probe_open(p)) < 0)
                return r;
        if (root_path_below(ca, ctx->root, ctx->config->cert_dir, "ca.crt") < 0 ||
            !phase_path(ctx, TRIARCH_HEALTH_CRT, crt) || !phase_path(ctx, TRIARCH_HEALTH_KEY, key))
                return -ENAMETOOLONG;
        curl_mutual_tls(p->curl, ca, crt, key);
        return 0;
}

enum { MAX_PROBES = 1 + COMPONENTS }; /* the API server and the others that kubeadm waits for */

/* Returns 1 if *p was opened, or 0 if this machine has no such pod or the pod does not listen on a port. */
static int component_open(const struct phase_ctx *ctx, unsigned component, struct probe *p, struct error *e) {
        int r = component_url(ctx->root, component, p->url, e);

        if (r <= 0)
                return r;
        p->name = component_name(component);
        if ((r = probe_open(p)) < 0)
                return error_errno(e, r, NULL, "failed to set up the health check for %s", p->name);
        curl_set(p->curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_set(p->curl, CURLOPT_SSL_VERIFYHOST, 0L);
        return 1;
}

struct wait {
        const struct phase_ctx *ctx;
        struct probe v[MAX_PROBES], kubelet; /* the API server first */
        size_t n;
        CURLM *multi;
        char cause[POD_CAUSE_SIZE]; /* why the awaited pod does not start; "" if unknown */
};

static void wait_done(struct wait *w) {
        for (size_t i = 0; i < w->n; i++)
                curl_easy_cleanup(w->v[i].curl);
        curl_easy_cleanup(w->kubelet.curl);
        curl_multi_cleanup(w->multi);
}

static struct probe *first_unhealthy(struct wait *w) {
        for (size_t i = 0; i < w->n; i++)
                if (!w->v[i].up)
                        return &w->v[i];
        return NULL;
}

/* Probes all components that are not healthy yet, concurrently, so that one timeout does not delay the
 * others. */
static void probe_unhealthy(struct wait *w) {
        const CURLMsg *m;
        int running, left;

        for (size_t i = 0; i < w->n; i++) {
                struct probe *p = &w->v[i];

                if (p->up)
                        continue;
                p->body_size = 0;
                *p->body = *p->curl_error = '\0';
                curl_multi_add_handle(w->multi, p->curl);
        }
        while (curl_multi_perform(w->multi, &running) == CURLM_OK && running > 0)
                curl_multi_poll(w->multi, NULL, 0, POLL_MS, NULL);
        while ((m = curl_multi_info_read(w->multi, &left))) {
                CURL *easy = m->easy_handle;
                CURLcode r = m->data.result;
                struct probe *p = NULL;

                curl_easy_getinfo(easy, CURLINFO_PRIVATE, &p);
                probe_evaluate(p, r);
                curl_multi_remove_handle(w->multi, easy);
        }
}

static void show_progress(struct progress *progress, const struct waiting *w, const struct probe *p) {
        char what[64], reason[sizeof p->url + sizeof p->last + 2];

        snprintf(what, sizeof what, "for %s", p->name ? p->name : "the API server");
        snprintf(reason, sizeof reason, "%s: %s", p->url, p->last);
        progress_update(progress, w, what, reason);
}

/* Prints each new cause once. The API server exits without etcd, so etcd's cause comes first. */
static void report_cause(struct wait *w, const struct probe *p) {
        char cause[POD_CAUSE_SIZE] = "";

        if (p->name)
                pod_reason_explain(p->name, 0, cause);
        else if (!pod_reason_explain("etcd", 0, cause))
                pod_reason_explain("kube-apiserver", 0, cause);
        if (*cause && strcmp(cause, w->cause) != 0)
                progress_print("[wait-control-plane] %s", cause);
        memcpy(w->cause, cause, sizeof cause);
}

/* Returns true if the wait has timed out. The kubelet starts all components, so the wait ends early if the
 * kubelet is still unhealthy after its own timeout. */
static bool timed_out(const struct timeouts *limits, double elapsed, struct probe *kubelet) {
        if (elapsed * 1e6 >= limits->control_plane_us) {
                probe_run(kubelet);
                return true;
        }
        return elapsed * 1e6 >= limits->kubelet_us && !probe_run(kubelet);
}

static int fail_timeout(const struct wait *w, const struct probe *p, double elapsed, struct error *e) {
        if (*w->cause)
                error_set(e, EXIT_FAILED, "%s is not healthy after %.0f s: %s. %s", p->url, elapsed, w->cause,
                          crash_watch_remedy(w->ctx));
        else if (p->name)
                error_set(e, EXIT_FAILED,
                          "%s at %s is not healthy after %.0f s: %s; kubelet (%s): %s. Check the component's "
                          "log in /var/log/pods/kube-system_%s-%s_*/%s, and run the command again once it is "
                          "running",
                          p->name, p->url, elapsed, p->last, w->kubelet.url, w->kubelet.last, p->name,
                          w->ctx->config->node_name, p->name);
        else
                error_set(e, EXIT_FAILED,
                          "%s is not healthy after %.0f s: %s; kubelet (%s): %s. Check `journalctl -u "
                          "kubelet` and the container logs, then run the command again",
                          p->url, elapsed, p->last, w->kubelet.url, w->kubelet.last);
        return -ETIMEDOUT;
}

/* The controller manager and the scheduler may exit as long as the API server is down. */
static int check_crashes(const struct wait *w, struct crash_watch *crashes, struct error *e) {
        crash_watch_await(crashes, "etcd", !w->v[0].up);
        crash_watch_await(crashes, "kube-apiserver", !w->v[0].up);
        for (size_t i = 1; i < w->n; i++)
                crash_watch_await(crashes, w->v[i].name, w->v[0].up && !w->v[i].up);
        return crash_watch_check(crashes, e);
}

static int wait_loop(struct wait *w, struct error *e) {
        const struct timeouts *limits = &w->ctx->config->timeouts;
        struct waiting waiting = wait_begin(limits->control_plane_us, PAUSE_MS);
        struct progress progress = { .phase = "wait-control-plane", .verbose = w->ctx->verbose };
        double next_cause = REPORT_S, elapsed;
        struct crash_watch crashes = crash_watch_begin(w->ctx);
        const struct probe *p;
        int r;

        for (probe_unhealthy(w); (p = first_unhealthy(w)); probe_unhealthy(w)) {
                if ((r = check_crashes(w, &crashes, e)) < 0)
                        return r;
                elapsed = wait_seconds(&waiting);
                if (timed_out(limits, elapsed, &w->kubelet)) {
                        report_cause(w, p);
                        progress_clear();
                        return fail_timeout(w, p, elapsed, e);
                }
                if (elapsed >= next_cause) {
                        next_cause = elapsed + REPORT_S;
                        report_cause(w, p);
                }
                show_progress(&progress, &waiting, p);
                wait_pause(PAUSE_MS);
        }
        progress_print("[wait-control-plane] the %s is healthy after %.1f s",
                       w->n > 1 ? "control plane" : "API server", wait_seconds(&waiting));
        if (probe_run(&w->kubelet))
                return 0;
        progress_print("[wait-control-plane] the kubelet (%s) is not healthy: %s", w->kubelet.url,
                       w->kubelet.last);
        return crash_watch_confirm_kubelet(&crashes, e);
}

static int open_api_server_and_kubelet(struct wait *w) {
        int r;

        if (!(w->multi = curl_multi_init()))
                return -ENOMEM;
        w->n = 1;
        if ((r = api_server_open(w->ctx, &w->v[0])) < 0)
                return r;
        if (!w->ctx->config->health.kubelet.enabled)
                return 0;
        return probe_open(&w->kubelet);
}

static int open_all(struct wait *w, bool all, struct error *e) {
        int r;

        if ((r = open_api_server_and_kubelet(w)) < 0)
                return error_errno(e, r, NULL, "failed to set up the health check for the API server");
        for (unsigned i = 0; all && i < COMPONENTS; i++) {
                if ((r = component_open(w->ctx, i, &w->v[w->n], e)) < 0)
                        return r;
                w->n += (size_t)r;
        }
        return 0;
}

static int wait_for(const struct phase_ctx *ctx, bool all, struct error *e) {
        CLEANUP(wait_done)
        struct wait w = { .ctx = ctx };
        int r;

        if (is_offline_root(ctx->root) || ctx->config->dry_run || ctx->config->witness)
                return 0;
        snprintf(w.kubelet.url, sizeof w.kubelet.url, "%s", ctx->config->health.kubelet.endpoint);
        if ((r = open_all(&w, all, e)) < 0)
                return r;
        return wait_loop(&w, e);
}

int phase_wait(struct phase_ctx *ctx, const char *sub, struct error *e) {
        (void)sub;
        return wait_for(ctx, true, e);
}

int phase_wait_api_server(const struct phase_ctx *ctx, struct error *e) {
        return wait_for(ctx, false, e);
}
