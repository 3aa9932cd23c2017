/* The check for workers with cgroup v1, before an upgrade to a kubelet that does not start there. */
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/node/workers/preview.h"
#include "agent/setup/preflight/checks.h"
#include "templates/versions.h"

#define METRIC "\nkubelet_cgroup_version "

enum { CALL_MS = 2000, TOTAL_S = 10, NAMES_SHOWN = 10 };

struct worker_names {
        char text[NAMES_SHOWN * (NODE_NAME_SIZE + 2) + 32];
        size_t length, n;
};

static void add_name(struct worker_names *l, const char *name) {
        char *end = l->text + l->length;
        size_t room = sizeof l->text - l->length;

        if (++l->n > NAMES_SHOWN)
                snprintf(end, room, " and %zu more", l->n - NAMES_SHOWN);
        else
                l->length += (size_t)snprintf(end, room, "%s%s", l->length ? ", " : "", name);
}

/* Kubelets have this metric since 1.31. */
static enum node_cgroups ask_kubelet(struct kube *k, const char *node) {
        CLEANUP(freep) char *metrics = NULL;
        char path[NODE_NAME_SIZE + 64];
        struct error unused;
        const char *line;

        snprintf(path, sizeof path, "/api/v1/nodes/%s/proxy/metrics", node);
        kube_limits(k, CALL_MS, 0);
        if (kube_get_raw(k, path, &metrics, &unused) < 0 || !(line = strstr(metrics, METRIC)))
                return CGROUPS_UNKNOWN;
        return line[strlen(METRIC)] == '1' ? CGROUPS_V1 : CGROUPS_V2;
}

/* These are warnings, because the masters can be upgraded while such a worker keeps its kubelet. */
void workers_preview_cgroups(struct kube *k, const json_t *nodes, const struct config *to, json_t *findings) {
        const struct waiting limit = wait_begin(TOTAL_S * UINT64_C(1000000), 0);
        struct worker_names found[CGROUPS_KINDS] = { 0 };
        const char *version = to->kubernetes_version;
        const json_t *node;
        size_t i;

        if (!tmpl_version_has(version, NULL, 0, TMPL_CGROUP_V2) ||
            preflight_takes_cgroup_v1(to->kubelet_config_text))
                return;
        json_array_foreach(nodes, i, node) {
                struct node_view n;

                node_view_read(node, &n);
                if (n.role != NODE_WORKER || tmpl_version_has(n.kubelet, NULL, 0, TMPL_CGROUP_V2))
                        continue;
                if (n.report.cgroups == CGROUPS_UNKNOWN && k && n.ready && !wait_is_over(&limit))
                        n.report.cgroups = ask_kubelet(k, n.name);
                add_name(&found[n.report.cgroups], n.name);
        }
        if (found[CGROUPS_V1].n)
                finding_add(findings, FINDING_WARNING,
                            "kubelet %s does not start with cgroup v1, so these workers cannot be upgraded: "
                            "%s. Boot them with systemd.unified_cgroup_hierarchy=1, or apply a "
                            "KubeletConfiguration with failCgroupV1: false",
                            version, found[CGROUPS_V1].text);
        if (found[CGROUPS_UNKNOWN].n)
                finding_add(
                        findings, FINDING_WARNING,
                        "kubelet %s does not start with cgroup v1, and these workers could not be checked: "
                        "%s. Make sure that `stat -fc %%T /sys/fs/cgroup` prints cgroup2fs there",
                        version, found[CGROUPS_UNKNOWN].text);
}
