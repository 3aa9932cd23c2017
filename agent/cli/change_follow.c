#include "agent/cli/change_follow.h"
#include "agent/base/clean.h"
#include "agent/base/wait.h"
#include "agent/clients/etcd_own.h"
#include "agent/maintenance/node_state.h"
#include "agent/rollout/stage.h"

enum { PAUSE_MS = 500, STATUS_MS = 3000, LINE = 1200 };

json_t *change_status_json(const struct session *s) {
        const struct declared *d = &s->declared;
        const json_t *wanted = declared_wanted(d);
        const char *master = progress_whose(d, s->listed);
        struct node_state state = { 0 };
        struct error unused;

        if (master)
                (void)node_state_load(&s->etcd.client, master, &state, &unused);
        return json_pack("{s:I, s:o, s:s, s:s?, s:b, s:b, s:s?, s:s, s:s, s:s, s:o, s:o}", "proven",
                         (json_int_t)generation_number(d->proven), "wanted",
                         wanted ? json_integer(generation_number(wanted)) : json_null(), "kind",
                         declared_kind_word(d->kind), "stage", wanted ? declared_stage_word(d->stage) : NULL,
                         "back", wanted && d->back, "passed", d->passed, "master", master, "step",
                         state.change, "why", state.why, "result", declared_result_word(d->result), "refuted",
                         *d->refuter ? json_pack("{s:s, s:s}", "node", d->refuter, "why", d->why)
                                     : json_null(),
                         "notes", d->notes ? json_incref(d->notes) : json_array());
}

json_t *change_status_of(const char *config_file) {
        CLEANUP(session_done) struct session s = { 0 };
        struct error e;

        if (config_load(config_file, NULL, &s.own, &e) < 0 || !s.own->cluster ||
            etcd_own_client(s.own, "", STATUS_MS, &s.etcd.files, &s.etcd.client, &e) < 0 ||
            declared_load(&s.etcd.client, &s.declared, &e) < 0 || !s.declared.proven ||
            (declared_wanted(&s.declared) && session_list(&s, &e) < 0))
                return json_null();
        return change_status_json(&s);
}

static long long number(const json_t *o, const char *key) {
        return (long long)json_integer_value(json_object_get(o, key));
}

static bool flag(const json_t *o, const char *key) {
        return json_is_true(json_object_get(o, key));
}

static const char *noun(const json_t *status) {
        return strstr(json_text(status, "kind"), "grade") ? "upgrade" : "config";
}

static const char *doing(const json_t *status) {
        static const char *const stages[][2] = {
                { "prepare", "makes its files ready, and gets the images" },
                { "snapshot", "takes a snapshot" },
                { "publish", "writes ConfigMaps and add-ons" },
                { "kubelets", "is next, with its kubelet" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(stages); i++)
                if (!strcmp(json_text(status, "stage"), stages[i][0]))
                        return stages[i][1];
        return flag(status, "back") ? "goes back" : "is next";
}

/* Of the master that is waited for. */
static void progress_text(const json_t *status, char out[LINE]) {
        const char *step = strrchr(json_text(status, "step"), ':'), *why = json_text(status, "why");

        if (step)
                snprintf(out, LINE, "%s: %s%s%s%s", json_text(status, "master"), step + 2,
                         flag(status, "back") ? ", back" : "", *why ? ": " : "", why);
        else if (*why)
                snprintf(out, LINE, "%s: %s", json_text(status, "master"), why);
        else
                snprintf(out, LINE, "%s %s", json_text(status, "master"), doing(status));
}

static void halted_text(const json_t *status, char out[LINE]) {
        snprintf(out, LINE, "it is halted: mend that and repeat the command with --again%s%s%s",
                 flag(status, "passed") ? "" : ", or go back by `triarch ",
                 flag(status, "passed") ? "" : noun(status), flag(status, "passed") ? "" : " undo`");
}

void change_status_text(FILE *f, const char *label, const json_t *status) {
        const json_t *refuted = json_object_get(status, "refuted");
        char line[LINE];

        if (!json_is_object(status))
                return;
        if (number(status, "wanted"))
                fprintf(f, "%sgeneration %lld is proven, %lld is %s%s\n", label, number(status, "proven"),
                        number(status, "wanted"), flag(status, "back") ? "taken back" : "wanted",
                        flag(status, "passed") ? "; etcd does not go back any more" : "");
        else
                fprintf(f, "%sgeneration %lld is proven\n", label, number(status, "proven"));
        if (json_is_object(refuted))
                clean_line(f, "%s%s was refuted on %s: %s", label,
                           number(status, "wanted") ? "it" : "the last change", json_text(refuted, "node"),
                           json_text(refuted, "why"));
        if (*json_text(status, "master"))
                progress_text(status, line);
        else if (!strcmp(json_text(status, "stage"), "halted"))
                halted_text(status, line);
        else
                return;
        clean_line(f, "%s%s", label, line);
}

/* ---- who waits ---- */

struct told {
        char line[LINE];
        long long proven;
        bool refuted, passed;
};

/* Between two steps, and at the end of one, a master says less than it has said. */
static bool is_news(const struct told *t, const json_t *status, const char *line) {
        size_t n = strlen(json_text(status, "master"));
        bool between = !strcmp(json_text(status, "stage"), "masters") && line[n] == ' ';

        return strncmp(t->line, line, strlen(line)) != 0 &&
               !(between && !strncmp(t->line, line, n) && t->line[n] == ':');
}

static void tell(struct told *t, const json_t *status) {
        const json_t *refuted = json_object_get(status, "refuted");
        char line[LINE];

        if (number(status, "proven") != t->proven)
                printf("generation %lld is proven on all masters\n", t->proven = number(status, "proven"));
        if (json_is_object(refuted) && !t->refuted)
                clean_line(stdout, "refuted on %s: %s", json_text(refuted, "node"),
                           json_text(refuted, "why"));
        if (flag(status, "passed") && !t->passed)
                puts("the last member of etcd gets its new minor version: etcd does not go back from here");
        t->refuted = json_is_object(refuted);
        t->passed = flag(status, "passed");
        if (*json_text(status, "master")) {
                progress_text(status, line);
                if (is_news(t, status, line)) {
                        clean_line(stdout, "%s", line);
                        memcpy(t->line, line, sizeof line);
                }
        }
        fflush(stdout);
}

static int conclude(const struct declared *d, const json_t *status, bool sent_back, struct error *e) {
        char line[LINE];

        for (size_t i = 0; i < json_array_size(d->notes); i++)
                clean_line(stdout, "note: %s", json_string_value(json_array_get(d->notes, i)));
        if (d->result == DECLARED_OPEN) {
                halted_text(status, line);
                return error_set(e, EXIT_FAILED, "%s has refuted it, and no other master begins; %.600s",
                                 d->refuter, line);
        }
        if (d->result == DECLARED_FAILED)
                return error_set(e, EXIT_FAILED,
                                 "%s has refuted it: %.700s. All masters have generation %lld", d->refuter,
                                 d->why, number(status, "proven"));
        if (d->result == DECLARED_VERIFIED)
                return 0;
        if (!sent_back)
                return error_set(e, EXIT_FAILED, "somebody has undone it");
        printf("undone: all masters have generation %lld\n", number(status, "proven"));
        return 0;
}

int change_follow(struct session *s, struct error *e) {
        struct told told = { .proven = generation_number(s->declared.proven), .passed = s->declared.passed };
        const struct declared *d = &s->declared;
        const bool sent_back = d->back;
        const int64_t id = d->id;

        told.refuted = *d->refuter != '\0';
        if (declared_wanted(d))
                puts("the masters go on by themselves, also when this command ends");
        for (;; wait_pause(PAUSE_MS)) {
                CLEANUP(jread_decref) json_t *status = NULL;

                if (session_refresh(s, e) < 0) /* this master's etcd may be what restarts */
                        continue;
                if (d->id != id)
                        return error_set(e, EXIT_FAILED, "it has ended, and another change has begun");
                tell(&told, status = change_status_json(s));
                if (!declared_wanted(d) || d->stage == DECLARED_HALTED)
                        return conclude(d, status, sent_back, e);
                if (d->options.hold && !strncmp(json_text(status, "why"), STAGE_HOLDS, strlen(STAGE_HOLDS)))
                        return 0;
        }
}
