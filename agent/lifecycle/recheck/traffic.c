/* The checks that this master forwards the traffic of Services. */
#include "agent/base/clients/http_fetch.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/follow.h"
#include "agent/base/config/skips.h"
#include "agent/base/tls/tcp.h"
#include "agent/base/util/text.h"
#include "agent/failover/services/placement.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/machine/host/forwarding.h"
#include "agent/machine/host/verify.h"
#include <errno.h>

enum { TIMEOUT_MS = 300, BODY_SIZE = 512, DNS_PORT = 53, HTTPS_PORT = 443 };
enum { ATTEMPTS = 8 };           /* each may go to the endpoint of a master that is down */
enum { LAST_TIMEOUT_MS = 1500 }; /* a local REJECT rule takes effect only with the second SYN */

/* host_sysctls_verify() reports the switches for all interfaces. */
void recheck_interface_forwarding(const struct phase_ctx *ctx, struct node_findings *out) {
        const struct vip_config *vip = config_vip(ctx->config);
        char interface[IF_NAMESIZE], key[HOST_FORWARDING_KEY];

        if (!vip || !host_forwards(AF_INET, "", key))
                return;
        config_interface_name(vip, interface);
        if (host_forwards(AF_INET, interface, key))
                return;
        node_findings_add(out, "%s is 0, so the traffic of Services that arrives there is dropped", key);
        host_sysctl_advise(ctx->root, key, out);
}

static size_t on_body(char *data, size_t size, size_t n, void *body) {
        text_append(body, BODY_SIZE, "%.*s", (int)(size * n), data);
        return size * n;
}

static bool proxy_has_written_rules(const struct config *c) {
        char server[CONFIG_HOST_PORT_SIZE], url[sizeof server + 16], body[BODY_SIZE] = "";
        const struct http_fetch request = { .url = url,
                                            .protocols = "http",
                                            .timeout_ms = TIMEOUT_MS,
                                            .on_data = on_body,
                                            .userdata = body };
        struct proxy_sync sync;

        snprintf(url, sizeof url, "http://%s/healthz",
                 config_host_port(c->advertise_address, PORT_PROXY_HEALTHZ, server));
        return http_fetch(&request).status == 200 && proxy_sync_parse(body, &sync) && *sync.v;
}

/* The kernel needs a route before it applies kube-proxy's rules. Sends no packet. */
static bool has_route(const char *address) {
        CLEANUP(closep) int fd = -1;
        struct sockaddr_storage to;
        struct vrrp_ip ip;

        if (vrrp_ip_parse(address, &ip) < 0)
                return false;
        fd = socket(ip.family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        return fd >= 0 && connect(fd, (struct sockaddr *)&to, vrrp_ip_sockaddr(&ip, HTTPS_PORT, 0, &to)) == 0;
}

static int try_connect(const char *host, uint16_t port, unsigned timeout_ms) {
        CLEANUP(closep) int fd = tcp_connect(host, port, NULL, timeout_ms, NULL);

        return fd < 0 ? fd : 0;
}

/* DNS is first, because an API server logs each connection without a request. kube-proxy itself refuses the
 * connections to a Service without endpoints. */
static bool reaches_a_service(const struct config *c) {
        if (try_connect(c->cluster_dns, DNS_PORT, TIMEOUT_MS) == 0)
                return true;
        for (int i = 1; i <= ATTEMPTS; i++) {
                const int r =
                        try_connect(c->service_ip, HTTPS_PORT, i < ATTEMPTS ? TIMEOUT_MS : LAST_TIMEOUT_MS);

                if (r == 0 || r == -ECONNREFUSED)
                        return true;
        }
        return false;
}

/* kube-proxy stays healthy when its rules are flushed, and restores them only at its next full sync. Trying a
 * cluster IP works in all of its modes, and needs no capability. */
void recheck_service_rules(const struct phase_ctx *ctx, struct node_findings *out) {
        const struct config *c = ctx->config;

        if (config_omits_proxy(c) || !c->advertise_address || !has_route(c->service_ip))
                return;
        if (!proxy_has_written_rules(c) || reaches_a_service(c))
                return;
        if (c->endpoint_host && try_connect(c->endpoint_host, c->endpoint_port, TIMEOUT_MS) < 0)
                return; /* the API is down */
        node_findings_add(
                out,
                "the cluster IP %s is unreachable although kube-proxy is healthy. Its rules were probably "
                "flushed, so connections to Services through this master fail",
                c->service_ip);
        node_findings_remedy(out,
                             "kubectl --kubeconfig " KUBE_ADMIN_CONF
                             " -n kube-system delete pod -l k8s-app=kube-proxy "
                             "--field-selector spec.nodeName=%s",
                             shell_word(c->node_name).v);
}
