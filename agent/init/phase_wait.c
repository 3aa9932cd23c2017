/* wait-control-plane: until what the kubelet was told to start answers. Each component is asked where its
 * manifest makes it listen, so that extraArgs and patches count; all of them at the same time. */
#include "agent/base/clean.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/base/wait.h"
#include "agent/clients/curl.h"
#include "agent/init/phase.h"
#include "agent/render/component.h"
#include "agent/runtime/pod_reason.h"
#include <errno.h>
#include <sys/stat.h>

enum { TRY_TIMEOUT_MS = 2000, PAUSE_MS = 100, REPORT_S = 10, POLL_MS = 1000 };

/* One address that is asked again and again, and what it said last. */
struct probe {
        const char *name; /* "kube-scheduler"; the API server and the kubelet go by their address */
        CURL *curl;
        bool up;
        char url[COMPONENT_URL_SIZE];
        char last[320]; /* "answers", or why not */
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
        curl_easy_setopt(p->curl, CURLOPT_TIMEOUT_MS, (long)TRY_TIMEOUT_MS);
        curl_easy_setopt(p->curl, CURLOPT_FRESH_CONNECT, 1L);
        curl_easy_setopt(p->curl, CURLOPT_FORBID_REUSE, 1L);
        curl_easy_setopt(p->curl, CURLOPT_WRITEFUNCTION, keep_start);
        curl_easy_setopt(p->curl, CURLOPT_WRITEDATA, p);
        curl_easy_setopt(p->curl, CURLOPT_ERRORBUFFER, p->curl_error);
        curl_easy_setopt(p->curl, CURLOPT_PRIVATE, p);
        return 0;
}

static void probe_judge(struct probe *p, CURLcode r) {
        long status = 0;

        curl_easy_getinfo(p->curl, CURLINFO_RESPONSE_CODE, &status);
        p->up = r == CURLE_OK && status == 200;
        if (r != CURLE_OK)
                snprintf(p->last, sizeof p->last, "%s",
                         *p->curl_error ? p->curl_error : curl_easy_strerror(r));
        else if (!p->up)
                snprintf(p->last, sizeof p->last, "HTTP %ld: %.*s", status, (int)strcspn(p->body, "\r\n"),
                         p->body);
        else
                snprintf(p->last, sizeof p->last, "answers");
}

static bool probe_ask(struct probe *p) {
        if (!p->curl)
                return true; /* nobody is to be asked */
        p->body_size = 0;
        *p->body = *p->curl_error = '\0';
        probe_judge(p, curl_easy_perform(p->curl));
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

enum { CAUSE_SIZE = LOG_TAIL_SIZE + 64 };
enum { MAX_PROBES = 1 + COMPONENTS }; /* beside the API server, as kubeadm waits for them */

/* 1: *p is open; 0: this machine has no such pod, or it listens nowhere. */
static int component_open(const struct phase_ctx *ctx, unsigned component, struct probe *p, struct error *e) {
        int r = component_url(ctx->root, component, p->url, e);

        if (r <= 0)
                return r;
        p->name = component_name(component);
        if ((r = probe_open(p)) < 0)
                return error_errno(e, r, NULL, "%s cannot be asked", p->name);
        curl_easy_setopt(p->curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(p->curl, CURLOPT_SSL_VERIFYHOST, 0L);
        return 1;
}

struct wait {
        const struct phase_ctx *ctx;
        struct probe v[MAX_PROBES], kubelet; /* the API server first */
        size_t n;
        CURLM *multi;
        char cause[CAUSE_SIZE]; /* why the pod that is waited for does not start; "": unknown */
};

static void wait_done(struct wait *w) {
        for (size_t i = 0; i < w->n; i++)
                curl_easy_cleanup(w->v[i].curl);
        curl_easy_cleanup(w->kubelet.curl);
        curl_multi_cleanup(w->multi);
}

static struct probe *first_silent(struct wait *w) {
        for (size_t i = 0; i < w->n; i++)
                if (!w->v[i].up)
                        return &w->v[i];
        return NULL;
}

/* A silent one does not keep the others from being asked. */
static void ask_silent(struct wait *w) {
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
                probe_judge(p, r);
                curl_multi_remove_handle(w->multi, easy);
        }
}

/* On a terminal the line is kept up to date; in a log there is a line every ten seconds. */
static void progress(const struct probe *p, double elapsed, unsigned limit_s, double *next) {
        bool terminal = isatty(STDOUT_FILENO);

        if (elapsed < *next)
                return;
        *next = elapsed + (terminal ? 0.5 : REPORT_S);
        printf("%s[wait-control-plane] %s%s%s: %.0f s of %u s: ", terminal ? "\r\033[K" : "",
               p->name ? p->name : "", p->name ? " at " : "", p->url, elapsed, limit_s);
        clean_print(stdout, p->last, false);
        fputs(terminal ? "" : "\n", stdout);
        fflush(stdout);
}

/* Sets `out` only if the kubelet reports a problem with the pod. */
static bool find_cause(const char *name, char out[CAUSE_SIZE]) {
        char manifest[PATH_MAX], reason[LOG_TAIL_SIZE], log[LOG_TAIL_SIZE] = "";
        enum pod_reason kind;
        struct stat st;

        snprintf(manifest, sizeof manifest, KUBE_MANIFESTS_DIR "/%s.yaml", name);
        if (stat(manifest, &st) < 0 || (kind = pod_reason_find(name, st.st_mtime, reason)) < POD_REASON_CRASH)
                return false;
        if (kind == POD_REASON_CRASH)
                log_tail_of_pod("", name, st.st_mtime, log);
        if (*log)
                snprintf(out, CAUSE_SIZE, "%s keeps exiting: %s", name, log);
        else
                snprintf(out, CAUSE_SIZE, "the kubelet cannot start %s: %s", name, reason);
        return true;
}

/* Prints each new cause once. The API server exits without etcd, so etcd's cause comes first. */
static void report_cause(struct wait *w, const struct probe *p, const char *clear) {
        char cause[CAUSE_SIZE];

        if (!(!p->name && find_cause("etcd", cause)) &&
            !find_cause(p->name ? p->name : "kube-apiserver", cause))
                *cause = '\0';
        if (*cause && strcmp(cause, w->cause) != 0) {
                fputs(clear, stdout);
                clean_line(stdout, "[wait-control-plane] %s", cause);
                fflush(stdout);
        }
        memcpy(w->cause, cause, sizeof cause);
}

/* The kubelet starts them all: without it there is nothing to wait for. */
static bool is_over(const struct timeouts *limits, double elapsed, struct probe *kubelet) {
        if (elapsed * 1e6 >= limits->control_plane_us) {
                probe_ask(kubelet);
                return true;
        }
        return elapsed * 1e6 >= limits->kubelet_us && !probe_ask(kubelet);
}

static int give_up(const struct wait *w, const struct probe *p, double elapsed, struct error *e) {
        if (*w->cause)
                error_set(e, EXIT_FAILED,
                          "%s does not answer after %.0f s: %s. Fix the cause, then run this again", p->url,
                          elapsed, w->cause);
        else if (p->name)
                error_set(
                        e, EXIT_FAILED,
                        "%s does not answer at %s, %.0f s were waited for it: %s; the kubelet (%s): %s. Its "
                        "log is in /var/log/pods/kube-system_%s-%s_*/%s; run this again when it runs",
                        p->name, p->url, elapsed, p->last, w->kubelet.url, w->kubelet.last, p->name,
                        w->ctx->config->node_name, p->name);
        else
                error_set(e, EXIT_FAILED,
                          "%s does not answer, %.0f s were waited for it: %s; the kubelet (%s): %s. Look at "
                          "`journalctl -u kubelet` and at the logs of the containers, then run this again",
                          p->url, elapsed, p->last, w->kubelet.url, w->kubelet.last);
        return -ETIMEDOUT;
}

static int wait_loop(struct wait *w, struct error *e) {
        const struct timeouts *limits = &w->ctx->config->timeouts;
        struct waiting waiting = wait_begin(limits->control_plane_us, PAUSE_MS);
        double next = 1, next_cause = REPORT_S, elapsed;
        const char *clear = isatty(STDOUT_FILENO) ? "\r\033[K" : "";
        const struct probe *p;

        for (ask_silent(w); (p = first_silent(w)); ask_silent(w)) {
                if (is_over(limits, elapsed = wait_seconds(&waiting), &w->kubelet)) {
                        report_cause(w, p, clear);
                        fputs(clear, stdout);
                        return give_up(w, p, elapsed, e);
                }
                if (elapsed >= next_cause) {
                        next_cause = elapsed + REPORT_S;
                        report_cause(w, p, clear);
                }
                progress(p, elapsed, limits->control_plane_us / 1000000, &next);
                wait_pause(PAUSE_MS);
        }
        printf("%s[wait-control-plane] %s answers%s after %.1f s\n", clear, w->v[0].url,
               w->n > 1 ? ", and so do the others," : "", wait_seconds(&waiting));
        if (!probe_ask(&w->kubelet))
                clean_line(stdout, "[wait-control-plane] the kubelet (%s) does not: %s", w->kubelet.url,
                           w->kubelet.last);
        return 0;
}

static int open_all(struct wait *w, bool all, struct error *e) {
        int r = (w->multi = curl_multi_init()) ? 0 : -ENOMEM;

        w->n = 1;
        if (r < 0 || (r = api_server_open(w->ctx, &w->v[0])) < 0 ||
            (w->ctx->config->health.kubelet.enabled && (r = probe_open(&w->kubelet)) < 0))
                return error_errno(e, r, NULL, "cannot ask the API server");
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

        if (*ctx->root || ctx->config->dry_run || ctx->config->witness)
                return 0;
        snprintf(w.kubelet.url, sizeof w.kubelet.url, "%s", ctx->config->health.kubelet.endpoint);
        return (r = open_all(&w, all, e)) < 0 ? r : wait_loop(&w, e);
}

int phase_wait(struct phase_ctx *ctx, const char *sub, struct error *e) {
        (void)sub;
        return wait_for(ctx, true, e);
}

int phase_wait_api_server(const struct phase_ctx *ctx, struct error *e) {
        return wait_for(ctx, false, e);
}
