#include "agent/cli/change_preview.h"
#include "agent/base/clients/unit.h"
#include "agent/lifecycle/rollout/encryption.h"
#include "agent/lifecycle/rollout/encryption_dry_run.h"
#include "agent/lifecycle/rollout/files.h"
#include "agent/lifecycle/rollout/pool.h"
#include "agent/lifecycle/rollout/profile.h"
#include "agent/lifecycle/rollout/rendered.h"
#include "agent/lifecycle/rollout/rotation.h"
#include "agent/lifecycle/rollout/rotation_route.h"
#include "agent/lifecycle/rollout/survey.h"
#include "agent/state/generation/fields.h"
#include "templates/versions.h"

enum { START_S = 10 };

/* Reads the versions from the YAML text, because an upgrade's generation may not be a valid configuration.
 * The masters report that case. */
json_t *preview_versions(const json_t *generation) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation_text(generation), *version, *etcd;
        const struct ynode *cluster;
        struct error unused;

        (void)ydocs_parse(text, strlen(text), "", &docs, &unused);
        cluster = fields_document(&docs, "ClusterConfiguration");
        version = field_text(fields_value(cluster, "kubernetesVersion"));
        etcd = field_text(fields_value(cluster, "etcd.local.imageTag"));
        if (!*etcd && !fields_value(cluster, "etcd.external") && tmpl_version_find(version))
                etcd = tmpl_version_find(version)->etcd;
        return json_pack("{s:I, s:s, s:s}", "generation", (json_int_t)generation_number(generation),
                         "kubernetesVersion", version, "etcd", etcd);
}

/* Sorts the masters into rollout order: first this master, where the operator is, then the witnesses, so
 * that the last etcd member changes as late as possible. */
static json_t *in_order(const json_t *answers, const char *own) {
        json_t *list = json_array(), *a;
        size_t i;

        for (unsigned rank = 0; rank < 3; rank++)
                json_array_foreach(answers, i, a) {
                        bool witness = json_is_true(json_object_get(a, "witness"));

                        if (rank == (witness ? 1 : strcmp(json_text(a, "node"), own) ? 2 : 0))
                                json_array_append(list, a);
                }
        return list;
}

static json_t *rollback_hint(const json_t *preview, const struct preview_request *q) {
        const enum declared_kind kind = q->kind;
        const json_t *route = json_object_get(preview, "route"),
                     *masters = json_object_get(preview, "masters");
        size_t n = json_array_size(route);
        const json_t *last = json_array_get(route, n - 1),
                     *before = n > 1 ? json_array_get(route, n - 2) : preview;
        unsigned minor = rendered_minor(json_text(last, "etcd"));

        if (encryption_changes(q->from, q->route))
                return json_string(
                        "run `triarch rollout undo` during the rollout to return to the previous stage. "
                        "Afterwards, only `triarch secrets-encrypt` changes the encryption");
        if (rotation_route_changes(q->from, q->route))
                return json_string("run `triarch certs rotate-ca undo`, during or after the rollout. After "
                                   "--same-key, only during it");
        if (kind == DECLARED_ADOPT)
                return json_string("run `triarch config undo`, unless this change adopts a new version");
        if (kind == DECLARED_CONFIG)
                return json_string("run `triarch config undo`, during or after the rollout");
        if (kind == DECLARED_DOWNGRADE)
                return json_string(
                        "run `triarch upgrade apply` with the current version, during or after the rollout");
        if (minor == rendered_minor(json_text(before, "etcd")))
                return json_string("run `triarch upgrade undo`, during or after the rollout (etcd keeps its "
                                   "minor version)");
        return json_sprintf(
                "run `triarch upgrade undo` before the last etcd member is upgraded to 3.%u, on %s. That is "
                "the point of no return; use --hold to stop before it.%s",
                minor, json_text(json_array_get(masters, json_array_size(masters) - 1), "node"),
                n > 1 ? " An intermediate etcd version is not rolled back once all members run it." : "");
}

static bool restarts(const json_t *masters, const char *name) {
        for (size_t i = 0; i < json_array_size(masters); i++)
                if (names_have(json_object_get(json_array_get(masters, i), "restarts"), name))
                        return true;
        return false;
}

/* Warns that restarts interrupt the API if there are too few masters. Lock rule 5 allows such restarts
 * when a command requests them. */
static void warn_of_downtime(const json_t *masters, json_t *findings) {
        size_t n = json_array_size(masters);

        if (n < 3 && (restarts(masters, "etcd") || restarts(masters, "triarch-agent") ||
                      (n == 1 && restarts(masters, "kube-apiserver"))))
                finding_add(
                        findings, FINDING_WARNING,
                        "with only %zu master%s, these restarts make the Kubernetes API briefly unavailable",
                        n, n == 1 ? "" : "s");
}

/* An older release would downgrade its API server before the workers' kubelets. */
static void check_downgrade_order(const json_t *answers, json_t *findings) {
        const json_t *answer;
        size_t i;

        json_array_foreach(answers, i, answer) {
                if (json_is_true(json_object_get(answer, "done")) &&
                    !json_object_get(answer, "waitsForWorkers"))
                        finding_add(findings, FINDING_ERROR,
                                    "%s runs a triarch release that does not downgrade the workers first. "
                                    "Upgrade the triarch package on it, then run the command again",
                                    json_text(answer, "node"));
        }
}

static void start_watch(void) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (unit_bus_open(&b, NULL) == 0)
                (void)unit_start(b, UNIT_WATCH, START_S, NULL);
}

static json_t *describe_hop(const struct session *s, const struct preview_request *q, size_t i) {
        const json_t *to = json_array_get(q->route, i);
        const json_t *from = i ? json_array_get(q->route, i - 1) : q->from;
        const char *stage = encryption_stage(from, to, s->own),
                   *kubelets = profile_kubelet_stage(from, to, s->own);
        json_t *o = preview_versions(to);
        char keys[ROTATION_HOP_TEXT];

        if (rotation_describe(from, to, s->own, keys))
                json_object_set_new(o, "rotation", json_string(keys));
        if (kubelets)
                json_object_set_new(o, "kubeletCertificates", json_string(kubelets));
        if (stage)
                json_object_set_new(o, "encryption", json_string(stage));
        return o;
}

int preview_make(const struct session *s, const struct preview_request *q, json_t *findings, json_t **ret,
                 struct error *e) {
        CLEANUP(survey_done) struct survey survey = { .findings = findings };
        CLEANUP(jread_decref) json_t *answers = NULL;
        json_t *o, *route;
        int r;

        start_watch();
        if ((r = preview_ask(&s->etcd.client, q, s->listed, &answers, e)) < 0)
                return r;
        survey_make(s, q, &survey);
        encryption_dry_run(s->own, &s->etcd.client, q->route, findings);
        warn_of_downtime(answers, findings);
        change_files_compare(answers, findings);
        pool_check_releases(q->route, answers, findings);
        if (q->kind == DECLARED_DOWNGRADE && survey_changes_synced(survey.workers))
                check_downgrade_order(answers, findings);
        encryption_check_releases(q->route, answers, findings);
        rotation_check_releases(q->route, answers, findings);
        if (!(o = preview_versions(q->from)))
                return error_memory(e);
        route = json_array();
        for (size_t i = 0; i < json_array_size(q->route); i++)
                json_array_append_new(route, describe_hop(s, q, i));
        json_object_set_new(o, "kind", json_string(declared_kind_word(q->kind)));
        json_object_set_new(o, "route", route);
        json_object_set_new(o, "masters", in_order(answers, s->own->node_name));
        json_object_set_new(o, "addons", finding_string(survey.addons ? survey.addons : ""));
        json_object_set_new(o, "workers", survey.workers ? json_incref(survey.workers) : json_array());
        json_object_set(o, "findings", findings);
        json_object_set_new(o, "wayBack", json_array_size(q->route) ? rollback_hint(o, q) : json_string(""));
        *ret = o;
        return 0;
}

static size_t count_errors(const json_t *o) {
        const json_t *finding;
        size_t i, n = 0;

        json_array_foreach(json_object_get(o, "findings"), i, finding) {
                n += !strcmp(json_text(finding, "level"), "error");
        }
        return n;
}

size_t preview_errors(const json_t *preview) {
        size_t i, n = count_errors(preview);
        const json_t *master;

        json_array_foreach(json_object_get(preview, "masters"), i, master) {
                n += count_errors(master);
        }
        return n;
}
