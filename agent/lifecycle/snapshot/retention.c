#include "agent/lifecycle/snapshot/retention.h"
#include <stdlib.h>
#include <string.h>

constexpr int64_t DAY_S = 86400;

static int64_t day_of(int64_t time_s) {
        return time_s / DAY_S;
}

static bool is_good(const struct snapshot_entry *one, enum snapshot_series series) {
        return one->grade == SNAPSHOT_GOOD && one->series == series;
}

/* The daily snapshots that stay, without those from the future. */
struct history {
        size_t days; /* including today */
        int64_t oldest_day;
};

/* Days in the future are counted separately. Either the clock was ahead, and they must not displace the real
 * week, or it is behind, and they are the real week. */
static struct history rank_daily(struct snapshot_list *l, int64_t today) {
        struct history history = { .days = 1, .oldest_day = today };
        struct snapshot_entry *first_of_today = NULL;
        int64_t previous_day = INT64_MAX;
        size_t future_days = 0;

        for (size_t i = 0; i < l->n; i++) {
                struct snapshot_entry *one = &l->v[i];
                const int64_t day = day_of(one->time_s);
                const bool last_of_day = day != previous_day;

                if (!is_good(one, SNAPSHOT_DAILY))
                        continue;
                previous_day = day;
                one->worth = SNAPSHOT_EXPIRED;
                if (day > today) {
                        future_days += last_of_day;
                        if (future_days <= SNAPSHOT_KEPT_DAYS)
                                one->worth = SNAPSHOT_FUTURE;
                } else if (day == today) {
                        first_of_today = one;
                } else if (day == history.oldest_day) {
                        one->worth = SNAPSHOT_SAME_DAY;
                } else if (history.days < SNAPSHOT_KEPT_DAYS) {
                        one->worth = SNAPSHOT_HISTORY;
                        history.days++;
                        history.oldest_day = day;
                }
        }
        if (first_of_today) /* it predates whatever the operator is repairing today */
                first_of_today->worth = SNAPSHOT_SAME_DAY;
        return history;
}

static enum snapshot_worth worth_of_extra(const struct snapshot_entry *one, struct history h, int64_t today) {
        const int64_t day = day_of(one->time_s);

        if (day > today)
                return SNAPSHOT_FUTURE;
        if (h.days == SNAPSHOT_KEPT_DAYS && day < h.oldest_day)
                return SNAPSHOT_EXPIRED;
        return SNAPSHOT_HISTORY;
}

static enum snapshot_worth worth_of_upgrade(const struct snapshot_entry *one, struct history h,
                                            int64_t today) {
        const int64_t last_day = day_of(one->time_s) + SNAPSHOT_KEPT_UPGRADE_DAYS;

        if (today <= last_day)
                return SNAPSHOT_PINNED;
        /* The daily snapshots have a gap, so the clock may have jumped. */
        if (h.oldest_day <= last_day - SNAPSHOT_KEPT_DAYS)
                return SNAPSHOT_LAST_RESORT;
        return SNAPSHOT_EXPIRED;
}

/* The latest upgrade is the one from the highest version, whatever the clock said. Of its attempts, the first
 * has data that the new version never touched, and the last has the most recent data. */
static void rank_latest_upgrade(struct snapshot_list *l, struct history h, int64_t today) {
        struct snapshot_entry *first = NULL, *last = NULL, *newest = NULL;

        for (size_t i = 0; i < l->n; i++) {
                struct snapshot_entry *one = &l->v[i];

                if (!is_good(one, SNAPSHOT_UPGRADE))
                        continue;
                if (!newest)
                        newest = one;
                if (!last || strverscmp(one->version, last->version) > 0)
                        last = one;
                if (!strcmp(one->version, last->version))
                        first = one;
        }
        if (!first)
                return;
        first->worth = worth_of_upgrade(first, h, today);
        last->worth = worth_of_upgrade(last, h, today);
        newest->worth = worth_of_upgrade(newest, h, today); /* another one if the cluster went back */
}

static int least_worth_first(const void *a, const void *b) {
        const struct snapshot_entry *x = a, *y = b;

        if (x->worth != y->worth)
                return x->worth < y->worth ? -1 : 1;
        if (x->time_s != y->time_s)
                return x->time_s < y->time_s ? -1 : 1;
        return strcmp(x->name, y->name);
}

/* Pins the best snapshot that could still be deleted, so that even a crowded disk keeps an earlier day. */
static void pin_best(struct snapshot_list *l) {
        struct snapshot_entry *best = NULL;

        for (size_t i = 0; i < l->n; i++) {
                struct snapshot_entry *one = &l->v[i];

                if (one->worth <= SNAPSHOT_FAILED || one->worth > SNAPSHOT_HISTORY)
                        continue;
                if (!best || least_worth_first(one, best) > 0)
                        best = one;
        }
        if (best)
                best->worth = SNAPSHOT_PINNED;
}

/* Only a shutdown deletes these, and it deletes no others. */
static void rank_shutdown(struct snapshot_list *l, int64_t today) {
        size_t kept = 1; /* the new one */

        for (size_t i = 0; i < l->n; i++) {
                struct snapshot_entry *one = &l->v[i];

                if (!is_good(one, SNAPSHOT_SHUTDOWN))
                        continue;
                if (day_of(one->time_s) > today)
                        one->worth = SNAPSHOT_FUTURE;
                else
                        one->worth = kept++ < SNAPSHOT_KEPT_SHUTDOWN ? SNAPSHOT_HISTORY : SNAPSHOT_EXPIRED;
        }
}

static void rank_others(struct snapshot_list *l, int64_t today) {
        const struct history history = rank_daily(l, today);

        for (size_t i = 0; i < l->n; i++)
                if (l->v[i].series == SNAPSHOT_EXTRA || l->v[i].series == SNAPSHOT_UPGRADE ||
                    l->v[i].grade != SNAPSHOT_GOOD)
                        l->v[i].worth = worth_of_extra(&l->v[i], history, today);
        rank_latest_upgrade(l, history, today);
}

/* Keeps the newest failed snapshots, unless they are older than the whole history. */
static void rank_failed(struct snapshot_list *l, size_t kept) {
        for (size_t i = 0; i < l->n; i++) {
                struct snapshot_entry *one = &l->v[i];

                if (one->grade != SNAPSHOT_GOOD && one->worth != SNAPSHOT_EXPIRED)
                        one->worth = kept++ < SNAPSHOT_KEPT_FAILED ? SNAPSHOT_FAILED : SNAPSHOT_EXPIRED;
        }
}

void snapshot_retention_rank(struct snapshot_list *l, enum snapshot_series adding, enum snapshot_grade grade,
                             int64_t now_s) {
        if (l->n == 0)
                return;
        for (size_t i = 0; i < l->n; i++)
                l->v[i].worth = SNAPSHOT_PINNED;
        if (grade == SNAPSHOT_GOOD && adding == SNAPSHOT_SHUTDOWN)
                rank_shutdown(l, day_of(now_s));
        else if (grade == SNAPSHOT_GOOD)
                rank_others(l, day_of(now_s));
        rank_failed(l, grade != SNAPSHOT_GOOD);
        pin_best(l);
        qsort(l->v, l->n, sizeof *l->v, least_worth_first);
}

void snapshot_retention_pin_newest(struct snapshot_list *l, int64_t now_s) {
        struct snapshot_entry *newest = NULL;

        for (size_t i = 0; i < l->n; i++)
                if (l->v[i].grade == SNAPSHOT_GOOD && l->v[i].time_s <= now_s &&
                    (!newest || l->v[i].time_s > newest->time_s))
                        newest = &l->v[i];
        if (!newest)
                return;
        newest->worth = SNAPSHOT_PINNED;
        qsort(l->v, l->n, sizeof *l->v, least_worth_first);
}

size_t snapshot_retention_surplus(const struct snapshot_list *l, int64_t excess, uint64_t allowance) {
        uint64_t total = 0;
        size_t n;

        for (n = 0; n < l->n; n++)
                total += l->v[n].size;
        for (n = 0; n < l->n; n++) {
                const bool crowded = excess > 0 && total > allowance;

                if (l->v[n].worth > (crowded ? SNAPSHOT_HISTORY : SNAPSHOT_EXPIRED))
                        break;
                excess -= (int64_t)l->v[n].size;
                total -= l->v[n].size;
        }
        return n;
}
