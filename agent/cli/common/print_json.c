#include "agent/cli/common/print_json.h"
#include <stdio.h>

int print_json(json_t *o, struct error *e) {
        /* Escape non-ASCII characters, because a terminal interprets some of them as control codes. */
        int r = o ? json_dumpf(o, stdout, JSON_INDENT(2) | JSON_ENSURE_ASCII) : -1;

        json_decref(o);
        if (r < 0)
                return error_set(e, EXIT_FAILED,
                                 "failed to print JSON: out of memory, or standard output is not writable");
        putchar('\n');
        return 0;
}
