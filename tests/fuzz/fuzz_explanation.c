/* Reads any bytes as a DECISION message. An accepted one must survive encoding, and be safe to display. */
#include "agent/failover/decision/explanation_wire.h"
#include "tests/fuzz/exact.h"
#include <ctype.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        uint8_t first[EXCHANGE_MAX], second[EXCHANGE_MAX];
        struct explanation e;

        if (!explanation_decode(data, size, &e))
                return 0;
        for (const char *c = e.own.cause; *c; c++)
                if (!isprint((unsigned char)*c))
                        abort();
        for (size_t i = 0; i < e.n; i++)
                if (e.stays[i].reason > STAY_REASONS)
                        abort();
        size = explanation_encode(&e, first);
        if (e.own.rank >= RANKS || !explanation_decode(first, size, &e))
                abort();
        if (explanation_encode(&e, second) != size || memcmp(first, second, size) != 0)
                abort();
        return 0;
}
