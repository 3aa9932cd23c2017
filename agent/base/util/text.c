#include "agent/base/util/text.h"
#include <stdarg.h>

void text_append(char *out, size_t size, const char *fmt, ...) {
        size_t used = strlen(out);
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(out + used, size - used, fmt, ap);
        va_end(ap);
}

bool text_has_suffix(const char *text, const char *suffix) {
        size_t n = strlen(text), m = strlen(suffix);

        return n >= m && !strcmp(text + n - m, suffix);
}
