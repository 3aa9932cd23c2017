#include "agent/setup/join/options.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/join.h"
#include "agent/setup/init/run_options.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

int join_options_check(const struct config *c, struct error *e) {
        for (size_t i = 0; i < c->skip_phases.n; i++) {
                const char *entry = c->skip_phases.items[i];

                if (strcmp(entry, "preflight") != 0 && strcmp(entry, "images") != 0 &&
                    !run_options_skip_lasts(entry))
                        return error_set(e, EXIT_INPUT,
                                         "--skip-phases: join cannot skip \"%s\". It can skip preflight, "
                                         "host, host/SUB-PHASE, runtime and images",
                                         entry);
        }
        return phase_check_skips(c, e);
}

/* Applies this command's JoinConfiguration and flags to the stored text. */
static int parse_wanted(const struct join *join, const char *stored, struct config **ret, struct error *e) {
        struct config_flags flags = join->flags;
        CLEANUP(freep) char *both = NULL;
        int n = asprintf(&both, "%s%s%s", stored, join->overlay ? CONFIG_JOIN_SEPARATOR : "",
                         join->overlay ? join->overlay : "");

        if (n < 0)
                return error_memory(e);
        flags.node_name = join->state.node_name;
        flags.advertise_address = join->state.address;
        flags.ignore_preflight_errors = NULL; /* join_load_config() applies it */
        flags.join = true;
        return config_parse(both, (size_t)n, JOIN_CONFIG, &flags, ret, e);
}

/* Keeps the file's modification time, which join_is_outdated_by() may take as the time of enrollment. */
static int store(const struct join *join, const char *text, size_t size, struct error *e) {
        char path[PATH_MAX];
        struct stat st;
        int r;

        if (root_path(path, join->root, JOIN_DIR "/" JOIN_CONFIG) < 0 || stat(path, &st) < 0)
                return error_set(e, EXIT_FAILED, "failed to read " JOIN_DIR "/" JOIN_CONFIG);
        if ((r = join_file_put(join->root, JOIN_CONFIG, text, size, e)) < 0)
                return r;
        if (utimensat(AT_FDCWD, path, (struct timespec[]){ st.st_atim, st.st_mtim }, 0) < 0)
                return error_errno(e, -errno, path, "failed to set the modification time");
        return 0;
}

/* The control plane's timeout also sets the startup probes, so it cannot change once manifests may exist. */
static void keep_probe_timeout(const struct join *join, const struct config *stored, struct config *wanted) {
        if (!join_state_has(&join->state, "etcd-add") ||
            wanted->timeouts.control_plane_us == stored->timeouts.control_plane_us)
                return;
        clean_line(stderr,
                   "triarch: warning: timeouts.controlPlaneComponentHealthCheck keeps its earlier value, "
                   "which is part of the manifests. To wait longer, run the command again after a timeout");
        wanted->timeouts.control_plane_us = stored->timeouts.control_plane_us;
}

int join_options_update(const struct join *join, struct error *e) {
        CLEANUP(config_freep) struct config *stored = NULL, *wanted = NULL;
        CLEANUP(freep) char *old = NULL, *text = NULL;
        const struct config_flags ignored = { .ignore_preflight_errors =
                                                      join->flags.ignore_preflight_errors };
        size_t size;
        int r;

        if (!join->overlay && !join->flags.skip_phases && !join->flags.cri_socket && !join->flags.patches)
                return 0;
        if ((r = join_file_get(join->root, JOIN_CONFIG, &old, &size, e)) < 0)
                return r == -ENOENT ? 0 : r; /* join_load_config() reports a missing file */
        if ((r = config_parse(old, size, JOIN_CONFIG, &ignored, &stored, e)) < 0 ||
            (r = parse_wanted(join, old, &wanted, e)) < 0 || (r = join_options_check(wanted, e)) < 0)
                return r;
        if (!run_options_same_cluster(stored, wanted))
                clean_line(stderr, "triarch: warning: this command changes the node's settings, but a "
                                   "resumed join keeps those that it began with. To change them, run "
                                   "`triarch join --undo` and join again");
        keep_probe_timeout(join, stored, wanted);
        if (run_options_render(stored, wanted, &text, &size) < 0)
                return error_memory(e);
        if (strcmp(old, text) == 0)
                return 0;
        return store(join, text, size, e);
}
