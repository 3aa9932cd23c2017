#include "agent/lifecycle/features/profile/stale_tokens.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/rollout/core/finding.h"
#include "templates/command.h"

#define STALE_METRIC "\nserviceaccount_stale_tokens_total "
#define EXTEND_FLAG  "service-account-extend-token-expiration"

enum { METRICS_MS = 10000 };

bool stale_tokens_seen(const struct config *own, const char *address) {
        char url[CONFIG_URL_SIZE];
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(freep) char *metrics = NULL;
        struct error unused;
        const char *line;

        config_url(address, own->bind_port, url);
        if (kube_open(KUBE_ADMIN_CONF, url, &k, &unused) < 0)
                return false;
        kube_limits(k, METRICS_MS, 0);
        return kube_get_raw(k, "/metrics", &metrics, &unused) == 0 &&
               (line = strstr(metrics, STALE_METRIC)) && strtod(line + strlen(STALE_METRIC), NULL) > 0;
}

static bool extends_tokens(const struct config *c) {
        const char *flag = config_argument(&c->api_server.extra_args, EXTEND_FLAG);

        return flag ? !tmpl_flag_is_false(flag) : c->profile != PROFILE_HARDENED;
}

static bool report(const struct config *own, const char *name, const char *address, json_t *findings) {
        if (!address || !*address || !stale_tokens_seen(own, address))
                return false;
        finding_add(findings, FINDING_WARNING,
                    "service account tokens will expire after an hour, but the API server on %s has seen "
                    "older ones (serviceaccount_stale_tokens_total). A pod that never reloads its token will "
                    "lose access an hour after its next start. Update such pods, or set " EXTEND_FLAG
                    " to true in apiServer.extraArgs",
                    name);
        return true;
}

void stale_tokens_check(const struct config *own, const struct config *from, const struct config *to,
                        json_t *findings) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct node_info n;
        struct error e;

        if (!extends_tokens(from) || extends_tokens(to) ||
            report(own, own->node_name, own->advertise_address, findings))
                return;
        if (kube_open_local(own, &k, &e) < 0 ||
            kube_list(k, &(struct kube_ref){ .api_version = "v1", .kind = "Node" }, &nodes, &e) < 0)
                finding_add(findings, FINDING_WARNING,
                            "failed to check for pods that do not reload their tokens: %s", e.message);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                node_info_read(json_array_get(nodes, i), &n);
                if (n.role == NODE_MASTER && strcmp(n.name, own->node_name) != 0 &&
                    report(own, n.name, n.address, findings))
                        return;
        }
}
