#include "agent/base/clients/unit_stopped.h"
#include "agent/base/clients/unit.h"

static bool is_down(struct unit_bus *b, const char *unit, bool or_failed) {
        char state[32];

        if (unit_state(b, unit, state, NULL) < 0)
                return false;
        return !strcmp(state, "inactive") || !strcmp(state, "deactivating") ||
               (or_failed && !strcmp(state, "failed"));
}

static bool stays_down(const char *unit, bool or_failed) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (unit_bus_open(&b, NULL) < 0 || !is_down(b, unit, or_failed))
                return false;
        /* At boot and in a restart, a unit is inactive while it waits for the units before it. */
        if (unit_will_start(b, unit))
                return false;
        return is_down(b, unit, or_failed); /* its job may just have completed */
}

bool unit_is_stopped(const char *unit) {
        return stays_down(unit, false);
}

bool unit_is_stopped_or_failed(const char *unit) {
        return stays_down(unit, true);
}
