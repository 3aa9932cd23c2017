/* The checks of the directories in which a node keeps its data: their place, their space and their mounts. */
#include "agent/base/common/paths.h"
#include "agent/base/common/read_only.h"
#include "agent/machine/bundle/installed.h"
#include "agent/machine/host/software.h"
#include "agent/machine/host/verify.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/toml.h"
#include "agent/setup/preflight/checks.h"
#include <libgen.h>
#include <mntent.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#define KUBELET_DIR "/var/lib/kubelet"

/* The kubelet's default evictionHard. */
enum { NODEFS_FREE_PERCENT = 10, IMAGEFS_FREE_PERCENT = 15, INODES_FREE_PERCENT = 5 };

static const char *runtime_dir(const char *root, char out[PATH_MAX]) {
        CLEANUP(freep) char *text = root_read(root, RUNTIME_CONFIG), *dir = NULL;
        struct toml_error unused;

        if (text)
                (void)toml_get_string(text, strlen(text), (const char *const[]){ "root", NULL }, &dir,
                                      &unused);
        snprintf(out, PATH_MAX, "%s", dir && *dir == '/' ? dir : "/var/lib/containerd");
        return out;
}

/* Returns NULL if this node runs no etcd. */
static const char *etcd_dir(const struct phase_ctx *ctx) {
        return ctx->worker || ctx->config->etcd_external.endpoints.n ? NULL : ctx->config->etcd_data_dir;
}

static bool is_below(const char *path, const char *dir) {
        const size_t n = strlen(dir);

        return !strncmp(path, dir, n) && (path[n] == '/' || !path[n]);
}

/* ---- places that the services cannot use ---- */

static void check_place(struct preflight *p, const struct preflight_check *c, const char *dir) {
        static const char *const hidden[] = { "/home", "/root", "/tmp",
                                              "/var/tmp" }; /* ProtectHome=, PrivateTmp= */
        char target[PATH_MAX];

        if (!dir || root_resolve(p->ctx->root, dir, target) < 0)
                return;
        for (size_t i = 0; i < ARRAY_SIZE(hidden); i++) {
                if (is_below(dir, hidden[i]))
                        preflight_add(p, c->level, c->name,
                                      "%s is below %s, which triarch's services cannot use, so renewals, "
                                      "repairs or "
                                      "rollouts will fail. Use the default directory, and bind-mount this "
                                      "one there in /etc/fstab",
                                      dir, hidden[i]);
                else if (is_below(target, hidden[i]))
                        preflight_add(p, c->level, c->name,
                                      "%s leads to %s, which triarch's services cannot use, so renewals, "
                                      "repairs or "
                                      "rollouts will fail. Replace the symbolic link with a bind mount in "
                                      "/etc/fstab",
                                      dir, target);
        }
}

void preflight_data_places(struct preflight *p, const struct preflight_check *c) {
        char runtime[PATH_MAX];
        const char *const dirs[] = {
                KUBELET_DIR,      KUBE_MANIFESTS_DIR, p->ctx->config->cert_dir,           etcd_dir(p->ctx),
                "/etc/triarch",   TRIARCH_STATE_DIR,  runtime_dir(p->ctx->root, runtime), CNI_BIN_DIR,
                INSTALLED_BIN_DIR
        };

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                check_place(p, c, dirs[i]);
}

/* ---- free space ---- */

/* Returns true after a finding. The directory need not exist yet. */
static bool check_space(struct preflight *p, const struct preflight_check *c, const char *dir,
                        unsigned least) {
        char target[PATH_MAX];
        struct statvfs fs = { 0 };
        bool lacks_space, lacks_inodes;

        if (root_resolve("", dir, target) < 0)
                return false;
        for (char *at = target; statvfs(at, &fs) < 0 && at[1];)
                at = dirname(at);
        lacks_space = (uint64_t)fs.f_bavail * 100 < (uint64_t)fs.f_blocks * least;
        lacks_inodes = (uint64_t)fs.f_favail * 100 < (uint64_t)fs.f_files * INODES_FREE_PERCENT;
        if (lacks_space || lacks_inodes)
                preflight_add(p, c->level, c->name,
                              "the file system of %s has less than %u%% free %s. By default, the kubelet "
                              "then evicts pods "
                              "and accepts no new ones. Delete files there, or enlarge the file system",
                              dir, lacks_space ? least : INODES_FREE_PERCENT,
                              lacks_space ? "space" : "inodes");
        return lacks_space || lacks_inodes;
}

static bool has_default_eviction(void) {
        char value[PATH_MAX];

        return host_kubelet_is_known("") && !host_kubelet_setting("", "eviction-hard", "evictionHard", value);
}

void preflight_disk_space(struct preflight *p, const struct preflight_check *c) {
        char runtime[PATH_MAX];

        /* In service, the kubelet deletes images at the limit for them, and it may have other limits. */
        if (p->again) {
                if (has_default_eviction())
                        check_space(p, c, KUBELET_DIR, NODEFS_FREE_PERCENT);
                return;
        }
        /* The stricter limit comes first, because both are usually on one file system. */
        if (!check_space(p, c, runtime_dir("", runtime), IMAGEFS_FREE_PERCENT))
                check_space(p, c, KUBELET_DIR, NODEFS_FREE_PERCENT);
}

/* 15% of the disk. A small disk needs more, because the master is already degraded at 128 MiB. */
static uint64_t etcd_least_free(uint64_t size) {
        constexpr uint64_t small = UINT64_C(512) << 20;
        constexpr uint64_t plenty = UINT64_C(20) << 30;
        const uint64_t share = MIN(size * 15 / 100, plenty), least = MIN(size / 2, small);

        return MAX(share, least);
}

/* Counts the reserved blocks too, because etcd runs as root. The text has the limit instead of the free
 * space, because each new text is a write to etcd. */
void preflight_etcd_space(struct preflight *p, const struct preflight_check *c) {
        const char *dir = etcd_dir(p->ctx);
        char lack[32];
        struct statvfs fs;
        uint64_t least;

        if (!dir || statvfs(dir, &fs) < 0)
                return;
        least = etcd_least_free((uint64_t)fs.f_blocks * fs.f_frsize);
        if ((uint64_t)fs.f_bfree * fs.f_frsize < least)
                snprintf(lack, sizeof lack, "%u MiB free", (unsigned)(least >> 20));
        else if ((uint64_t)fs.f_ffree * 100 < (uint64_t)fs.f_files * INODES_FREE_PERCENT)
                snprintf(lack, sizeof lack, "%d%% free inodes", INODES_FREE_PERCENT);
        else
                return;
        preflight_add(
                p, c->level, c->name,
                "etcd's disk is filling up: the file system of %s has less than %s. etcd stops when it "
                "is full. Enlarge the file system, or delete other files there, but nothing in %s/member",
                dir, lack, dir);
}

/* ---- mounts ---- */

struct mount {
        char dir[PATH_MAX]; /* "" for the root */
        bool is_volatile, is_disk, noexec;
};

/* Finds the mount that has the path, in a file with the format of fstab(5). */
static void find_mount(const char *table, const char *path, struct mount *ret) {
        FILE *f = setmntent(table, "re");
        char line[2 * PATH_MAX], dir[PATH_MAX];
        struct mntent m;

        *ret = (struct mount){ .dir = "" };
        while (f && getmntent_r(f, &m, line, sizeof line)) {
                if (*m.mnt_dir != '/' || root_resolve("", m.mnt_dir, dir) < 0 || !is_below(path, dir) ||
                    strlen(dir) < strlen(ret->dir))
                        continue;
                snprintf(ret->dir, sizeof ret->dir, "%s", dir);
                ret->is_volatile = !strcmp(m.mnt_type, "tmpfs");
                ret->is_disk = is_below(m.mnt_fsname, "/dev");
                ret->noexec = hasmntopt(&m, "noexec") != NULL;
        }
        if (f)
                endmntent(f);
}

/* A service has the additional mounts of its sandbox. */
static const char *host_mounts(void) {
        return getenv("INVOCATION_ID") ? "/proc/1/mounts" : "/proc/self/mounts";
}

/* Such a unit outlives its line in fstab until the next boot. `place` is "FILE:LINE". */
static bool is_from_fstab(char *place) {
        *strrchr(place, ':') = '\0';
        return root_grep("", place, "^SourcePath=/etc/fstab") > 0;
}

static bool has_mount_unit(const char *dir) {
        char line[PATH_MAX + 32], place[ROOT_PLACE_SIZE];

        snprintf(line, sizeof line, "^Where *= *%s/? *$", dir);
        return root_grep_files("", "/{etc,run,usr/lib}/systemd/{system,generator*}/*.mount", line, place) &&
               !is_from_fstab(place);
}

static void check_mount(struct preflight *p, const struct preflight_check *c, const char *dir,
                        bool has_programs) {
        struct mount now, at_boot;
        char target[PATH_MAX];

        if (!dir || root_resolve("", dir, target) < 0)
                return;
        find_mount(host_mounts(), target, &now);
        find_mount("/etc/fstab", target, &at_boot);
        if (*now.dir && now.is_volatile && !has_programs)
                preflight_add(p, c->level, c->name,
                              "%s is on a tmpfs, so its data is lost at the next boot. Put it on a disk",
                              dir);
        else if (*now.dir && now.is_disk && strcmp(now.dir, at_boot.dir) != 0 && !has_mount_unit(now.dir))
                preflight_add(p, c->level, c->name,
                              "%s is mounted, but not listed in /etc/fstab, so %s may be empty after the "
                              "next boot. Add the mount to /etc/fstab",
                              now.dir, dir);
        else if (has_programs && at_boot.noexec && !now.noexec)
                preflight_add(p, c->level, c->name,
                              "/etc/fstab mounts %s with noexec, so the programs in %s cannot run after the "
                              "next boot. Remove that option",
                              at_boot.dir, dir);
}

void preflight_boot_mounts(struct preflight *p, const struct preflight_check *c) {
        char runtime[PATH_MAX];

        if (root_has("", "/run/systemd/container")) /* its manager provides the mounts */
                return;
        check_mount(p, c, etcd_dir(p->ctx), false);
        check_mount(p, c, KUBELET_DIR, true);
        check_mount(p, c, runtime_dir("", runtime), true);
        check_mount(p, c, CNI_BIN_DIR, true);
        check_mount(p, c, INSTALLED_BIN_DIR, true);
}

void preflight_read_only(struct preflight *p, const struct preflight_check *c) {
        char runtime[PATH_MAX], target[PATH_MAX];
        const struct {
                const char *dir, *effect;
        } places[] = {
                { etcd_dir(p->ctx), "etcd cannot run" },
                { KUBELET_DIR, "no pod can start" },
                { runtime_dir("", runtime), "no pod can start" },
                { "/var/log/pods", "no pod can start" },
                { KUBE_DIR, "renewals and rollouts fail" },
                { TRIARCH_STATE_DIR, "snapshots and rollouts fail" },
        };
        struct mount now;

        for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
                if (!places[i].dir || !path_is_read_only("", places[i].dir) ||
                    root_resolve("", places[i].dir, target) < 0)
                        continue;
                find_mount(host_mounts(), target, &now);
                preflight_add(p, c->level, c->name,
                              "%s is on a read-only file system, so %s. If `dmesg` shows disk errors, repair "
                              "the disk first",
                              places[i].dir, places[i].effect);
                node_findings_remedy(p->again, "mount -o remount,rw %s",
                                     shell_word(*now.dir ? now.dir : "/").v);
                return; /* the others are usually on the same one */
        }
}
