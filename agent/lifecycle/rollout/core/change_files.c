#include "agent/lifecycle/rollout/core/change_files.h"
#include "agent/base/common/diff.h"
#include "agent/base/common/rootpath.h"
#include "agent/state/generation/fields.h"
#include "agent/state/generation/files.h"
#include "agent/state/render/named_files.h"
#include "templates/manifest.h"
#include <errno.h>

/* ---- one master ---- */

static void add_planned(struct named_files *f, const struct plan *plan, enum plan_part p) {
        const char *text = plan->parts[p].files[0].text[PLAN_NEW];
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const char *name = plan_part_name(p);

        if (plan_part(plan, p) && !text)
                return;
        if ((text ? static_pod_parse(text, strlen(text), name, &pod, NULL)
                  : static_pod_load(f->root, name, &pod, NULL)) == 0)
                named_files_add_pod(f, name, &pod);
}

static bool restarts(const struct plan *plan, const char *program) {
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_KUBELET; p++)
                if (!strcmp(plan_part_name(p), program))
                        return plan_part(plan, p) != NULL;
        return plan->parts[PLAN_HOST].runtime;
}

static const struct named_file *find_same(const struct named_files *list, const struct named_file *f) {
        for (size_t i = 0; i < list->n; i++)
                if (!strcmp(list->v[i].program, f->program) && !strcmp(list->v[i].path, f->path))
                        return &list->v[i];
        return NULL;
}

/* triarch-watch.service has private temporary directories and devices. */
static bool is_hidden(const char *root, const char *host) {
        return !is_offline_root(root) && host &&
               (!strncmp(host, "/tmp/", 5) || !strncmp(host, "/var/tmp/", 9) || !strncmp(host, "/dev/", 5));
}

static void report(const struct transition *t, const struct plan *plan, const struct named_files *now,
                   const struct named_file *f) {
        const struct named_file *before = find_same(now, f);
        char text[NAMED_TEXT_SIZE];
        bool blocks;

        if (!named_file_problem(f, text) || is_hidden(now->root, f->host))
                return;
        /* A pod that already runs with an unmounted file has it in its image. A missing volume is left to the
         * rollout, because a storage service may provide it only later. */
        blocks = restarts(plan, f->program) && !f->optional && !f->volume &&
                 !(f->state == NAMED_UNMOUNTED && before && before->state == NAMED_UNMOUNTED);
        finding_add(t->findings, blocks ? FINDING_ERROR : FINDING_WARNING, "%s", text);
}

/* An edit in the stored directory is drift, unless this change is the one that adopts it. */
static void check_stored(const char *root, const struct transition *t, const struct file_set *wanted) {
        CLEANUP(file_set_done) struct file_set found = { 0 };
        const char *dir = t->own->files_dir;
        struct error e;
        int r;

        if (!file_set_is_stored(dir) || (r = file_set_load(root, dir, &found, &e)) == 0 ||
            (r == -ESTALE && !strcmp(found.dir, wanted->dir)))
                return;
        if (r == -ENOENT || t->overwrite)
                finding_add(t->findings, FINDING_WARNING, "the shared files in %s %s. %s", dir,
                            r == -ENOENT ? "are missing" : "were edited manually",
                            t->overwrite ? "They will be restored"
                                         : "`triarch config apply --overwrite` restores them");
        else
                finding_add(t->findings, t->from == t->to ? FINDING_WARNING : FINDING_ERROR,
                            "the shared files in %s were edited manually. To keep the edit, apply the output "
                            "of `triarch config show` on this master. To discard it, add --overwrite",
                            dir);
}

json_t *change_files_check(const char *root, const struct transition *t, const struct plan *plan) {
        CLEANUP(named_files_done) struct named_files now = { .root = root, .config = t->own };
        CLEANUP(named_files_done) struct named_files next = { .root = root };
        CLEANUP(file_set_done) struct file_set set = { 0 };
        CLEANUP(rendered_done) struct rendered after = { 0 };
        json_t *digests = json_object();
        struct error e;

        if (plan_rendered(plan, PLAN_NEW, &after, &e) < 0 ||
            generation_files(t->to, root, t->own, &set, &e) < 0) {
                finding_add_error(t->findings, &e);
                return digests;
        }
        check_stored(root, t, &set);
        next.config = after.config;
        next.set = set.n ? &set : NULL;
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                add_planned(&next, plan, p);
        named_files_add_host(&next);
        named_files_add_running(&now);
        for (size_t i = 0; i < next.n; i++) {
                const struct named_file *f = &next.v[i];

                report(t, plan, &now, f);
                /* Keys that are already in use differ for a while during a manual rotation. */
                if (*f->digest && !f->shared)
                        json_object_set_new(digests, f->host,
                                            json_pack("{s:s, s:b}", "digest", f->digest, "mustMatch",
                                                      named_file_is_encryption(f) && !find_same(&now, f)));
        }
        if (now.failed || next.failed)
                finding_add(t->findings, FINDING_ERROR, "failed to check the files: out of memory");
        return digests;
}

/* ---- between masters ---- */

static bool must_match(const json_t *file) {
        return json_flag(file, "mustMatch");
}

/* Compares with the first answer that has this file. */
static void compare_file(const json_t *answers, const json_t *answer, const char *path, json_t *findings) {
        const json_t *own = json_at(answer, "files", path), *first, *other = NULL;
        size_t i = 0;

        while (!other && (first = json_array_get(answers, i++)))
                other = json_at(first, "files", path);
        if (other && strcmp(json_text(own, "digest"), json_text(other, "digest")) != 0)
                finding_add(
                        findings, must_match(own) || must_match(other) ? FINDING_ERROR : FINDING_WARNING,
                        "%s differs between %s and %s. Copy the same file to every master, or let triarch "
                        "distribute it with files.directory",
                        path, json_text(first, "node"), json_text(answer, "node"));
}

void change_files_compare(const json_t *answers, json_t *findings) {
        const json_t *answer, *file;
        const char *path;
        size_t i;

        json_array_foreach(answers, i, answer) {
                json_object_foreach(json_object_get(answer, "files"), path, file) {
                        compare_file(answers, answer, path, findings);
                }
        }
}

/* ---- the shared files ---- */

/* The diff travels through etcd, so any file that is not known to be harmless counts as a secret. */
static bool is_public(const char *text) {
        static const char *const kinds[] = {
                "Policy",
                "AdmissionConfiguration",
                "AuthenticationConfiguration",
                "AuthorizationConfiguration",
                "EgressSelectorConfiguration",
                "KubeSchedulerConfiguration",
                "PodSecurityConfiguration",
                "TracingConfiguration",
        };
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        struct tmpl_error unused;

        if (!text)
                return true;
        /* A scheduler's extender can have its private key inline. */
        if (strstr(text, "keyData") || tmpl_docs_parse(text, strlen(text), "", &docs, &unused) < 0 ||
            docs.n != 1)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                if (!strcmp(field_text(ynode_get(docs.items[0], "kind")), kinds[i]))
                        return true;
        return false;
}

static void print_file(FILE *f, const char *name, const char *old, const char *new) {
        bool shown = is_public(old) && is_public(new);

        if (old && new && !strcmp(old, new))
                return;
        fprintf(f, FILE_SET_MOUNT "/%s: %s%s\n", name,
                !old   ? "added"
                : !new ? "removed"
                       : "changed",
                shown ? "" : " (content not shown)");
        if (shown && new)
                diff_print(f, "    ", old ? old : "", new);
}

void change_files_print(const char *root, const struct transition *t, FILE *f) {
        CLEANUP(file_set_done) struct file_set old = { 0 }, new = { 0 };
        struct error unused;

        (void)generation_files(t->from, root, t->own, &old, &unused);
        if (generation_files(t->to, root, t->own, &new, &unused) < 0) /* change_files_check() reports it */
                return;
        for (size_t i = 0; i < new.n; i++)
                print_file(f, new.v[i].name, file_set_text(&old, new.v[i].name), new.v[i].text);
        for (size_t i = 0; i < old.n; i++)
                if (!file_set_text(&new, old.v[i].name))
                        print_file(f, old.v[i].name, old.v[i].text, NULL);
}

int change_files_prepare(const char *root, const struct transition *t, struct error *e) {
        CLEANUP(file_set_done) struct file_set old = { 0 }, new = { 0 };
        int r;

        if ((r = generation_files(t->to, root, t->own, &new, e)) < 0 ||
            (r = file_set_store(root, &new, e)) < 0)
                return r;
        /* Losing the old files must not block the change that replaces them. */
        if (generation_files(t->from, root, t->own, &old, e) < 0)
                return 0;
        return (r = file_set_store(root, &old, e)) < 0 ? r : 0;
}
