/* The snapshots during reset. They contain every key and Secret, so a master that has left a running cluster
 * deletes them; the other masters have their own. Any other master's may be all that remains of a cluster. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/reset/steps.h"
#include <dirent.h>
#include <fnmatch.h>

#define HEX4        "[0-9a-f][0-9a-f][0-9a-f][0-9a-f]"
#define ANY_CLUSTER "*-" HEX4 HEX4 "-*????????T??????Z*" /* see agent/lifecycle/snapshot/store.h */

struct pattern {
        char v[160];
};

static struct pattern of_cluster(const struct reset *r) {
        struct pattern p;

        snprintf(p.v, sizeof p.v, "*-%s-*", *r->journal.cluster ? r->journal.cluster : "/");
        return p;
}

/* An upgrade takes its snapshot on only one master. */
static struct pattern of_upgrade(const struct reset *r) {
        struct pattern p;

        snprintf(p.v, sizeof p.v, "*-%s-*upgrade-from-%s-*", r->journal.cluster, r->journal.upgrade);
        return p;
}

static bool has_left(const struct reset *r) {
        return r->journal.left && !r->last_master;
}

/* Other machines may use such storage. rmdir(2) detects a mount point, as in dir.c. */
static bool is_link_or_mount(const struct reset *r) {
        char real[PATH_MAX];

        if (reset_is_link(r, TRIARCH_SNAPSHOT_DIR))
                return true;
        return root_path(real, r->root, TRIARCH_SNAPSHOT_DIR) == 0 && rmdir(real) < 0 && errno == EBUSY;
}

int reset_snapshots(struct reset *r, struct error *e) {
        const struct pattern own = of_cluster(r), needed = of_upgrade(r);
        int k;

        if ((!r->discard && !has_left(r)) || reset_keeps(r, TRIARCH_SNAPSHOT_DIR))
                return 0;
        if (is_link_or_mount(r)) {
                reset_warn(r, "kept " TRIARCH_SNAPSHOT_DIR ", because it is a link or a mount point");
                return 0;
        }
        if (r->discard)
                return reset_dir_clear(r, TRIARCH_SNAPSHOT_DIR, NULL, NULL, e);
        k = reset_dir_clear(r, TRIARCH_SNAPSHOT_DIR, (const char *[]){ own.v, NULL },
                            (const char *[]){ needed.v, NULL }, e);
        if (k < 0)
                return k;
        /* An earlier reset may have kept the last copy of another cluster. */
        return reset_dir_clear(r, TRIARCH_SNAPSHOT_DIR, NULL, (const char *[]){ ANY_CLUSTER, NULL }, e);
}

static void print_each(const struct reset *r) {
        const bool is_unknown = !strcmp(r->journal.upgrade, "*");
        const struct pattern needed = of_upgrade(r);
        CLEANUP(closedirp) DIR *d = NULL;
        char real[PATH_MAX];

        if (root_path(real, r->root, TRIARCH_SNAPSHOT_DIR) < 0 || !(d = opendir(real)))
                return;
        for (const struct dirent *entry; (entry = readdir(d));)
                if (fnmatch(needed.v, entry->d_name, 0) == 0)
                        clean_line(stdout,
                                   "%s/%s was kept, because %s. It contains all of the cluster's keys and "
                                   "Secrets. Move it to a master, or delete it after the upgrade.",
                                   real, entry->d_name,
                                   is_unknown ? "an upgrade may be running, and may need it"
                                              : "the running upgrade may need it");
                else if (fnmatch(ANY_CLUSTER, entry->d_name, 0) == 0)
                        clean_line(stdout, "%s/%s was kept, because it may belong to another cluster.", real,
                                   entry->d_name);
}

static const char *why_kept(const struct reset *r) {
        if (r->self == SELF_CLONE || r->discard || has_left(r))
                return "other masters may share that storage";
        return "they may be the last or the newest copy of its data";
}

void reset_print_snapshots(const struct reset *r) {
        const struct reset_journal *j = &r->journal;

        if (*j->snapshot && root_has_below(r->root, TRIARCH_SNAPSHOT_DIR, j->snapshot))
                clean_line(stdout, "The last state of the cluster is in %s" TRIARCH_SNAPSHOT_DIR "/%s.",
                           r->root, j->snapshot);
        if (*j->copy && root_has_below(r->root, TRIARCH_SNAPSHOT_DIR, j->copy))
                clean_line(stdout, "This master's keys%s were kept in %s" TRIARCH_SNAPSHOT_DIR "/%s.",
                           r->own_data && !*j->snapshot ? " and any etcd data" : "", r->root, j->copy);
        if (has_left(r) && !r->discard && !is_link_or_mount(r))
                print_each(r);
        else if (root_has(r->root, TRIARCH_SNAPSHOT_DIR))
                clean_line(stdout,
                           "The cluster's snapshots were kept in %s" TRIARCH_SNAPSHOT_DIR
                           " because %s. They contain all of the cluster's keys and Secrets. Delete them "
                           "when you no longer need them.",
                           r->root, why_kept(r));
        if (r->config && r->config->snapshot_copies && root_has(r->root, r->config->snapshot_copies))
                clean_line(stdout, "The copies of the snapshots were kept in %s%s.", r->root,
                           r->config->snapshot_copies);
}
