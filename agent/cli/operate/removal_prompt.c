#include "agent/cli/operate/removal_prompt.h"
#include "agent/base/common/prompt.h"
#include <unistd.h>

static bool is_interactive(void) {
        const pid_t foreground = tcgetpgrp(STDIN_FILENO);

        if (foreground > 0 && foreground != getpgrp())
                return false;
        return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO);
}

int removal_prompt(const struct losses *l, const char *node, bool has_claims, bool yes, char **ret_consent,
                   struct error *e) {
        const bool asks = losses_warn(l, node) || (has_claims && is_interactive());
        const int r = asks ? prompt_confirm(yes, stderr, e) : 0;

        if (r < 0)
                return r;
        *ret_consent = losses_consent(l, yes);
        return *ret_consent ? 0 : error_memory(e);
}
