#include "agent/setup/init/api_service.h"

static int put(struct phase_ctx *ctx, struct kube *k, const char *template, const char *name,
               struct error *e) {
        const struct vrrp_ip *vip = &config_vip(ctx->config)->addresses[0].ip;
        char port[8];

        snprintf(port, sizeof port, "%u", ctx->config->bind_port);
        return phase_kube_apply(ctx, "upload-config", k, template,
                                (const struct tmpl_pair[]){
                                        { "name", name },
                                        { "family", vip->family == AF_INET ? "IPv4" : "IPv6" },
                                        { "vip", vrrp_ip_text(vip).v },
                                        { "port", port },
                                        { 0 },
                                },
                                e);
}

int api_service_put_slice(struct phase_ctx *ctx, struct kube *k, const char *name, struct error *e) {
        return put(ctx, k, "api-endpoint-slice", name, e);
}

int api_service_put(struct phase_ctx *ctx, struct kube *k, struct error *e) {
        int r = api_service_put_slice(ctx, k, "kubernetes", e);

        if (r < 0)
                return r;
        return put(ctx, k, "api-endpoints", NULL, e);
}
