#include "agent/lifecycle/certs/due.h"
#include "agent/lifecycle/certs/leaf_rules.h"
#include "pki/cert.h"
#include <math.h>

enum {
        DAY_S = 86400,
        LAST_PART = 10,
        LAST_S = 2 * DAY_S, /* long enough to include a daily run */
        WEEKS_DAYS = DUE_WEEKS_S / DAY_S,
        WEEKS_PART = 6,
        STEP_PART = 36, /* offset between two masters: ten days of a year */
        MAX_PLACE = 8,  /* later masters share this slot, with a ninth of the lifetime left */
};

static time_t life(const struct pki_leaf *leaf, const struct due *d) {
        time_t own = leaf->ends - leaf->begins, given = d->life_s ? (time_t)d->life_s : PKI_LEAF_S;

        return own < given ? own : given;
}

static time_t place(const struct due *d) {
        return !LEAF_RULE(STAGGER) ? 0 : d->place < MAX_PLACE ? d->place : MAX_PLACE;
}

time_t due_last_days(const struct pki_leaf *leaf, const struct due *d) {
        time_t part = life(leaf, d) / LAST_PART;

        return leaf->ends - (part < LAST_S ? part : LAST_S);
}

time_t due_last_weeks(const struct pki_leaf *leaf, const struct due *d) {
        time_t part = life(leaf, d) / WEEKS_PART, most = DUE_WEEKS_S;
        time_t at = leaf->ends - (part < most ? part : most) * (WEEKS_DAYS - place(d)) / WEEKS_DAYS;

        return at < due_last_days(leaf, d) ? at : due_last_days(leaf, d);
}

time_t due_at(const struct pki_leaf *leaf, const struct due *d) {
        time_t all = life(leaf, d);

        if (d->only_to_start)
                return LEAF_RULE(BOOT) ? due_last_days(leaf, d) : INT64_MAX;
        if ((strcmp(leaf->name, PKI_LEAF_KUBELET) == 0 && !leaf->external) || !LEAF_RULE(EARLY))
                return due_last_days(leaf, d);
        return leaf->ends - all / 3 + place(d) * (all / STEP_PART);
}

bool due_by_any_clock(const struct pki_leaf *leaf, const struct due *d, time_t earliest) {
        return earliest >= due_last_weeks(leaf, d) && LEAF_RULE(ANY_CLOCK);
}

double due_clock_of_half(const double *offsets_s, size_t n) {
        double best = -HUGE_VAL;

        for (size_t i = 0; i <= n; i++) {
                double at = i < n && offsets_s[i] < 0 ? offsets_s[i] : 0;
                size_t later = 1;

                for (size_t k = 0; k < n; k++)
                        later += offsets_s[k] >= at;
                if (2 * later >= n + 1 && at > best)
                        best = at;
        }
        return best;
}
