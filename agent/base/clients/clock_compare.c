#include "agent/base/clients/clock_compare.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include <math.h>
#include <sys/param.h>

/* Clocks that drift without a time server still identify one that is much further off. */
constexpr int COMPARABLE = 3;
constexpr int SPREAD_PART = 4;

const char *const clock_reference_words[CLOCK_REFERENCES] = { "majority", "timeSource", "apiServer",
                                                              "oneMaster" };

static const char *const doubt_words[CLOCK_DOUBTS] = { "", "timeSource", "noMajority" };

void clock_readings_add(struct clock_readings *all, struct clock_reading reading) {
        if (all->n < CLOCK_READINGS_MAX)
                all->v[all->n++] = reading;
}

/* ---- the decision ---- */

/* Returns the least difference that the two clocks can have. */
static double apart_s(const struct clock_reading *a, const struct clock_reading *b) {
        return fabs(a->offset_s - b->offset_s) - a->error_s - b->error_s;
}

static const struct clock_reading *median_of(const struct clock_readings *all) {
        const struct clock_reading *median = NULL;

        for (const struct clock_reading *r = all->v; r < all->v + all->n; r++) {
                size_t below = 0;

                for (size_t i = 0; i < all->n; i++)
                        below += all->v[i].offset_s < r->offset_s;
                if (below <= all->n / 2 && (!median || r->offset_s > median->offset_s))
                        median = r;
        }
        return median;
}

enum clock_vote clock_vote(const struct clock_readings *all, size_t who, double limit_s,
                           double *ret_ahead_s) {
        const struct clock_reading *own = &all->v[who], *median = median_of(all), *exact = NULL;
        size_t near = 0, against = 0;
        double spread_s;

        *ret_ahead_s = 0;
        if (all->n < COMPARABLE || !median)
                return CLOCK_NO_MAJORITY;
        *ret_ahead_s = own->offset_s - median->offset_s;
        spread_s = MAX(limit_s, fabs(*ret_ahead_s) / SPREAD_PART);
        for (const struct clock_reading *r = all->v; r < all->v + all->n; r++) {
                near += fabs(r->offset_s - median->offset_s) <= limit_s;
                if (apart_s(r, own) <= limit_s || apart_s(r, median) > spread_s)
                        continue;
                against++;
                if (!exact || r->error_s < exact->error_s)
                        exact = r;
        }
        if (exact && 2 * against > all->n) {
                if (median->error_s > limit_s / 2) /* the remedy steps the clock by this amount */
                        *ret_ahead_s = own->offset_s - exact->offset_s;
                return CLOCK_OUTLIER;
        }
        if (2 * near <= all->n)
                return CLOCK_NO_MAJORITY;
        return apart_s(own, median) > limit_s / 2 ? CLOCK_NEAR_MAJORITY : CLOCK_WITH_MAJORITY;
}

/* A chronyd that slews the clock reports a slightly old correction, hence the share of the error. */
void clock_finding_weigh(struct clock_finding *f, const struct clock_readings *all, size_t who,
                         double limit_s) {
        const double tolerance_s = MAX(limit_s, MIN(fabs(f->ahead_s) / SPREAD_PART, CLOCK_SERIOUS_S));
        const struct clock_reading reference = { .offset_s = all->v[who].offset_s - f->ahead_s,
                                                 .error_s = all->v[who].error_s };

        if (f->reference != CLOCK_BY_MAJORITY && all->n >= COMPARABLE) {
                f->doubt = CLOCK_DOUBT_NO_MAJORITY;
                return;
        }
        for (size_t i = 0; i < all->n; i++) {
                struct clock_reading source = all->v[(who + i) % all->n]; /* its own server comes first */

                source.offset_s += source.correction_s;
                if (!source.has_server || apart_s(&source, &reference) <= tolerance_s)
                        continue;
                f->doubt = CLOCK_DOUBT_TIME_SOURCE;
                snprintf(f->objector, sizeof f->objector, "%s", source.node);
                snprintf(f->source, sizeof f->source, "%s", source.source ?: "");
                return;
        }
}

static void insert(struct clock_findings *all, const struct clock_finding *f) {
        size_t at = all->n;

        if (all->n == CLOCK_FINDINGS_MAX)
                return;
        for (all->n++; at > 0 && fabs(all->v[at - 1].ahead_s) < fabs(f->ahead_s); at--)
                all->v[at] = all->v[at - 1];
        all->v[at] = *f;
}

struct comparison {
        const struct clock_readings *all;
        double limit_s;
        struct clock_findings *found;
};

static void add(const struct comparison *c, const struct clock_reading *wrong, const char *other,
                enum clock_reference reference, double ahead_s) {
        struct clock_finding f = { .reference = reference, .ahead_s = ahead_s };

        snprintf(f.node, sizeof f.node, "%s", wrong->node);
        snprintf(f.other, sizeof f.other, "%s", other);
        clock_finding_weigh(&f, c->all, (size_t)(wrong - c->all->v), c->limit_s);
        insert(c->found, &f);
}

/* Tells whether the time server of `r` is a third clock that agrees with `other`. */
static bool source_decides(const struct clock_reading *r, const struct clock_reading *other, double limit_s) {
        struct clock_reading source = *r;

        source.offset_s += r->correction_s;
        return fabs(r->correction_s) > limit_s && fabs(other->correction_s) <= limit_s &&
               apart_s(&source, other) <= limit_s;
}

static void compare_without_majority(const struct comparison *c) {
        const struct clock_readings *all = c->all;
        const double limit_s = c->limit_s;
        const struct clock_reading *own = all->v, *far = own;

        if (all->n == 1 && fabs(own->correction_s) > limit_s)
                add(c, own, "", CLOCK_BY_TIME_SOURCE, -own->correction_s);
        for (const struct clock_reading *r = own + 1; r < all->v + all->n; r++)
                if (apart_s(r, own) > apart_s(far, own))
                        far = r;
        if (apart_s(far, own) <= limit_s)
                return;
        if (source_decides(own, far, limit_s))
                add(c, own, "", CLOCK_BY_TIME_SOURCE, -own->correction_s);
        else if (source_decides(far, own, limit_s))
                add(c, far, "", CLOCK_BY_TIME_SOURCE, -far->correction_s);
        else
                add(c, own, far->node, CLOCK_BY_ONE_MASTER, own->offset_s - far->offset_s);
}

void clock_findings_of(const struct clock_readings *all, double limit_s, struct clock_findings *ret) {
        const struct comparison c = { all, limit_s, ret };
        double ahead_s;

        ret->n = 0;
        for (size_t i = 0; i < all->n; i++)
                if (clock_vote(all, i, limit_s, &ahead_s) == CLOCK_OUTLIER)
                        add(&c, &all->v[i], "", CLOCK_BY_MAJORITY, ahead_s);
        if (all->n > 0 && ret->n == 0 && clock_vote(all, 0, limit_s, &ahead_s) == CLOCK_NO_MAJORITY)
                compare_without_majority(&c);
}

const struct clock_finding *clock_findings_about(const struct clock_findings *all, const char *node) {
        for (const struct clock_finding *f = all->v; f < all->v + all->n; f++)
                if (!strcmp(f->node, node) || (*f->other && !strcmp(f->other, node)))
                        return f;
        return NULL;
}

bool clock_finding_is_serious(const struct clock_finding *f) {
        return f && fabs(f->ahead_s) > CLOCK_SERIOUS_S;
}

/* ---- JSON ---- */

json_t *clock_findings_json(const struct clock_findings *all) {
        json_t *list = json_array();

        for (const struct clock_finding *f = all->v; f < all->v + all->n; f++)
                json_array_append_new(list, json_pack("{s:s, s:f, s:s, s:s, s:s, s:s, s:s}", "node", f->node,
                                                      "aheadSeconds", f->ahead_s, "reference",
                                                      clock_reference_words[f->reference], "other", f->other,
                                                      "doubt", doubt_words[f->doubt], "objector", f->objector,
                                                      "source", f->source));
        return list;
}

/* Returns n if the word is not among the n words. */
static unsigned index_of(const char *word, const char *const *words, unsigned n) {
        unsigned i = 0;

        while (i < n && strcmp(word, words[i]) != 0)
                i++;
        return i;
}

void clock_findings_read(const json_t *list, struct clock_findings *ret) {
        const json_t *o;
        size_t i;

        ret->n = 0;
        json_array_foreach(list, i, o) {
                const json_t *ahead = json_object_get(o, "aheadSeconds");
                struct clock_finding f = {
                        .reference =
                                index_of(json_text(o, "reference"), clock_reference_words, CLOCK_REFERENCES),
                        .ahead_s = json_number_value(ahead),
                        .doubt = index_of(json_text(o, "doubt"), doubt_words, CLOCK_DOUBTS),
                };

                if (!json_is_number(ahead) || f.reference == CLOCK_REFERENCES)
                        continue;
                if (f.doubt == CLOCK_DOUBTS) /* a newer agent's reason forbids the step, too */
                        f.doubt = CLOCK_DOUBT_NO_MAJORITY;
                snprintf(f.node, sizeof f.node, "%s", json_text(o, "node"));
                snprintf(f.other, sizeof f.other, "%s", json_text(o, "other"));
                snprintf(f.objector, sizeof f.objector, "%s", json_text(o, "objector"));
                snprintf(f.source, sizeof f.source, "%s", json_text(o, "source"));
                insert(ret, &f);
        }
}

/* ---- text ---- */

struct clock_text clock_amount_text(double seconds) {
        /* A unit begins just below its value, so that 3599.9 s reads as one hour. */
        static const struct {
                const char *name;
                double seconds;
        } units[] = { { "year", 365.25 * 86400 }, { "day", 86400 }, { "hour", 3600 }, { "minute", 60 } };
        struct clock_text t;

        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                const double n = fabs(seconds) / units[i].seconds;
                int size;

                if (n < 0.99)
                        continue;
                size = snprintf(t.v, sizeof t.v / 2, "%.1f", MIN(n, 1e12));
                if (t.v[size - 1] == '0')
                        size -= 2;
                snprintf(t.v + size, sizeof t.v / 2, " %s%s", units[i].name,
                         size == 1 && *t.v == '1' ? "" : "s");
                return t;
        }
        snprintf(t.v, sizeof t.v, "%.3f s", fabs(seconds));
        return t;
}

struct clock_text clock_error_text(const struct clock_finding *f) {
        static const char *const references[CLOCK_REFERENCES] = { "the other masters' clocks",
                                                                  "its time source", "the API server's clock",
                                                                  "the clock of " };
        struct clock_text t;

        snprintf(t.v, sizeof t.v, "%.32s %s %s%s", clock_amount_text(f->ahead_s).v,
                 f->ahead_s > 0 ? "ahead of" : "behind", references[f->reference], f->other);
        return t;
}

struct clock_text clock_finding_text(const struct clock_finding *f) {
        struct clock_text t;

        snprintf(t.v, sizeof t.v, "the clock of %s is %.*s", f->node, NODE_NAME_SIZE + 80,
                 clock_error_text(f).v);
        return t;
}

struct clock_text clock_doubt_text(const struct clock_finding *f) {
        struct clock_text t;

        if (f->doubt == CLOCK_DOUBT_NO_MAJORITY)
                return (struct clock_text){
                        "No majority of the clocks agrees, so a step could spread the error. "
                        "Compare `date` on each master with a clock that you trust, and check `chronyc "
                        "sources` there"
                };
        snprintf(t.v, sizeof t.v,
                 "But the time source %s%sof %s disagrees with that reference, so a step could spread the "
                 "error. "
                 "Compare `date` on each master with a clock that you trust, and check `chronyc sources` on "
                 "%s",
                 f->source, *f->source ? " " : "", f->objector, f->objector);
        return t;
}
