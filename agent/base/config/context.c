#include "agent/base/config/context.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdarg.h>
#include <strings.h>
#include <sys/file.h>

enum { LOCK_US = 20000000, LOCK_PAUSE_MS = 50 };

bool phase_path(const struct phase_ctx *ctx, const char *path, char out[PATH_MAX]) {
        return root_path(out, ctx->root, path) == 0;
}

void phase_report(struct phase_ctx *ctx, const char *phase, bool made, const char *file) {
        if (made)
                ctx->made++;
        else
                ctx->kept++;
        if (made || ctx->verbose)
                printf("[%s] %s%s %s\n", phase, made && ctx->config->dry_run ? "would have " : "",
                       made ? "created" : "kept", file);
        fflush(stdout);
}

void phase_would(const struct phase_ctx *ctx, const char *phase, const char *fmt, ...) {
        va_list ap;

        (void)ctx;
        printf("[%s] would have ", phase);
        va_start(ap, fmt);
        clean_vline(stdout, fmt, ap);
        va_end(ap);
        fflush(stdout);
}

bool phase_ignored(const struct config *c, const char *name) {
        for (size_t i = 0; i < c->ignore_preflight_errors.n; i++) {
                const char *item = c->ignore_preflight_errors.items[i];

                if (!strcasecmp(item, "all") || !strcasecmp(item, name))
                        return true;
        }
        return false;
}

int phase_agent_gid(const struct phase_ctx *ctx, gid_t *ret, struct error *e) {
        struct group g, *found = NULL;
        char path[PATH_MAX], buffer[4096];

        *ret = (gid_t)-1;
        if (!is_offline_root(ctx->root)) {
                bool missing = getgrnam_r("triarch", &g, buffer, sizeof buffer, &found) || !found;

                if (missing && phase_is_dry(ctx))
                        return 0;
                if (missing)
                        return error_set(e, EXIT_FAILED,
                                         "the agent's group \"triarch\" does not exist. Install the package, "
                                         "or run systemd-sysusers");
                *ret = found->gr_gid;
                return 0;
        }
        CLEANUP(fclosep) FILE *f = phase_path(ctx, "/etc/group", path) ? fopen(path, "re") : NULL;
        while (f && geteuid() == 0 && !fgetgrent_r(f, &g, buffer, sizeof buffer, &found))
                if (!strcmp(found->gr_name, "triarch"))
                        *ret = found->gr_gid;
        return 0;
}

/* With --root, locks the root directory itself, so that no lock file is written into the tree. */
int phase_lock_try(const char *root, int *ret_fd, struct error *e) {
        const char *path = is_offline_root(root) ? root : "/run/triarch.lock";
        int flags = is_offline_root(root) ? O_RDONLY | O_DIRECTORY : O_RDONLY | O_CREAT | O_NOFOLLOW;
        int fd = open(path, flags | O_CLOEXEC, 0600), r;

        if (fd < 0) {
                r = -errno;
                error_set(e, is_offline_root(root) ? EXIT_INPUT : EXIT_FAILED, "failed to open %s: %s%s",
                          path, strerror(-r), r == -EACCES ? ". Run this command as root" : "");
                return r;
        }
        if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
                r = errno == EWOULDBLOCK ? -EBUSY : -errno;
                error_set(e, EXIT_FAILED,
                          r == -EBUSY ? "another triarch init, join or reset is running on this machine, or "
                                        "`triarch node sync` is applying a change (%s is locked: %s). Wait "
                                        "for it to finish"
                                      : "failed to lock %s: %s",
                          path, strerror(-r));
                close(fd);
                return r;
        }
        *ret_fd = fd;
        return 0;
}

int phase_lock(const char *root, int *ret_fd, struct error *e) {
        struct waiting w = wait_begin(LOCK_US, LOCK_PAUSE_MS);
        struct error why = { 0 };
        int r;

        while ((r = phase_lock_try(root, ret_fd, &why)) == -EBUSY && wait_more(&w))
                if (wait_seconds(&w) > 1 && wait_should_report(&w))
                        fprintf(stderr,
                                "triarch: another triarch process is running on this machine; waiting up to "
                                "%u s\n",
                                wait_left_s(&w));
        if (r < 0)
                *e = why;
        return r;
}
