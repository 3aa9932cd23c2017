#include "agent/base/clients/unit_table.h"

/* clang-format off */
const struct unit_row unit_table[] = {
        /*                        reset  retire    recover        readdress
         *                         stop    stop   stop  start    stop  start */
        { UNIT_AGENT,           {     5,      0,     0,     1,      9,     2 } },
        { UNIT_BUNDLE_SOCKET,   {     8,      3,     0,     0,      0,     0 } },
        { UNIT_CERTS,           {     0,      0,     0,     0,      4,     0 } },
        { UNIT_CONTENT,         {    14,      7,     0,     0,     11,     0 } },
        { UNIT_ENROLL,          {     7,      2,     4,     0,      8,     0 } },
        { UNIT_ENROLL_SOCKET,   {     6,      1,     3,     3,      7,     1 } },
        { UNIT_ETCD_GUARD,      {    15,      0,     0,     0,      0,     0 } },
        { UNIT_LOGS_SOCKET,     {     9,      4,     0,     0,      0,     0 } },
        { UNIT_NODE_SYNC,       {    12,      0,     0,     0,      3,     0 } },
        { UNIT_NODE_SYNC_TIMER, {    11,      0,     0,     0,      0,     0 } },
        { UNIT_READDRESS,       {     1,      0,     0,     0,      0,     0 } },
        { UNIT_RECONCILE,       {     3,      0,     1,     2,      5,     3 } },
        { UNIT_REPAIR,          {    13,      0,     0,     0,      6,     0 } },
        { UNIT_RETIRE,          {     4,      0,     0,     0,      0,     0 } },
        { UNIT_UPKEEP,          {     2,      5,     2,     0,      1,     0 } },
        { UNIT_WATCH,           {     0,      0,     0,     0,     10,     0 } },
        { UNIT_WORKERS,         {    10,      6,     0,     0,      2,     0 } },

        /* systemd stops these with one of the units above (PartOf=). */
        { .name = "triarch-approver.service" },
        { .name = "triarch-dns.service" },
        { .name = "triarch-node-images.service" },
        { .name = "triarch-retire.path" },
        { .name = "triarch-services.service" },

        /* No sequence stops these. */
        { .name = "triarch-adopt.service" },
        { .name = "triarch-bundle@.service" },
        { .name = "triarch-certs.timer" },
        { .name = "triarch-clock.service" },
        { .name = "triarch-clock.timer" },
        { .name = "triarch-logs@.service" },
        { .name = "triarch-node-shutdown.service" },
        { .name = "triarch-snapshot.service" },
        { .name = "triarch-snapshot.timer" },
        { .name = "triarch-time.path" },
        { .name = "triarch-time.service" },
        { .name = "triarch-upkeep.timer" },
        { 0 },
};
/* clang-format on */

const char *unit_in_sequence(enum unit_sequence s, size_t i) {
        for (const struct unit_row *u = unit_table; u->name; u++)
                if (u->position[s] == i + 1)
                        return u->name;
        return NULL;
}

int unit_start_if_enabled(struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e) {
        bool enabled;
        int r;

        if ((r = unit_enabled(b, unit, &enabled, e)) < 0)
                return r;
        return enabled ? unit_start(b, unit, timeout_s, e) : 0;
}

int unit_run_sequence(enum unit_sequence s, unsigned timeout_s, struct error *e) {
        const bool starts = s == UNITS_RECOVER_START || s == UNITS_READDRESS_START;
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        const char *unit;
        int r;

        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        for (size_t i = 0; (unit = unit_in_sequence(s, i)); i++) {
                r = starts ? unit_start_if_enabled(b, unit, timeout_s, e) : unit_stop(b, unit, timeout_s, e);
                if (r < 0)
                        return r;
        }
        return 0;
}
