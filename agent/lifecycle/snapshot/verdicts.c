#include "agent/lifecycle/snapshot/verdicts.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/state_file.h"
#include <sys/stat.h>

#define VERDICTS_FILE "snapshot-verdicts.json"

enum { MAX_FILES = 40 }; /* a state file is small */

json_t *snapshot_verdicts_load(const char *root) {
        return state_file_load(root, VERDICTS_FILE);
}

void snapshot_verdicts_add(const char *root, const char *path, const struct snapshot_verdict *v) {
        CLEANUP(jread_decref)
        json_t *before = snapshot_verdicts_load(root), *files = json_object(), *all = NULL;
        const char *own = strrchr(path, '/') + 1, *name;
        char reason[sizeof v->missing.v[0]], other[PATH_MAX];
        struct stat st;
        json_t *one;

        json_object_foreach(json_object_get(before, "files"), name,
                            one) if (snprintf(other, sizeof other, "%.*s%s", (int)(own - path), path, name) <
                                             PATH_MAX &&
                                     access(other, F_OK) == 0) json_object_set(files, name, one);
        while (json_object_size(files) >= MAX_FILES)
                json_object_del(files, json_object_iter_key(json_object_iter(files)));
        if (stat(path, &st) < 0)
                return;
        snprintf(reason, sizeof reason, "%s", snapshot_verdict_reason(v));
        clean_blank(reason);
        json_object_set_new(files, own,
                            json_pack("{s:s, s:o*, s:I, s:I}", "verdict", snapshot_grade_name(v->grade),
                                      "reason", json_string(reason), "bytes", (json_int_t)st.st_size,
                                      "modified", (json_int_t)st.st_mtime));
        all = json_pack("{s:O*, s:O}", "last", json_object_get(files, own), "files", files);
        (void)state_file_store(root, VERDICTS_FILE, all);
}

static struct snapshot_recorded parse(const json_t *o) {
        struct snapshot_recorded ret = { 0 };

        for (enum snapshot_grade grade = SNAPSHOT_GOOD; grade <= SNAPSHOT_UNUSABLE; grade++)
                if (!strcmp(json_text(o, "verdict"), snapshot_grade_name(grade)))
                        ret = (struct snapshot_recorded){ .known = true, .grade = grade };
        snprintf(ret.reason, sizeof ret.reason, "%s", json_text(o, "reason"));
        return ret;
}

struct snapshot_recorded snapshot_verdicts_last(const json_t *verdicts) {
        return parse(json_object_get(verdicts, "last"));
}

struct snapshot_recorded snapshot_verdicts_find(const json_t *verdicts, const struct snapshot_entry *one) {
        const json_t *o = json_object_get(json_object_get(verdicts, "files"), one->name);

        if (one->size == 0)
                return (struct snapshot_recorded){ true, SNAPSHOT_UNUSABLE, "the file is empty" };
        if (o && (uint64_t)json_int(o, "bytes") != one->size)
                return (struct snapshot_recorded){ true, SNAPSHOT_UNUSABLE,
                                                   "the file's size has changed since it was saved" };
        if (o && json_int(o, "modified") == one->modified_s)
                return parse(o);
        if (one->grade != SNAPSHOT_GOOD)
                return (struct snapshot_recorded){ true, one->grade, "see `triarch snapshot check`" };
        return (struct snapshot_recorded){ 0 };
}
