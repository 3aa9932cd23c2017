#include "agent/lifecycle/recover/source_verdict.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/snapshot/store.h"
#include "agent/setup/pods/control.h"
#include "agent/state/render/hidden_manifest.h"
#include "templates/render.h"
#include <errno.h>
#include <libgen.h>

enum {
        MAX_CHECKS = 20
}; /* an earlier release may have saved a week of unusable snapshots under good names */

struct machine {
        const struct source *source;
        const char *root;
};

/* A rollout or an interrupted recovery may have moved a manifest. */
static const char *find_moved(const char *root, const char *path, char out[PATH_MAX]) {
        const char *name;

        for (size_t i = 0; (name = tmpl_pod(i)); i++) {
                snprintf(out, PATH_MAX, KUBE_MANIFESTS_DIR "/%s.yaml", name);
                if (strcmp(out, path) != 0 || root_has(root, path))
                        continue;
                if (!hidden_manifest_find(root, name, out))
                        snprintf(out, PATH_MAX, POD_PARKED_DIR "/%s.yaml", name);
                return out;
        }
        return path;
}

/* The machine's own files take precedence, as in the recovery. */
static char *read_after_recovery(const void *userdata, const char *path) {
        const struct machine *m = userdata;
        const struct source_file *f = source_file(m->source, path);
        char moved[PATH_MAX], *text;

        if (root_load(m->root, find_moved(m->root, path, moved), SNAPSHOT_FILE_MAX, &text, NULL) == 0)
                return text;
        return f ? strdup(f->text) : NULL;
}

int source_check_verdict(const struct source *s, const char *root, struct snapshot_remarks *warnings,
                         struct error *e) {
        const struct snapshot_verdict *v = &s->verdict;
        struct snapshot_remarks missing = { 0 }, notes = { 0 };
        struct snapshot_master unused;

        for (size_t i = 0; i < v->doubts.n; i++)
                snapshot_remark(warnings, "%s", v->doubts.v[i]);
        if (s->kind != SOURCE_SNAPSHOT || v->grade != SNAPSHOT_UNUSABLE)
                return 0;
        snapshot_start_check(
                &(struct snapshot_start){ &v->about, read_after_recovery, &(struct machine){ s, root } },
                &missing, &notes, &unused);
        if (missing.n)
                return error_file(e, -ENODATA, s->name, "the snapshot is unusable: %s", missing.v[0]);
        snapshot_remark(warnings, "the snapshot needs this machine's own files, because %s", v->missing.v[0]);
        return 0;
}

/* ---- a better snapshot ---- */

struct search {
        const struct source *refused;
        const uint8_t *key;
        unsigned checks;
        struct snapshot_verdict verdict;
        char found[PATH_MAX];
};

/* Finds the newest snapshot with this grade in a directory whose name contains `part`. */
static bool find_in(struct search *s, const char *dir, const char *part, enum snapshot_grade grade) {
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct error unused;

        (void)snapshot_store_list(&(struct snapshot_store){ .dir = dir }, &l, &unused);
        for (size_t i = 0; i < l.n && s->checks < MAX_CHECKS; i++) {
                if (l.v[i].grade != grade || !strstr(l.v[i].name, part) ||
                    root_path_below(s->found, "", dir, l.v[i].name) < 0)
                        continue;
                s->checks++;
                if (snapshot_check_file(s->found, s->key, &s->verdict, &unused) == 0 &&
                    s->verdict.grade == grade)
                        return true;
        }
        return false;
}

/* Prefers the same master, because a new machine has its name and node IP by now. */
static bool find_better(struct search *s, const char *root) {
        const struct snapshot_metadata *a = &s->refused->verdict.about;
        char own[PATH_MAX], name[PATH_MAX], of_node[300], of_cluster[16];
        const char *const dirs[] = { dirname(memcpy(name, s->refused->name, sizeof name)), own };
        const char *const parts[] = { of_node, of_cluster };

        snprintf(of_cluster, sizeof of_cluster, "-%.8s-", a->cluster);
        snprintf(of_node, sizeof of_node, "%s%s", a->node, of_cluster);
        if (root_path(own, root, TRIARCH_SNAPSHOT_DIR) < 0)
                return false;
        for (enum snapshot_grade grade = SNAPSHOT_GOOD; grade < SNAPSHOT_UNUSABLE; grade++)
                for (size_t p = 0; p < ARRAY_SIZE(parts); p++) {
                        s->checks = 0;
                        for (size_t d = 0; d < ARRAY_SIZE(dirs); d++)
                                if (find_in(s, dirs[d], parts[p], grade))
                                        return true;
                }
        return false;
}

void source_name_better(const struct source *s, const char *root, const uint8_t *key, struct error *e) {
        CLEANUP(freep) struct search *search = NULL;

        if (!s || s->verdict.grade != SNAPSHOT_UNUSABLE || !(search = calloc(1, sizeof *search)))
                return;
        search->refused = s;
        search->key = key;
        if (find_better(search, root))
                text_append(e->message, sizeof e->message, ". The newest %s snapshot of %s is %s",
                            snapshot_grade_name(search->verdict.grade), search->verdict.about.node,
                            search->found);
        else
                text_append(e->message, sizeof e->message,
                            ". No better snapshot was found beside it or in " TRIARCH_SNAPSHOT_DIR
                            ". Use an older snapshot, or one of another master");
}
