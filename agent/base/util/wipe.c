#include "agent/base/util/file.h"
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

void secret_wipe(void *p, size_t size) {
        if (p)
                OPENSSL_cleanse(p, size);
}

void secret_free(char *s) {
        if (s)
                OPENSSL_cleanse(s, strlen(s));
        free(s);
}

void secret_free_bytes(void *p, size_t size) {
        secret_wipe(p, size);
        free(p);
}
