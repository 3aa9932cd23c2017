/* The virtual address's keys as etcd has them: read without a fault, and opened only by whom they are for. */
#include "agent/base/util/file.h"
#include "agent/state/members/vip_envelope.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const struct vip_envelope_pair own = { .public = { 1 }, .private = { 2 } };
        struct vip_envelope_to to;
        char *text = NULL;
        size_t n;
        int r = vip_envelope_read_to((const char *)data, size, &to);

        if (vip_envelope_open((const char *)data, size, &own, &text, &n) == 0 &&
            (r < 0 || !vip_envelope_has(&to, own.public)))
                abort();
        secret_free(text);
        return 0;
}
