#include "agent/lifecycle/node/sync_journal.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/disk_sync.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"

void sync_undo_done(struct sync_undo *u) {
        node_spec_done(&u->spec);
        free(u->config);
        free(u->flags);
        *u = (struct sync_undo){ 0 };
}

void sync_journal_done(struct sync_journal *j) {
        node_spec_done(&j->applied);
        sync_undo_done(&j->undo);
}

static bool copy_text(const json_t *o, const char *key, char **ret) {
        return !json_is_string(json_object_get(o, key)) || (*ret = strdup(json_text(o, key)));
}

static bool read_journal(const json_t *o, struct sync_journal *j) {
        const json_t *failure = json_object_get(o, "failure"), *undo = json_object_get(o, "undo");
        json_t *applied;
        const struct jread_field fields[] = {
                JFIELD_OBJECT("applied", &applied),
                JFIELD_INT("generation", &j->generation, 0, INT32_MAX),
                JFIELD_STRING("kept", j->kept),
                { 0 },
        };
        struct error unused;

        if (jread_object(o, fields, NULL) < 0 || node_spec_read(applied, &j->applied, &unused) < 0)
                return false;
        snprintf(j->failure.spec, sizeof j->failure.spec, "%s", json_text(failure, "spec"));
        snprintf(j->failure.why, sizeof j->failure.why, "%s", json_text(failure, "why"));
        j->failure.attempt = json_int(failure, "attempt");
        j->unverified = (unsigned)json_int(o, "unverified");
        j->undo.changes = (unsigned)json_int(undo, "changes");
        return !undo ||
               (node_spec_read(json_object_get(undo, "spec"), &j->undo.spec, &unused) == 0 &&
                copy_text(undo, "config", &j->undo.config) && copy_text(undo, "flags", &j->undo.flags));
}

int sync_journal_load(const char *root, struct sync_journal *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        int r;

        *ret = (struct sync_journal){ 0 };
        if (root_path(path, root, SYNC_JOURNAL) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = text_file_read(path, &text, e)) < 0)
                return r;
        if (!text)
                return 0;
        o = jread_parse(text, strlen(text));
        if (read_journal(o, ret))
                return 0;
        return error_file(
                e, -EBADMSG, path,
                "the file is corrupt, or a newer release wrote it. Upgrade triarch, or delete the file");
}

static json_t *clean_string(const char text[NODE_WHY]) {
        char copy[NODE_WHY];

        memcpy(copy, text, sizeof copy);
        clean_blank(copy);
        return json_string(copy);
}

static char *render(const struct sync_journal *j) {
        CLEANUP(jread_decref) json_t *o = NULL;

        o = json_pack("{s:i, s:o, s:I, s:o, s:i, s:{s:s, s:I, s:o}}", "format", 1, "applied",
                      node_spec_json(&j->applied), "generation", (json_int_t)j->generation, "kept",
                      clean_string(j->kept), "unverified", (int)j->unverified, "failure", "spec",
                      j->failure.spec, "attempt", (json_int_t)j->failure.attempt, "why",
                      clean_string(j->failure.why));
        if (j->undo.spec.config &&
            json_object_set_new(o, "undo",
                                json_pack("{s:o, s:i, s:s?, s:s?}", "spec", node_spec_json(&j->undo.spec),
                                          "changes", (int)j->undo.changes, "config", j->undo.config, "flags",
                                          j->undo.flags)) < 0)
                return NULL;
        return o ? json_dumps(o, JSON_INDENT(1)) : NULL;
}

static int store(const char *root, const char *file, const struct sync_journal *j, struct error *e) {
        CLEANUP(freep) char *text = render(j);
        int r = -EINVAL;

        if (text)
                r = root_store(root, file, 0600, text);
        return r < 0 ? error_errno(e, r, file, "failed to write") : 0;
}

int sync_journal_store(const char *root, const struct sync_journal *j, struct error *e) {
        return store(root, SYNC_JOURNAL, j, e);
}

int sync_journal_store_spare(const char *root, const struct sync_journal *j, struct error *e) {
        return store(root, SYNC_SPARE, j, e);
}

bool sync_journal_use_spare(const char *root) {
        char spare[PATH_MAX], path[PATH_MAX];

        return root_path(spare, root, SYNC_SPARE) == 0 && root_path(path, root, SYNC_JOURNAL) == 0 &&
               rename(spare, path) == 0 && disk_sync_path(path, &(struct error){ 0 }) == 0;
}
