#include "agent/state/render/component.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/settings.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>

static const struct component_row {
        const char *name, *port;
} components[COMPONENTS] = {
        [COMPONENT_CONTROLLER_MANAGER] = { "kube-controller-manager", PORT_TEXT(PORT_CONTROLLER_MANAGER) },
        [COMPONENT_SCHEDULER] = { "kube-scheduler", PORT_TEXT(PORT_SCHEDULER) },
};

const char *component_name(unsigned component) {
        return components[component].name;
}

/* Returns an address at which the component can be reached. "" means all addresses. */
static const char *reachable(const char *bind_address) {
        if (!bind_address || !*bind_address || !strcmp(bind_address, "0.0.0.0"))
                return "127.0.0.1";
        return !strcmp(bind_address, "::") ? "::1" : bind_address;
}

int component_url(const char *root, unsigned component, char out[COMPONENT_URL_SIZE], struct error *e) {
        const struct component_row *row = &components[component];
        CLEANUP(static_pod_done) struct static_pod pod;
        const char *port, *path;
        char host[CONFIG_HOST_PORT_SIZE];
        int r = static_pod_load(root, row->name, &pod, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        port = static_pod_flag(&pod, "secure-port");
        path = static_pod_liveness(&pod);
        if (!port)
                port = row->port;
        if (!strcmp(port, "0"))
                return 0;
        snprintf(out, COMPONENT_URL_SIZE, "https://%s%s",
                 config_host_port(reachable(static_pod_flag(&pod, "bind-address")),
                                  (unsigned)strtoul(port, NULL, 10), host),
                 path ? path : "/healthz");
        return 1;
}
