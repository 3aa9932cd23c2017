/* The check for configured features that need a newer kernel. It compares versions, because a probe would
 * load modules and create tables. Vendors backport features, so a finding is only a warning. */
#include "agent/setup/preflight/checks.h"
#include <sys/utsname.h>

static bool drops_vip_packets(const struct phase_ctx *ctx) {
        for (size_t i = 0; i < ctx->config->vips.n; i++)
                if (!ctx->config->vips.items[i].accept)
                        return !ctx->worker && !ctx->config->witness;
        return false;
}

static bool balances(const struct phase_ctx *ctx) {
        return ctx->config->api_load_balancing && !ctx->worker && !ctx->config->witness;
}

static bool holds_service_addresses(const struct phase_ctx *ctx) {
        return ctx->config->pool.n > 0 && !ctx->worker && !ctx->config->witness;
}

static bool uses_wireguard(const struct phase_ctx *ctx) {
        return ctx->config->cni == CNI_FLANNEL && ctx->config->flannel_backend == FLANNEL_WIREGUARD;
}

static const struct feature {
        bool (*used)(const struct phase_ctx *ctx);
        unsigned major, minor;
        const char *setting, *kernel_feature, *effect;
} features[] = {
        { drops_vip_packets, 5, 12, "accept: false", "nftables tables that belong to a process",
          "this master cannot hold that VIP" },
        { balances, 5, 12, "apiServerLoadBalancing", "nftables tables that belong to a process",
          "this master serves all API connections itself while it holds the VIP" },
        { holds_service_addresses, 5, 12, "serviceAddresses", "nftables tables that belong to a process",
          "this master cannot hold a Service address" },
        { uses_wireguard, 5, 6, "flannel's wireguard backend", "WireGuard",
          "the pod network does not start on this node" },
};

void preflight_kernel_release(struct preflight *p, const struct preflight_check *c, const char *release) {
        char *end;
        unsigned long major = strtoul(release, &end, 10), minor;

        if (*end != '.')
                return;
        minor = strtoul(end + 1, NULL, 10);
        for (const struct feature *f = features; f < features + ARRAY_SIZE(features); f++)
                if ((major < f->major || (major == f->major && minor < f->minor)) && f->used(p->ctx))
                        preflight_add(p, c->level, c->name,
                                      "%s needs Linux %u.%u or later (%s), but this machine runs %s. Unless "
                                      "your distribution has backported the feature, %s. Upgrade the kernel, "
                                      "or remove the setting",
                                      f->setting, f->major, f->minor, f->kernel_feature, release, f->effect);
}

void preflight_kernel(struct preflight *p, const struct preflight_check *c) {
        struct utsname u;

        if (uname(&u) == 0)
                preflight_kernel_release(p, c, u.release);
}
