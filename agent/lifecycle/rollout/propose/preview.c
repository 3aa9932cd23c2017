#include "agent/lifecycle/rollout/propose/preview.h"
#include "agent/base/clients/unit.h"
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/rollout/core/change_files.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/fields.h"
#include "agent/state/generation/files.h"
#include <assert.h>

enum { START_S = 10 };

/* Reads the versions from the YAML text, because an upgrade's generation may not be a valid configuration.
 * The masters report that case. */
struct preview_generation preview_versions(const json_t *generation) {
        struct preview_generation g = { .number = generation_number(generation) };
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation_text(generation), *version, *etcd;
        const struct tmpl_tags recorded = config_tags_recorded(text);
        const struct ynode *cluster;
        struct tmpl_tags tags;

        (void)ydocs_parse(text, strlen(text), "", &docs, NULL);
        cluster = fields_document(&docs, "ClusterConfiguration");
        version = field_text(fields_value(cluster, "kubernetesVersion"));
        etcd = field_text(fields_value(cluster, "etcd.local.imageTag"));
        tags = tmpl_tags_resolve(&recorded, version);
        if (!*etcd && !fields_value(cluster, "etcd.external"))
                etcd = tags.of[TMPL_TAG_ETCD];
        snprintf(g.kubernetes, sizeof g.kubernetes, "%s", version);
        snprintf(g.etcd, sizeof g.etcd, "%s", etcd);
        return g;
}

/* ---- the masters ---- */

struct preview_master preview_master_of(json_t *answer) {
        const json_t *runs = json_object_get(answer, "runs"), *restarts = json_object_get(answer, "restarts");
        struct preview_master m = { .answer = answer,
                                    .findings = json_object_get(answer, "findings"),
                                    .node = json_text(answer, "node"),
                                    .differences = json_text(answer, "differences"),
                                    .api_server = json_text(runs, "apiServer"),
                                    .etcd = json_text(runs, "etcd"),
                                    .kubelet = json_text(runs, "kubelet"),
                                    .runtime = json_text(runs, "runtime"),
                                    .responded = runs != NULL,
                                    .witness = json_flag(answer, "witness"),
                                    .late = json_flag(answer, "late") };

        for (size_t i = 0; i + 1 < ARRAY_SIZE(m.restarts); i++)
                m.restarts[i] = json_string_value(json_array_get(restarts, i));
        return m;
}

/* Sorts the masters into rollout order: first this master, where the operator is, then the witnesses, so
 * that the last etcd member changes as late as possible. */
static void add_masters(struct preview *p, const char *own) {
        assert(json_array_size(p->answers) <= ARRAY_SIZE(p->masters));
        for (unsigned rank = 0; rank < 3; rank++)
                for (size_t i = 0; i < json_array_size(p->answers); i++) {
                        const struct preview_master m = preview_master_of(json_array_get(p->answers, i));

                        if (rank == (m.witness ? 1 : strcmp(m.node, own) ? 2 : 0))
                                p->masters[p->n_masters++] = m;
                }
}

static bool restarts(const struct preview *p, const char *name) {
        for (size_t i = 0; i < p->n_masters; i++)
                for (const char *const *one = p->masters[i].restarts; *one; one++)
                        if (!strcmp(*one, name))
                                return true;
        return false;
}

/* Warns that restarts interrupt the API if there are too few masters. Lock rule 5 allows such restarts
 * when a command requests them. */
static void warn_of_downtime(const struct preview *p) {
        size_t n = p->n_masters;

        if (n < 3 && (restarts(p, "etcd") || restarts(p, "triarch-agent") ||
                      (n == 1 && restarts(p, "kube-apiserver"))))
                finding_add(
                        p->findings, FINDING_WARNING,
                        "with only %zu master%s, these restarts make the Kubernetes API briefly unavailable",
                        n, n == 1 ? "" : "s");
}

/* ---- the route ---- */

static void add_generations(struct preview *p, const struct config *own) {
        struct transition t = { .own = own, .from = p->request.from, .kind = p->request.kind };

        assert(json_array_size(p->request.route) <= RECORD_ROUTE);
        p->generations[0] = preview_versions(t.from);
        for (; (t.to = json_array_get(p->request.route, p->n_route)); t.from = t.to) {
                p->generations[++p->n_route] = preview_versions(t.to);
                FEATURE_CALL(describe, &t, &p->generations[p->n_route]);
        }
}

/* Returns NULL if the change has a point of no return. */
static const char *rollback_hint(const struct preview *p, const struct preview_generation *goal) {
        const struct preview_request *q = &p->request;

        FEATURE_FOREACH(f, rollback) {
                if (route_changes(q->from, q->route, f->field))
                        return f->rollback;
        }
        if (q->kind == RECORD_ADOPT)
                return "run `triarch rollout undo`, unless this change adopts a new version";
        if (q->kind == RECORD_CONFIG)
                return "run `triarch rollout undo`, during or after the rollout";
        if (q->kind == RECORD_DOWNGRADE)
                return "run `triarch upgrade apply` with the current version, during or after the rollout";
        if (rendered_minor(goal->etcd) != rendered_minor(goal[-1].etcd))
                return NULL;
        return "run `triarch rollout undo`, during or after the rollout (etcd keeps its minor version)";
}

static void add_rollback(struct preview *p) {
        const struct preview_generation *goal = &p->generations[p->n_route];
        const char *hint = p->n_route ? rollback_hint(p, goal) : "";

        if (hint)
                snprintf(p->rollback, sizeof p->rollback, "%s", hint);
        else
                snprintf(p->rollback, sizeof p->rollback,
                         "run `triarch rollout undo` before the last etcd member is upgraded to 3.%u, on %s. "
                         "That is the point of no return; use --hold to stop before it.%s",
                         rendered_minor(goal->etcd), p->n_masters ? p->masters[p->n_masters - 1].node : "",
                         p->n_route > 1
                                 ? " An intermediate etcd version is not rolled back once all members run it."
                                 : "");
}

/* ---- the steps ---- */

static void replace(json_t **list, json_t *new) {
        json_decref(*list);
        *list = new;
}

void preview_begin(const struct preview *p, const struct record_options *options, int64_t id,
                   struct record *rec) {
        rec->kind = p->request.kind;
        rec->options = *options;
        replace(&rec->route, json_copy(p->request.route));
        replace(&rec->order, json_array());
        replace(&rec->witnesses, json_array());
        replace(&rec->late, json_array());
        for (const struct preview_master *m = p->masters; m < p->masters + p->n_masters; m++) {
                json_array_append_new(rec->order, json_string(m->node));
                if (m->witness)
                        json_array_append_new(rec->witnesses, json_string(m->node));
                if (m->late)
                        json_array_append_new(rec->late, json_string(m->node));
        }
        progress_begin(rec, id);
}

void preview_forecast_input(const struct preview *p, struct forecast_input *ret) {
        *ret = (struct forecast_input){ (unsigned)json_array_size(p->steps), p->addons && *p->addons,
                                        json_object() };
        for (size_t i = 0; i < p->n_route; i++) {
                json_t *nodes = json_object(), *names;

                for (const struct preview_master *m = p->masters; m < p->masters + p->n_masters; m++)
                        if ((names = json_array_get(json_object_get(m->answer, "work"), i)))
                                json_object_set(nodes, m->node, names);
                forecast_input_set(ret, p->generations[i + 1].number, nodes);
        }
}

static json_t *steps_of(const struct session *s, const struct preview *p,
                        const struct record_options *options) {
        CLEANUP(forecast_done) struct forecast forecast = { 0 };
        CLEANUP(record_done) struct record rec = { 0 };
        CLEANUP(forecast_input_done) struct forecast_input input = { 0 };

        if (p->n_route == 0 || record_copy(&s->record, &rec) < 0)
                return json_array();
        preview_begin(p, options, 1, &rec);
        preview_forecast_input(p, &input);
        return forecast_make(&rec, s->listed, &input, &forecast) < 0 ? json_array()
                                                                     : forecast_list(&forecast);
}

/* ---- the whole ---- */

void preview_workers_done(struct preview_workers *all) {
        for (size_t i = 0; i < all->n; i++)
                free(all->v[i].action);
        free(all->v);
        *all = (struct preview_workers){ 0 };
}

void preview_done(struct preview *p) {
        preview_workers_done(&p->workers);
        free(p->addons);
        free(p->objects);
        json_decref(p->steps);
        json_decref(p->disruptions);
        json_decref(p->overflows);
        json_decref(p->answers);
}

int preview_make(const struct session *s, const struct proposal *proposal,
                 const struct record_options *options, const struct preview_options *how, struct preview *ret,
                 struct error *e) {
        const struct preview_request q = { .kind = proposal->kind,
                                           .overwrite = options->overwrite,
                                           .fetch = how->fetch,
                                           .archive = options->archive,
                                           .from = s->record.current_gen,
                                           .route = proposal->route };
        CLEANUP(jread_decref) json_t *members = NULL;
        int r;

        *ret = (struct preview){ .options = *how,
                                 .no_eviction = options->no_eviction,
                                 .application_timeout_us = options->application_timeout_us,
                                 .request = q,
                                 .proposal = proposal,
                                 .findings = proposal->findings };
        for (size_t i = 0; i < json_array_size(q.route); i++)
                if ((r = generation_files_attach(json_array_get(q.route, i), proposal->files, &s->record, "",
                                                 s->own, e)) < 0)
                        return r;
        unit_wake(UNIT_WATCH, START_S);
        if ((r = preview_ask(&s->etcd.client, &q, s->listed, &ret->answers, e)) < 0)
                return r;
        add_masters(ret, s->own->node_name);
        preview_check_cluster(s, ret);
        warn_of_downtime(ret);
        change_files_compare(ret->answers, ret->findings);
        members = preview_members(s->own);
        preview_check_releases(ret, members);
        add_generations(ret, s->own);
        add_rollback(ret);
        return (ret->steps = steps_of(s, ret, options)) ? 0 : error_memory(e);
}

size_t preview_errors(const struct preview *p) {
        size_t n = 0;

        for (size_t at = 0; finding_next(p->findings, FINDING_ERROR, &at);)
                n++;
        for (size_t i = 0; i < p->n_masters; i++)
                for (size_t at = 0; finding_next(p->masters[i].findings, FINDING_ERROR, &at);)
                        n++;
        return n;
}

/* ---- JSON output ---- */

json_t *preview_workers_json(const struct preview_workers *all) {
        json_t *list = json_array();

        for (size_t i = 0; i < all->n; i++) {
                const struct preview_worker *w = &all->v[i];

                json_array_append_new(list,
                                      json_pack("{s:s, s:s, s:s, s:b, s:s*, s:o*}", "name", w->name,
                                                "kubelet", w->kubelet, "command", w->syncs ? "" : w->action,
                                                "sync", w->syncs, "changes", w->syncs ? w->action : NULL,
                                                "drains", w->syncs ? json_boolean(w->drains) : NULL));
        }
        return list;
}

json_t *preview_json(const struct preview *p) {
        const struct preview_generation *now = p->generations;
        json_t *route = json_array(), *masters = json_array();

        for (const struct preview_generation *g = now + 1; g <= now + p->n_route; g++) {
                json_t *o = json_pack("{s:I, s:s, s:s}", "generation", (json_int_t)g->number,
                                      "kubernetesVersion", g->kubernetes, "etcd", g->etcd);

                if (g->key)
                        json_object_set_new(o, g->key, json_string(g->value ? g->value : g->purpose));
                json_array_append_new(route, o);
        }
        for (size_t i = 0; i < p->n_masters; i++)
                json_array_append(masters, p->masters[i].answer);
        return json_pack("{s:I, s:s, s:s, s:s, s:o, s:o, s:s, s:o, s:O, s:s, s:I, s:O, s:s*, s:O*, s:O*}",
                         "generation", (json_int_t)now->number, "kubernetesVersion", now->kubernetes, "etcd",
                         now->etcd, "kind", record_kind_word(p->request.kind), "route", route, "masters",
                         masters, "addons", p->addons ? p->addons : "", "workers",
                         preview_workers_json(&p->workers), "findings", p->findings, "wayBack", p->rollback,
                         "workerBatch", (json_int_t)p->workers.batch, "steps", p->steps, "manifests",
                         p->objects, "disruptions", p->disruptions, "overflows", p->overflows);
}
