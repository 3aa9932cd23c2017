#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "agent/base/util/unit_name.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/software.h"
#include "agent/machine/host/verify.h"
#include "templates/words.h"
#include <errno.h>
#include <sys/swap.h>

#define ZRAM_CONFIG "/systemd/zram-generator.conf"
#define UNITS       "/etc/systemd/system/"

/* Decodes the octal escapes of fstab(5) and /proc/swaps, such as \040 for a space, in place. */
static void unescape(char *path) {
        char *out = path;

        for (const char *s = path; *s; s++)
                if (*s == '\\' && s[1] <= '3' && strspn(s + 1, "01234567") >= 3) {
                        *out++ = (char)((s[1] - '0') << 6 | (s[2] - '0') << 3 | (s[3] - '0'));
                        s += 3;
                } else
                        *out++ = *s;
        *out = '\0';
}

static void source_path(const char *what, size_t n, char path[256]) {
        static const struct {
                const char *tag, *dir;
        } tags[] = {
                { "UUID=", "/dev/disk/by-uuid/" },
                { "LABEL=", "/dev/disk/by-label/" },
                { "PARTUUID=", "/dev/disk/by-partuuid/" },
                { "PARTLABEL=", "/dev/disk/by-partlabel/" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(tags); i++) {
                size_t k = strlen(tags[i].tag);

                if (n > k && !strncmp(what, tags[i].tag, k)) {
                        if (what[k] == '"' && n > k + 2)
                                snprintf(path, 256, "%s%.*s", tags[i].dir, (int)(n - k - 2), what + k + 1);
                        else
                                snprintf(path, 256, "%s%.*s", tags[i].dir, (int)(n - k), what + k);
                        return;
                }
        }
        snprintf(path, 256, "%.*s", (int)n, what);
        unescape(path);
}

/* The fields are device, mount point, type and options. "noauto" entries are not enabled at boot; systemd
 * handles that distinction, so the options are not read here. */
bool host_fstab_swap(const char *fstab, size_t i, unsigned *ret_line, char path[256]) {
        unsigned line = 0;

        for (const char *s = fstab; *s; s += strcspn(s, "\n"), s += *s == '\n') {
                const char *field[3];
                size_t size[3];
                const char *at = s;

                line++;
                for (size_t k = 0; k < 3; k++) {
                        at += strspn(at, " \t");
                        field[k] = at;
                        size[k] = strcspn(at, " \t\r\n");
                        at += size[k];
                }
                if (*field[0] == '#' || size[2] != 4 || strncmp(field[2], "swap", 4) != 0 || i-- > 0)
                        continue;
                *ret_line = line;
                source_path(field[0], size[0], path);
                return true;
        }
        return false;
}

/* Masks the swap unit. The mask is triarch's own file and removing it undoes the change, so /etc/fstab is
 * never edited. */
static int mask(struct phase_ctx *ctx, const char *path, const char *where, struct error *e) {
        char unit[UNIT_NAME_SIZE], link[PATH_MAX];
        int r = unit_name_of_path(path, ".swap", unit);

        if (r < 0)
                return error_set(e, EXIT_FAILED, "the path of the swap area %s is too long", path), r;
        snprintf(link, sizeof link, UNITS "%s", unit);
        r = managed_link(ctx, "host", link, "/dev/null", e);
        if (r == MANAGED_MADE && !ctx->config->dry_run)
                printf("[host] swap on %s (%s) is no longer enabled by systemd at boot: masked %s\n", path,
                       where, unit);
        return r;
}

static int mask_fstab(struct phase_ctx *ctx, bool *ret_changed, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char path[256], where[64];
        unsigned line;
        int r = 0;

        if (root_load(ctx->root, "/etc/fstab", 1 << 20, &text, NULL) < 0)
                return 0;
        for (size_t i = 0; r >= 0 && host_fstab_swap(text, i, &line, path); i++) {
                snprintf(where, sizeof where, "/etc/fstab line %u", line);
                r = mask(ctx, path, where, e);
                *ret_changed |= r == MANAGED_MADE;
        }
        return r;
}

/* zram-generator creates a swap unit at each boot. Its file in /etc replaces the vendor's. */
static const char *zram_file(const char *root) {
        return root_has_entry(root, "/etc" ZRAM_CONFIG) ? "/etc" ZRAM_CONFIG : "/usr/lib" ZRAM_CONFIG;
}

static bool zram_device(const char *line, char path[256]) {
        char number[4];

        if (sscanf(line, " [zram%3[0-9]", number) != 1)
                return false;
        snprintf(path, 256, "/dev/zram%s", number);
        return true;
}

static int mask_zram(struct phase_ctx *ctx, bool *ret_changed, struct error *e) {
        const char *file = zram_file(ctx->root);
        CLEANUP(freep) char *text = root_read(ctx->root, file);
        char path[256];
        int r = 0;

        for (char *rest = text, *line; r >= 0 && (line = strsep(&rest, "\n"));) {
                if (!zram_device(line, path))
                        continue;
                r = mask(ctx, path, file, e);
                *ret_changed |= r == MANAGED_MADE;
        }
        return r;
}

static int off(struct phase_ctx *ctx, const char *path, const char *priority, struct error *e) {
        int r = managed_note(ctx, "swap", path, priority, e);

        if (r < 0)
                return r;
        if (swapoff(path) < 0 && errno != EINVAL) {
                r = -errno;
                error_set(e, EXIT_FAILED,
                          "failed to disable swap on %s: %s. Either %s, or let the kubelet run with swap "
                          "(failSwapOn: false in a KubeletConfiguration)",
                          path, strerror(-r),
                          r == -ENOMEM ? "stop some programs so that the swapped-out pages fit into memory"
                                       : "disable it on the host that runs this machine");
                return r;
        }
        printf("[host] disabled swap on %s\n", path);
        ctx->made++;
        return 0;
}

static bool is_in_fstab(const char *area) {
        CLEANUP(freep) char *text = root_read("", "/etc/fstab");
        char path[256], device[PATH_MAX];
        unsigned line;

        for (size_t i = 0; text && host_fstab_swap(text, i, &line, path); i++)
                if (root_resolve("", path, device) == 0 && !strcmp(device, area))
                        return true;
        return false;
}

/* Disables all swap areas. After its header, /proc/swaps has one line per area: path (with a space written
 * as \040), type, size, used, priority. */
static int off_all(struct phase_ctx *ctx, bool warned, bool *ret_changed, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char path[256], priority[16];
        int r = 0;

        if (file_read("/proc/swaps", 65536, &text, NULL) < 0)
                return 0;
        for (const char *s = strchr(text, '\n'); s && s[1] && r >= 0; s = strchr(s + 1, '\n')) {
                if (sscanf(s + 1, "%255s %*s %*s %*s %15s", path, priority) != 2)
                        continue;
                unescape(path);
                if ((r = off(ctx, path, priority, e)) == 0)
                        r = mask(ctx, path, "in use", e);
                if (r >= 0 && !warned && !is_in_fstab(path))
                        host_warn("swap on %s is not in /etc/fstab. If a service enables it again at boot, "
                                  "the kubelet fails to start. Check `swapon --show` after a reboot",
                                  path);
                *ret_changed |= r == MANAGED_MADE;
        }
        return r;
}

/* ---- other ways to enable swap ---- */

/* The search for services and scripts that enable swap at boot. They are reported and not disabled, because
 * they may have other tasks too. */

/* `swapon -s`, `--show` and `--summary` only print. */
#define SWAPON   "(^|[^[:alnum:]_])swapon[[:space:]]+([^-|[:space:]]|-[^-s]|--[^s])"
#define EFFECT   "enables swap at each boot, and the kubelet then fails to start"
#define OR_ALLOW ", or set failSwapOn: false in a KubeletConfiguration"

/* Tells whether a unit has no other task, so that it is safe to disable. */
static bool only_enables_swap(const char *unit) {
        static const char *const known[] = { "zramswap.service",     "zram-config.service",
                                             "zram-swap.service",    "armbian-zram-config.service",
                                             "nvzramconfig.service", "dphys-swapfile.service",
                                             "swapspace.service",    "systemd-swap.service" };

        for (size_t i = 0; i < ARRAY_SIZE(known); i++)
                if (!strcmp(unit, known[i]))
                        return true;
        return text_has_suffix(unit, ".swap");
}

/* Reading the program of each service takes long. `quick` spares the packages' units with unrelated names. */
static bool unit_enables_swap(const char *root, const char *unit, bool quick) {
        struct software_service s;

        if (only_enables_swap(unit))
                return true;
        if (quick && !strstr(unit, "swap") && !root_has_below(root, UNITS, unit))
                return false;
        software_service_load(root, unit, &s);
        return root_grep(root, s.unit_file, "^ExecStart.*" SWAPON) ||
               root_grep(root, s.program_file, "^ExecStart.*" SWAPON) || root_grep(root, s.program, SWAPON);
}

static unsigned warn_of_units(const char *root, struct node_findings *out) {
        CLEANUP(globfree) glob_t g = { 0 };
        unsigned n = 0;

        root_glob(root, "/etc/systemd/system/*.{wants,requires}/*.{service,swap}", &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                const char *unit = basename(g.gl_pathv[i]);

                if (!unit_enables_swap(root, unit, out != NULL) || !software_service_enabled(root, unit))
                        continue;
                if (out) {
                        node_findings_add(out, "%s " EFFECT, unit);
                        if (only_enables_swap(unit))
                                node_findings_remedy(out, "systemctl disable %s", shell_word(unit).v);
                } else {
                        host_warn("%s " EFFECT ". Run `systemctl disable %s`" OR_ALLOW, unit, unit);
                }
                n++;
        }
        return n;
}

static unsigned warn_of_files(const char *root, const char *pattern, const char *expression,
                              struct node_findings *out) {
        CLEANUP(globfree) glob_t g = { 0 };
        unsigned n = 0;

        root_glob(root, pattern, &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                unsigned line = root_grep(root, g.gl_pathv[i], expression);

                if (line && out) /* no command, because the line may have other tasks */
                        node_findings_add(out, "%s:%u " EFFECT ". Edit that line", g.gl_pathv[i], line);
                else if (line)
                        host_warn("%s:%u " EFFECT ". Remove that line" OR_ALLOW, g.gl_pathv[i], line);
                n += line > 0;
        }
        return n;
}

/* Warns about each service or script that enables swap at boot, in `out` unless that is NULL. Returns true if
 * there is one. */
static bool warn_of_boot(const char *root, struct node_findings *out) {
        unsigned n = warn_of_units(root, out);

        n += warn_of_files(
                root,
                "/{etc/{rc.local,crontab,cron.d/*,udev/rules.d/*.rules},var/spool/cron/{,crontabs/}root}",
                SWAPON, out);
        n += warn_of_files(root, "/etc/waagent.conf", "^ResourceDisk.EnableSwap *= *y", out);
        return n > 0;
}

/* ---- the phase ---- */

int host_swap(struct phase_ctx *ctx, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool changed = false, warned;
        char value[16];
        int r;

        if (host_kubelet_value(ctx->config, "failSwapOn", value, sizeof value) && !strcmp(value, "false"))
                return 0;
        if ((r = mask_fstab(ctx, &changed, e)) < 0 || (r = mask_zram(ctx, &changed, e)) < 0)
                return r;
        warned = warn_of_boot(ctx->root, NULL);
        if (is_offline_root(ctx->root) || ctx->config->dry_run)
                return 0;
        if ((r = off_all(ctx, warned, &changed, e)) < 0)
                return r;
        if (!changed)
                return 0;
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        return unit_daemon_reload(b, e);
}

/* A negative priority was assigned by the kernel, and is not passed as a flag. */
int host_swap_undo(void *userdata, const char *key, const char *before, struct error *why) {
        long priority = strtol(before, NULL, 10);
        int flags = priority >= 0 ? SWAP_FLAG_PREFER | ((int)priority & SWAP_FLAG_PRIO_MASK) : 0, r = 0;

        (void)userdata;
        if (swapon(key, flags) < 0 && errno != EBUSY) {
                r = -errno;
                error_set(why, EXIT_FAILED, "failed to re-enable swap on %s: %s", key, strerror(-r));
        }
        return r;
}

/* ---- the repeated check ---- */

/* Of the options auto and noauto, the last one counts. */
static bool fstab_device(const char *line, char path[256]) {
        char options[256] = "";
        bool at_boot = true;
        unsigned unused;

        (void)sscanf(line, "%*s %*s %*s %255s", options);
        for (char *rest = options, *option; (option = strsep(&rest, ","));)
                if (!strcmp(option, "auto") || !strcmp(option, "noauto"))
                        at_boot = *option == 'a';
        return at_boot && host_fstab_swap(line, 0, &unused, path);
}

/* Turning off such swap can exhaust the memory, so no remedy does it. */
static bool is_in_use(const char *root) {
        return root_grep(root, "/proc/swaps", "^/") > 0;
}

static bool is_masked(const char *root, const char *unit) {
        struct software_service s;

        software_service_load(root, unit, &s);
        return s.masked && strncmp(s.unit_file, "/run/", 5) != 0;
}

static void verify_masks(const char *root, const char *file, bool (*device)(const char *line, char path[256]),
                         struct node_findings *out) {
        CLEANUP(freep) char *text = root_read(root, file);
        char path[256], unit[UNIT_NAME_SIZE];
        unsigned number = 1;

        for (char *rest = text, *line; (line = strsep(&rest, "\n")); number++) {
                if (!device(line, path) || unit_name_of_path(path, ".swap", unit) < 0 ||
                    is_masked(root, unit) || is_masked(root, "swap.target"))
                        continue;
                node_findings_add(out, "%s:%u " EFFECT, file, number);
                if (!is_in_use(root))
                        node_findings_remedy(out, HOST_PHASE "swap");
        }
}

void host_swap_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        char value[PATH_MAX];

        if (host_kubelet_setting(ctx->root, "fail-swap-on", "failSwapOn", value) &&
            words_have("false False FALSE f F 0", value))
                return;
        verify_masks(ctx->root, "/etc/fstab", fstab_device, out);
        if (!root_grep(ctx->root, zram_file(ctx->root), "^mount-point")) /* such a device is not swap */
                verify_masks(ctx->root, zram_file(ctx->root), zram_device, out);
        warn_of_boot(ctx->root, out);
        if (is_in_use(ctx->root))
                node_findings_add(out, "swap is in use, so the kubelet fails at its next start. Turn it off "
                                       "once its content fits into memory" OR_ALLOW);
}
