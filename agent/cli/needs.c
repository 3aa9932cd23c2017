#include "agent/cli/needs.h"
#include "agent/base/common/paths.h"
#include "agent/cli/tree.h"
#include "agent/lifecycle/node/sync_journal.h"
#include <errno.h>
#include <unistd.h>

static bool may_exist(const char *path) {
        return access(path, F_OK) == 0 || errno != ENOENT;
}

enum machine_role needs_machine_role(void) {
        /* The last two remain if a master has lost its configuration, or has not been adopted yet. */
        if (may_exist(TRIARCH_CONFIG_FILE) || may_exist(TRIARCH_SOCKET) ||
            access(KUBE_DIR "/scheduler.conf", F_OK) == 0 || access(KUBE_ETCD_MANIFEST, F_OK) == 0)
                return MACHINE_OTHER;
        /* The first remains if a worker has lost its kubeconfig. */
        if (access(SYNC_DIR, F_OK) == 0 || access(KUBE_KUBELET_CONF, F_OK) == 0)
                return MACHINE_WORKER;
        return errno == ENOENT ? MACHINE_NO_CLUSTER : MACHINE_OTHER;
}

int needs_cluster(const char *path, const char *role, struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "this machine is not part of a cluster. Run `triarch %s` on a %s, or set up this "
                         "machine with `triarch init` or `triarch join`",
                         path, role);
}

int needs_check(const struct common *parsed, struct error *e) {
        const struct command *c = tree_find(parsed->path);
        const enum command_needs needs = tree_needs(c);
        enum machine_role role;

        /* Units depend on the exit statuses of the internal commands. */
        if (c->internal || parsed->other_files || needs == NEEDS_NOTHING || needs == NEEDS_ROOT)
                return 0;
        role = needs_machine_role();
        if (role == MACHINE_NO_CLUSTER)
                return needs_cluster(c->path, needs == NEEDS_WORKER ? "worker" : "master", e);
        if (role == MACHINE_WORKER && needs != NEEDS_WORKER)
                return error_set(e, EXIT_FAILED, "this machine is a worker. Run `triarch %s` on a master",
                                 c->path);
        if (needs != NEEDS_AGENT && geteuid() != 0)
                return error_set(e, EXIT_FAILED, "this command must be run as root");
        return 0;
}
