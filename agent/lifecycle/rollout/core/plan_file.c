/* The stored form of the plan, a JSON object:
 *
 *      {"format": 1, "id": CHANGE, "round": 0, "generation": 4, "old": CONFIG, "new": CONFIG,
 *       "patches": {"old": [...], "new": [...]}, "endpoint": {"old": URL, "new": URL},
 *       "kubelet": {"old": "v1.33.4", "new": "v1.34.3"}, "drains": true, "etcdMinor": true, "etcdTo": 6,
 *       "members": [URL],
 *       "parts": {"kube-apiserver": {"at": "old", "files": [{"path", "mode", "old", "new", "others"}]},
 *                 "credentials": {"at": "between", "certificates": [NAME], "kubeconfigs": [PATH]},
 *                 "host": {"at": "new", "time": true, "names": true, "runtime": true, "programs": true},
 *                 "agent": {"at": "old", "files": [...], "restarts": false}, ...}}
 *
 * Fields that do not apply are omitted. A file that does not exist before or after the change has no "old"
 * or no "new". */
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/rollout/core/plan.h"
#include <errno.h>

enum { PLAN_MAX = 16 << 20 };

static const char *const at_words[] = { "old", "new", "between" };

/* ---- reading ---- */

static const char *text_at(const json_t *o, const char *key) {
        return json_string_value(json_object_get(o, key));
}

/* Returns true if both texts are there. */
static bool read_pair(const json_t *o, const char *ret[PLAN_DIRECTIONS]) {
        ret[PLAN_OLD] = text_at(o, "old");
        ret[PLAN_NEW] = text_at(o, "new");
        return ret[PLAN_OLD] && ret[PLAN_NEW];
}

static bool read_optional_pair(const json_t *o, const char *key, const char *ret[PLAN_DIRECTIONS]) {
        return !json_object_get(o, key) || read_pair(json_object_get(o, key), ret);
}

static bool read_names(const json_t *o, const char *key, struct plan_names *ret) {
        const json_t *list = json_object_get(o, key);

        if (json_array_size(list) > ARRAY_SIZE(ret->v))
                return false;
        for (ret->n = 0; ret->n < json_array_size(list); ret->n++)
                if (!(ret->v[ret->n] = json_string_value(json_array_get(list, ret->n))))
                        return false;
        return true;
}

static bool read_files(const json_t *list, struct plan_work *ret) {
        if (json_array_size(list) > ARRAY_SIZE(ret->files))
                return false;
        for (ret->n_files = 0; ret->n_files < json_array_size(list); ret->n_files++) {
                const json_t *o = json_array_get(list, ret->n_files);
                struct plan_file *f = &ret->files[ret->n_files];

                f->mode = (mode_t)(json_int(o, "mode") & 07777);
                f->drifted = json_flag(o, "others");
                (void)read_pair(o, f->text);
                if (!(f->path = text_at(o, "path")))
                        return false;
        }
        return true;
}

static bool read_part(const json_t *o, enum plan_part p, struct plan_work *ret) {
        *ret = (struct plan_work){ .present = true,
                                   .at = PLAN_AT_BETWEEN,
                                   .time = json_flag(o, "time"),
                                   .names = json_flag(o, "names"),
                                   .runtime = json_flag(o, "runtime"),
                                   .programs = json_flag(o, "programs"),
                                   .restarts = json_flag(o, "restarts") };
        for (enum plan_at at = PLAN_AT_OLD; at < PLAN_AT_BETWEEN; at++)
                if (!strcmp(json_text(o, "at"), at_words[at]))
                        ret->at = at;
        return read_files(json_object_get(o, "files"), ret) && (ret->n_files > 0 || !plan_part_is_pod(p)) &&
               read_names(o, "certificates", &ret->certificates) &&
               read_names(o, "kubeconfigs", &ret->kubeconfigs);
}

static bool read_plan(const json_t *o, struct plan *ret) {
        const json_t *patches = json_object_get(o, "patches"), *part;

        ret->id = json_int(o, "id");
        ret->round = json_int(o, "round");
        ret->generation = json_int(o, "generation");
        ret->patches[PLAN_OLD] = json_object_get(patches, "old");
        ret->patches[PLAN_NEW] = json_object_get(patches, "new");
        ret->drains = json_flag(o, "drains");
        ret->upgrade = json_object_get(o, "etcdMinor") != NULL;
        ret->etcd_minor = json_flag(o, "etcdMinor");
        ret->etcd_to = (unsigned)(json_int(o, "etcdTo") & 0xffff);
        for (enum plan_part p = 0; p < PLAN_PARTS; p++)
                if ((part = json_at(o, "parts", plan_part_name(p))) && !read_part(part, p, &ret->parts[p]))
                        return false;
        return read_pair(o, ret->config) && read_optional_pair(o, "endpoint", ret->endpoint) &&
               read_optional_pair(o, "kubelet", ret->kubelet) && read_names(o, "members", &ret->members);
}

int plan_parse(const char *text, size_t size, struct plan **ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        CLEANUP(plan_freep) struct plan *plan = NULL;
        int r = jread_object(o, (struct jread_field[]){ { 0 } }, NULL);

        if (r < 0)
                return r;
        if (!(plan = plan_new()) || json_array_append(plan->storage, o) < 0)
                return -ENOMEM;
        if (!read_plan(o, plan))
                return -EBADMSG;
        *ret = TAKE_PTR(plan);
        return 0;
}

struct plan *plan_load(void) {
        CLEANUP(secret_freep) char *text = NULL;
        struct plan *plan;
        size_t size;

        return file_read(PLAN_FILE, PLAN_MAX, &text, &size) == 0 && plan_parse(text, size, &plan) == 0 ? plan
                                                                                                       : NULL;
}

/* ---- writing ---- */

/* Sets a field if it applies, and consumes `value`. Returns false if out of memory. */
static bool set_if(bool applies, json_t *o, const char *key, json_t *value) {
        if (applies)
                return json_object_set_new(o, key, value) == 0;
        json_decref(value);
        return true;
}

/* Returns `o` if it is complete. A plan with a field missing must never be stored. */
static json_t *only_if(bool complete, json_t *o) {
        if (complete)
                return o;
        json_decref(o);
        return NULL;
}

static json_t *pair_json(const char *const text[PLAN_DIRECTIONS]) {
        json_t *o = json_object();
        bool ok = true;

        for (enum plan_direction w = PLAN_OLD; w <= PLAN_NEW && ok; w++)
                ok = set_if(text[w] != NULL, o, at_words[w], json_string(text[w]));
        return only_if(ok, o);
}

static json_t *names_json(const struct plan_names *names) {
        json_t *list = json_array();
        bool ok = true;

        for (size_t i = 0; i < names->n && ok; i++)
                ok = json_array_append_new(list, json_string(names->v[i])) == 0;
        return only_if(ok, list);
}

static json_t *file_json(const struct plan_file *f) {
        json_t *o = pair_json(f->text);

        return only_if(set_if(true, o, "path", json_string(f->path)) &&
                               set_if(true, o, "mode", json_integer(f->mode)) &&
                               set_if(true, o, "others", json_boolean(f->drifted)),
                       o);
}

static json_t *part_json(const struct plan_work *w, enum plan_part p) {
        json_t *o = json_pack("{s:s}", "at", at_words[w->at]), *files = json_array();
        bool ok = true;

        for (size_t i = 0; i < w->n_files && ok; i++)
                ok = json_array_append_new(files, file_json(&w->files[i])) == 0;
        return only_if(
                set_if(w->n_files > 0, o, "files", only_if(ok, files)) &&
                        set_if(w->certificates.n > 0, o, "certificates", names_json(&w->certificates)) &&
                        set_if(w->kubeconfigs.n > 0, o, "kubeconfigs", names_json(&w->kubeconfigs)) &&
                        set_if(w->time, o, "time", json_true()) &&
                        set_if(w->names, o, "names", json_true()) &&
                        set_if(w->runtime, o, "runtime", json_true()) &&
                        set_if(w->programs, o, "programs", json_true()) &&
                        set_if(p == PLAN_AGENT, o, "restarts", json_boolean(w->restarts)),
                o);
}

static json_t *parts_json(const struct plan *plan) {
        json_t *o = json_object();
        bool ok = true;

        for (enum plan_part p = 0; p < PLAN_PARTS && ok; p++)
                ok = !plan_part(plan, p) || set_if(true, o, plan_part_name(p), part_json(&plan->parts[p], p));
        return only_if(ok, o);
}

char *plan_render(const struct plan *plan) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:i, s:I, s:I, s:I, s:s, s:s, s:{s:O*, s:O*}, s:o}", "format", 1, "id",
                              (json_int_t)plan->id, "round", (json_int_t)plan->round, "generation",
                              (json_int_t)plan->generation, "old", plan->config[PLAN_OLD], "new",
                              plan->config[PLAN_NEW], "patches", "old", plan->patches[PLAN_OLD], "new",
                              plan->patches[PLAN_NEW], "parts", parts_json(plan));
        bool kubelet = plan->kubelet[PLAN_NEW] != NULL;
        bool ok = o && set_if(plan->endpoint[PLAN_NEW] != NULL, o, "endpoint", pair_json(plan->endpoint)) &&
                  set_if(kubelet, o, "kubelet", pair_json(plan->kubelet)) &&
                  set_if(kubelet, o, "drains", json_boolean(plan->drains)) &&
                  set_if(plan->upgrade, o, "etcdMinor", json_boolean(plan->etcd_minor)) &&
                  set_if(plan->upgrade, o, "etcdTo", json_integer(plan->etcd_to)) &&
                  set_if(plan->etcd_minor, o, "members", names_json(&plan->members));

        return ok ? json_dumps(o, JSON_INDENT(1)) : NULL;
}

int plan_store(const struct plan *plan, struct error *e) {
        CLEANUP(secret_freep) char *text = plan_render(plan);
        int r = text ? file_mkdir_p(UPKEEP_DIR, 0700) : -ENOMEM;

        if (r == 0)
                r = file_write_text(PLAN_FILE, 0600, text);
        return r < 0 ? error_errno(e, r, PLAN_FILE, "failed to write") : 0;
}
