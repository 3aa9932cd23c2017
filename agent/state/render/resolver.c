#include "agent/state/render/resolver.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "templates/render.h"
#include <arpa/inet.h>

#define RESOLVED_FILE "/run/systemd/resolve/resolv.conf"

/* Returns true if a pod can use the server. A pod cannot reach the host's link-local neighbors. */
static bool count_server(const char *address, const char *cluster_dns, struct resolver_servers *count) {
        bool loops = cluster_dns && !strcmp(address, cluster_dns);
        struct in6_addr v6;
        struct in_addr v4;

        if (inet_pton(AF_INET, address, &v4) == 1)
                loops |= v4.s_addr == INADDR_ANY || ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
        else if (inet_pton(AF_INET6, address, &v6) == 1 && !IN6_IS_ADDR_LINKLOCAL(&v6))
                loops |= IN6_IS_ADDR_LOOPBACK(&v6) || IN6_IS_ADDR_UNSPECIFIED(&v6);
        else
                return false;
        count->looping += loops;
        count->usable += !loops;
        return !loops;
}

struct resolver_servers resolver_scan(const char *text, const char *cluster_dns, FILE *out) {
        struct resolver_servers count = { 0 };

        for (const char *s = text ?: ""; *(s += strspn(s, " \t\r\n")); s += strcspn(s, "\n")) {
                char key[16], value[64];

                if (strchr("#;", *s) || sscanf(s, "%15s%*[ \t]%63[^ \t\r\n]", key, value) != 2 ||
                    (!strcmp(key, "nameserver") && !count_server(value, cluster_dns, &count)))
                        continue;
                if (out)
                        fprintf(out, "%.*s\n", (int)strcspn(s, "\r\n"), s);
        }
        return count;
}

const char *resolver_problem(const struct phase_ctx *ctx, const char *path) {
        CLEANUP(freep) char *text = root_read(ctx->root, path);
        struct resolver_servers count = resolver_scan(text, ctx->config->cluster_dns, NULL);

        if (!text && root_has_entry(ctx->root, path))
                return "is a broken link or unreadable";
        if (!text) /* a tree may be only a part of a machine */
                return is_offline_root(ctx->root) ? NULL : "does not exist";
        if (count.looping)
                return "has a local nameserver, through which CoreDNS would query itself in a loop";
        return count.usable ? NULL : "has no nameserver that a pod can use";
}

const char *resolver_host_file(const char *root) {
        return root_has(root, RESOLVED_FILE) ? RESOLVED_FILE : "/etc/resolv.conf";
}

bool resolver_needs_own_file(const struct phase_ctx *ctx) {
        CLEANUP(freep) char *kubelet = root_read(ctx->root, tmpl_path("kubelet-config", NULL));
        const char *file = resolver_host_file(ctx->root);
        CLEANUP(freep) char *text = root_read(ctx->root, file);

        if (kubelet)
                return strstr(kubelet, RESOLVER_OWN_FILE) != NULL;
        /* In a tree, the target of a link into /run appears only at boot. */
        return (text || !is_offline_root(ctx->root)) && resolver_problem(ctx, file);
}

const char *resolver_for_kubelet(const struct phase_ctx *ctx) {
        if (root_has(ctx->root, RESOLVER_OWN_FILE) || (phase_is_dry(ctx) && resolver_needs_own_file(ctx)))
                return RESOLVER_OWN_FILE;
        return root_has(ctx->root, RESOLVED_FILE) ? RESOLVED_FILE : NULL;
}
