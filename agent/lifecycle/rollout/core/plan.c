/* The plan in memory, and access to its files. plan_make.c creates the plan, and plan_file.c stores it. */
#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/base/common/disk_reserve.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/etcd_data.h"
#include <assert.h>
#include <errno.h>

const char *plan_part_name(enum plan_part p) {
        static const char *const names[PLAN_PARTS] = {
                "host",           "credentials", "etcd",  "kube-apiserver", "kube-controller-manager",
                "kube-scheduler", "kubelet",     "agent",
        };

        return names[p];
}

struct plan *plan_new(void) {
        CLEANUP(plan_freep) struct plan *plan = calloc(1, sizeof *plan);

        return plan && (plan->storage = json_array()) ? TAKE_PTR(plan) : NULL;
}

void plan_free(struct plan *plan) {
        if (plan)
                json_decref(plan->storage);
        free(plan);
}

bool plan_keep(struct plan *plan, const char *text, const char **ret) {
        json_t *copy = text ? json_string(text) : NULL;

        if (text && json_array_append_new(plan->storage, copy) < 0)
                return false;
        *ret = json_string_value(copy);
        return true;
}

const struct plan_work *plan_part(const struct plan *plan, enum plan_part p) {
        return plan && plan->parts[p].present ? &plan->parts[p] : NULL;
}

struct plan_work *plan_part_add(struct plan *plan, enum plan_part p) {
        plan->parts[p].present = true;
        return &plan->parts[p];
}

void plan_names_add(struct plan_names *names, const char *name) {
        assert(names->n < ARRAY_SIZE(names->v));
        names->v[names->n++] = name;
}

bool plan_names_have(const struct plan_names *names, const char *name) {
        for (size_t i = 0; i < names->n; i++)
                if (!strcmp(names->v[i], name))
                        return true;
        return false;
}

bool plan_may_set(const struct plan *plan, const char *path) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = plan->config[PLAN_NEW];

        if (!text)
                return false;
        if (ydocs_parse(text, strlen(text), "", &docs, NULL) < 0)
                return true; /* plan_config() reports the error */
        for (size_t i = 0; i < docs.n; i++)
                if (fields_value(docs.items[i], path))
                        return true;
        return false;
}

int plan_config(const struct plan *plan, enum plan_direction w, struct config **ret, struct error *e) {
        return config_parse(plan->config[w], strlen(plan->config[w]), "the plan", NULL, ret, e);
}

int plan_rendered(const struct plan *plan, enum plan_direction w, struct rendered *ret, struct error *e) {
        return rendered_open(plan->config[w], plan->patches[w], ret, e);
}

int plan_keep_begun(struct plan *plan, const struct plan *before) {
        if (!before)
                return 0;
        if (json_array_extend(plan->storage, before->storage) < 0)
                return -ENOMEM;
        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (plan_part_is_pod(p) ? plan_part(before, p) && plan_is_at(before, p, PLAN_NEW)
                                        : !plan_is_at(before, p, PLAN_OLD))
                        plan->parts[p] = before->parts[p];
        return 0;
}

bool plan_is_of(const struct plan *plan, const struct record *rec) {
        return plan && plan->id == rec->id && plan->generation == generation_number(record_desired(rec));
}

int plan_mark(struct plan *plan, enum plan_part p, enum plan_at at, struct error *e) {
        plan->parts[p].at = at;
        disk_reserve_draw("");
        return plan_store(plan, e);
}

/* ---- the plan's files ---- */

char *plan_guarded_text(const struct plan_file *file, enum plan_direction w) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        if (!file->text[w] || strcmp(file->path, KUBE_ETCD_MANIFEST) != 0 ||
            static_pod_load("", "etcd", &pod, NULL) < 0)
                return NULL;
        return etcd_pod_is_guarded(&pod) ? etcd_manifest_guarded(file->text[w]) : NULL;
}

static bool file_is_at(const struct plan_file *file, enum plan_direction w) {
        CLEANUP(freep) char *now = NULL, *guarded = plan_guarded_text(file, w);
        const char *text = guarded ?: file->text[w];

        if (text_file_read(file->path, &now, NULL) < 0)
                return false;
        return now && text ? !strcmp(now, text) : now == text;
}

static bool has_drifted(const struct plan_file *file) {
        return !file_is_at(file, PLAN_OLD) && !file_is_at(file, PLAN_NEW);
}

bool plan_is_at(const struct plan *plan, enum plan_part p, enum plan_direction w) {
        if (!plan_part(plan, p))
                return true;
        if (plan_part_is_pod(p))
                return file_is_at(&plan->parts[p].files[0], w);
        return plan->parts[p].at == (enum plan_at)w;
}

const char *plan_drift(const struct plan *plan, enum plan_part p) {
        for (size_t i = 0; i < plan->parts[p].n_files; i++)
                if (has_drifted(&plan->parts[p].files[i]))
                        return plan->parts[p].files[i].path;
        return NULL;
}

static int keep_overwritten(const struct plan *plan, const char *path, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char copy[PATH_MAX];
        int r = text_file_read(path, &text, e);

        if (r < 0 || !text)
                return r;
        snprintf(copy, sizeof copy, PLAN_OVERWRITTEN "/%lld%s", (long long)plan->generation, path);
        for (char *s = copy + strlen(PLAN_OVERWRITTEN "/"); (s = strchr(s, '/'));)
                *s = '-';
        if ((r = file_mkdir_p(PLAN_OVERWRITTEN, 0700)) < 0 || (r = file_write_text(copy, 0600, text)) < 0)
                return error_errno(e, r, copy, "failed to write");
        return 0;
}

int plan_keep_drifted(const struct plan *plan, const struct plan_file *file, enum plan_direction w,
                      struct error *e) {
        return (w == PLAN_NEW && file->drifted) || has_drifted(file) ? keep_overwritten(plan, file->path, e)
                                                                     : 0;
}

static int put_file(const struct plan *plan, const struct plan_file *file, enum plan_direction w,
                    struct error *e) {
        CLEANUP(freep) char *guarded = plan_guarded_text(file, w);
        const char *path = file->path, *text = guarded ?: file->text[w];
        int r;

        if (file_is_at(file, w))
                return 0;
        disk_reserve_draw("");
        if ((r = plan_keep_drifted(plan, file, w, e)) < 0)
                return r;
        if (text)
                return text_file_replace(path, file->mode, text, e);
        r = file_remove(path);
        return r < 0 ? error_errno(e, r, path, "failed to remove") : 0;
}

int plan_put_files(const struct plan *plan, enum plan_part p, enum plan_direction w, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < plan->parts[p].n_files && r == 0; i++)
                r = put_file(plan, &plan->parts[p].files[i], w, e);
        return r;
}
