#include "agent/base/clients/unit.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"

enum { TIMEOUT_S = 90 };

struct undoing {
        struct unit_bus *bus;
        void (*warn)(void *userdata, const char *text);
        void *userdata;
};

/* Restores a unit's state after its files have been restored: restarts it if it was running before, and
 * stops it otherwise. */
static int undo_unit(void *userdata, const char *key, const char *before, struct error *why) {
        const struct undoing *u = userdata;
        char state[32];
        bool changed, enabled;
        int r;

        if ((r = unit_state(u->bus, key, state, why)) < 0 ||
            (r = unit_enabled(u->bus, key, &enabled, why)) < 0)
                return r;
        if (!strcmp(state, "active")) {
                bool was = !strncmp(before, "active", 6);

                printf("[reset] %s %s\n", was ? "restarting" : "stopping", key);
                fflush(stdout);
                if ((r = (was ? unit_restart : unit_stop)(u->bus, key, TIMEOUT_S, why)) < 0)
                        return r;
        }
        /* The unit of a program that triarch installed is gone by now, and cannot be disabled. */
        return enabled && strstr(before, "disabled") ? unit_disable(u->bus, key, &changed, why) : 0;
}

static void warn(void *userdata, const char *text) {
        const struct undoing *u = userdata;

        u->warn(u->userdata, text);
}

int host_undo(const char *root, struct unit_bus *b, void (*on_warning)(void *userdata, const char *text),
              void *userdata, unsigned *ret, struct error *e) {
        static const struct managed_undoer undoers[] = {
                { "sysctl", host_sysctl_undo },
                { "swap", host_swap_undo },
                { "firewalld", host_firewall_undo },
                { "selinux", host_selinux_undo },
                { "unit", undo_unit },
                { 0 },
        };
        struct undoing u = { b, on_warning, userdata };

        checkpoint_discard_all(root);
        return managed_undo(root, undoers, &u, warn, ret, e);
}
