#include "agent/lifecycle/snapshot/outcome.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/state_file.h"
#include "agent/base/util/macros.h"
#include <mntent.h>

void snapshot_outcome_load(const char *root, const char *copies, struct snapshot_outcome *ret) {
        CLEANUP(jread_decref) json_t *o = state_file_load(root, SNAPSHOT_OUTCOME_FILE);

        *ret = (struct snapshot_outcome){ 0 };
        snprintf(ret->disk_error, sizeof ret->disk_error, "%s", json_text(o, "diskError"));
        snprintf(ret->directory, sizeof ret->directory, "%s", copies ? copies : "");
        if (!copies || strcmp(copies, json_text(o, "directory")) != 0)
                return;
        snprintf(ret->copy_error, sizeof ret->copy_error, "%s", json_text(o, "copyError"));
        snprintf(ret->mount, sizeof ret->mount, "%s", json_text(o, "mount"));
        ret->copying_s = json_int(o, "copyingSince");
        ret->mount_is_listed = json_flag(o, "mountIsListed");
        ret->displaced = json_int(o, "displaced");
}

bool snapshot_outcome_is_mounted(const char *mount) {
        FILE *table = setmntent("/proc/self/mounts", "re");
        char line[3 * PATH_MAX];
        bool found = !table;

        for (struct mntent m; !found && getmntent_r(table, &m, line, sizeof line);) {
                const size_t n = strlen(m.mnt_dir);

                found = !strncmp(mount, m.mnt_dir, n) &&
                        (!mount[n] || (mount[n] == '/' && !strcmp(m.mnt_type, "autofs")));
        }
        if (table)
                endmntent(table);
        return found;
}

void snapshot_outcome_note(char out[SNAPSHOT_OUTCOME_TEXT], const struct error *e) {
        snprintf(out, SNAPSHOT_OUTCOME_TEXT, "%.*s", SNAPSHOT_OUTCOME_TEXT - 1, e ? e->message : "");
        clean_blank(out);
}

void snapshot_outcome_store(const char *root, const struct snapshot_outcome *o) {
        CLEANUP(jread_decref)
        json_t *json = json_pack("{s:s, s:s, s:s, s:s, s:I, s:b, s:I}", "diskError", o->disk_error,
                                 "directory", o->directory, "copyError", o->copy_error, "mount", o->mount,
                                 "copyingSince", (json_int_t)o->copying_s, "mountIsListed",
                                 o->mount_is_listed, "displaced", (json_int_t)o->displaced);

        (void)state_file_store(root, SNAPSHOT_OUTCOME_FILE, json);
}
