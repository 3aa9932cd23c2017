/* No eviction threshold in a kubelet's configuration reserves more than the disk has free. */
#include "agent/base/util/macros.h"
#include "agent/lifecycle/snapshot/space.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const struct snapshot_disk disk = { .size = UINT64_C(100) << 30,
                                                   .available = UINT64_C(30) << 30 };
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        const struct snapshot_limits limits = snapshot_limits(&disk, text);

        if (limits.reserve == 0 || limits.reserve > disk.available || limits.comfortable <= limits.reserve)
                abort();
        return 0;
}
