#include "agent/base/common/clean.h"
#include "agent/base/common/root_file.h"
#include "agent/base/config/skips.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/verify.h"
#include "templates/manifest.h"
#include "templates/render.h"
#include <stdarg.h>

static const struct part {
        const char *name;
        int (*run)(struct phase_ctx *ctx, struct error *e);
} parts[] = {
        { "modules", host_modules }, { "sysctls", host_sysctls }, { "swap", host_swap },
        { "names", host_names },     { "dns", host_dns },         { "firewall", host_firewall },
        { "selinux", host_selinux }, { "time", host_time },
};

int phase_host(struct phase_ctx *ctx, const char *sub, struct error *e) {
        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
                int r = 0;

                if (!sub || !strcmp(sub, "all") || !strcmp(sub, parts[i].name))
                        r = parts[i].run(ctx, e);
                if (r < 0)
                        return r;
        }
        return 0;
}

void host_warn(const char *fmt, ...) {
        va_list ap;

        fputs("[host] warning: ", stdout);
        va_start(ap, fmt);
        clean_vline(stdout, fmt, ap);
        va_end(ap);
        fflush(stdout);
}

/* Reads a top-level scalar. The parser normalizes every spelling of a boolean to "true" or "false". */
static bool top_value(const char *text, const char *key, char *out, size_t size) {
        CLEANUP(ynode_freep) struct ynode *tree = NULL;
        const struct ynode *n;

        if (!text || tmpl_doc_parse(text, strlen(text), "", &tree, NULL) < 0)
                return false;
        n = ynode_get(tree, key);
        if (!n || n->kind != YNODE_SCALAR || n->type == YTYPE_NULL)
                return false;
        snprintf(out, size, "%s", n->value);
        return true;
}

bool host_kubelet_value(const struct config *c, const char *key, char *out, size_t size) {
        return top_value(c->kubelet_config_text, key, out, size);
}

bool host_proxy_value(const struct config *c, const char *key, char *out, size_t size) {
        return top_value(c->kube_proxy_config_text, key, out, size);
}

bool host_has_ipv6(const struct config *c) {
        bool six = (c->service_subnet && strchr(c->service_subnet, ':')) ||
                   (c->pod_subnet && strchr(c->pod_subnet, ':')) ||
                   (c->advertise_address && strchr(c->advertise_address, ':'));

        for (size_t i = 0; i < c->vips.n; i++)
                for (size_t k = 0; k < c->vips.items[i].n_addresses; k++)
                        six |= c->vips.items[i].addresses[k].ip.family == AF_INET6;
        return six;
}

bool host_will_do(const struct phase_ctx *ctx, const char *part) {
        return !config_skips_phase(ctx->config, "host", part);
}

/* ---- for the repeated checks ---- */

/* Finds the last "--flag=VALUE" or "--flag VALUE" outside comments. */
static bool find_flag(const char *root, const char *file, const char *flag, char out[PATH_MAX]) {
        CLEANUP(freep) char *text = root_read(root, file);
        const size_t n = strlen(flag);
        bool found = false;

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                line[strcspn(line, "#")] = '\0';
                for (const char *s = line; (s = strstr(s, "--")); s += 2) {
                        if (strncmp(s + 2, flag, n) != 0 || (s[n + 2] != '=' && s[n + 2] != ' '))
                                continue;
                        snprintf(out, PATH_MAX, "%.*s", (int)strcspn(s + n + 3, " \t\r\"'\\"), s + n + 3);
                        found = true;
                }
        }
        return found;
}

static bool read_flag(const char *root, const char *flag, char out[PATH_MAX]) {
        CLEANUP(globfree) glob_t g = { 0 };
        bool found = false;

        root_glob(root,
                  "/{var/lib/kubelet/kubeadm-flags.env,etc/systemd/system/kubelet.service{,.d/*.conf},"
                  "etc/{default,sysconfig}/kubelet}",
                  &g);
        for (size_t i = 0; i < g.gl_pathc; i++)
                found |= find_flag(root, g.gl_pathv[i], flag, out);
        return found;
}

static bool read_field(const char *root, const char *file, const char *field, char out[PATH_MAX]) {
        CLEANUP(freep) char *text = root_read(root, file);

        return text && strstr(text, field) && top_value(text, field, out, PATH_MAX);
}

void host_kubelet_drop_ins(const char *root, glob_t *ret) {
        char dir[PATH_MAX], pattern[PATH_MAX + 8];

        if (!read_flag(root, "config-dir", dir) || *dir != '/')
                return;
        snprintf(pattern, sizeof pattern, "%s/*.conf", dir);
        root_glob(root, pattern, ret);
}

const char *host_kubelet_setting(const char *root, const char *flag, const char *field, char out[PATH_MAX]) {
        CLEANUP(globfree) glob_t g = { 0 };

        if (read_flag(root, flag, out))
                return out;
        if (!field)
                return NULL;
        host_kubelet_drop_ins(root, &g);
        for (size_t i = g.gl_pathc; i-- > 0;)
                if (read_field(root, g.gl_pathv[i], field, out))
                        return out;
        return read_field(root, tmpl_path("kubelet-config", NULL), field, out) ? out : NULL;
}

void host_remedy_line(struct node_findings *out, const char *file, unsigned line) {
        node_findings_remedy(out, "sed -i --follow-symlinks '%us/^/# /' %s", line, shell_word(file).v);
}
