#include "agent/lifecycle/rollout/control/rollout_status.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/lifecycle/rollout/apply/stage.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/state/generation/fields.h"
#include <time.h>

enum { STATUS_MS = 3000 };

static void make_forecast(const struct session *s, struct forecast *ret) {
        CLEANUP(forecast_input_done) struct forecast_input input;

        forecast_input_load(&s->etcd.client, s->record.id, &input);
        if (forecast_make(&s->record, s->listed, &input, ret) < 0)
                ret->n = 0;
}

void rollout_status_read(const struct session *s, struct rollout_status *ret) {
        CLEANUP(forecast_done) struct forecast forecast = { 0 };
        const struct record *rec = &s->record;
        struct error unused;

        *ret = (struct rollout_status){ .phase = !record_desired(rec)          ? ROLLOUT_OVER
                                                 : rec->stage == RECORD_HALTED ? ROLLOUT_HALTED
                                                                               : ROLLOUT_RUNNING,
                                        .master = progress_next_master(rec, s->listed) };
        if (!ret->master)
                return;
        (void)node_state_load(&s->etcd.client, ret->master, &ret->state, &unused);
        if (stage_is_held(rec, ret->state.why))
                ret->phase = ROLLOUT_HELD;
        make_forecast(s, &forecast);
        forecast_progress(&forecast, rec, ret->master, &ret->state, time(NULL), &ret->progress);
}

json_t *rollout_steps_left(const struct session *s) {
        CLEANUP(forecast_done) struct forecast forecast = { 0 };

        make_forecast(s, &forecast);
        return forecast_list(&forecast);
}

json_t *rollout_status_json(const struct session *s, const struct rollout_status *status) {
        const struct record *rec = &s->record;
        const json_t *wanted = record_desired(rec);
        struct progress_failure failure;
        bool failed = progress_failure(rec, &failure);
        json_t *o = json_pack(
                "{s:I, s:o, s:s, s:s?, s:b, s:b, s:s?, s:s, s:s, s:o, s:s, s:o, s:b, s:o}", "proven",
                (json_int_t)generation_number(rec->current_gen), "wanted",
                wanted ? json_integer(generation_number(wanted)) : json_null(), "kind",
                record_kind_word(rec->kind), "stage", wanted ? record_stage_word(rec->stage) : NULL, "back",
                wanted && rec->back, "passed", rec->passed, "master", status->master, "step",
                status->state.change, "why", status->state.why, "progress",
                step_progress_json(&status->progress), "result", record_result_word(rec->result), "refuted",
                failed ? json_pack("{s:s, s:s}", "node", failure.node, "why", failure.why) : json_null(),
                "addonsFailed", rec->addons_failed, "notes",
                rec->notes ? json_incref(rec->notes) : json_array());

        FEATURE_CALL(status, s, o);
        return o;
}

bool rollout_status_load(struct session *s, struct rollout_status *ret) {
        struct error e;

        if (!s->own->cluster)
                return false;
        if (etcd_own_client(s->own, "", STATUS_MS, &s->etcd.files, &s->etcd.client, &e) < 0 ||
            record_load(&s->etcd.client, &s->record, &e) < 0)
                return false;
        if (!s->record.current_gen)
                return false;
        if (record_desired(&s->record)) {
                if (session_list(s, &e) < 0)
                        return false;
        }
        rollout_status_read(s, ret);
        return true;
}

/* ---- the end ---- */

#define HALTED "the rollout is halted. Fix the cause, then run `triarch rollout retry`"

const char *rollout_halt_advice(bool passed) {
        return passed ? HALTED : HALTED ", or roll back with `triarch rollout undo`";
}

int rollout_verdict(const struct record *rec, bool rollback, struct error *e) {
        long long current = generation_number(rec->current_gen);
        struct progress_failure failure;
        bool failed = progress_failure(rec, &failure);

        if (failed && failure.state == FAILURE_HALTED)
                return error_set(e, EXIT_FAILED,
                                 "the change failed on %s and will not start on any other master; %s",
                                 failure.node, rollout_halt_advice(rec->passed));
        if (rec->result == RECORD_UNDONE)
                return rollback ? 0
                                : error_set(e, EXIT_FAILED, "the change was rolled back by another command");
        if (rec->result != RECORD_VERIFIED)
                return error_set(e, EXIT_FAILED,
                                 "rollout failed on %s: %.700s. All masters are at generation %lld",
                                 failure.node, failure.why, current);
        if (rec->addons_failed)
                return error_set(
                        e, EXIT_FAILED,
                        "all masters are at generation %lld, but an add-on did not become ready. Fix the "
                        "cause that the note above names; Kubernetes then continues its update",
                        current);
        return 0;
}

/* ---- what a rollback reverts ---- */

struct reverted {
        char fields[ROLLOUT_REVERTS / 2], versions[ROLLOUT_REVERTS / 4];
};

static void append(char *list, size_t size, const char *item) {
        size_t n = strlen(list);

        if (n + strlen(item) + sizeof ", , ..." <= size)
                snprintf(list + n, size - n, "%s%s", n ? ", " : "", item);
        else if (n < 3 || strcmp(list + n - 3, "...") != 0)
                snprintf(list + n, size - n, ", ...");
}

static int add_field(void *userdata, const struct field_difference *d) {
        struct reverted *r = userdata;
        bool is_component = !strncmp(d->kind, "Kube", 4); /* its fields have names such as "mode" */
        char text[128];

        if (strcmp(d->path, "kubernetesVersion") != 0) {
                snprintf(text, sizeof text, "%.30s%s%.90s", is_component ? d->kind : "",
                         is_component ? "." : "", d->path);
                append(r->fields, sizeof r->fields, text);
                return 0;
        }
        snprintf(text, sizeof text, "Kubernetes %.40s -> %.40s", field_text(d->old), field_text(d->new));
        append(r->versions, sizeof r->versions, text);
        return 0;
}

const char *rollout_reverts(const json_t *from, const json_t *to, char out[ROLLOUT_REVERTS]) {
        const json_t *a = generation_patches(from), *b = generation_patches(to);
        struct reverted r = { 0 };
        const char *what;

        (void)fields_differing(generation_text(from), generation_text(to), add_field, &r);
        if (a != b && !json_equal(a, b))
                append(r.fields, sizeof r.fields, "the patches");
        what = *r.versions ? r.versions : *r.fields ? r.fields : "the files that it has overwritten";
        snprintf(out, ROLLOUT_REVERTS,
                 "rolling back generation %lld to the configuration of generation %lld: %s",
                 (long long)generation_number(from), (long long)generation_number(to), what);
        return out;
}
