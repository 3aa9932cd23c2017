/* Decodes any bytes as a CLIENTS message. An accepted message must encode to the same bytes. */
#include "agent/failover/daemon/clients_wire.h"
#include "tests/fuzz/exact.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        uint8_t again[CLIENTS_MESSAGE_MAX];
        struct clients_page page;
        size_t length;

        if (!clients_decode(data, size, &page))
                return 0;
        length = clients_encode(&page, again);
        if (page.index >= CLIENTS_PAGES || length > size || memcmp(again, data, length) != 0)
                abort();
        return 0;
}
