#include "agent/upkeep/due.h"
#include "agent/upkeep/leaf_rules.h"
#include "pki/cert.h"
#include <math.h>

enum {
        DAY_S = 86400,
        LAST_PART = 10, /* of a life shorter than ten days "the last day" is its last tenth */
        WEEKS_DAYS = 14,
        WEEKS_PART = 6,
        STEP_PART = 36, /* between two masters: ten days of a year */
        MAX_PLACE = 8,  /* later ones go with that one, with a ninth of the life left */
        CLOCK_S = 300,
};

static time_t life(const struct pki_leaf *leaf, const struct due *d) {
        time_t own = leaf->ends - leaf->begins, given = d->life_s ? (time_t)d->life_s : PKI_LEAF_S;

        return own < given ? own : given;
}

static time_t place(const struct due *d) {
        return !LEAF_RULE(STAGGER) ? 0 : d->place < MAX_PLACE ? d->place : MAX_PLACE;
}

time_t due_last_day(const struct pki_leaf *leaf, const struct due *d) {
        time_t part = life(leaf, d) / LAST_PART;

        return leaf->ends - (part < DAY_S ? part : DAY_S);
}

time_t due_last_weeks(const struct pki_leaf *leaf, const struct due *d) {
        time_t part = life(leaf, d) / WEEKS_PART, most = (time_t)WEEKS_DAYS * DAY_S;
        time_t at = leaf->ends - (part < most ? part : most) * (WEEKS_DAYS - place(d)) / WEEKS_DAYS;

        return at < due_last_day(leaf, d) ? at : due_last_day(leaf, d);
}

time_t due_at(const struct pki_leaf *leaf, const struct due *d) {
        time_t all = life(leaf, d);

        if (d->only_to_start)
                return LEAF_RULE(BOOT) ? due_last_day(leaf, d) : INT64_MAX;
        if ((strcmp(leaf->name, PKI_LEAF_KUBELET) == 0 && !leaf->external) || !LEAF_RULE(EARLY))
                return due_last_day(leaf, d);
        return leaf->ends - all / 3 + place(d) * (all / STEP_PART);
}

bool due_by_any_clock(const struct pki_leaf *leaf, const struct due *d, time_t slowest) {
        return slowest >= due_last_weeks(leaf, d) && LEAF_RULE(ANY_CLOCK);
}

bool due_clock_agrees(const double *offsets_s, size_t n) {
        size_t agree = 1;

        for (size_t i = 0; i < n; i++)
                agree += fabs(offsets_s[i]) <= CLOCK_S;
        return 2 * agree > n + 1 || !LEAF_RULE(CLOCK);
}
