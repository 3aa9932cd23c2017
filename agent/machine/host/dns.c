/* The phase host/dns, which gives pods a resolv.conf if the host's would stop CoreDNS. */
#include "agent/base/common/root_file.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/state/render/resolver.h"

/* Copies the first file that has a usable server. The last three hold the upstream servers of a local cache.
 */
static const char *copy_upstream(const struct phase_ctx *ctx, FILE *out) {
        const char *const files[] = { resolver_host_file(ctx->root), "/etc/resolv.conf",
                                      "/run/NetworkManager/no-stub-resolv.conf", "/run/dnsmasq/resolv.conf",
                                      "/etc/resolv.dnsmasq" };

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(freep) char *text = root_read(ctx->root, files[i]);

                if (resolver_scan(text, ctx->config->cluster_dns, NULL).usable) {
                        resolver_scan(text, ctx->config->cluster_dns, out);
                        return files[i];
                }
        }
        return NULL;
}

/* Without a server, resolv.conf(5) means the local machine, which a pod reaches at the node IP. A resolver
 * that listens there answers, and no query leaves the machine otherwise. Search domains are omitted, because
 * pods would try them before the full name of a Service. */
static int create_own_file(struct phase_ctx *ctx, struct error *e) {
        const char *file = resolver_host_file(ctx->root), *problem = resolver_problem(ctx, file), *source;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *out = open_memstream(&text, &size);

        if (!out)
                return error_memory(e);
        fputs("# Written once by triarch: the resolv.conf of this node's pods. Restart CoreDNS after an "
              "edit.\n",
              out);
        if (!(source = copy_upstream(ctx, out)))
                fprintf(out, "nameserver %s\n", ctx->config->advertise_address);
        if (fclose(out) != 0)
                return error_memory(e);
        if (problem && source)
                host_warn("%s %s. Pods use " RESOLVER_OWN_FILE " instead, a copy of the other servers in %s",
                          file, problem, source);
        else if (problem)
                host_warn("%s %s. Pods use " RESOLVER_OWN_FILE
                          " instead, so that cluster DNS works. To resolve names outside the cluster, put "
                          "your DNS server into that file",
                          file, problem);
        return managed_own(ctx, "host", RESOLVER_OWN_FILE, text, e);
}

static int check_file(const struct phase_ctx *ctx, const char *file) {
        const char *problem = *file ? resolver_problem(ctx, file) : NULL;

        if (problem)
                host_warn("%s %s. CoreDNS cannot run on this node. Correct the file, or set resolvConf in a "
                          "KubeletConfiguration to another file",
                          file, problem);
        return 0;
}

int host_dns(struct phase_ctx *ctx, struct error *e) {
        const char *flag = config_argument(&ctx->config->kubelet_extra_args, "resolv-conf");
        char field[PATH_MAX];
        int r;

        if (flag || host_kubelet_value(ctx->config, "resolvConf", field, sizeof field))
                return check_file(ctx, flag ?: field);
        if (root_has(ctx->root, RESOLVER_OWN_FILE))
                return check_file(ctx, RESOLVER_OWN_FILE);
        if (!resolver_needs_own_file(ctx) || !ctx->config->advertise_address)
                return check_file(ctx, resolver_host_file(ctx->root));
        r = create_own_file(ctx, e);
        return r < 0 ? r : 0;
}
