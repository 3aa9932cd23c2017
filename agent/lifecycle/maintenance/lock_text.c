/* The JSON encoding (format 1) of the record and the journal. Enumerations are stored as words rather than
 * numbers, so that each release can add values. */
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include "agent/lifecycle/maintenance/lock_journal.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* Returns the index of `text` in a table of words, or n. */
static unsigned find_word(const char *(*word)(unsigned), unsigned n, const char *text) {
        for (unsigned i = 0; i < n; i++)
                if (strcmp(word(i), text) == 0)
                        return i;
        return n;
}

static const char *stops_word(unsigned i) {
        return lock_stops_word((enum lock_stops)i);
}

static const char *step_word(unsigned i) {
        return lock_step_word((enum lock_step)i);
}

static const char *phase_word(unsigned i) {
        return lock_phase_word((enum lock_phase)i);
}

static const char *outcome_word(unsigned i) {
        static const char *const words[] = { "open", "proven", "refuted", "unknown" };

        return words[i];
}

/* Serializes `o` and consumes the reference. */
static int render(json_t *o, char *out, size_t size) {
        size_t n = o ? json_dumpb(o, out, size - 1, JSON_COMPACT) : 0;

        json_decref(o);
        if (n == 0 || n > size - 1)
                return -ENOMEM;
        out[n] = '\0';
        return (int)n;
}

/* --- the record */

static int failures_from_json(const json_t *list, struct lock_record *r) {
        for (r->n_failures = 0; r->n_failures < json_array_size(list); r->n_failures++) {
                struct lock_failure *one = &r->failures[r->n_failures];
                const struct jread_field fields[] = {
                        { .name = "change",
                          .type = JREAD_STRING,
                          .target = one->change,
                          .size = LOCK_CHANGE },
                        { .name = "node", .type = JREAD_STRING, .target = one->node, .size = NODE_NAME_SIZE },
                        { 0 },
                };
                int q = jread_object(json_array_get(list, r->n_failures), fields, NULL);

                if (q < 0)
                        return q;
        }
        return 0;
}

int lock_record_parse(const char *text, size_t size, struct lock_record *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        int64_t number;
        json_t *failures = NULL;
        char stops[LOCK_WORD];
        const struct jread_field fields[] = {
                JFIELD_INT("number", &number, 1, INT64_MAX / 2),
                JFIELD_STRING("node", ret->node),
                JFIELD_ID("id", &ret->id),
                JFIELD_STRING("boot", ret->boot),
                JFIELD_STRING("step", ret->step),
                JFIELD_STRING("stops", stops),
                JFIELD_INT("since", &ret->since_s, INT64_MIN, INT64_MAX),
                JFIELD_BOOL("held", &ret->held),
                JFIELD_ARRAY("refuted", &failures, LOCK_FAILURES_MAX),
                { 0 },
        };
        int r;

        *ret = (struct lock_record){ 0 };
        if ((r = jread_object(o, fields, NULL)) < 0 || (r = failures_from_json(failures, ret)) < 0) {
                *ret = (struct lock_record){ 0 };
                return r;
        }
        ret->number = (uint64_t)number;
        ret->stops = (enum lock_stops)find_word(stops_word, LOCK_STOPS_MACHINE, stops);
        return 0;
}

int lock_record_render(const struct lock_record *r, char *out, size_t size) {
        json_t *failures = json_array();

        for (size_t i = 0; i < r->n_failures; i++)
                if (json_array_append_new(failures, json_pack("{s:s, s:s}", "change", r->failures[i].change,
                                                              "node", r->failures[i].node)) < 0) {
                        json_decref(failures);
                        return -ENOMEM;
                }
        return render(json_pack("{s:i, s:I, s:s, s:o, s:s, s:s, s:s, s:I, s:b, s:o}", "format", 1, "number",
                                (json_int_t)r->number, "node", r->node, "id", json_id(r->id), "boot", r->boot,
                                "step", r->step, "stops", lock_stops_word(r->stops), "since",
                                (json_int_t)r->since_s, "held", r->held, "refuted", failures),
                      out, size);
}

/* --- the journal */

/* Parses the journal's words. The first one that this release does not know is kept for the operator. */
static bool journal_words(struct lock_journal *j, const struct lock_step_type *rollout, const char *phase,
                          const char *step, const char *outcome) {
        const char *unknown = NULL;

        j->phase = (enum lock_phase)find_word(phase_word, LOCK_UNRECOGNIZED, phase);
        j->due.step = (enum lock_step)find_word(step_word, LOCK_STEP_ROLLOUT, step);
        for (; j->due.step == LOCK_STEP_ROLLOUT && rollout->word; rollout++)
                if (strcmp(rollout->word, step) == 0)
                        j->due.type = rollout;
        j->outcome = (enum lock_outcome)find_word(outcome_word, LOCK_UNKNOWN + 1, outcome);
        if (j->phase == LOCK_UNRECOGNIZED)
                unknown = phase;
        else if (!lock_due_type(&j->due))
                unknown = step;
        else if (j->outcome > LOCK_UNKNOWN)
                unknown = outcome;
        if (unknown) {
                *j = (struct lock_journal){ .phase = LOCK_UNRECOGNIZED };
                snprintf(j->unrecognized, sizeof j->unrecognized, "%s", unknown);
        }
        return !unknown;
}

void lock_journal_parse(const char *text, size_t size, const struct lock_step_type *rollout,
                        struct lock_journal *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        struct lock_due *d = &ret->due;
        char phase[LOCK_WORD], step[LOCK_WORD], outcome[LOCK_WORD];
        int64_t tries, seen;
        const struct jread_field fields[] = {
                JFIELD_STRING("phase", phase),
                JFIELD_STRING("step", step),
                JFIELD_STRING("change", d->change),
                JFIELD_BOOL("can_take_back", &d->can_roll_back),
                JFIELD_BOOL("by_command", &d->by_command),
                JFIELD_BOOL("again", &d->again),
                JFIELD_BOOL("reboots", &d->reboots),
                JFIELD_BOOL("last_week", &d->last_week),
                JFIELD_ID("id", &ret->id),
                JFIELD_STRING("boot", ret->boot),
                JFIELD_STRING("outcome", outcome),
                JFIELD_INT("tries", &tries, 0, INT32_MAX),
                JFIELD_BOOL("standby", &ret->standby),
                JFIELD_INT("seen", &seen, 0, INT64_MAX / 2),
                { 0 },
        };

        *ret = (struct lock_journal){ 0 };
        if (jread_object(o, fields, NULL) < 0) {
                *ret = (struct lock_journal){ .phase = LOCK_UNRECOGNIZED };
                return;
        }
        if (!journal_words(ret, rollout, phase, step, outcome))
                return;
        ret->rescue = json_flag(o, "rescue");
        ret->tries = (unsigned)tries;
        ret->seen = (uint64_t)seen;
}

int lock_journal_render(const struct lock_journal *j, char *out, size_t size) {
        const struct lock_due *d = &j->due;

        return render(
                json_pack("{s:i, s:s, s:s, s:s, s:b, s:b, s:b, s:b, s:b, s:o, s:s, s:s, s:i, s:b, s:I, s:o*}",
                          "format", 1, "phase", lock_phase_word(j->phase), "step", lock_due_type(d)->word,
                          "change", d->change, "can_take_back", d->can_roll_back, "by_command", d->by_command,
                          "again", d->again, "reboots", d->reboots, "last_week", d->last_week, "id",
                          json_id(j->id), "boot", j->boot, "outcome", outcome_word(j->outcome), "tries",
                          (int)j->tries, "standby", j->standby, "seen", (json_int_t)j->seen, "rescue",
                          j->rescue ? json_true() : NULL),
                out, size);
}
