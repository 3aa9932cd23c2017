/* Validation before the first file is written. It renders everything and checks that the final files are
 * consistent with everything else that is derived from the configuration. */
#include "agent/base/config/effective.h"
#include "agent/state/render/anonymous.h"
#include "agent/state/render/profile.h"
#include "agent/state/render/startable.h"
#include "agent/state/render/values.h"
#include "templates/command.h"
#include "vrrp/link/address.h"

static const struct {
        const char *name;
        enum config_part part;
} pods[] = {
        { "etcd", PART_ETCD },
        { "kube-apiserver", PART_API_SERVER },
        { "kube-controller-manager", PART_CONTROLLER_MANAGER },
        { "kube-scheduler", PART_SCHEDULER },
};

/* Checks that every address in "https://ADDRESS:PORT,..." or a plain address belongs to this machine.
 * Otherwise the component cannot listen on it. */
static int check_listen(const char *pod, const char *flag, const char *value, struct error *e) {
        for (const char *s = value; *s; s += *s == ',') {
                size_t n = strcspn(s, ",");
                char text[256], *host = text, *end;
                struct vrrp_ip ip;

                snprintf(text, sizeof text, "%.*s", (int)n, s);
                s += n;
                if ((end = strstr(text, "://")))
                        host = end + 3;
                if (*host == '[')
                        host[strcspn(host, "]")] = '\0', host++;
                else if ((end = strrchr(host, ':')) && strchr(host, ':') == end)
                        *end = '\0';
                if (vrrp_ip_parse(host, &ip) < 0 || !strcmp(host, "0.0.0.0") || !strcmp(host, "::") ||
                    vrrp_address_is_here(&ip))
                        continue;
                return error_set(e, EXIT_INPUT,
                                 "%s: --%s is %s, but %s is not an address of this machine, so the component "
                                 "cannot listen on it. Correct --apiserver-advertise-address, or use 0.0.0.0 "
                                 "if the value comes from extraArgs or a patch",
                                 pod, flag, value, host);
        }
        return 0;
}

/* Checks that the pod can answer its probes. Otherwise the kubelet keeps restarting it. */
static int check_probes(const char *name, const struct static_pod *pod, struct error *e) {
        const char *anonymous = static_pod_flag(pod, "anonymous-auth");
        const char *secure = static_pod_flag(pod, "secure-port");
        unsigned port = static_pod_probe_port(pod);

        if (port && secure && strtoul(secure, NULL, 10) != port)
                return error_set(
                        e, EXIT_INPUT,
                        "%s: --secure-port is %s, but the pod's probes use port %u. Patch the probes too",
                        name, secure, port);
        if (port && anonymous && tmpl_flag_is_false(anonymous))
                return error_set(e, EXIT_INPUT,
                                 "%s: --anonymous-auth is false, but the kubelet's probes are anonymous. "
                                 "Patch the probes, or use --authentication-config to allow anonymous access "
                                 "to their paths only",
                                 name);
        return 0;
}

/* Checks that patches have not moved etcd or the kubelet away from the endpoint that the agent probes. */
static int check_probed_url(const char *what, const char *field, const struct plain_check *check,
                            const char *url, struct error *e) {
        if (!check->enabled || !strcmp(check->endpoint, url))
                return 0;
        return error_set(e, EXIT_INPUT,
                         "%s listens at %s, but the agent would probe %s. Set %s to the first URL", what, url,
                         check->endpoint, field);
}

static int check_metrics(const struct phase_ctx *ctx, const struct static_pod *pod, struct error *e) {
        const char *urls = static_pod_flag(pod, "listen-metrics-urls");
        char url[METRICS_URL_SIZE];

        if (!ctx->config->patches_dir || !urls || strstr(urls, ctx->config->health.etcd.endpoint))
                return 0;
        config_metrics_url(ctx->config, urls, url);
        return check_probed_url("etcd", "health.etcd.endpoint", &ctx->config->health.etcd, url, e);
}

static bool starts_here(const struct phase_ctx *ctx) {
        return !*ctx->root && !ctx->guess && !ctx->one_phase && !ctx->config->dry_run;
}

static int check_pod(const struct phase_ctx *ctx, size_t i, const char *text, size_t size, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        char flag[64], why[CONTRADICTION_SIZE];
        const char *value;
        int r = static_pod_parse(text, size, pods[i].name, &pod, e);

        for (size_t k = 0; r == 0 && (value = static_pod_nth(&pod, k, flag)); k++) {
                if (value != static_pod_flag(&pod, flag))
                        continue;
                if (!ctx->join && config_contradicts(ctx->config, pods[i].part, flag, value, true, why))
                        r = error_set(e, EXIT_INPUT, "%s: %s", pods[i].name, why);
                else if (starts_here(ctx) && (!strncmp(flag, "listen-", 7) || !strcmp(flag, "bind-address")))
                        r = check_listen(pods[i].name, flag, value, e);
        }
        if (r == 0)
                r = startable_pod(ctx->config, pods[i].name, &pod, e);
        if (r == 0 && pods[i].part == PART_ETCD)
                r = check_metrics(ctx, &pod, e);
        if (r == 0 && pods[i].part == PART_API_SERVER)
                r = anonymous_check(ctx->root, ctx->files, &pod, e);
        return r < 0 || ctx->join ? r : check_probes(pods[i].name, &pod, e);
}

static const char *text_of(const struct ydocs *docs, const char *key) {
        const struct ynode *n = docs->n ? ynode_get(docs->items[0], key) : NULL;

        return n && n->kind == YNODE_SCALAR ? n->value : "";
}

static int check_kubelet(const struct phase_ctx *ctx, const char *text, size_t size, struct error *e) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        char why[CONTRADICTION_SIZE], url[HEALTHZ_URL_SIZE];
        unsigned long port;
        int r = ydocs_parse(text, size, "KubeletConfiguration", &docs, e);

        if (r < 0 || ctx->worker)
                return r;
        if (!ctx->join && docs.n && (r = startable_kubelet(ctx->config, docs.items[0], e)) < 0)
                return r;
        if (config_contradicts(ctx->config, PART_KUBELET, "staticPodPath", text_of(&docs, "staticPodPath"),
                               true, why))
                return error_set(e, EXIT_INPUT, "KubeletConfiguration: %s", why);
        port = strtoul(text_of(&docs, "healthzPort"), NULL, 10);
        if (!ctx->config->patches_dir || !port || port > UINT16_MAX)
                return 0;
        config_healthz_url(text_of(&docs, "healthzBindAddress"), (unsigned)port, url);
        return check_probed_url("the kubelet", "health.kubelet.endpoint", &ctx->config->health.kubelet, url,
                                e);
}

int render_validate(const struct phase_ctx *ctx, struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct pki_params p;
        const char *name;
        int r;

        if ((r = profile_validate(ctx, e)) < 0 || (r = render_pki_params(ctx, &p, e)) < 0 ||
            (r = render_values_new(ctx, &v, e)) < 0)
                return r;
        for (size_t i = 0; r == 0; i++) {
                CLEANUP(freep) char *text = NULL;
                size_t size;

                if (!(name = i < ARRAY_SIZE(pods) ? pods[i].name : tmpl_kubelet_file(i - ARRAY_SIZE(pods))))
                        break;
                if (!render_wanted(v, name) || (r = render_template(v, name, &text, &size, e)) < 0)
                        continue;
                if (i < ARRAY_SIZE(pods))
                        r = ctx->worker ? 0 : check_pod(ctx, i, text, size, e);
                else if (i == ARRAY_SIZE(pods) && (r = check_kubelet(ctx, text, size, e)) == 0)
                        r = profile_validate_kubelet(ctx->config, text, e);
        }
        return r < 0 || ctx->join ? r : startable_addons(ctx->config, v, e);
}
