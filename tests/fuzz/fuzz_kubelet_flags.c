/* kubeadm-flags.env as it is on machines: two files with a zero byte between them. A file has no difference
 * from itself. */
#include "agent/base/common/differences.h"
#include "agent/base/util/macros.h"
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *a = strndup((const char *)data, size);
        size_t n = a ? strlen(a) : 0;
        CLEANUP(freep) char *b = n < size ? strndup((const char *)data + n + 1, size - n - 1) : strdup("");
        char out[900];
        int found;

        if (!a || !b)
                return 0;
        if (flag_differences(a, a, out, sizeof out) != 0 || *out)
                abort();
        found = flag_differences(a, b, out, sizeof out);
        if (found < 0 || (*out && !found) || strlen(out) >= sizeof out)
                abort();
        return 0;
}
