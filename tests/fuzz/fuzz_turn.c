/* The turn's record and journal, and the trial of a certificate: what is accepted is written again, and read
 * as the same. */
#include "agent/base/common/jread.h"
#include "agent/lifecycle/certs/verify_file.h"
#include "agent/lifecycle/maintenance/lock_journal.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include "tests/fuzz/exact.h"

static void again_record(const struct lock_record *r) {
        char text[LOCK_RECORD_MAX], second[LOCK_RECORD_MAX];
        struct lock_record same;
        int n = lock_record_render(r, text, sizeof text);

        if (n < 0 || lock_record_parse(text, (size_t)n, &same) < 0 ||
            lock_record_render(&same, second, sizeof second) != n || memcmp(text, second, (size_t)n) != 0)
                abort();
}

static void again_journal(const struct lock_journal *j) {
        char text[LOCK_JOURNAL_MAX], second[LOCK_JOURNAL_MAX];
        struct lock_journal same;
        int n = lock_journal_render(j, text, sizeof text);

        if (n < 0)
                abort();
        lock_journal_parse(text, (size_t)n, step_types, &same);
        if (same.phase != j->phase || lock_journal_render(&same, second, sizeof second) != n ||
            memcmp(text, second, (size_t)n) != 0)
                abort();
}

static void again_trial(const json_t *o) {
        struct verification t = verify_file_from_json(o);
        CLEANUP(jread_decref) json_t *first = verify_file_to_json(&t), *second = NULL;

        t = verify_file_from_json(first);
        second = verify_file_to_json(&t);
        if (!json_equal(first, second))
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        uint8_t *copy = exact_copy(data, size);
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size);
        struct lock_journal journal;
        struct lock_record record;

        if (!copy)
                return 0;
        if (lock_record_parse((const char *)copy, size, &record) == 0)
                again_record(&record);
        lock_journal_parse((const char *)copy, size, step_types, &journal);
        if (journal.phase != LOCK_UNRECOGNIZED)
                again_journal(&journal);
        if (o)
                again_trial(o);
        free(copy);
        return 0;
}
