/* Reads a stored record with the product's reader, and prints what the product's writer makes of it.
 *
 * records KIND FILE
 *
 * The journals pass through their usual place in /var/lib/triarch, so run it only in a test's namespaces. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/drain/absence.h"
#include "agent/lifecycle/maintenance/lock_record.h"
#include "agent/lifecycle/maintenance/node_state.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/readdress/journal.h"
#include "agent/lifecycle/recover/journal.h"
#include "agent/lifecycle/repair/journal.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/setup/enroll/token.h"
#include "agent/setup/journal/join.h"
#include "agent/state/generation/record.h"
#include <sys/stat.h>

enum { RECORD_SIZE_MAX = 1 << 20 };

/* ---- values in etcd. Each function prints what this version writes. ---- */

static int print(char *owned) {
        CLEANUP(freep) char *text = owned;

        return text ? puts(text) : -1;
}

static int generations(const char *text) {
        CLEANUP(record_done) struct record rec = { 0 };

        return record_parse(text, strlen(text), &rec) < 0 ? -1 : print(record_render(&rec));
}

static int lock(const char *text) {
        char out[LOCK_RECORD_MAX];
        struct lock_record rec;

        if (lock_record_parse(text, strlen(text), &rec) < 0 || lock_record_render(&rec, out, sizeof out) < 0)
                return -1;
        return puts(out);
}

static int node_state(const char *text) {
        struct node_state state;

        return node_state_parse(text, strlen(text), &state) < 0 ? -1 : print(node_state_render(&state));
}

static int absences(const char *text) {
        CLEANUP(absences_done) struct absences all = { 0 };

        return absences_parse(text, strlen(text), &all) < 0 ? -1 : print(absences_render(&all));
}

static int token(const char *text) {
        struct token t;

        return token_parse(text, strlen(text), &t) < 0 ? -1 : print(token_render(&t));
}

/* ---- journals. Each function replaces the file that holds `text`. ---- */

static int lock_journal(const char *text) {
        struct lock_journal j;

        lock_journal_parse(text, strlen(text), step_types, &j);
        return state_journal_store(&j, NULL);
}

static int plan(const char *text) {
        CLEANUP(plan_freep) struct plan *p = NULL;

        return plan_parse(text, strlen(text), &p) < 0 ? -1 : plan_store(p, NULL);
}

static int step(const char *) {
        struct step s;

        step_load(&s);
        return step_store(&s, NULL);
}

static int repair(const char *) {
        struct repair_journal j;

        return repair_journal_load(&j, NULL) < 0 ? -1 : repair_journal_store(&j, NULL);
}

static int move(const char *text) {
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };

        return readdress_journal_parse(text, strlen(text), &j) < 0 ? -1 : readdress_journal_store(&j, NULL);
}

static int recovery(const char *text) {
        struct recover_journal j;

        return recover_journal_parse(text, strlen(text), &j) < 0 ? -1 : recover_journal_store("", &j, NULL);
}

static int join(const char *) {
        struct join_state s;
        struct error e;

        return join_state_load("", &s, &e) < 0 ? -1 : join_state_save("", &s, &e);
}

/* The paths are spelled out, because they are part of the format. */
static const struct kind {
        const char *name;
        int (*rewrite)(const char *text);
        const char *path; /* NULL for a value in etcd */
} kinds[] = {
        { "generations", generations, NULL },
        { "lock", lock, NULL },
        { "node-state", node_state, NULL },
        { "absences", absences, NULL },
        { "token", token, NULL },
        { "lock-journal", lock_journal, "/var/lib/triarch/upkeep/turn.json" },
        { "plan", plan, "/var/lib/triarch/upkeep/plan.json" },
        { "step", step, "/var/lib/triarch/upkeep/new-step.json" },
        { "repair", repair, "/var/lib/triarch/upkeep/repair.json" },
        { "move", move, "/var/lib/triarch/readdress/journal.json" },
        { "recovery", recovery, "/var/lib/triarch/recover/journal.json" },
        { "join", join, "/var/lib/triarch/join/state.json" },
};

/* Only the rewritten file has mode 0600. */
static int rewrite_journal(const struct kind *k, const char *text) {
        char dir[PATH_MAX], *written;
        struct stat st;

        snprintf(dir, sizeof dir, "%.*s/.", (int)(strrchr(k->path, '/') - k->path), k->path);
        if (file_mkdir_p(dir, 0700) < 0 || file_write_text(k->path, 0400, text) < 0 || k->rewrite(text) < 0)
                return -1;
        if (stat(k->path, &st) < 0 || (st.st_mode & 0777) != 0600)
                return -1;
        return file_read(k->path, RECORD_SIZE_MAX, &written, NULL) < 0 ? -1 : print(written);
}

int main(int argc, char **argv) {
        CLEANUP(freep) char *text = NULL;

        if (argc != 3 || file_read(argv[2], RECORD_SIZE_MAX, &text, NULL) < 0)
                return 2;
        for (const struct kind *k = kinds; k < kinds + ARRAY_SIZE(kinds); k++)
                if (!strcmp(k->name, argv[1]))
                        return (k->path ? rewrite_journal(k, text) : k->rewrite(text)) < 0;
        return 2;
}
