/* Reads any bytes as a TAKEOVER message. An accepted one must survive encoding, and give printable problems.
 */
#include "agent/failover/health/takeover.h"
#include "tests/fuzz/exact.h"
#include <ctype.h>

static void judge(const struct takeover_report *report) {
        struct takeover t = { .list = { .n = 2, .v = { { .id = 1 }, { .id = 2 } } },
                              .holder = 1,
                              .members = { { .reachable = true }, { .reachable = true } } };

        for (int round = 0; round < TAKEOVER_HOLD_ROUNDS; round++) {
                takeover_store(&t, 1, report);
                takeover_store(&t, 2, report);
                takeover_judge(&t);
        }
        for (size_t i = 0; i < t.problems.n; i++)
                for (const char *c = t.problems.v[i].message; *c; c++)
                        if (!isprint((unsigned char)*c))
                                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        uint8_t first[TAKEOVER_MESSAGE_MAX], second[TAKEOVER_MESSAGE_MAX];
        struct takeover_report report;

        if (!takeover_decode(data, size, &report))
                return 0;
        judge(&report);
        size = takeover_encode(&report, first);
        if (!takeover_decode(first, size, &report) || takeover_encode(&report, second) != size ||
            memcmp(first, second, size) != 0)
                abort();
        return 0;
}
