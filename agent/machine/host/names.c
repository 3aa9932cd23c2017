#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/verify.h"
#include "agent/state/render/host_name.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>

#define HOSTS        "/etc/hosts"
#define CLOUD_CONFIG "/etc/cloud/cloud.cfg"
#define BEGIN        "# triarch: names that did not resolve; `triarch reset` takes this block out\n"
#define END          "# triarch: end\n"

enum { MAX_NAMES = 40 };

const char *host_names_block(const char *hosts, const char **ret_end) {
        const char *begin = strstr(hosts, BEGIN), *end = begin ? strstr(begin, END) : NULL;

        *ret_end = end ? end + strlen(END) : NULL;
        return end ? begin : NULL;
}

char *host_names_text(const char *hosts, const struct host_name *names, size_t n) {
        const char *end, *begin = host_names_block(hosts, &end);
        size_t head = begin ? (size_t)(begin - hosts) : strlen(hosts), size;
        char *text = NULL;
        FILE *f = open_memstream(&text, &size);

        if (!f)
                return NULL;
        fprintf(f, "%.*s", (int)head, hosts);
        if (n > 0 && head > 0 && hosts[head - 1] != '\n')
                fputc('\n', f);
        if (n > 0)
                fputs(BEGIN, f);
        for (size_t i = 0; i < n; i++)
                fprintf(f, "%s %s\n", names[i].address, names[i].name);
        if (n > 0)
                fputs(END, f);
        fputs(begin ? end : "", f);
        if (fclose(f) == 0)
                return text;
        free(text);
        return NULL;
}

bool host_names_ours(const char *hosts, const char *name) {
        const char *end, *s = host_names_block(hosts, &end);
        size_t k = strlen(name);

        for (; s && s < end; s += strcspn(s, "\n") + 1) {
                const char *second = s + strcspn(s, " \n");

                if (*s != '#' && *second == ' ' && !strncmp(second + 1, name, k) && second[1 + k] == '\n')
                        return true;
        }
        return false;
}

static bool is_address(const char *s) {
        struct vrrp_ip ip;

        return vrrp_ip_parse(s, &ip) == 0;
}

static bool resolves(const char *name) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
        struct addrinfo *list = NULL;
        int r = getaddrinfo(name, NULL, &hints, &list);

        if (r == 0)
                freeaddrinfo(list);
        return r == 0;
}

struct names {
        struct host_name v[MAX_NAMES];
        struct vrrp_ip_text text[MAX_NAMES]; /* storage for formatted addresses in v[] */
        size_t n;
};

static void add(struct names *x, const char *hosts, const char *name, const char *address) {
        if (!name || !address || x->n == MAX_NAMES || is_address(name))
                return;
        for (size_t i = 0; i < x->n; i++)
                if (!strcmp(x->v[i].name, name))
                        return;
        if (host_names_ours(hosts, name) || !resolves(name))
                x->v[x->n++] = (struct host_name){ name, address };
}

static void add_ip(struct names *x, const char *hosts, const char *name, const struct vrrp_ip *ip) {
        if (x->n == MAX_NAMES)
                return;
        x->text[x->n] = vrrp_ip_text(ip);
        add(x, hosts, name, x->text[x->n].v);
}

static void collect(const struct config *c, const char *hosts, struct names *x) {
        const struct vip_config *vip = config_vip(c);

        add(x, hosts, c->node_name, c->advertise_address);
        if (vip && vip->n_addresses > 0 && c->endpoint_host)
                add_ip(x, hosts, c->endpoint_host, &vip->addresses[0].ip);
        for (size_t i = 0; vip && i < vip->n_members; i++)
                add_ip(x, hosts, vip->members[i].name, &vip->members[i].address);
}

static bool cloud_init_rewrites_hosts(const char *root) {
        if (!cloud_init_is_enabled(root))
                return false;
        if (root_grep(root, CLOUD_CONFIG, "^cloud_init_modules") &&
            !root_grep(root, CLOUD_CONFIG, "update[_-]etc[_-]hosts"))
                return false;
        return root_grep_files(root, "{" CLOUD_CONFIG "{,.d/*.cfg},/var/lib/cloud/instance/*.txt}",
                               "^manage_etc_hosts: *[\"']?([Tt]rue|[Yy]es|template)", NULL);
}

/* The operator may have added the name too. The kubelet and all kubeconfigs depend on it. */
static bool endpoint_lasts(const struct phase_ctx *ctx, const char *hosts) {
        const char *name = ctx->config->endpoint_host;

        return !name || is_address(name) || !hosts || !strstr(hosts, name) ||
               !cloud_init_rewrites_hosts(ctx->root) ||
               root_grep_files(ctx->root, "/etc/cloud/templates/hosts.*", name, NULL);
}

#define REWRITTEN                                                                                            \
        "cloud-init rewrites " HOSTS                                                                         \
        " at each boot (manage_etc_hosts), so the control plane endpoint %s will no longer resolve. Add "    \
        "the name to DNS, or remove the module update_etc_hosts from " CLOUD_CONFIG

static void check_endpoint_lasts(const struct phase_ctx *ctx, const char *hosts) {
        if (!endpoint_lasts(ctx, hosts))
                host_warn(REWRITTEN, ctx->config->endpoint_host);
}

/* Changes nothing with --root, because name resolution cannot be tested for a tree. */
int host_names(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(freep) char *hosts = NULL;
        CLEANUP(freep) char *text = NULL;
        struct names x = { 0 };
        size_t size;
        bool there;
        int r;

        if (is_offline_root(ctx->root)) {
                hosts = root_read(ctx->root, HOSTS);
                check_endpoint_lasts(ctx, hosts);
                return 0;
        }
        if ((r = managed_read(ctx, HOSTS, &hosts, &size, &there, e)) < 0)
                return r;
        collect(ctx->config, hosts, &x);
        if (!(text = host_names_text(hosts, x.v, x.n)))
                return error_memory(e);
        check_endpoint_lasts(ctx, text);
        if (!strcmp(text, hosts))
                return 0;
        r = managed_put(
                ctx, "host",
                &(struct managed_file){ .path = HOSTS, .mode = 0644, .text = text, .size = strlen(text) }, e);
        return r < 0 ? r : 0;
}

void host_names_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(freep) char *hosts = root_read(ctx->root, HOSTS);
        const struct vip_config *vip = config_vip(ctx->config);
        const char *name = ctx->config->endpoint_host;

        if (!name || is_address(name))
                return;
        if (!endpoint_lasts(ctx, hosts))
                node_findings_add(out, REWRITTEN, name);
        if (is_offline_root(ctx->root) || resolves(name))
                return;
        node_findings_add(out,
                          "neither DNS nor " HOSTS
                          " resolves the control plane endpoint %s, so new connections to the API fail",
                          name);
        if (vip && vip->n_addresses > 0)
                node_findings_remedy(out, HOST_PHASE "names");
}
