/* The rule for the journal of an interrupted recovery. */
#include "agent/base/util/macros.h"
#include "agent/lifecycle/recover/resume.h"
#include "tests/unit/tmpdir.h"

static void test_verdicts(void **) {
        static const struct {
                struct resume_facts facts;
                enum resume_verdict verdict;
        } rows[] = {
                { { .masters = 1, .members = 3 },
                  RESUME_CONTINUE }, /* the old data still lists the lost masters */
                { { .masters = 1, .members = 1, .swapped = true, .written_since = true }, RESUME_CONTINUE },
                { { .data_lost = true }, RESUME_CONTINUE }, /* in the middle of the swap */
                { { .data_lost = true, .disks = true }, RESUME_CONTINUE },
                { { .swapped = true, .disks = true }, RESUME_CONTINUE },
                { { .masters = 2, .swapped = true }, RESUME_OBSOLETE },
                { { .masters = 2, .swapped = true, .other_snapshot = true }, RESUME_OBSOLETE },
                { { .members = 2, .swapped = true }, RESUME_OBSOLETE }, /* a cluster without a member list */
                { { .swapped = true, .data_lost = true, .other_snapshot = true }, RESUME_OUTDATED },
                { { .written_since = true }, RESUME_OUTDATED },
                { { .other_snapshot = true }, RESUME_OTHER_SNAPSHOT },
                { { .other_snapshot = true, .go_back = true }, RESUME_AGAIN },
                { { .disks = true, .other_disks = true }, RESUME_AGAIN },
                { { .disks = true, .other_disks = true, .data_lost = true }, RESUME_OTHER_DISKS },
                { { .disks = true, .other_disks = true, .swapped = true }, RESUME_OTHER_DISKS },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (resume_decide(&rows[i].facts) != rows[i].verdict)
                        fail_msg("row %zu: got verdict %d", i, resume_decide(&rows[i].facts));
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_verdicts) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
