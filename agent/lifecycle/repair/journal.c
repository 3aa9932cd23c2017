#include "agent/lifecycle/repair/journal.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/state_file.h"

#define NAME "repair.json"
#define PATH UPKEEP_DIR "/" NAME

int repair_journal_load(struct repair_journal *ret, struct error *e) {
        const bool exists = root_has("", PATH);
        CLEANUP(jread_decref) json_t *o = state_file_load("", NAME);
        const struct jread_field fields[] = {
                JFIELD_BOOL("open", &ret->open),
                JFIELD_ID("cluster", &ret->cluster),
                JFIELD_ID("damaged", &ret->damaged),
                JFIELD_ID("member", &ret->member),
                JFIELD_INT("began", &ret->began_s, 0, INT64_MAX),
                JFIELD_INT("attempts", &ret->attempts, 0, INT32_MAX),
                { 0 },
        };

        *ret = (struct repair_journal){ 0 };
        if (!exists || jread_object(o, fields, NULL) == 0)
                return 0;
        return error_file(
                e, -EBADMSG, PATH,
                "the repair journal is invalid or from a newer release. Update triarch, or delete the file");
}

bool repair_is_open(void) {
        struct repair_journal j;

        return repair_journal_load(&j, NULL) == 0 && j.open;
}

int repair_journal_store(const struct repair_journal *j, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o =
                json_pack("{s:b, s:o, s:o, s:o, s:I, s:I}", "open", j->open, "cluster", json_id(j->cluster),
                          "damaged", json_id(j->damaged), "member", json_id(j->member), "began",
                          (json_int_t)j->began_s, "attempts", (json_int_t)j->attempts);
        int r = o ? state_file_store("", NAME, o) : -ENOMEM;

        return r < 0 ? error_errno(e, r, PATH, "failed to write") : 0;
}

void repair_journal_remove(const char *root) {
        state_file_remove(root, NAME);
}
