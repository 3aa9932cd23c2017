#include "agent/lifecycle/node/halt/print.h"
#include "agent/base/common/clean.h"
#include <stdarg.h>

void halt_print(const char *format, ...) {
        char line[2048];
        va_list ap;

        va_start(ap, format);
        vsnprintf(line, sizeof line, format, ap);
        va_end(ap);
        flockfile(stdout);
        clean_line(stdout, "%s", line);
        fflush(stdout);
        funlockfile(stdout);
}
