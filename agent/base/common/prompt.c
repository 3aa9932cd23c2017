#include "agent/base/common/prompt.h"
#include <unistd.h>

int prompt_confirm(bool yes, FILE *out, struct error *e) {
        char answer[16] = "";

        if (yes)
                return 0;
        fflush(stdout);
        if (!isatty(STDIN_FILENO))
                return error_set(e, EXIT_INPUT,
                                 "cannot ask for confirmation without a terminal; nothing was changed. Use "
                                 "--yes to confirm");
        fputs("Continue? [y/N] ", out);
        fflush(out);
        if (!fgets(answer, sizeof answer, stdin) || (*answer != 'y' && *answer != 'Y'))
                return error_set(e, EXIT_FAILED, "canceled; nothing was changed");
        return 0;
}
