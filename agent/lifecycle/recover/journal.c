#include "agent/lifecycle/recover/journal.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"

int recover_journal_parse(const char *text, size_t size, struct recover_journal *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        json_t *masters = NULL, *former = json_object_get(o, "former");
        const struct jread_field fields[] = {
                JFIELD_STRING("next", ret->next),
                JFIELD_STRING("from", ret->from),
                JFIELD_INT("cluster", &ret->cluster, 0, INT64_MAX),
                JFIELD_INT("revision", &ret->revision, 0, INT64_MAX),
                JFIELD_INT("goneBefore", &ret->lost_before, 0, INT64_MAX),
                JFIELD_OBJECT("masters", &masters),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        ret->former = (struct vrrp_list){ 0 };
        ret->own_revision = json_int(o, "ownRevision");
        snprintf(ret->disks, sizeof ret->disks, "%s", json_text(o, "disks"));
        if (r >= 0 && former)
                r = members_from_json(former, &ret->former);
        return r < 0 ? r : members_from_json(masters, &ret->masters);
}

int recover_journal_load(const char *root, struct recover_journal *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;
        int r = root_path(path, root, RECOVER_JOURNAL);

        *ret = (struct recover_journal){ 0 };
        if (r == 0)
                r = file_read(path, MEMBERS_FILE_MAX, &text, &size);
        if (r == 0)
                r = recover_journal_parse(text, size, ret);
        if (r == 0 || r == -ENOENT)
                return 0;
        return error_file(e, r, path,
                          "failed to read the recovery journal: %s. Remove the file to start the recovery "
                          "from the beginning",
                          strerror(-r));
}

int recover_journal_store(const char *root, const struct recover_journal *j, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o =
                json_pack("{s:s, s:s, s:I, s:I, s:I, s:o, s:o*, s:o*, s:o*}", "next", j->next, "from",
                          j->from, "cluster", (json_int_t)j->cluster, "revision", (json_int_t)j->revision,
                          "goneBefore", (json_int_t)j->lost_before, "masters", members_to_json(&j->masters),
                          "former", j->former.n ? members_to_json(&j->former) : NULL, "ownRevision",
                          j->own_revision ? json_integer(j->own_revision) : NULL, "disks",
                          *j->disks ? json_string(j->disks) : NULL);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(1)) : NULL;
        int r = text ? root_store(root, RECOVER_JOURNAL, 0600, text) : -ENOMEM;

        if (r < 0)
                return error_errno(e, r, RECOVER_JOURNAL, "failed to write");
        return 0;
}
