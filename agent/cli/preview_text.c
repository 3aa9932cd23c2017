#include "agent/cli/preview_text.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/step_progress.h"
#include "agent/cli/change_preview.h"
#include "agent/cli/preview_diff.h"
#include "agent/cli/table.h"

enum { NAMED = 50, NAMED_BRIEFLY = 5 }; /* workers; `-o json` has all */

static bool is_kind(const json_t *preview, enum declared_kind kind) {
        return !strcmp(json_text(preview, "kind"), declared_kind_word(kind));
}

static bool is_upgrade(const json_t *preview) {
        return is_kind(preview, DECLARED_UPGRADE) || is_kind(preview, DECLARED_DOWNGRADE);
}

static const json_t *goal_of(const json_t *preview) {
        const json_t *route = json_object_get(preview, "route");

        return json_array_get(route, json_array_size(route) - 1);
}

/* ---- findings ---- */

static uint64_t masters_with(const json_t *masters, const json_t *finding) {
        const json_t *master, *other;
        uint64_t mask = 0;
        size_t i, k;

        json_array_foreach(masters, i, master) {
                json_array_foreach(json_object_get(master, "findings"), k, other) {
                        mask |= json_equal(other, finding) ? UINT64_C(1) << i : 0;
                }
        }
        return mask;
}

static void print_finding(const json_t *finding, const json_t *masters, uint64_t mask, FILE *f) {
        clean_print(f, json_text(finding, "level"), false);
        fputs(": ", f);
        preview_print_masters(masters, mask, f);
        fputs(mask ? ": " : "", f);
        clean_print(f, json_text(finding, "text"), true);
        fputc('\n', f);
}

static void print_findings(const json_t *preview, const char *level, FILE *f) {
        const json_t *masters = json_object_get(preview, "masters"), *master, *finding;
        size_t i, k;

        json_array_foreach(masters, i, master) {
                json_array_foreach(json_object_get(master, "findings"), k, finding) {
                        uint64_t mask = masters_with(masters, finding);

                        if (!strcmp(json_text(finding, "level"), level) && !(mask & ((UINT64_C(1) << i) - 1)))
                                print_finding(finding, masters, mask, f);
                }
        }
        json_array_foreach(json_object_get(preview, "findings"), k, finding) {
                if (!strcmp(json_text(finding, "level"), level))
                        print_finding(finding, masters, 0, f);
        }
}

/* ---- parts that all changes have ---- */

static void print_route(const json_t *preview, FILE *f) {
        const json_t *route = json_object_get(preview, "route"), *before = preview, *hop;
        size_t i;

        if (json_array_size(route) == 0)
                fprintf(f, "generation %lld is current, and there is nothing to change\n",
                        (long long)json_integer_value(json_object_get(preview, "generation")));
        json_array_foreach(route, i, hop) {
                static const char *const keys[][2] = { { "kubernetesVersion", "Kubernetes" },
                                                       { "etcd", "etcd" } };

                fprintf(f, "generation %lld -> %lld",
                        (long long)json_integer_value(json_object_get(before, "generation")),
                        (long long)json_integer_value(json_object_get(hop, "generation")));
                for (size_t k = 0; k < ARRAY_SIZE(keys); k++)
                        if (strcmp(json_text(before, keys[k][0]), json_text(hop, keys[k][0])) != 0)
                                fprintf(f, ", %s %s -> %s", keys[k][1], json_text(before, keys[k][0]),
                                        json_text(hop, keys[k][0]));
                if (*json_text(hop, "encryption"))
                        fprintf(f, ": the %s stage of the encryption of Secrets",
                                json_text(hop, "encryption"));
                else if (*json_text(hop, "rotation"))
                        fprintf(f, ": %s", json_text(hop, "rotation"));
                else if (*json_text(hop, "kubeletCertificates"))
                        fprintf(f, ": %s", json_text(hop, "kubeletCertificates"));
                else if (i + 1 < json_array_size(route) &&
                         !*json_text(json_array_get(route, i + 1), "encryption"))
                        fputs(is_upgrade(preview)
                                      ? ": intermediate etcd version, one member at a time"
                                      : ": the new address or name is served alongside the old one",
                              f);
                fputc('\n', f);
                before = hop;
        }
}

void preview_print_workers(const json_t *workers, FILE *f) {
        bool has_heading = false;
        const json_t *w;
        size_t i;

        json_array_foreach(workers, i, w) {
                if (!*json_text(w, "command"))
                        continue;
                if (!has_heading)
                        fputs("\nthese workers are not changed automatically. Run `triarch node enable` on "
                              "each, or do this after the rollout:\n",
                              f);
                has_heading = true;
                clean_line(f, "  %s (%s): %s", json_text(w, "name"), json_text(w, "kubelet"),
                           json_text(w, "command"));
        }
}

static void print_group(const json_t *preview, const char *changes, const json_t *group, size_t named,
                        FILE *f) {
        json_int_t batch = json_integer_value(json_object_get(preview, "workerBatch"));
        size_t n = json_array_size(group);
        bool drains = false;

        fputs("workers: ", f);
        for (size_t i = 0; i < n; i++) {
                drains |= json_is_true(json_object_get(json_array_get(group, i), "drains"));
                if (i < named)
                        fprintf(f, "%s%s", i ? ", " : "", json_text(json_array_get(group, i), "name"));
        }
        if (n > named)
                fprintf(f, " and %zu more", n - named);
        if (batch == 0) {
                fprintf(f, " will be skipped (%s)\n", changes);
                return;
        }
        fprintf(f, " will be %supdated (%s)", drains ? "drained and " : "", changes);
        if (n > 1 && batch > 1)
                fprintf(f, ", first one alone, then %lld at a time", (long long)batch);
        fputs(n > 1 && batch == 1 ? ", one at a time\n" : "\n", f);
}

/* Names the workers that will change by themselves, in one line for each kind of change. */
static void print_synced(const json_t *preview, bool brief, FILE *f) {
        CLEANUP(jread_decref) json_t *groups = json_object();
        const char *changes;
        json_t *w, *group;
        size_t i;

        json_array_foreach(json_object_get(preview, "workers"), i, w) {
                changes = json_text(w, "changes");
                if (*changes && !json_object_get(groups, changes))
                        json_object_set_new(groups, changes, json_array());
                json_array_append(json_object_get(groups, changes), w);
        }
        if (!goal_of(preview))
                return;
        json_object_foreach(groups, changes, group) {
                print_group(preview, changes, group, brief ? NAMED_BRIEFLY : NAMED, f);
        }
}

static void print_rollback(const json_t *preview, FILE *f) {
        if (*json_text(preview, "wayBack"))
                clean_line(f, "rollback: %s", json_text(preview, "wayBack"));
}

/* ---- a configuration change ---- */

static void print_restarts(const json_t *master, FILE *f) {
        const json_t *list = json_object_get(master, "restarts");

        if (!json_object_get(master, "runs"))
                return;
        clean_print(f, json_text(master, "node"), false);
        fputs(json_array_size(list) ? ": restarts " : ": no restarts", f);
        for (size_t i = 0; i < json_array_size(list); i++) {
                fputs(i ? ", " : "", f);
                clean_print(f, json_string_value(json_array_get(list, i)), false);
        }
        fputc('\n', f);
}

static void print_change(const json_t *preview, FILE *f) {
        const json_t *master;
        size_t i;

        print_route(preview, f);
        json_array_foreach(json_object_get(preview, "masters"), i, master) {
                print_restarts(master, f);
        }
        preview_print_diffs(preview, f);
        print_synced(preview, false, f);
        preview_print_workers(json_object_get(preview, "workers"), f);
        fputc('\n', f);
        print_findings(preview, "note", f);
        print_findings(preview, "warning", f);
        print_findings(preview, "error", f); /* last, because the diff may be long */
        print_rollback(preview, f);
}

/* ---- the table of versions ---- */

/* Adds one row for each kubelet version, because a cluster may have thousands of workers. */
static void add_workers(struct table *t, const json_t *workers) {
        CLEANUP(jread_decref) json_t *by_version = json_object();
        const char *version;
        json_t *w, *same;
        size_t i;

        json_array_foreach(workers, i, w) {
                if (!json_object_get(by_version, json_text(w, "kubelet")))
                        json_object_set_new(by_version, json_text(w, "kubelet"), json_array());
                json_array_append(json_object_get(by_version, json_text(w, "kubelet")), w);
        }
        json_object_foreach(by_version, version, same) {
                if (json_array_size(same) == 1)
                        table_cell(t, "%s (worker)", json_text(json_array_get(same, 0), "name"));
                else
                        table_cell(t, "%zu workers", json_array_size(same));
                TABLE_CELLS(t, "", "", version, "-");
        }
}

static void print_versions(const json_t *preview, FILE *f) {
        const json_t *goal = goal_of(preview), *master;
        const char *version = json_text(goal, "kubernetesVersion");
        struct table t = { .columns = 5 };
        size_t i;

        TABLE_CELLS(&t, "NODE", "API SERVER", "ETCD", "KUBELET", "RUNTIME");
        json_array_foreach(json_object_get(preview, "masters"), i, master) {
                const json_t *runs = json_object_get(master, "runs");

                TABLE_CELLS(&t, json_text(master, "node"), json_text(runs, "apiServer"),
                            json_text(runs, "etcd"), json_text(runs, "kubelet"), json_text(runs, "runtime"));
        }
        if (goal)
                TABLE_CELLS(&t, "masters afterwards", version, json_text(goal, "etcd"), version, "-");
        add_workers(&t, json_object_get(preview, "workers"));
        table_flush(&t, f);
}

/* ---- an upgrade ---- */

static void print_verdict(const json_t *preview, const struct preview_style *style, FILE *f) {
        const char *noun = is_kind(preview, DECLARED_UPGRADE) ? "upgrade" : "downgrade";
        const char *from = json_text(preview, "kubernetesVersion");
        const char *to = json_text(goal_of(preview), "kubernetesVersion");
        const json_t *steps = json_object_get(preview, "steps");
        bool blocked = preview_errors(preview) > 0;
        char time[STEP_TIME];

        if (!goal_of(preview))
                clean_line(f, "the cluster runs %s, and there is nothing to upgrade", from);
        else if (blocked)
                clean_line(f, "the %s from %s to %s is blocked", noun, from, to);
        else
                clean_line(f, "the %s from %s to %s can start: %zu steps, %s", noun, from, to,
                           json_array_size(steps), step_time_text(step_list_seconds(steps), time));
        print_findings(preview, "error", f);
        if (style->next && goal_of(preview))
                clean_line(f, "next: %s%s", blocked ? "fix the errors, then run " : "", style->next);
}

static void print_upgrade(const json_t *preview, const struct preview_style *style, FILE *f) {
        print_verdict(preview, style, f);
        fputc('\n', f);
        print_versions(preview, f);
        fputc('\n', f);
        if (json_array_size(json_object_get(preview, "route")) > 1)
                print_route(preview, f);
        print_synced(preview, style->brief, f);
        print_findings(preview, "warning", f);
        if (!style->brief)
                print_findings(preview, "note", f);
        print_rollback(preview, f);
        if (!style->brief)
                preview_print_workers(json_object_get(preview, "workers"), f);
        if (style->diff)
                preview_print_diffs(preview, f);
}

void preview_print(const json_t *preview, const struct preview_style *style, FILE *f) {
        if (is_upgrade(preview))
                print_upgrade(preview, style, f);
        else
                print_change(preview, f);
}
