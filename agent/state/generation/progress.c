#include "agent/state/generation/progress.h"
#include "agent/base/common/clean.h"
#include <assert.h>

enum { NOTES = 32 };

static const char *name_at(const json_t *names, size_t i) {
        return json_string_value(json_array_get(names, i));
}

static size_t place_of(const json_t *names, const char *name) {
        size_t i = 0;

        while (i < json_array_size(names) && strcmp(name_at(names, i), name) != 0)
                i++;
        return i;
}

bool names_have(const json_t *names, const char *name) {
        return place_of(names, name) < json_array_size(names);
}

static void names_add(json_t *names, const char *name) {
        if (!names_have(names, name))
                json_array_append_new(names, json_string(name));
}

static void reset_list(json_t **list) {
        json_decref(*list);
        *list = json_array();
}

/* ---- which master is next ---- */

bool progress_descends(const struct declared *d) {
        return d->back != (d->kind == DECLARED_DOWNGRADE);
}

/* Returns the n-th listed master: first in the recorded order, then those that have joined since. Returns
 * NULL past the end. */
static const char *nth(const struct declared *d, const json_t *listed, size_t n) {
        for (size_t i = 0; i < json_array_size(d->order); i++)
                if (names_have(listed, name_at(d->order, i)) && n-- == 0)
                        return name_at(d->order, i);
        for (size_t i = 0; i < json_array_size(listed); i++)
                if (!names_have(d->order, name_at(listed, i)) && n-- == 0)
                        return name_at(listed, i);
        return NULL;
}

/* Returns true for the master that performs the cluster-wide stages. */
static bool is_coordinator(const struct declared *d, const json_t *listed, const char *name) {
        const char *first;

        for (size_t i = 0; (first = nth(d, listed, i)); i++)
                if (!names_have(d->witnesses, first))
                        return !strcmp(first, name);
        return false;
}

static bool takes_part(const struct declared *d, const json_t *listed, const char *name) {
        bool moves = !d->back || (names_have(d->touched, name) && (!d->alone || !strcmp(name, d->failed_on)));

        switch (d->stage) {
        case DECLARED_PREPARE:
                return !d->back;
        case DECLARED_SNAPSHOT:
                return !d->back && d->first_hop && d->kind >= DECLARED_UPGRADE &&
                       is_coordinator(d, listed, name);
        case DECLARED_REWRITE:
                return !d->back && generation_rewrites(declared_wanted(d)) && is_coordinator(d, listed, name);
        case DECLARED_MASTERS:
                return moves;
        case DECLARED_KUBELETS:
                return moves && d->kind >= DECLARED_UPGRADE && names_have(d->late, name);
        case DECLARED_PUBLISH:
                return (!d->back || (d->published && !d->alone)) && is_coordinator(d, listed, name);
        case DECLARED_HALTED:
        case DECLARED_STAGES:
                break;
        }
        return false;
}

static bool is_awaited(const struct declared *d, const json_t *listed, const char *name) {
        return name && declared_wanted(d) && takes_part(d, listed, name) && !names_have(d->done, name);
}

const char *progress_next_master(const struct declared *d, const json_t *listed) {
        size_t n = json_array_size(listed);

        for (size_t i = 0; i < n; i++) {
                const char *name = nth(d, listed, d->back ? n - 1 - i : i);

                if (is_awaited(d, listed, name))
                        return name;
        }
        return NULL;
}

bool progress_concerns(const struct declared *d, const json_t *listed, const char *name) {
        const char *whose = progress_next_master(d, listed);

        if (!declared_wanted(d) || d->stage == DECLARED_HALTED || !names_have(listed, name))
                return false;
        return !whose || (d->stage == DECLARED_PREPARE ? is_awaited(d, listed, name) : !strcmp(whose, name));
}

bool progress_is_last(const struct declared *d, const json_t *listed, const char *name) {
        for (size_t i = 0; i < json_array_size(listed); i++)
                if (strcmp(name_at(listed, i), name) != 0 && is_awaited(d, listed, name_at(listed, i)))
                        return false;
        return true;
}

/* ---- what comes next ---- */

static void enter(struct declared *d, enum declared_stage stage) {
        assert(stage < DECLARED_STAGES);
        d->stage = stage;
        reset_list(&d->done);
}

static void begin_hop(struct declared *d) {
        d->round = d->compacted = 0;
        d->back = d->alone = d->published = d->passed = false;
        *d->failed_on = *d->why = '\0';
        reset_list(&d->touched);
        reset_list(&d->settled);
        reset_list(&d->observed);
        enter(d, DECLARED_PREPARE);
}

void progress_begin(struct declared *d, int64_t id) {
        d->id = id;
        d->last = generation_number(json_array_get(d->route, json_array_size(d->route) - 1));
        d->result = DECLARED_OPEN;
        d->first_hop = true;
        d->addons_failed = false;
        reset_list(&d->notes);
        begin_hop(d);
}

/* Makes the desired generation current. `undo` reverts a whole route, but never an intermediate etcd
 * version. */
static void make_current(struct declared *d) {
        assert(declared_wanted(d) && !d->back);
        if (d->first_hop || d->kind >= DECLARED_UPGRADE) {
                json_decref(d->previous);
                d->previous = json_incref(d->current_gen);
        }
        json_decref(d->current_gen);
        d->current_gen = json_incref(declared_wanted(d));
        json_array_remove(d->route, 0);
        d->first_hop = false;
        begin_hop(d);
        if (!declared_wanted(d))
                d->result = DECLARED_VERIFIED;
}

static bool others_touched(const struct declared *d, const json_t *listed, const char *name) {
        for (size_t i = 0; i < json_array_size(d->touched); i++)
                if (strcmp(name_at(d->touched, i), name) != 0 && names_have(listed, name_at(d->touched, i)))
                        return true;
        return d->published;
}

static void finish_rollback(struct declared *d, const json_t *listed) {
        assert(d->back && !progress_next_master(d, listed)); /* claim C5 */
        if (d->alone && others_touched(d, listed, d->failed_on)) {
                json_array_remove(d->touched, place_of(d->touched, d->failed_on));
                enter(d, DECLARED_HALTED);
                return;
        }
        d->result = d->alone ? DECLARED_FAILED : DECLARED_UNDONE;
        reset_list(&d->route);
}

/* Returns DECLARED_STAGES after the last stage. */
static enum declared_stage stage_after(const struct declared *d) {
        bool down = progress_descends(d);

        assert(d->stage != DECLARED_HALTED); /* claim C3 */
        switch (d->stage) {
        case DECLARED_PREPARE:
                return DECLARED_SNAPSHOT;
        case DECLARED_SNAPSHOT:
                return DECLARED_REWRITE;
        case DECLARED_REWRITE:
                return down ? DECLARED_PUBLISH : DECLARED_MASTERS;
        case DECLARED_MASTERS:
                return down ? DECLARED_STAGES : DECLARED_KUBELETS;
        case DECLARED_KUBELETS:
                return down ? DECLARED_MASTERS : DECLARED_PUBLISH;
        default:
                return down ? DECLARED_KUBELETS : DECLARED_STAGES;
        }
}

void progress_advance(struct declared *d, const json_t *listed) {
        while (json_array_size(listed) && declared_wanted(d) && d->stage != DECLARED_HALTED &&
               !progress_next_master(d, listed))
                if (stage_after(d) != DECLARED_STAGES)
                        enter(d, stage_after(d));
                else if (d->back)
                        finish_rollback(d, listed);
                else
                        make_current(d);
}

void progress_rewind(struct declared *d, const json_t *listed) {
        reset_list(&d->settled);
        reset_list(&d->observed);
        enter(d, DECLARED_PREPARE);
        progress_advance(d, listed);
}

bool progress_touch(struct declared *d, const char *name) {
        bool publishes = d->stage == DECLARED_PUBLISH;
        bool known = publishes ? d->published : names_have(d->touched, name);

        assert(!d->back);
        if (publishes)
                d->published = true;
        else
                names_add(d->touched, name);
        return !known;
}

void progress_done(struct declared *d, const json_t *listed, const char *name) {
        names_add(d->done, name);
        progress_advance(d, listed);
}

void progress_settle(struct declared *d, const char *component) {
        names_add(d->settled, component);
}

void progress_observe(struct declared *d, const char *name, bool on) {
        if (on)
                names_add(d->observed, name);
        else
                json_array_remove(d->observed, place_of(d->observed, name));
}

const char *progress_observer(const struct declared *d, const json_t *listed) {
        for (size_t i = json_array_size(d->observed); i-- > 0;)
                if (names_have(listed, name_at(d->observed, i)))
                        return name_at(d->observed, i);
        return NULL;
}

static void set_direction(struct declared *d, bool back, bool alone) {
        assert(back || !alone);
        if (!alone) /* else the others keep the change, and it may still fail there */
                reset_list(&d->observed);
        reset_list(&d->settled);
        d->round++;
        d->back = back;
        d->alone = alone;
        enter(d, DECLARED_PREPARE);
}

/* Returns true if other masters' kubelets or kube-proxy may have a newer version by now. They may connect to
 * this master's API server, which must not become older than they are. */
static bool has_newer_clients(const struct declared *d) {
        return d->kind == DECLARED_UPGRADE && (d->stage == DECLARED_KUBELETS || d->stage == DECLARED_PUBLISH);
}

static void set_failure(struct declared *d, const char *name, const char *why) {
        progress_observe(d, name, false);
        snprintf(d->failed_on, sizeof d->failed_on, "%s", name);
        snprintf(d->why, sizeof d->why, "%s", why);
        clean_blank(d->why);
}

void progress_fail(struct declared *d, const json_t *listed, const char *name, const char *why) {
        set_failure(d, name, why);
        if (d->back || ((d->passed || has_newer_clients(d)) && others_touched(d, listed, name))) {
                d->round++;
                enter(d, DECLARED_HALTED);
                return;
        }
        set_direction(d, true, true);
        progress_advance(d, listed);
}

bool progress_fail_late(struct declared *d, const json_t *listed, const char *name, const char *why) {
        char note[DECLARED_NODE + DECLARED_WHY + 32];

        if (d->back && d->stage != DECLARED_HALTED)
                return false;
        if (*d->failed_on) {
                snprintf(note, sizeof note, "the change also failed on %s: %s", d->failed_on, d->why);
                progress_note(d, note);
        }
        /* A halt without a rollback had a reason that holds for this master too. */
        if (d->stage == DECLARED_HALTED && !d->back) {
                set_failure(d, name, why);
                return true;
        }
        d->back = false;
        progress_fail(d, listed, name, why);
        return true;
}

bool progress_failure(const struct declared *d, struct progress_failure *ret) {
        *ret = (struct progress_failure){ d->failed_on, d->why,
                                          !declared_wanted(d)           ? FAILURE_ROLLED_BACK
                                          : d->stage == DECLARED_HALTED ? FAILURE_HALTED
                                                                        : FAILURE_ROLLING_BACK };
        return *d->failed_on != '\0';
}

void progress_undo(struct declared *d, const json_t *listed) {
        set_direction(d, true, false);
        progress_advance(d, listed);
}

void progress_again(struct declared *d) {
        *d->failed_on = *d->why = '\0';
        set_direction(d, false, false);
}

void progress_note(struct declared *d, const char *text) {
        if (json_array_size(d->notes) < NOTES)
                names_add(d->notes, text);
}
