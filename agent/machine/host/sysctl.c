#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/inotify.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/sysctl_files.h"
#include "agent/machine/host/uplinks.h"
#include "agent/machine/host/verify.h"
#include <errno.h>
#include <fcntl.h>

#define SYSCTL_CONF "/etc/sysctl.conf"
#define UFW_CONF    "/etc/ufw/sysctl.conf"
#define REMEDY_FILE "/etc/sysctl.d/zz-forwarding.conf"
#define EFFECT      "the traffic of pods and Services fails"

enum { MAX_SETTINGS = 4 + HOST_MAX_UPLINKS };

struct setting {
        const char *key; /* with dots, as in the files */
        const char *value;
};

/* Lists the required sysctls in the order in which they must be set. */
static size_t settings(const struct config *c, const struct host_uplinks *uplinks,
                       struct setting out[MAX_SETTINGS]) {
        static const struct setting always[] = {
                { SYSCTL_IP_FORWARD, "1" },
                { "net.bridge.bridge-nf-call-iptables", "1" },
                { "net.bridge.bridge-nf-call-ip6tables", "1" },
        };
        size_t n = ARRAY_SIZE(always);

        memcpy(out, always, sizeof always);
        if (!host_has_ipv6(c))
                return n;
        for (size_t i = 0; i < uplinks->n; i++)
                out[n++] = (struct setting){ uplinks->keys[i], "2" };
        out[n++] = (struct setting){ HOST_IPV6_FORWARDING, "1" };
        return n;
}

static void warn_of(const struct sysctl_source *found, const struct setting *s, const char *effect) {
        if (found->state == SYSCTL_SET && found->value != strtol(s->value, NULL, 10))
                host_warn("%s:%u sets %s to %ld, but a node requires %s. %s", found->file, found->line,
                          s->key, found->value, s->value, effect);
}

/* Debian links that file into sysctl.d. */
static bool is_sysctl_conf(const char *root, const char *file) {
        char target[PATH_MAX];

        return root_resolve(root, file, target) == 0 && !strcmp(target, SYSCTL_CONF);
}

static void warn_of_conflicts(const char *root, const struct setting *s) {
        struct sysctl_source found;

        sysctl_at_boot(root, s->key, &found);
        if (!is_sysctl_conf(root, found.file))
                warn_of(&found, s,
                        strcmp(basename(found.file), basename(HOST_SYSCTL_FILE)) > 0
                                ? "That file overrides " HOST_SYSCTL_FILE
                                  " at the next boot, so remove the line"
                                : HOST_SYSCTL_FILE " is applied later and overrides it");
        sysctl_in_file(root, SYSCTL_CONF, s->key, &found);
        warn_of(&found, s, "`sysctl --system` and tuned apply that file last, so remove the line");
        sysctl_in_file(root, UFW_CONF, s->key, &found);
        warn_of(&found, s, "ufw applies that file whenever it starts, so remove the line");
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
        for (size_t i = 0; i < n; i++)
                warn_of_conflicts(ctx->root, &v[i]);
        r = managed_own(ctx, "host", HOST_SYSCTL_FILE, text, e);
        for (size_t i = 0; i < n && r >= 0 && !is_offline_root(ctx->root) && !ctx->config->dry_run; i++)
                r = apply(ctx, &v[i], e);
        if (r < 0)
                return r;
        return host_inotify(ctx, e);
}

int host_sysctl_undo(void *userdata, const char *key, const char *before, struct error *why) {
        int r = write_value(key, before);

        (void)userdata;
        if (r < 0)
                return error_errno(why, r, NULL, "failed to restore %s to %s", key, before);
        return r;
}

/* ---- the repeated check ---- */

/* The remedy can only turn the setting on. It works even if the file has changed since, or lacks its last
 * line break. */
#define APPEND_LINE "printf '\\n%%s\\n' %s=1 >>%s"

static void advise_line(const char *file, const char *key, struct node_findings *out) {
        node_findings_remedy(out, APPEND_LINE, shell_word(key).v, shell_word(file).v);
}

void host_sysctl_advise(const char *root, const char *key, struct node_findings *out) {
        char line[256], dotted[128], unused[128];
        struct sysctl_source boot;
        bool has_file;

        snprintf(line, sizeof line, "%s=1", key);
        host_sysctl_line(line, dotted, unused);
        sysctl_at_boot(root, dotted, &boot);
        has_file = boot.state == SYSCTL_SET && strncmp(boot.file, "/run/", strlen("/run/")) != 0;
        if (has_file && boot.value != 0)
                node_findings_remedy(out, "sysctl -w %s=1", shell_word(key).v);
        else
                node_findings_remedy(out, "sysctl -w %s=1 && " APPEND_LINE, shell_word(key).v,
                                     shell_word(has_file ? boot.key : key).v,
                                     shell_word(has_file ? boot.file : REMEDY_FILE).v);
}

static bool report_off(const struct sysctl_source *found, const char *when, struct node_findings *out) {
        if (found->state != SYSCTL_SET || found->value != 0)
                return false;
        node_findings_add(out, "%s:%u sets %s to 0, so " EFFECT " after %s", found->file, found->line,
                          found->key, when);
        advise_line(found->file, found->key, out);
        return true;
}

/* On an adopted node, a script or the pod network may enable forwarding. */
static void report_lost(const char *root, const char *key, struct node_findings *out) {
        if (!managed_noted(root, "file", HOST_SYSCTL_FILE))
                return;
        node_findings_add(out, HOST_SYSCTL_FILE " has lost %s, so " EFFECT " after the next boot", key);
        if (root_has(root, HOST_SYSCTL_FILE)) /* the phase keeps an edited file */
                advise_line(HOST_SYSCTL_FILE, key, out);
        else
                node_findings_remedy(out, HOST_PHASE "sysctls");
}

static void verify_files(const char *root, const char *key, struct node_findings *out) {
        struct sysctl_source found = { .state = SYSCTL_UNSET };

        if (root_grep(root, "/etc/ufw/ufw.conf", "^ENABLED=.?yes")) /* ufw starts after systemd-sysctl */
                sysctl_in_file(root, UFW_CONF, key, &found);
        if (found.state == SYSCTL_UNSET)
                sysctl_at_boot(root, key, &found);
        if (report_off(&found, "the next boot", out))
                return;
        if (found.state == SYSCTL_UNSET && !strstr(key, "bridge")) /* the bridge filter is on by default */
                report_lost(root, key, out);
        sysctl_in_file(root, SYSCTL_CONF, key, &found);
        report_off(&found, "`sysctl --system` or a start of tuned", out);
}

static void verify_kernel(const char *root, const char *key, struct node_findings *out) {
        char value[64];

        if (read_value(key, value) < 0 || strcmp(value, "0") != 0)
                return;
        node_findings_add(out, "the sysctl %s is 0, so " EFFECT, key);
        if (!strcmp(key, HOST_IPV6_FORWARDING)) /* the phase keeps the routes from router advertisements */
                node_findings_remedy(out, HOST_PHASE "sysctls");
        else
                host_sysctl_advise(root, key, out);
}

void host_sysctls_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        struct setting v[MAX_SETTINGS] = { 0 };
        const size_t n = settings(ctx->config, &(struct host_uplinks){ 0 }, v);

        for (size_t i = 0; i < n; i++) {
                if (strstr(v[i].key, "bridge") && !host_needs_bridge_filter(ctx->config))
                        continue; /* other pod networks may not use a bridge */
                verify_files(ctx->root, v[i].key, out);
                if (!is_offline_root(ctx->root))
                        verify_kernel(ctx->root, v[i].key, out);
        }
        host_inotify_verify(ctx, out);
}
