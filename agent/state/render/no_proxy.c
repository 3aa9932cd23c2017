#include "agent/state/render/no_proxy.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>
#include <strings.h>

struct exceptions {
        const char *given;
        FILE *missing; /* each with a comma in front */
};

void no_proxy_done(struct no_proxy *p) {
        free(p->missing);
        free(p->value);
}

/* Go reads the name in upper case first. */
static struct tmpl_pair *find(struct tmpl_pair *envs, size_t n, const char *upper, const char *lower) {
        struct tmpl_pair *found = NULL;

        for (size_t i = 0; i < n; i++)
                if (!strcmp(envs[i].name, upper) || (!found && !strcmp(envs[i].name, lower)))
                        found = &envs[i];
        return found;
}

static bool is_listed(const char *list, const char *item, size_t size) {
        while (*(list += strspn(list, ", "))) {
                size_t n = strcspn(list, ", ");

                if ((n == size && !strncasecmp(list, item, n)) || (n == 1 && *list == '*'))
                        return true;
                list += n;
        }
        return false;
}

static void add_item(const struct exceptions *x, const char *item, size_t size) {
        if (!is_listed(x->given, item, size))
                fprintf(x->missing, ",%.*s", (int)size, item);
}

/* Adds one item, or several with commas between them. */
static void add(const struct exceptions *x, const char *items) {
        for (const char *s = items; s && *s; s += *s == ',') {
                add_item(x, s, strcspn(s, ","));
                s += strcspn(s, ",");
        }
}

/* The other masters are in the VIP's network. */
static void add_network(const struct exceptions *x, const struct vip_address *vip) {
        struct vrrp_ip ip = vip->ip;
        char text[INET6_ADDRSTRLEN + 8];

        for (unsigned i = vip->prefix; i < vrrp_ip_bits(&ip); i++)
                ip.b[i / 8] &= (uint8_t)~(0x80U >> i % 8);
        snprintf(text, sizeof text, "%s/%u", vrrp_ip_text(&ip).v, vip->prefix);
        add(x, text);
}

static void add_cluster(const struct exceptions *x, const struct config *c) {
        const struct vip_config *vip = config_vip(c);
        char domain[256];

        add(x, c->advertise_address);
        add(x, c->endpoint_host);
        for (size_t i = 0; vip && i < vip->n_addresses; i++)
                add_network(x, &vip->addresses[i]);
        add(x, c->service_subnet);
        add(x, c->pod_subnet);
        snprintf(domain, sizeof domain, ".svc,.%s", c->dns_domain);
        add(x, domain);
        for (size_t i = 0; i < c->etcd_external.endpoints.n; i++) /* "HOST:PORT" is a valid exception */
                add(x, strstr(c->etcd_external.endpoints.items[i], "://") + strlen("://"));
}

static bool is_configured(const struct config *c) {
        const struct component *parts[] = { &c->api_server, &c->controller_manager, &c->scheduler };

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
                if (config_argument(&parts[i]->extra_envs, "NO_PROXY") ||
                    config_argument(&parts[i]->extra_envs, "no_proxy"))
                        return true;
        return false;
}

/* A second init, and adopt, must find the manifests that kubeadm or an earlier release wrote unchanged. */
static bool has_other_value(const char *root, const char *value) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const struct ynode *envs;

        if (static_pod_load(root, "kube-apiserver", &pod, NULL) < 0)
                return false;
        envs = ynode_get(pod.container, "env");
        for (size_t i = 0; envs && i < envs->n; i++) {
                const struct ynode *n = ynode_get(envs->items[i], "value");

                if (n && n->value && !strcmp(n->value, value))
                        return false;
        }
        return true;
}

static int find_missing(const struct config *c, const char *given, struct no_proxy *ret) {
        CLEANUP(freep) char *text = NULL;
        size_t size = 0;
        const struct exceptions x = { given, open_memstream(&text, &size) };

        if (!x.missing)
                return -ENOMEM;
        add_cluster(&x, c);
        if (fclose(x.missing) != 0)
                return -ENOMEM;
        if (!size)
                return 0;
        if (!(ret->missing = strdup(text + 1)) || asprintf(&ret->value, "%s%s", given, text + !*given) < 0) {
                ret->value = NULL;
                return -ENOMEM;
        }
        return 0;
}

int no_proxy_complete(const struct phase_ctx *ctx, struct tmpl_pair *envs, size_t *n, struct no_proxy *ret) {
        struct tmpl_pair *given = find(envs, *n, "NO_PROXY", "no_proxy");
        int r;

        *ret = (struct no_proxy){ 0 };
        if (is_configured(ctx->config) ||
            (!find(envs, *n, "HTTPS_PROXY", "https_proxy") && !find(envs, *n, "HTTP_PROXY", "http_proxy")))
                return 0;
        if ((r = find_missing(ctx->config, given ? given->value : "", ret)) < 0)
                return r;
        if (!ret->missing || has_other_value(ctx->root, ret->value))
                return 0;
        if (given)
                given->value = ret->value;
        else
                envs[(*n)++] = (struct tmpl_pair){ "NO_PROXY", ret->value };
        ret->applied = true;
        return 0;
}

void no_proxy_warn(const struct no_proxy *p, void (*warn)(void *userdata, const char *text), void *userdata) {
        char text[1024];

        if (!p->missing)
                return;
        snprintf(text, sizeof text,
                 p->applied ? "the control plane pods inherit this shell's proxy. Their NO_PROXY also gets "
                              "the cluster's own addresses: %.600s. If nodes are in other networks, add "
                              "those to NO_PROXY"
                            : "this shell has a proxy, and its NO_PROXY does not list %.600s. The existing "
                              "control plane pods keep their proxy settings",
                 p->missing);
        warn(userdata, text);
}
