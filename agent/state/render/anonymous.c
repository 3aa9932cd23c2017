#include "agent/state/render/anonymous.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/state/render/file_set.h"
#include "agent/state/render/pod_probe.h"
#include <strings.h>

static bool is_anonymous(const struct static_pod *pod, const struct pod_probe *p) {
        const char *port = static_pod_flag(pod, "secure-port");
        const struct ynode *header;

        for (size_t i = 0; (header = ynode_item(p->headers, i)); i++)
                if (!strcasecmp(ynode_text(header, "name"), "authorization"))
                        return false;
        return p->type == POD_PROBE_HTTP && port && p->port == strtoul(port, NULL, 10);
}

/* A missing `enabled` means false. YAML 1.1 also spells true as "yes", "y" and "on". */
static bool is_enabled(const struct ynode *anonymous) {
        const char *value = ynode_text(anonymous, "enabled");

        return !strcasecmp(value, "true") || !strcasecmp(value, "yes") || !strcasecmp(value, "y") ||
               !strcasecmp(value, "on");
}

/* Conditions match the whole path without its query. An empty list admits every path. */
static bool admits(const struct ynode *conditions, const char *path) {
        const struct ynode *condition;
        size_t n, i;

        path += *path == '/';
        n = strcspn(path, "?");
        for (i = 0; (condition = ynode_item(conditions, i)); i++) {
                const char *allowed = ynode_text(condition, "path");

                if (*allowed == '/' && strlen(allowed + 1) == n && !strncmp(allowed + 1, path, n))
                        return true;
        }
        return i == 0;
}

static int check_text(const struct static_pod *pod, const char *file, const char *text, size_t size,
                      struct error *e) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        struct pod_probe probes[POD_PROBES_MAX];
        size_t n = pod_probes(pod, "", probes);
        const struct ynode *anonymous;

        if (ydocs_parse(text, size, file, &docs, NULL) < 0 || docs.n == 0 ||
            !(anonymous = ynode_get(docs.items[0], "anonymous")) || anonymous->kind != YNODE_MAP)
                return 0;
        for (const struct pod_probe *p = probes; p < probes + n; p++) {
                const struct ynode *conditions = ynode_get(anonymous, "conditions");

                if (!is_anonymous(pod, p))
                        continue;
                if (!is_enabled(anonymous))
                        return error_at(e, file, anonymous->line, anonymous->column,
                                        "anonymous.enabled is false, so the kubelet's %s of kube-apiserver "
                                        "(%s) would fail with HTTP 401. "
                                        "Allow only the probes instead: `anonymous: {enabled: true, "
                                        "conditions: [{path: /livez}, {path: /readyz}]}`",
                                        p->field, p->path);
                if (!admits(conditions, p->path))
                        return error_at(e, file, conditions->line, conditions->column,
                                        "anonymous.conditions does not list %.*s, so the kubelet's %s of "
                                        "kube-apiserver would fail with HTTP 401. Add this path",
                                        (int)strcspn(p->path, "?"), p->path, p->field);
        }
        return 0;
}

int anonymous_check(const char *root, const struct file_set *shared, const struct static_pod *pod,
                    struct error *e) {
        const char *path = static_pod_flag(pod, "authentication-config");
        CLEANUP(secret_freep) char *text = NULL;
        char file[PATH_MAX];
        const char *given = path && shared ? file_set_text_at(shared, path) : NULL;
        size_t size;

        if (given)
                return check_text(pod, path, given, strlen(given), e);
        if (!path || static_pod_host_path(pod, path, file) < POD_MOUNT_FILE ||
            root_load(root, file, YAML_MAX_SIZE, &text, &size) < 0)
                return 0;
        return check_text(pod, file, text, size, e);
}
