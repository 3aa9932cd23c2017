#include "agent/base/decimal.h"
#include "agent/base/opt.h"
#include "agent/cli/command.h"
#include "agent/enroll/service.h"

enum { IDLE_S = 60, MAX_IDLE_S = 86400 };

static const char usage[] =
        "Usage: triarch enroll [--listen ADDRESS:PORT] [--idle-timeout SECONDS]\n\n"
        "Runs the enrollment server, which sends the cluster's keys to joining machines that authenticate\n"
        "with a token. triarch-enroll.service runs it by socket activation, and it exits when it is idle.";

int cmd_enroll(int argc, char **argv) {
        const char *listen_on = NULL, *idle = NULL;
        const struct opt table[] = {
                { "listen", 0, OPT_STRING, &listen_on, "ADDRESS:PORT", "listen on this address (for tests)" },
                { "idle-timeout", 0, OPT_STRING, &idle, "SECONDS",
                  "exit after this long without a client; default: 60" },
                { 0 },
        };
        struct error e = { .status = EXIT_FAILED };
        uint64_t idle_s = IDLE_S;
        struct common common = { .without = OPT_NO_JSON };
        int r = opt_parse_only(argc, argv, usage, table, &common, &e);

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
