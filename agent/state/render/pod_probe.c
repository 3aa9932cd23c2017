#include "agent/state/render/pod_probe.h"
#include "agent/base/common/decimal.h"
#include <strings.h>

const struct ynode *pod_container(const struct static_pod *pod, size_t i) {
        return ynode_item(ynode_get(ynode_get(pod->docs.items[0], "spec"), "containers"), i);
}

static unsigned number(const char *text) {
        uint64_t value;

        return decimal_parse(text, 0, UINT16_MAX, &value) ? (unsigned)value : 0;
}

static unsigned port_number(const struct ynode *container, const char *port) {
        const struct ynode *named;

        for (size_t i = 0; *port && (named = ynode_item(ynode_get(container, "ports"), i)); i++)
                if (!strcmp(ynode_text(named, "name"), port))
                        return number(ynode_text(named, "containerPort"));
        return number(port);
}

/* Returns false if the probe has no handler. The order is the kubelet's. */
static bool read_handler(const struct ynode *container, const struct ynode *probe, struct pod_probe *p) {
        static const struct {
                const char *field;
                enum pod_probe_type type;
        } handlers[] = { { "exec", POD_PROBE_EXEC },
                         { "httpGet", POD_PROBE_HTTP },
                         { "tcpSocket", POD_PROBE_TCP },
                         { "grpc", POD_PROBE_TCP } };

        for (size_t i = 0; i < ARRAY_SIZE(handlers); i++) {
                const struct ynode *h = ynode_get(probe, handlers[i].field);

                if (!h || h->kind != YNODE_MAP)
                        continue;
                p->type = handlers[i].type;
                if (*ynode_text(h, "host"))
                        p->host = ynode_text(h, "host");
                p->path = ynode_text(h, "path");
                p->port = port_number(container, ynode_text(h, "port"));
                p->https = !strcasecmp(ynode_text(h, "scheme"), "https");
                p->headers = ynode_get(h, "httpHeaders");
                p->command = ynode_get(h, "command");
                return true;
        }
        return false;
}

size_t pod_probes(const struct static_pod *pod, const char *node_ip, struct pod_probe ret[POD_PROBES_MAX]) {
        static const char *const fields[POD_PROBE_KINDS] = { "startupProbe", "livenessProbe",
                                                             "readinessProbe" };
        const struct ynode *container;
        size_t n = 0;

        for (size_t i = 0; (container = pod_container(pod, i)); i++)
                for (unsigned kind = 0; kind < POD_PROBE_KINDS && n < POD_PROBES_MAX; kind++) {
                        const struct ynode *probe = ynode_get(container, fields[kind]);

                        ret[n] = (struct pod_probe){ .container = ynode_text(container, "name"),
                                                     .sidecar = i > 0,
                                                     .kind = kind,
                                                     .field = fields[kind],
                                                     .host = node_ip,
                                                     .delay_s = number(
                                                             ynode_text(probe, "initialDelaySeconds")) };
                        n += read_handler(container, probe, &ret[n]);
                }
        return n;
}
