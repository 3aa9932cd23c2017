#include "templates/releases.h"
#include "agent/base/util/macros.h"
#include "templates/versions.h"
#include <stdio.h>

enum { DAY_S = 24 * 3600 };

/* From kubernetes.io/releases. Each minor version of versions.c has a row. */
static const struct series {
        unsigned minor, newest_patch;
        const char *end_of_life;
} schedule[] = {
        { .minor = 29, .newest_patch = 14, .end_of_life = "2025-02-28" },
        { .minor = 30, .newest_patch = 14, .end_of_life = "2025-07-15" },
        { .minor = 31, .newest_patch = 14, .end_of_life = "2025-11-11" },
        { .minor = 32, .newest_patch = 13, .end_of_life = "2026-02-28" },
        { .minor = 33, .newest_patch = 13, .end_of_life = "2026-06-28" },
        { .minor = 34, .newest_patch = 13, .end_of_life = "2026-10-27" },
        { .minor = 35, .newest_patch = 12, .end_of_life = "2027-02-28" },
        { .minor = 36, .newest_patch = 8, .end_of_life = "2027-06-28" },
        { .minor = 37, .newest_patch = 4, .end_of_life = "2027-10-28" },
        { .minor = 38, .newest_patch = 0, .end_of_life = "2028-02-28" },
};

static const struct series *find_series(unsigned minor) {
        for (size_t i = 0; i < ARRAY_SIZE(schedule); i++)
                if (schedule[i].minor == minor)
                        return &schedule[i];
        return NULL;
}

unsigned tmpl_patch_newest(unsigned minor) {
        const struct series *series = find_series(minor);

        return series ? series->newest_patch : 0;
}

const char *tmpl_end_of_life_date(const char *version) {
        const struct series *series = find_series(tmpl_version_minor(version));

        return series ? series->end_of_life : NULL;
}

time_t tmpl_end_of_life(const char *version) {
        const char *date = tmpl_end_of_life_date(version);
        struct tm day = { 0 };

        if (!date || !strptime(date, "%Y-%m-%d", &day))
                return 0;
        return timegm(&day);
}

bool tmpl_end_of_life_notice(const char *version, time_t now, char out[TMPL_NOTICE_SIZE]) {
        const char *date = tmpl_end_of_life_date(version);
        const time_t end = tmpl_end_of_life(version);

        if (!date || now < end - (time_t)TMPL_NOTICE_DAYS * DAY_S)
                return false;
        snprintf(out, TMPL_NOTICE_SIZE,
                 "Kubernetes 1.%u %s its end of life on %.10s, and %s no more security fixes",
                 tmpl_version_minor(version), now < end ? "reaches" : "reached", date,
                 now < end ? "then gets" : "gets");
        return true;
}
