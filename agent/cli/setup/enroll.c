#include "agent/base/common/decimal.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"
#include "agent/setup/enroll/service.h"

enum { IDLE_S = 60, MAX_IDLE_S = 86400 };

int cmd_enroll(int argc, char **argv) {
        const char *listen_on = NULL, *idle = NULL;
        const struct binding table[] = {
                { "listen", &listen_on },
                { "idle-timeout", &idle },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        uint64_t idle_s = IDLE_S;
        struct common common = { .without = OPT_NO_JSON };
        int r = command_parse_only(argc, argv, "enroll", table, &common, &e);

        if (r > 0)
                return EXIT_DONE;
        if (r == 0 && idle && !decimal_parse(idle, 1, MAX_IDLE_S, &idle_s))
                r = error_set(&e, EXIT_INPUT,
                              "--idle-timeout: invalid value \"%s\": expected 1 to %d seconds", idle,
                              MAX_IDLE_S);
        if (r == 0)
                r = enroll_service_run(common.root, listen_on, (unsigned)idle_s, &e);
        return r < 0 ? error_print(&e) : EXIT_DONE;
}
