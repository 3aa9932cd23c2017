/* Single steps of the removal of a master, which check again what the operator's command has checked.
 *
 * removestep remove NAME        prints "probed", and removes the member after a line of input
 * removestep drain NAME         tries to drain the master for a second
 * removestep before-join NAME   does what the join of its replacement does first
 * removestep after-join NAME    and last */
#include "agent/base/common/paths.h"
#include "agent/lifecycle/remove/applications.h"
#include "agent/lifecycle/remove/removal.h"
#include "agent/lifecycle/remove/replace.h"
#include <unistd.h>

static int run(const char *step, const char *name, struct error *e) {
        const struct evacuation_options brief = { .timeout_us = 1000000, .application_timeout_us = 1 };
        CLEANUP(config_freep) struct config *c = NULL;
        const struct membership_master *found;
        struct removal removal;
        struct master_ref old;
        int r;

        if ((r = config_load(TRIARCH_CONFIG_FILE, NULL, &c, e)) < 0 ||
            (r = removal_probe(&removal, c, NULL, e)) < 0)
                return r;
        if (!(found = membership_find(&removal.members, name)))
                return error_set(e, EXIT_INPUT, "%s is not a master", name);
        old = found->who;
        if (!strcmp(step, "drain"))
                return removal_drain(&removal, &old, brief, "", e);
        if (strcmp(step, "remove") != 0)
                return replace_master(&(struct join){ .config = c }, &old, !strcmp(step, "after-join"), e);
        dprintf(STDOUT_FILENO, "probed\n");
        if (getchar() == EOF)
                return error_set(e, EXIT_FAILED, "canceled");
        return removal_remove_member(&removal, &old, e);
}

int main(int argc, char **argv) {
        struct error e = { .status = EXIT_INPUT, .message = "usage: removestep STEP NAME" };

        return argc != 3 || run(argv[1], argv[2], &e) < 0 ? error_print(&e) : 0;
}
