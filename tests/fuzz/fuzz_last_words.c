/* Whatever a container wrote, one line comes of it, and nothing that a terminal obeys. */
#include "agent/setup/last_words.h"
#include "pki/util.h"
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        char out[LAST_WORDS_SIZE];

        last_words_pick((const char *)data, size, out);
        if (strpbrk(out, "\n\r\033"))
                abort();
        return 0;
}
