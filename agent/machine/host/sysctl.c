#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/uplinks.h"
#include "agent/machine/host/verify.h"
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>

#define SYSCTL_CONF "/etc/sysctl.conf"
#define EFFECT      "the traffic of pods and Services fails"

enum { MAX_SETTINGS = 4 + HOST_MAX_UPLINKS };

struct setting {
        const char *key; /* with dots, as in the files */
        const char *value;
};

/* Lists the required sysctls in the order in which they must be set. */
static size_t settings(const struct config *c, const struct host_uplinks *uplinks,
                       struct setting out[MAX_SETTINGS]) {
        static const struct setting four[] = {
                { "net.ipv4.ip_forward", "1" },
                { "net.bridge.bridge-nf-call-iptables", "1" },
                { "net.bridge.bridge-nf-call-ip6tables", "1" },
        };
        size_t n = ARRAY_SIZE(four);

        memcpy(out, four, sizeof four);
        if (!host_has_ipv6(c))
                return n;
        for (size_t i = 0; i < uplinks->n; i++)
                out[n++] = (struct setting){ uplinks->keys[i], "2" };
        out[n++] = (struct setting){ HOST_IPV6_FORWARDING, "1" };
        return n;
}

bool host_sysctl_line(const char *line, char key[128], char value[128]) {
        size_t n = 0, k;
        char first;

        line += strspn(line, " \t-");
        if (*line == '#' || *line == ';')
                return false;
        /* If the first separator is a slash, dots and slashes are swapped (sysctl.d(5)). */
        first = line[strcspn(line, "./= \t\n")];
        for (; *line && !strchr(" \t=\n", *line) && n < 127; line++, n++)
                key[n] = first != '/' ? *line : *line == '/' ? '.' : *line == '.' ? '/' : *line;
        key[n] = '\0';
        line += strspn(line, " \t");
        if (n == 0 || *line != '=')
                return false;
        line += 1 + strspn(line + 1, " \t");
        k = strcspn(line, "\n");
        while (k > 0 && isspace((unsigned char)line[k - 1]))
                k--;
        snprintf(value, 128, "%.*s", (int)(k < 127 ? k : 127), line);
        return true;
}

static bool sets_key(const char *written, const char *key) {
        return !strcmp(written, key) ||
               (!strcmp(key, "net.ipv4.ip_forward") && !strcmp(written, "net.ipv4.conf.all.forwarding"));
}

/* A search of the files that set sysctls at boot. */
struct search {
        const char *root;
        const struct setting *v;
        size_t n;
        struct node_findings *out; /* NULL: print warnings */
        bool is_set[MAX_SETTINGS]; /* a file has the required value */
};

static void check_file(struct search *x, const char *path, bool wins, const char *effect) {
        CLEANUP(freep) char *text = root_read(x->root, path);
        char key[128], value[128];
        unsigned number = 0;

        for (const char *s = text; s && *s; s += strcspn(s, "\n"), s += *s == '\n') {
                number++;
                for (size_t i = 0; i < x->n && host_sysctl_line(s, key, value); i++) {
                        if (!sets_key(key, x->v[i].key))
                                continue;
                        if (!strcmp(value, x->v[i].value)) {
                                x->is_set[i] = true;
                        } else if (!x->out) {
                                host_warn("%s:%u sets %s to %s, but a node requires %s. %s", path, number,
                                          key, value, x->v[i].value, effect);
                        } else if (wins) {
                                node_findings_add(x->out,
                                                  "%s:%u sets %s to %s, so " EFFECT " after the next boot",
                                                  path, number, key, value);
                                host_remedy_line(x->out, path, number);
                        }
                }
        }
}

/* systemd-sysctl applies the files of all directories in the order of their names, and the last value wins.
 */
static void check_directories(struct search *x) {
        CLEANUP(globfree) glob_t g = { 0 };
        char target[PATH_MAX];

        root_glob(x->root, "/{etc,run,usr/local/lib,usr/lib}/sysctl.d/*.conf", &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                const int order = strcmp(basename(g.gl_pathv[i]), basename(HOST_SYSCTL_FILE));

                if ((order == 0 && !x->out) || root_resolve(x->root, g.gl_pathv[i], target) < 0 ||
                    !strcmp(target, SYSCTL_CONF))
                        continue;
                check_file(x, g.gl_pathv[i], order >= 0,
                           order > 0 ? "That file overrides " HOST_SYSCTL_FILE
                                       " at the next boot, so remove the line"
                                     : HOST_SYSCTL_FILE " is applied later and overrides it");
        }
}

/* Reports conflicting settings in other files. */
static void check_others(struct search *x) {
        check_directories(x);
        check_file(x, SYSCTL_CONF, true,
                   "`sysctl --system` and tuned apply that file last, so remove the line");
        check_file(x, "/etc/ufw/sysctl.conf", true,
                   "ufw applies that file whenever it starts, so remove the line");
}

/* Maps a key to its path: "net.ipv6.conf.eth0/1.accept_ra" is /proc/sys/net/ipv6/conf/eth0.1/accept_ra. */
static void proc_path(const char *key, char out[PATH_MAX]) {
        size_t n = (size_t)snprintf(out, PATH_MAX, "/proc/sys/");

        for (; *key && n + 1 < PATH_MAX; key++)
                out[n++] = *key == '.' ? '/' : *key == '/' ? '.' : *key;
        out[n] = '\0';
}

static int read_value(const char *key, char out[64]) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        int r;

        proc_path(key, path);
        if ((r = file_read(path, 4096, &text, NULL)) < 0)
                return r;
        snprintf(out, 64, "%.*s", (int)strcspn(text, "\n"), text);
        return 0;
}

static int write_value(const char *key, const char *value) {
        char path[PATH_MAX];
        CLEANUP(closep) int fd = -1;

        proc_path(key, path);
        fd = open(path, O_WRONLY | O_CLOEXEC);
        if (fd < 0)
                return -errno;
        return write(fd, value, strlen(value)) < 0 ? -errno : 0;
}

static int apply(struct phase_ctx *ctx, const struct setting *s, struct error *e) {
        char before[64];
        int r = read_value(s->key, before);

        if (r < 0) {
                host_warn("cannot set %s now (%s): the kernel module that provides it is not loaded", s->key,
                          strerror(-r));
                return 0;
        }
        if (!strcmp(before, s->value))
                return 0;
        if ((r = managed_note(ctx, "sysctl", s->key, before, e)) < 0)
                return r;
        if ((r = write_value(s->key, s->value)) < 0)
                return error_set(e, EXIT_FAILED,
                                 "failed to change %s from %s to %s: %s. Set it on the host that runs this "
                                 "machine, or skip this step with --skip-phases host/sysctls",
                                 s->key, before, s->value, strerror(-r)),
                       r;
        printf("[host] set %s to %s (was %s)\n", s->key, s->value, before);
        ctx->made++;
        return 0;
}

int host_sysctls(struct phase_ctx *ctx, struct error *e) {
        char text[8192] = "# Written by triarch; `triarch reset` removes it.\n";
        struct setting v[MAX_SETTINGS] = { 0 };
        struct host_uplinks uplinks = { 0 };
        size_t n;
        int r;

        if (host_has_ipv6(ctx->config)) {
                if ((r = host_uplinks(ctx, &uplinks)) < 0)
                        return error_errno(e, r, NULL,
                                           "failed to read this machine's addresses and IPv6 routes");
        }
        n = settings(ctx->config, &uplinks, v);
        for (size_t i = 0; i < n; i++)
                text_append(text, sizeof text, "%s = %s\n", v[i].key, v[i].value);
        check_others(&(struct search){ .root = ctx->root, .v = v, .n = n });
        r = managed_own(ctx, "host", HOST_SYSCTL_FILE, text, e);
        for (size_t i = 0; i < n && r >= 0 && !is_offline_root(ctx->root) && !ctx->config->dry_run; i++)
                r = apply(ctx, &v[i], e);
        return r < 0 ? r : 0;
}

int host_sysctl_undo(void *userdata, const char *key, const char *before, struct error *why) {
        int r = write_value(key, before);

        (void)userdata;
        if (r < 0)
                return error_errno(why, r, NULL, "failed to restore %s to %s", key, before);
        return r;
}

/* ---- the repeated check ---- */

static void verify_setting(const struct search *x, size_t i) {
        const struct setting *s = &x->v[i];
        char value[64];

        if (!x->is_set[i] && managed_noted(x->root, "file", HOST_SYSCTL_FILE)) {
                node_findings_add(x->out,
                                  HOST_SYSCTL_FILE " has lost a sysctl, so " EFFECT " after the next boot");
                node_findings_remedy(x->out, "%s" HOST_PHASE "sysctls",
                                     root_has(x->root, HOST_SYSCTL_FILE) ? "mv " HOST_SYSCTL_FILE
                                                                           " " HOST_SYSCTL_FILE ".edited && "
                                                                         : "");
        }
        if (!is_offline_root(x->root) && read_value(s->key, value) == 0 && !strcmp(value, "0")) {
                node_findings_add(x->out, "the sysctl %s is 0, so " EFFECT, s->key);
                node_findings_remedy(x->out, "sysctl -w %s=%s", s->key, s->value);
        }
}

void host_sysctls_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        struct setting v[MAX_SETTINGS] = { 0 };
        const size_t n = settings(ctx->config, &(struct host_uplinks){ 0 }, v);
        struct search x = { .root = ctx->root, .v = v, .out = out };

        for (size_t i = 0; i < n; i++) /* other pod networks may not use a bridge */
                if (!strstr(v[i].key, "bridge") || host_needs_bridge_filter(ctx->config))
                        v[x.n++] = v[i];
        check_others(&x);
        for (size_t i = 0; i < x.n; i++)
                verify_setting(&x, i);
}
