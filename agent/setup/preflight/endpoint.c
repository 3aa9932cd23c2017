#include "agent/setup/preflight/checks.h"
#include <netdb.h>

/* Checks that controlPlaneEndpoint resolves to the VIP, because kubeconfigs, kubelets and kube-proxy
 * connect to that name. If the name does not resolve at all, the phase host adds it to /etc/hosts. */
void preflight_endpoint(struct preflight *p, const struct preflight_check *c) {
        const struct config *config = p->ctx->config;
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
        const struct vip_config *v = config_vip(config);
        struct addrinfo *list = NULL;
        struct vrrp_ip ip;

        if (!v || !config->endpoint_host || vrrp_ip_parse(config->endpoint_host, &ip) == 0 ||
            getaddrinfo(config->endpoint_host, NULL, &hints, &list) != 0)
                return;
        for (const struct addrinfo *a = list; a; a = a->ai_next) {
                struct sockaddr_storage sa = { 0 };

                memcpy(&sa, a->ai_addr, a->ai_addrlen);
                ip = vrrp_ip_of_sockaddr(&sa);
                if (vrrp_ip_none(&ip) || config_is_vip(v, &ip))
                        continue;
                preflight_add(p, c->level, c->name,
                              "%s (controlPlaneEndpoint) resolves to %s, not to the VIP %s, so clients would "
                              "not connect to the VIP. Correct DNS or /etc/hosts, or ignore this check if "
                              "your own proxy forwards that address to the VIP",
                              config->endpoint_host, vrrp_ip_text(&ip).v,
                              vrrp_ip_text(&v->addresses[0].ip).v);
                break;
        }
        freeaddrinfo(list);
}
