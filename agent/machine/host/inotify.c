#include "agent/machine/host/inotify.h"
#include "agent/base/common/root_file.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include "agent/machine/host/sysctl_files.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/stat.h>

#define KEY         "fs.inotify.max_user_instances"
#define LIMIT_PATH  "/proc/sys/fs/inotify/max_user_instances"
#define REMEDY_FILE "/etc/sysctl.d/zz-inotify.conf"

constexpr long WANTED = 8192; /* as in Talos, Kubespray and kOps */
enum { WARN_PERCENT = 80, USED_BY_SERVICES = 20 };

/* Returns 0 if it is unknown. */
static long current_limit(const char *root) {
        CLEANUP(freep) char *text = root_read(root, LIMIT_PATH);

        return text ? (int32_t)strtol(text, NULL, 10) : 0;
}

/* ---- the phase ---- */

/* The old value is not recorded for reset, because other programs may depend on the new one by then. */
static void raise_now(struct phase_ctx *ctx, long before) {
        CLEANUP(closep) int fd = open(LIMIT_PATH, O_WRONLY | O_CLOEXEC);

        if (fd >= 0 && dprintf(fd, "%ld\n", WANTED) > 0) {
                printf("[host] set " KEY " to %ld (was %ld)\n", WANTED, before);
                ctx->made++;
        } else if (errno == EROFS) { /* normal in a container */
                printf("[host] " KEY
                       " stays at %ld. For many pods, raise it on the host that runs this machine\n",
                       before);
        } else {
                host_warn("failed to raise " KEY " from %ld: %s. Each container needs one instance", before,
                          strerror(errno));
        }
}

int host_inotify(struct phase_ctx *ctx, struct error *e) {
        const long now = current_limit(ctx->root);
        struct sysctl_source boot;
        char text[192];
        int r = 0;

        sysctl_at_boot(ctx->root, KEY, &boot);
        if (boot.state == SYSCTL_SET && boot.value < WANTED)
                host_warn("%s:%u sets " KEY
                          " to %ld at each boot, and each container needs one instance. %ld is recommended",
                          boot.file, boot.line, boot.value, WANTED);
        /* A higher value may come from the kernel's command line. */
        snprintf(text, sizeof text,
                 "# Written by triarch; `triarch reset` removes it. Any other file overrides it.\n" KEY
                 " = %ld\n",
                 MAX(MAX(now, boot.value), WANTED));
        if (!root_has_entry(ctx->root, HOST_INOTIFY_FILE))
                r = managed_own(ctx, "host", HOST_INOTIFY_FILE, text, e);
        if (r < 0)
                return r;
        if (now > 0 && now < WANTED && !is_offline_root(ctx->root) && !ctx->config->dry_run)
                raise_now(ctx, now);
        return 0;
}

/* ---- the repeated check. The kernel does not tell how many instances a user has ---- */

static long count_of_process(const char *root, const char *descriptors) {
        char path[PATH_MAX];
        struct stat st;
        long n = 0;
        DIR *dir;

        if (root_path(path, root, descriptors) < 0 || stat(path, &st) < 0 || st.st_uid != geteuid())
                return 0;
        if (!(dir = opendir(path)))
                return 0;
        for (const struct dirent *entry; (entry = readdir(dir));) {
                char target[32] = "";

                if (readlinkat(dirfd(dir), entry->d_name, target, sizeof target - 1) < 0 && errno == EACCES)
                        break;
                n += !strcmp(target, "anon_inode:inotify");
        }
        closedir(dir);
        return n;
}

/* A service cannot see the descriptors of a process with more capabilities, so the containers count too. */
static long estimate_use(const char *root) {
        CLEANUP(globfree) glob_t processes = { 0 }, containers = { 0 };
        long visible = 0;

        root_glob(root, "/proc/[1-9]*/fd", &processes);
        for (size_t i = 0; i < processes.gl_pathc; i++)
                visible += count_of_process(root, processes.gl_pathv[i]);
        if (root_has(root, "/sys/fs/cgroup/cgroup.controllers"))
                root_glob(root, "/run/containerd/io.containerd.runtime.v2.task/*/*", &containers);
        return MAX(visible, (long)containers.gl_pathc + USED_BY_SERVICES);
}

static bool is_exhausted(void) {
        CLEANUP(closep) int fd = inotify_init1(IN_CLOEXEC);

        return fd < 0 && errno == EMFILE;
}

void host_inotify_verify(const struct phase_ctx *ctx, struct node_findings *out) {
        const long limit = current_limit(ctx->root);
        struct sysctl_source boot;

        if (limit <= 0 || limit >= WANTED)
                return;
        if (estimate_use(ctx->root) * 100 < limit * WARN_PERCENT &&
            (is_offline_root(ctx->root) || !is_exhausted()))
                return;
        sysctl_at_boot(ctx->root, KEY, &boot);
        node_findings_add(out,
                          "root is near its limit of %ld inotify instances (" KEY
                          "). At the limit, containerd and the kubelet cannot restart",
                          limit);
        if (boot.state != SYSCTL_UNKNOWN)
                node_findings_remedy(out, "echo " KEY "=%ld >>" REMEDY_FILE " && sysctl -p " REMEDY_FILE,
                                     MAX(boot.value, WANTED));
}
