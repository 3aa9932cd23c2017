/* What etcd answers when it is asked for its database: each input is a row of messages, with a byte for the
 * length before each. No more comes out than was announced. */
#include "agent/base/clients/etcd_snapshot.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct seen {
        uint64_t size, come;
};

static int on_size(void *userdata, uint64_t size) {
        struct seen *s = userdata;

        if (s->size || size <= ETCD_SNAPSHOT_HASH)
                abort();
        s->size = size;
        return 0;
}

static int on_data(void *userdata, const void *data, size_t size) {
        struct seen *s = userdata;

        (void)data;
        s->come += size;
        if (s->come > s->size)
                abort();
        return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        struct seen seen = { 0 };
        const struct etcd_snapshot_to to = { on_size, on_data, &seen };
        CLEANUP(etcd_transfer_freep) struct etcd_transfer *t = NULL;
        int r = etcd_transfer_new(&to, &t);

        while (size > 0 && r == 0) {
                size_t n = *data < size - 1 ? *data : size - 1;

                r = etcd_transfer_take(t, data + 1, n);
                data += 1 + n;
                size -= 1 + n;
        }
        if (r == 0 && etcd_transfer_whole(t) && seen.come != seen.size)
                abort();
        return 0;
}
