/* The move's changes to the objects of a real API server.
 *
 * objectmove ID MAPPING   prints "complete", "incomplete: WHY" or "failed: WHY" */
#include "agent/lifecycle/readdress/priv.h"

int main(int argc, char **argv) {
        CLEANUP(readdress_done) struct readdress x = { .journal.stage = READDRESS_STARTED };
        struct error e;
        int r;

        if (argc != 3)
                return EXIT_INPUT;
        snprintf(x.journal.id, sizeof x.journal.id, "%s", argv[1]);
        if (mapping_parse(argv[2], strlen(argv[2]), "mapping", &x.journal.mapping, &e) < 0 ||
            readdress_machine_read(&x, &e) < 0)
                return error_print(&e);
        r = readdress_objects(&x, &e);
        if (r != 0) {
                printf("%s: %s\n", r < 0 ? "failed" : "incomplete", e.message);
                return EXIT_FAILED;
        }
        readdress_warn_of_services(&x);
        puts("complete");
        return EXIT_DONE;
}
