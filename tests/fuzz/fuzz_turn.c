/* The turn's record and journal, and the trial of a certificate: what is accepted is written again, and read
 * as the same. */
#include "agent/base/jread.h"
#include "agent/certs/verify_file.h"
#include "agent/maintenance/lock_journal.h"
#include "tests/fuzz/exact.h"

static void again_record(const struct turn_record *r) {
        char text[TURN_RECORD_MAX], second[TURN_RECORD_MAX];
        struct turn_record same;
        int n = turn_record_render(r, text, sizeof text);

        if (n < 0 || turn_record_parse(text, (size_t)n, &same) < 0 ||
            turn_record_render(&same, second, sizeof second) != n || memcmp(text, second, (size_t)n) != 0)
                abort();
}

static void again_journal(const struct turn_journal *j) {
        char text[TURN_JOURNAL_MAX], second[TURN_JOURNAL_MAX];
        struct turn_journal same;
        int n = turn_journal_render(j, text, sizeof text);

        if (n < 0)
                abort();
        turn_journal_parse(text, (size_t)n, &same);
        if (same.phase != j->phase || turn_journal_render(&same, second, sizeof second) != n ||
            memcmp(text, second, (size_t)n) != 0)
                abort();
}

static void again_trial(const json_t *o) {
        struct trial t = trial_from_json(o);
        CLEANUP(jread_decref) json_t *first = trial_to_json(&t), *second = NULL;

        t = trial_from_json(first);
        second = trial_to_json(&t);
        if (!json_equal(first, second))
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        uint8_t *copy = exact_copy(data, size);
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size);
        struct turn_journal journal;
        struct turn_record record;

        if (!copy)
                return 0;
        if (turn_record_parse((const char *)copy, size, &record) == 0)
                again_record(&record);
        turn_journal_parse((const char *)copy, size, &journal);
        if (journal.phase != TURN_STRANGE)
                again_journal(&journal);
        if (o)
                again_trial(o);
        free(copy);
        return 0;
}
