/* The deletion of etcd's data. Its directories are often mount points, or links to a disk that holds other
 * files too, so only the names that etcd and `triarch recover` use are deleted. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/setup/reset/steps.h"

static const char *const data_names[] = { "member", "member.recovered", "member.before-????????T??????Z",
                                          ".touch", NULL };
static const char *const member_names[] = { "snap", "wal", "wal.tmp", NULL };
static const char *const wal_names[] = { "0*-0*.wal", "0*-0*.wal.broken", "0*-0*.wal.before-*", "[01].tmp",
                                         NULL };

/* An etcd that locks its database, but has no manifest, was started by the operator. */
static bool runs_without_manifest(const struct reset *r) {
        char dir[PATH_MAX];

        if (*r->etcd_manifest || r->join_added_member)
                return false;
        return root_path(dir, r->root, r->etcd_dir) == 0 && data_dir_in_use(dir);
}

/* Works from the inside out, because each of these directories may be a link or a mount point. */
static int clear_dirs(struct reset *r, const char *member, const char *wal, struct error *e) {
        int k;

        if (*r->wal_dir) {
                if ((k = reset_dir_clear(r, r->wal_dir, wal_names, NULL, e)) < 0)
                        return k;
        }
        if (!reset_can_enter(r, r->etcd_dir))
                return 0;
        if ((k = reset_dir_clear(r, wal, wal_names, NULL, e)) < 0)
                return k;
        if ((k = reset_dir_clear(r, member, member_names, NULL, e)) < 0)
                return k;
        return reset_dir_clear(r, r->etcd_dir, data_names, NULL, e);
}

bool reset_has_data(const struct reset *r) {
        char member[PATH_MAX];

        if (!r->own_data || root_path(member, r->etcd_dir, "/member") < 0)
                return false;
        return root_has_below(r->root, member, "snap/db") && !reset_keeps(r, member) &&
               !runs_without_manifest(r);
}

static int delete_data(struct reset *r, struct error *e) {
        char member[PATH_MAX], wal[PATH_MAX];
        unsigned before = r->removed;
        int k;

        if ((k = root_path(member, r->etcd_dir, "/member")) < 0 || (k = root_path(wal, member, "/wal")) < 0)
                return error_errno(e, k, r->etcd_dir, "failed to remove");
        if (reset_keeps(r, member) || runs_without_manifest(r))
                return 0;
        if ((k = clear_dirs(r, member, wal, e)) < 0)
                return k;
        if (r->removed > before)
                clean_line(stdout, "[reset] deleted the etcd data in %s%s%s", r->etcd_dir,
                           *r->wal_dir ? " and " : "", r->wal_dir);
        return 0;
}

int reset_etcd_data(struct reset *r, struct error *e) {
        int k = r->own_data ? delete_data(r, e) : 0;

        return k < 0 ? k : reset_remove_file(r, RESET_ETCD_MANIFEST, e);
}
