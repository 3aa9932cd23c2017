/* Storage of the plan, and access to its files. plan_make.c creates the plan. */
#include "agent/rollout/plan.h"
#include "agent/base/yaml.h"
#include "agent/util/file.h"
#include <errno.h>
#include <sys/stat.h>

enum { PLAN_MAX = 16 << 20 };

const char *plan_part_name(enum plan_part p) {
        static const char *const names[PLAN_PARTS] = {
                "host",           "credentials", "etcd",  "kube-apiserver", "kube-controller-manager",
                "kube-scheduler", "kubelet",     "agent",
        };

        return names[p];
}

json_t *plan_part(const json_t *plan, enum plan_part p) {
        return json_object_get(json_object_get(plan, "parts"), plan_part_name(p));
}

json_t *plan_part_add(json_t *plan, enum plan_part p) {
        if (!plan_part(plan, p))
                json_object_set_new(json_object_get(plan, "parts"), plan_part_name(p),
                                    json_pack("{s:s}", "at", plan_direction_word(PLAN_OLD)));
        return plan_part(plan, p);
}

void plan_append(json_t *plan, enum plan_part p, const char *list, json_t *item) {
        json_t *part = plan_part_add(plan, p);

        if (!json_object_get(part, list))
                json_object_set_new(part, list, json_array());
        json_array_append_new(json_object_get(part, list), item);
}

int plan_rendered(const json_t *plan, enum plan_direction w, struct rendered *ret, struct error *e) {
        return rendered_open(json_text(plan, plan_direction_word(w)),
                             json_object_get(json_object_get(plan, "patches"), plan_direction_word(w)), ret,
                             e);
}

void plan_keep_begun(json_t *plan, const json_t *before) {
        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if (plan_part_is_pod(p) ? plan_part(before, p) && plan_is_at(before, p, PLAN_NEW)
                                        : !plan_is_at(before, p, PLAN_OLD))
                        json_object_set(json_object_get(plan, "parts"), plan_part_name(p),
                                        plan_part(before, p));
}

json_t *plan_load(void) {
        CLEANUP(jread_decref) json_t *plan = NULL;
        CLEANUP(secret_freep) char *text = NULL;
        size_t size;

        if (file_read(PLAN_FILE, PLAN_MAX, &text, &size) < 0)
                return NULL;
        plan = jread_parse(text, size);
        return jread_object(plan, (struct jread_field[]){ { 0 } }, NULL) == 0 ? TAKE_PTR(plan) : NULL;
}

bool plan_is_of(const json_t *plan, const struct declared *d) {
        return json_integer_value(json_object_get(plan, "id")) == d->id &&
               json_integer_value(json_object_get(plan, "generation")) ==
                       generation_number(declared_wanted(d));
}

int plan_store(const json_t *plan, struct error *e) {
        CLEANUP(secret_freep) char *text = json_dumps(plan, JSON_INDENT(1));
        int r = text ? file_mkdir_p(UPKEEP_DIR, 0700) : -ENOMEM;

        if (r == 0)
                r = file_write(PLAN_FILE, 0600, (gid_t)-1, text, strlen(text), 0);
        return r < 0 ? error_errno(e, r, PLAN_FILE, "failed to write") : 0;
}

int plan_mark(json_t *plan, enum plan_part p, const char *at, struct error *e) {
        json_object_set_new(plan_part(plan, p), "at", json_string(at));
        return plan_store(plan, e);
}

/* ---- the plan's files ---- */

int plan_read_file(const char *path, char **ret, struct error *e) {
        size_t size;
        int r = file_read(path, YAML_MAX_SIZE, ret, &size);

        if (r < 0)
                *ret = NULL;
        return r < 0 && r != -ENOENT ? error_errno(e, r, path, "failed to read") : 0;
}

static const json_t *files_of(const json_t *plan, enum plan_part p) {
        return json_object_get(plan_part(plan, p), "files");
}

static const char *text_of(const json_t *file, enum plan_direction w) {
        return json_string_value(json_object_get(file, plan_direction_word(w)));
}

static bool file_is_at(const json_t *file, enum plan_direction w) {
        CLEANUP(freep) char *now = NULL;
        const char *text = text_of(file, w);
        struct error unused;

        if (plan_read_file(json_text(file, "path"), &now, &unused) < 0)
                return false;
        return now && text ? !strcmp(now, text) : now == text;
}

static bool has_drifted(const json_t *file) {
        return !file_is_at(file, PLAN_OLD) && !file_is_at(file, PLAN_NEW);
}

bool plan_is_at(const json_t *plan, enum plan_part p, enum plan_direction w) {
        if (!plan_part(plan, p))
                return true;
        if (plan_part_is_pod(p))
                return file_is_at(json_array_get(files_of(plan, p), 0), w);
        return !strcmp(json_text(plan_part(plan, p), "at"), plan_direction_word(w));
}

const char *plan_drift(const json_t *plan, enum plan_part p) {
        const json_t *file;
        size_t i;

        json_array_foreach(files_of(plan, p), i, file) {
                if (has_drifted(file))
                        return json_text(file, "path");
        }
        return NULL;
}

int plan_replace_file(const char *path, mode_t mode, const char *text, struct error *e) {
        CLEANUP(file_part_done) struct file_part part = FILE_PART;
        CLEANUP(freep) char *real = realpath(path, NULL); /* preserve a symbolic link */
        struct stat st = { .st_mode = mode };
        int r;

        if (real && stat(real, &st) < 0)
                return error_errno(e, -errno, path, "failed to read");
        if ((r = file_begin(&part, real ? real : path, 0600, 0)) == 0 &&
            (dprintf(part.fd, "%s", text) < 0 || fchown(part.fd, st.st_uid, st.st_gid) < 0 ||
             fchmod(part.fd, st.st_mode & 07777) < 0))
                r = -errno;
        if (r == 0)
                r = file_end(&part);
        return r < 0 ? error_errno(e, r, path, "failed to write") : 0;
}

static int keep_overwritten(const json_t *plan, const char *path, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char copy[PATH_MAX];
        int r = plan_read_file(path, &text, e);

        if (r < 0 || !text)
                return r;
        snprintf(copy, sizeof copy, PLAN_OVERWRITTEN "/%lld%s",
                 (long long)json_integer_value(json_object_get(plan, "generation")), path);
        for (char *s = copy + strlen(PLAN_OVERWRITTEN "/"); (s = strchr(s, '/'));)
                *s = '-';
        if ((r = file_mkdir_p(PLAN_OVERWRITTEN, 0700)) < 0 ||
            (r = file_write(copy, 0600, (gid_t)-1, text, strlen(text), 0)) < 0)
                return error_errno(e, r, copy, "failed to write");
        return 0;
}

static int put_file(const json_t *plan, const json_t *file, enum plan_direction w, struct error *e) {
        const char *path = json_text(file, "path"), *text = text_of(file, w);
        int r;

        if (file_is_at(file, w))
                return 0;
        if (((w == PLAN_NEW && plan_flag(file, "others")) || has_drifted(file)) &&
            (r = keep_overwritten(plan, path, e)) < 0)
                return r;
        if (text)
                return plan_replace_file(path, (mode_t)json_integer_value(json_object_get(file, "mode")),
                                         text, e);
        r = file_remove(path);
        return r < 0 ? error_errno(e, r, path, "failed to remove") : 0;
}

int plan_put_files(const json_t *plan, enum plan_part p, enum plan_direction w, struct error *e) {
        const json_t *files = files_of(plan, p);
        int r = 0;

        for (size_t i = 0; i < json_array_size(files) && r == 0; i++)
                r = put_file(plan, json_array_get(files, i), w, e);
        return r;
}
