/* The table of triarch's systemd units, and the order in which commands stop and start them. A unit test
 * compares it with packaging/systemd. Calls block and fail as in unit.h. */
#ifndef AGENT_CLIENTS_UNIT_TABLE_H
#define AGENT_CLIENTS_UNIT_TABLE_H

#include "agent/base/clients/unit.h"

enum unit_sequence {
        UNITS_RESET_STOP,   /* reset also disables them */
        UNITS_RETIRE_STOP,  /* on a master that was removed from the cluster */
        UNITS_RECOVER_STOP, /* they would act on a partly recovered state */
        UNITS_RECOVER_START,
        UNITS_READDRESS_STOP, /* they must not run while the addresses in the files change */
        UNITS_READDRESS_START,
        UNIT_SEQUENCES,
};

struct unit_row {
        const char *name;
        unsigned position[UNIT_SEQUENCES]; /* counted from 1; 0: not in that sequence */
};
extern const struct unit_row unit_table[]; /* ends with a NULL name */

/* Returns the unit with the index i, counted from 0, or NULL past the end. */
const char *unit_in_sequence(enum unit_sequence s, size_t i);
/* Starts a unit, unless the operator has disabled it. */
[[nodiscard]] int unit_start_if_enabled(struct unit_bus *b, const char *unit, unsigned timeout_s,
                                        struct error *e);
/* Stops the units, or starts the enabled ones, in their order and until one fails. Each gets `timeout_s`. */
[[nodiscard]] int unit_run_sequence(enum unit_sequence s, unsigned timeout_s, struct error *e);

#endif
