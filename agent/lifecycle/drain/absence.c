#include "agent/lifecycle/drain/absence.h"
#include "agent/base/common/jread.h"
#include <errno.h>

void absences_done(struct absences *all) {
        survey_table_done(&all->applications);
        *all = (struct absences){ 0 };
}

bool absence_is_same(const struct absence *a, const struct absence *b) {
        return *a->node && a->batch == b->batch && (a->batch || !strcmp(a->node, b->node));
}

bool absence_is_back(const struct absence *a) {
        return *a->node && !a->out && !a->ticket;
}

void absences_drop(struct absences *all, size_t slot) {
        all->v[slot] = (struct absence){ 0 };
        for (size_t i = 0; i < all->applications.n; i++)
                ((struct absent_application *)all->applications.v[i])->slots &= ~(INT64_C(1) << slot);
}

/* Orders the absences by how much depends on them. */
static bool matters_more(const struct absence *a, const struct absence *b) {
        const int rank_a = a->out ? 2 + !a->batch : absence_is_back(a);
        const int rank_b = b->out ? 2 + !b->batch : absence_is_back(b);

        return rank_a != rank_b ? rank_a > rank_b : a->since_s > b->since_s;
}

int64_t absences_enter(struct absences *all, const struct absence *a) {
        size_t slot = 0;

        for (size_t i = 0; i < ABSENCE_SLOTS; i++) {
                if (absence_is_same(&all->v[i], a) && all->v[i].ticket)
                        absences_drop(all, i);
                if (matters_more(&all->v[slot], &all->v[i]))
                        slot = i;
        }
        for (size_t i = 0; i < ABSENCE_SLOTS && a->out; i++)
                if (absence_is_same(&all->v[i], a))
                        slot = i;
        if (a->ticket && *all->v[slot].node)
                return 0;
        if (!absence_is_same(&all->v[slot], a))
                absences_drop(all, slot);
        all->v[slot] = *a;
        return INT64_C(1) << slot;
}

/* ---- the format ---- */

static int parse_absence(const json_t *o, struct absence *ret) {
        const struct jread_field fields[] = {
                JFIELD_STRING("node", ret->node),
                JFIELD_INT("batch", &ret->batch, 0, INT64_MAX),
                JFIELD_BOOL("out", &ret->out),
                JFIELD_INT("sinceS", &ret->since_s, 0, INT64_MAX / 2),
                JFIELD_INT("staleBeforeS", &ret->stale_before_s, 0, INT64_MAX / 2),
                { 0 },
        };

        ret->removal = json_flag(o, "removal");
        ret->ticket = json_int(o, "ticket");
        return jread_object(o, fields, NULL);
}

static int parse_application(const json_t *o, bool single, struct absences *all) {
        struct absent_application parsed = { .family = json_int(o, "family"),
                                             .standbys = json_flag(o, "standbys") },
                                  *app;
        const struct jread_field fields[] = {
                JFIELD_STRING("namespace", parsed.id.namespace),
                JFIELD_STRING("kind", parsed.id.kind),
                JFIELD_STRING("name", parsed.id.name),
                JFIELD_INT("ready", &parsed.ready_before, 0, INT32_MAX),
                JFIELD_BOOL("byPods", &parsed.by_pods),
                { 0 },
        };
        char key[SURVEY_APPLICATION_TEXT_SIZE];
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        parsed.slots = single ? 1 : json_int(o, "slots");
        app = survey_table_ensure(&all->applications, survey_application_text(&parsed.id, key), sizeof *app);
        if (!app)
                return -ENOMEM;
        *app = parsed;
        return 0;
}

int absences_parse(const char *text, size_t size, struct absences *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const json_t *list = json_object_get(o, "absences");
        json_t *applications = NULL;
        const struct jread_field fields[] = {
                JFIELD_ARRAY("applications", &applications, ABSENCE_APPLICATIONS),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r == 0 && !list) /* 0.6.0 has stored a single absence, at the top level */
                r = parse_absence(o, &ret->v[0]);
        for (size_t i = 0; r == 0 && i < json_array_size(list) && i < ABSENCE_SLOTS; i++)
                r = parse_absence(json_array_get(list, i), &ret->v[i]);
        for (size_t i = 0; r == 0 && i < json_array_size(applications); i++)
                r = parse_application(json_array_get(applications, i), !list, ret);
        return r;
}

static json_t *render_absence(const struct absence *a) {
        return json_pack("{s:s, s:I, s:b, s:I, s:I, s:b, s:I}", "node", a->node, "batch",
                         (json_int_t)a->batch, "out", a->out, "sinceS", (json_int_t)a->since_s,
                         "staleBeforeS", (json_int_t)a->stale_before_s, "removal", a->removal, "ticket",
                         (json_int_t)a->ticket);
}

static json_t *render_application(const struct absent_application *app) {
        return json_pack("{s:s, s:s, s:s, s:I, s:b, s:I, s:I, s:b}", "namespace", app->id.namespace, "kind",
                         app->id.kind, "name", app->id.name, "ready", (json_int_t)app->ready_before, "byPods",
                         app->by_pods, "family", (json_int_t)app->family, "slots", (json_int_t)app->slots,
                         "standbys", app->standbys);
}

/* Appends the applications that have one of the `slots`, and none of the `others`. */
static int append_applications(const struct absences *all, int64_t slots, int64_t others, json_t *list) {
        int r = 0;

        for (size_t i = 0; i < all->applications.n && json_array_size(list) < ABSENCE_APPLICATIONS; i++) {
                const struct absent_application *app = all->applications.v[i];

                if ((app->slots & slots) && !(app->slots & others))
                        r |= json_array_append_new(list, render_application(app));
        }
        return r;
}

char *absences_render(const struct absences *all) {
        CLEANUP(jread_decref) json_t *list = json_array(), *applications = json_array(), *o = NULL;
        int64_t used = 0, out = 0;
        int r = 0;

        for (size_t i = 0; i < ABSENCE_SLOTS; i++) {
                used |= (int64_t)(*all->v[i].node != '\0') << i;
                out |= (int64_t)all->v[i].out << i;
        }
        for (size_t i = 0; used >> i; i++)
                r |= json_array_append_new(list, render_absence(&all->v[i]));
        r |= append_applications(all, used & out, 0, applications);
        r |= append_applications(all, used, used & out, applications);
        o = json_pack("{s:i, s:O, s:O}", "format", 1, "applications", applications, "absences", list);
        return r == 0 && o ? json_dumps(o, JSON_COMPACT) : NULL;
}
