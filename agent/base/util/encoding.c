#include "agent/base/util/encoding.h"
#include <errno.h>
#include <limits.h>
#include <openssl/evp.h>
#include <stdint.h>
#include <string.h>

void hex_encode(const void *data, size_t size, char *out) {
        static const char digits[] = "0123456789abcdef";
        const uint8_t *p = data;

        for (size_t i = 0; i < size; i++) {
                out[2 * i] = digits[p[i] >> 4];
                out[2 * i + 1] = digits[p[i] & 15];
        }
        out[2 * size] = '\0';
}

static int hex_value(char c) {
        if (c >= '0' && c <= '9')
                return c - '0';
        if (c >= 'a' && c <= 'f')
                return c - 'a' + 10;
        return -1;
}

int hex_decode(const char *text, void *out, size_t size) {
        uint8_t *p = out;

        if (strlen(text) != 2 * size)
                return -EBADMSG;
        for (size_t i = 0; i < size; i++) {
                int hi = hex_value(text[2 * i]), lo = hex_value(text[2 * i + 1]);

                if (hi < 0 || lo < 0)
                        return -EBADMSG;
                p[i] = (uint8_t)(hi << 4 | lo);
        }
        return 0;
}

void base64_encode(const void *data, size_t size, char *out) {
        EVP_EncodeBlock((uint8_t *)out, data, (int)size);
}

/* EVP_DecodeBlock() counts the padding as data, accepts "=" anywhere, and trims white space. */
int base64_decode(const char *text, size_t length, void *out, size_t room) {
        const size_t padded = length / 4 * 3;
        size_t padding = 0;

        if (length % 4 || length > INT_MAX || padded > room)
                return -EBADMSG;
        if (length == 0)
                return 0;
        while (padding < 2 && text[length - 1 - padding] == '=')
                padding++;
        if (memchr(text, '=', length - padding) ||
            EVP_DecodeBlock(out, (const uint8_t *)text, (int)length) != (int)padded)
                return -EBADMSG;
        return (int)(padded - padding);
}
