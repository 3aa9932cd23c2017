#include "agent/base/common/release.h"
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"

enum { NUMBERS = 3, NUMBER_DIGITS = 6, NUMBER_LIMIT = 1000000 };

static bool is_suffix(const char *text) {
        return *text == '+' && !text[1 + strspn(text + 1, DIGITS "abcdefghijklmnopqrstuvwxyz.")];
}

/* Returns a number that sorts like the release, or -1. */
static int64_t order_of(const char *version) {
        int64_t order = 0;

        if (!version || strlen(version) >= RELEASE_SIZE)
                return -1;
        for (int i = 0; i < NUMBERS; i++) {
                size_t digits;

                if (i > 0 && *version++ != '.')
                        return -1;
                digits = strspn(version, DIGITS);
                if (digits == 0 || digits > NUMBER_DIGITS)
                        return -1;
                order = order * NUMBER_LIMIT + strtol(version, NULL, 10);
                version += digits;
        }
        return !*version || is_suffix(version) ? order : -1;
}

enum release_support release_support_of(const char *version) {
        const int64_t order = order_of(version);

        if (order < 0)
                return RELEASE_UNKNOWN;
        return order < order_of(RELEASE_OLDEST) ? RELEASE_TOO_OLD : RELEASE_SUPPORTED;
}
