#include "pki/base64.h"
#include "agent/base/util/encoding.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <limits.h>

char *pki_base64_encode(const char *text) {
        size_t n = strlen(text);
        char *out = n > INT_MAX / 2 ? NULL : malloc(BASE64_LENGTH(n) + 1);

        if (out)
                base64_encode(text, n, out);
        return out;
}

int pki_base64_decode(const char *text, char **ret) {
        CLEANUP(secret_freep) char *compact = calloc(1, strlen(text) + 1);
        char *out;
        size_t n = 0;
        int size;

        for (; compact && *text; text++)
                if (!strchr(" \t\r\n", *text))
                        compact[n++] = *text;
        if (!compact || !(out = calloc(1, n + 1)))
                return -ENOMEM;
        size = base64_decode(compact, n, out, n);
        if (size < 0 || memchr(out, '\0', (size_t)size)) {
                secret_free_bytes(out, n);
                return -EINVAL;
        }
        out[size] = '\0';
        *ret = out;
        return 0;
}
