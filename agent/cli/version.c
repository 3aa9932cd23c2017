#include "version.h"
#include "agent/cli/command.h"
#include "agent/cli/parse.h"

int cmd_version(int argc, char **argv) {
        struct common c = { 0 };
        struct error e;
        int r = command_parse_only(argc, argv, "version", NULL, &c, &e);

        if (r)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        puts(c.json ? "{\"version\": \"" TRIARCH_VERSION "\"}" : "triarch " TRIARCH_VERSION);
        return EXIT_DONE;
}
