#include "agent/diagnostics/check/run.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/diagnostics/check/address.h"
#include "agent/diagnostics/check/objects.h"
#include "agent/diagnostics/check/symptoms.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/setup/init/addon_health.h"
#include "agent/state/render/values.h"
#include <errno.h>
#include <pthread.h>
#include <sys/random.h>

enum { POLL_MS = 400, STARTUP_POLL_MS = 1000, RETRY_MS = 3000, SPARE_S = 30 };
enum { WEBHOOK_MS = 35000 }; /* the API server waits up to 30 s for a webhook, and then names it */
/* After an outage of the API, client-go pauses for up to a minute before it resumes a watch, and as long
 * again before it lists if the watch has expired. The rest is for the API server's startup. */
enum { RECONNECT_S = 150 };

struct run {
        struct check_survey *survey;
        const struct check_options *options;
        struct check_objects objects;
        char image[512];
        bool addon_timed_out;
};

struct log_reader {
        struct run *run;
        size_t node;
        const char *container;
        pthread_t thread;
};

static int connect_api(const struct config *c, struct kube **ret, struct error *e) {
        char server[CONFIG_URL_SIZE];
        int r = kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), ret, e);

        if (r == 0)
                kube_limits(*ret, 0, RETRY_MS);
        return r;
}

/* Prefers the runtime's own setting, which in an adopted cluster is often not kubeadm's. */
static void choose_default_image(struct run *run) {
        const struct config *c = run->survey->config;
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct static_pod_image pause;
        struct cri_status status;
        struct error ignored;

        if (run->options->image)
                snprintf(run->image, sizeof run->image, "%s", run->options->image);
        else if (cri_new(c->cri_socket, &cri, NULL) == 0 && cri_status(cri, &status, &ignored) == 0 &&
                 *status.sandbox_image)
                snprintf(run->image, sizeof run->image, "%s", status.sandbox_image);
        else if (render_image_named(&(struct phase_ctx){ .config = c, .root = "" }, "pause", &pause) == 0)
                snprintf(run->image, sizeof run->image, "%s/pause:%s", pause.repository, pause.tag);
}

static int find_dns(struct run *run, struct error *e) {
        const struct config *c = run->survey->config;
        CLEANUP(jread_decref) json_t *services = NULL;
        const json_t *service;
        size_t i;
        int r;

        if (!c->dns_disabled)
                return 0;
        r = kube_list(run->objects.kube, &(struct kube_ref){ "v1", "Service", "kube-system", NULL },
                      &services, e);
        json_array_foreach(services, i, service) {
                if (!strcmp(json_text(json_object_get(service, "spec"), "clusterIP"), c->cluster_dns))
                        return 0;
        }
        run->survey->no_dns = true;
        return r;
}

static int find_policies(struct run *run, struct error *e) {
        static const struct kube_query q = {
                .ref = { "networking.k8s.io/v1", "NetworkPolicy", NULL, NULL },
                .label = "!triarch.dev/check",
                .fields = "metadata{namespace} spec{podSelector{matchLabels} ingress{ports{port}}}",
        };
        CLEANUP(jread_decref) json_t *policies = NULL;
        const int r = kube_query_list(run->objects.kube, &q, &policies, e);

        check_read_policies(run->survey, policies);
        return r;
}

static int fail_if_stopped(const struct run *run, int r, struct error *e) {
        return *run->options->stop ? error_file(e, -EINTR, NULL, "the check was interrupted") : r;
}

/* An add-on counts as failing after a long outage too, although it is about to start. A failed request is
 * left to the next step, which reports it. */
static bool find_unready_addon(const struct run *run, struct addon_health *ret) {
        const struct addon_query q = { .kube = run->objects.kube,
                                       .root = "",
                                       .node = run->survey->config->node_name,
                                       .now = time(NULL) };
        struct addon_healths all;

        (void)addon_health_read(&q, &all, &(struct error){ 0 }); /* a partial list will do */
        for (size_t i = 0; i < all.n; i++)
                if (all.v[i].state >= ADDON_STARTING) {
                        *ret = all.v[i];
                        return true;
                }
        return false;
}

/* The tests also run with an add-on that does not start, because they may show the reason. */
static int await_addons(struct run *run, struct waiting w, struct error *e) {
        struct addon_health addon;

        while (!*run->options->stop && !run->addon_timed_out && find_unready_addon(run, &addon)) {
                if (!run->options->quiet && wait_should_report(&w))
                        clean_line(stderr, "Waiting for %s: %s", addon.name, addon.cause);
                run->addon_timed_out = !wait_more(&w);
                if (!run->options->quiet && run->addon_timed_out)
                        clean_line(
                                stderr,
                                "%s is still not ready, so tests may fail. To wait longer, raise --timeout",
                                addon.name);
        }
        return fail_if_stopped(run, 0, e);
}

static int read_cluster(struct run *run, unsigned seed, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL, *pods = NULL;
        struct kube *k = run->objects.kube;
        int r;

        if ((r = kube_list(k, &(struct kube_ref){ "v1", "Node", NULL, NULL }, &nodes, e)) < 0 ||
            (r = check_choose_nodes(run->survey, nodes, run->options->nodes, seed, e)) < 0 ||
            (r = kube_list_cached(k, &(struct kube_ref){ "v1", "Pod", "kube-system", NULL }, "tier",
                                  "control-plane", &pods, e)) < 0)
                return r;
        check_read_mirror_pods(run->survey, pods);
        choose_default_image(run);
        if ((r = find_policies(run, e)) < 0)
                return r;
        return find_dns(run, e);
}

static int start_server(struct run *run, size_t i, struct error *e) {
        struct check_node *n = &run->survey->nodes[i];
        CLEANUP(jread_decref) json_t *node = NULL;
        int r;

        if (!n->ready || !n->platform)
                return 0;
        if (!run->options->image &&
            (r = kube_get(run->objects.kube, &(struct kube_ref){ "v1", "Node", NULL, n->name }, &node, e)) <
                    0)
                return r;
        snprintf(n->image, sizeof n->image, "%s", check_pause_image(node, run->image));
        r = check_objects_add_pod(&run->objects, i, CHECK_SERVER, e);
        if (r < 0 || run->survey->policies < CHECK_POLICIES_EXPECTED)
                return r;
        return check_objects_add_pod(&run->objects, i, CHECK_ISOLATED, e);
}

/* Tells whether a server pod, or else a probing pod, has this state. */
static bool any_pod(const struct check_survey *s, bool servers, enum check_pod_state state) {
        for (size_t i = 0; i < s->n_nodes; i++)
                for (enum check_role role = 0; role < CHECK_ROLES; role++)
                        if (check_role_serves(role) == servers && s->nodes[i].pods[role].state == state)
                                return true;
        return false;
}

static int await_pods(struct run *run, bool servers, struct error *e) {
        unsigned start_s = run->options->start_timeout_s;
        struct waiting w = wait_begin((uint64_t)(start_s + CHECK_PROBE_MAX_S) * 1000000, POLL_MS);
        int r = 0;

        while (r == 0 && !*run->options->stop &&
               ((any_pod(run->survey, servers, CHECK_POD_PENDING) && wait_seconds(&w) < start_s) ||
                (!servers && any_pod(run->survey, servers, CHECK_POD_RUNNING))) &&
               wait_more(&w))
                r = check_objects_refresh(&run->objects, e);
        return fail_if_stopped(run, r, e);
}

static int start_servers(struct run *run, struct error *e) {
        int r = check_objects_create(&run->objects, run->image, e);

        for (size_t i = 0; r == 0 && i < run->survey->n_nodes && !*run->options->stop; i++)
                r = start_server(run, i, e);
        return r < 0 ? r : await_pods(run, true, e);
}

static int run_probes(struct run *run, struct error *e) {
        struct check_survey *s = run->survey;
        int r = 0;

        check_plan(s);
        for (size_t i = 0; i < s->n_nodes; i++)
                for (enum check_role role = 0; r == 0 && role < CHECK_ROLES && !*run->options->stop; role++)
                        if (s->nodes[i].pods[role].n_probes > 0)
                                r = check_objects_add_pod(&run->objects, i, role, e);
        if (r < 0 || (r = await_pods(run, false, e)) < 0)
                return r;
        for (size_t i = 0; i < s->n_nodes; i++)
                for (enum check_role role = 0; role < CHECK_ROLES; role++)
                        if (s->nodes[i].pods[role].state == CHECK_POD_PENDING)
                                check_objects_explain(&run->objects, i, role);
        return 0;
}

/* Shortens an API error for display, by skipping the request's path and the HTTP status. */
static const char *without_request(const char *message) {
        const char *status = strstr(message, "(HTTP ");
        const char *reason = strstr(status ? status : message, ": ");

        return reason ? reason + 2 : message;
}

/* Sends the request of `kubectl logs`. It runs in a thread, because a blocked port costs a timeout. */
static void *read_log(void *userdata) {
        const struct log_reader *reader = userdata;
        struct check_survey *s = reader->run->survey;
        struct check_node *n = &s->nodes[reader->node];
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(freep) char *text = NULL;
        char path[256];
        struct error e;

        snprintf(path, sizeof path, "/api/v1/namespaces/" CHECK_NAMESPACE "/pods/%s/log?container=%s",
                 check_pod_name(s, reader->node, CHECK_SERVER).v, reader->container);
        if (connect_api(s->config, &k, &e) < 0)
                return NULL;
        if (kube_get_raw(k, path, &text, &e) < 0) {
                n->logs = kube_response_timed_out(k) ? CHECK_TIMEOUT : CHECK_ERROR;
                snprintf(n->logs_error, sizeof n->logs_error, "%.*s", CHECK_REASON_SIZE - 1,
                         without_request(e.message));
                n->address_unused = check_address_is_unused(n->kubelet_ip);
                return NULL;
        }
        /* The kubelet reports an unreadable log file in the body, with status 200. */
        n->logs = strstr(text, "failed to ") == text || strstr(text, "unable to ") == text ? CHECK_ERROR
                                                                                           : CHECK_OK;
        snprintf(n->logs_error, sizeof n->logs_error, "%s", text);
        return NULL;
}

static size_t start_log_readers(struct run *run, struct log_reader readers[CHECK_NODES]) {
        size_t n = 0;

        for (size_t i = 0; i < run->survey->n_nodes; i++) {
                const struct check_pod *p = &run->survey->nodes[i].pods[CHECK_SERVER];

                readers[n] = (struct log_reader){
                        .run = run, .node = i, .container = p->state == CHECK_POD_RUNNING ? "probe" : "pause"
                };
                if (p->ips.n > 0 && pthread_create(&readers[n].thread, NULL, read_log, &readers[n]) == 0)
                        n++;
        }
        return n;
}

static int measure(struct run *run, struct error *e) {
        struct log_reader readers[CHECK_NODES];
        size_t n;
        int r;

        if (!run->options->quiet)
                fprintf(stderr, "Starting test pods on %zu of %zu nodes\n", run->survey->n_nodes,
                        run->survey->cluster_nodes);
        run->objects.startup = wait_begin(run->options->start_timeout_s * UINT64_C(1000000), STARTUP_POLL_MS);
        if ((r = start_servers(run, e)) < 0)
                return r;
        /* Again, because a pod keeps the status from before a restart until its kubelet reports. */
        if ((r = await_addons(run, run->objects.startup, e)) < 0)
                return r;
        if (!run->options->quiet)
                fputs("Running the tests\n", stderr);
        n = start_log_readers(run, readers);
        r = run_probes(run, e);
        while (n > 0)
                pthread_join(readers[--n].thread, NULL);
        return r;
}

static int run_once(struct check_survey *s, const struct check_options *options, struct error *e) {
        struct run run = { .survey = s, .options = options };
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error leftover;
        unsigned id;
        int r;

        if (getrandom(&id, sizeof id, 0) < 0)
                return error_errno(e, -errno, NULL, "failed to get random bytes");
        snprintf(s->name, sizeof s->name, "triarch-check-%08x", id);
        if ((r = connect_api(s->config, &k, e)) < 0)
                return r;
        run.objects = (struct check_objects){ .kube = k,
                                              .survey = s,
                                              .stop = options->stop,
                                              .lifetime_s = 3 * options->start_timeout_s + CHECK_PROBE_MAX_S +
                                                            SPARE_S };
        /* First, because a node is not Ready without its network plugin. */
        if ((r = await_addons(&run, wait_begin(options->addon_timeout_s * UINT64_C(1000000), STARTUP_POLL_MS),
                              e)) < 0)
                return r;
        if ((r = read_cluster(&run, id, e)) < 0)
                return r;
        kube_limits(k, WEBHOOK_MS, RETRY_MS);
        r = measure(&run, e);
        if (check_objects_delete(&run.objects, &leftover) < 0)
                clean_line(stderr,
                           "triarch: warning: failed to delete the test objects, which expire after %u s: %s",
                           run.objects.lifetime_s, leftover.message);
        return r;
}

/* Returns how long the clients of the API may still need to reconnect, or 0 if that is unknown. */
static unsigned reconnect_left_s(const struct config *c) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container api;
        int64_t age_s;

        if (cri_new(c->cri_socket, &cri, NULL) < 0 ||
            cri_container_find(cri, "kube-apiserver", c->node_name, &api, &(struct error){ 0 }) <= 0)
                return 0;
        age_s = time(NULL) - api.started_us / 1000000;
        return age_s >= 0 && age_s < RECONNECT_S ? (unsigned)(RECONNECT_S - age_s) : 0;
}

int check_run(struct check_survey *s, const struct check_options *options, struct error *e) {
        const struct config *c = s->config;
        struct waiting w = wait_begin(reconnect_left_s(c) * UINT64_C(1000000), 0);

        for (;;) {
                bool last = wait_is_over(&w);
                int r = run_once(s, options, e);

                if (r < 0 || last || !check_service_seems_unknown(s))
                        return r;
                if (!options->quiet)
                        fprintf(stderr,
                                "CoreDNS or kube-proxy has missed the new Service, and may still be "
                                "connecting to the API. Repeating the tests (%u s left)\n",
                                wait_left_s(&w));
                memset(s, 0, sizeof *s);
                s->config = c;
        }
}
