/* The update of restored objects that predate an upgrade or a configuration change. The master keeps its
 * files, so its ConfigMaps and add-ons get the changes again that the rollouts once made. */
#include "agent/base/common/text_file.h"
#include "agent/base/config/automation.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/rollout/apply/addons.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include "agent/setup/init/phase.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/live_config.h"

#define GENERATION_FILE RECOVER_DIR "/generation.json" /* see generation/document.h; empty if unknown */
#define PATCHES_DIR     RECOVER_DIR "/patches"
#define PHASE           "triarch init phase"
#define UPDATE_ADVICE                                                                                        \
        "run `" PHASE " upload-config all`, `" PHASE " bootstrap-token` and `" PHASE " addon all`"

/* ---- the generation of the data ---- */

/* Prefers the record, because a master's file changes before the objects do. A cluster has no record before
 * its first rollout. Returns NULL if the generation is unknown. */
static json_t *generation_of(const struct source *s, const char *record) {
        const struct source_file *file = source_file(s, TRIARCH_CONFIG_FILE);
        CLEANUP(record_done) struct record rec = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        json_t *generation = NULL;
        struct error unused;

        if (record && record_parse(record, strlen(record), &rec) == 0)
                return json_incref(rec.current_gen);
        if (file && config_parse(file->text, file->size, file->path, NULL, &c, &unused) == 0)
                (void)generation_new(1, c, NULL, &generation, &unused);
        return generation;
}

int recover_generation_store(const struct recover *x, struct error *e) {
        CLEANUP(freep) char *record = NULL, *text = NULL;
        CLEANUP(jread_decref) json_t *generation = NULL;
        int r = database_own_text(&x->source->db, RECORD_KEY, &record);

        if (r < 0)
                return source_read_failed(x->source, r, e);
        generation = generation_of(x->source, record);
        text = generation ? json_dumps(generation, JSON_COMPACT) : strdup("");
        r = text ? root_store(x->root, GENERATION_FILE, 0600, text) : -ENOMEM;
        return r < 0 ? error_errno(e, r, GENERATION_FILE, "failed to write") : 0;
}

static int use_patches(const json_t *patches, const struct config *own, struct config *c, struct error *e) {
        const char *dir = patches || generation_owns_dir(own->patches_dir) ? NULL : own->patches_dir;
        char usual[PATH_MAX], copy[PATH_MAX];
        int r;

        /* A master that joined later has never had these patches. */
        if (generation_patches_dir(patches, usual)) {
                snprintf(copy, sizeof copy, PATCHES_DIR "%.64s", strrchr(usual, '/'));
                if ((r = generation_patches_write(patches, copy, e)) < 0)
                        return r;
                dir = copy;
        }
        return config_set_text(&c->patches_dir, dir) < 0 ? error_memory(e) : 0;
}

/* Leaves *ret NULL if the generation is unknown. It is not resolved, because its VIP may belong to another
 * network. `map` may be NULL; see recover.map_text. */
static int load_generation(const struct config *own, char *(*map)(const char *), struct config **ret,
                           struct error *e) {
        CLEANUP(jread_decref) json_t *generation = NULL;
        CLEANUP(freep) char *text = NULL, *mapped = NULL;
        int r = text_file_read(GENERATION_FILE, &text, e);

        if (r < 0 || !text)
                return r;
        generation = jread_parse(text, strlen(text));
        if (!generation_is_valid(generation))
                return 0;
        mapped = map ? map(generation_text(generation)) : NULL;
        if (mapped) {
                if (json_object_set_new(generation, "config", json_string(mapped)) < 0)
                        return error_memory(e);
        }
        if ((r = generation_config(generation, own, ret, e)) < 0)
                return r;
        return use_patches(generation_patches(generation), own, *ret, e);
}

/* Reads the version in kubeadm-config, which `kubeadm upgrade` changes without a generation. Leaves `out`
 * unchanged if there is none. */
static int read_version(struct kube *k, char out[TMPL_VERSION_SIZE], struct error *e) {
        static const struct kube_ref ref = { "v1", "ConfigMap", "kube-system", "kubeadm-config" };
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        CLEANUP(jread_decref) json_t *map = NULL;
        int r = kube_get(k, &ref, &map, e);
        const char *text = json_text(json_object_get(map, "data"), "ClusterConfiguration"), *version;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (ydocs_parse(text, strlen(text), ref.name, &docs, NULL) < 0 || docs.n == 0)
                return 0;
        version = field_text(ynode_get(docs.items[0], "kubernetesVersion"));
        if (*version)
                snprintf(out, TMPL_VERSION_SIZE, "%s", version);
        return 0;
}

/* ---- the objects ---- */

struct catch_up {
        struct kube *kube;
        struct config from;      /* what the objects were made from; a shallow copy */
        const struct config *to; /* this master's configuration, with the versions that it runs */
        bool reconfigured;       /* a rollout has rewritten kubeadm-config or kubelet-config since */
};

static void update_addons(const struct catch_up *u) {
        CLEANUP(jread_decref) json_t *findings = json_array();
        struct error e;
        int r = addons_change(u->kube, &u->from, u->to, NULL, findings, &e);
        size_t at = 0;

        if (r < 0)
                recover_leave_to_operator(&e, PHASE, "addon all");
        else if (r > 0)
                recover_log("updated the add-ons");
        for (const char *text; (text = finding_next(findings, FINDING_WARNING, &at));)
                recover_log("warning: %s", text);
}

static void update_cluster_info(const struct catch_up *u) {
        char old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];
        struct error e;

        if (!strcmp(config_endpoint_url(&u->from, old), config_endpoint_url(u->to, new)))
                return;
        if (phase_run(&(struct phase_ctx){ .config = u->to, .root = "" }, "bootstrap-token", &e) < 0)
                recover_leave_to_operator(&e, PHASE, "bootstrap-token");
}

static int upload(const struct config *c, struct error *e) {
        return phase_upload_config(&(struct phase_ctx){ .config = c, .root = "" }, NULL, e);
}

/* A rollout starts only after drift was accepted or discarded. Without one, the ConfigMaps may have the
 * operator's edits, so only their version changes. */
static int update_config_maps(const struct catch_up *u, struct error *e) {
        CLEANUP(config_freep) struct config *live = NULL;
        int r;

        if (u->reconfigured)
                return upload(u->to, e);
        if (!strcmp(u->from.kubernetes_version, u->to->kubernetes_version))
                return 0;
        if ((r = live_config_by(u->to, "", u->kube, &live, e)) <= 0)
                return r;
        if (config_set_text(&live->kubernetes_version, u->to->kubernetes_version) < 0)
                return error_memory(e);
        return upload(live, e);
}

/* In a backup without a generation, an earlier configuration looks the same as the operator's edits. */
static void warn_of_drift(const struct catch_up *u) {
        CLEANUP(config_freep) struct config *live = NULL;
        struct error unused;

        if (live_config_by(u->to, "", u->kube, &live, &unused) > 0 && !live_config_same_maps(live, u->to))
                recover_log("warning: kubeadm-config or kubelet-config differs from this master's "
                            "configuration. Run `triarch config diff` before a node joins. If the ConfigMaps "
                            "are outdated, " UPDATE_ADVICE);
}

/* A move also changes the configuration, but it keeps the operator's edits in the ConfigMaps. */
static bool was_reconfigured(const struct recover *x, const struct config *earlier) {
        CLEANUP(config_freep) struct config *moved = NULL;
        struct error unused;

        if (!earlier || live_config_same_maps(earlier, x->config))
                return false;
        if (load_generation(x->config, x->map_text, &moved, &unused) < 0)
                return true; /* the mapping does not fit, so the data is from after the move */
        return !moved || !live_config_same_maps(moved, x->config);
}

/* Reads the static pods' versions as live_config_by() does, unless a rollout may still roll them back.
 * Nothing would then revert the add-ons, and kube-proxy must not be newer than the API server. */
static int load_running(const struct config *own, struct config **ret, struct error *e) {
        struct lock_journal j;
        int r = state_journal_load(step_types, &j, e);

        if (r < 0)
                return r;
        if (j.due.step == LOCK_STEP_ROLLOUT && lock_busy(&j))
                return 0;
        return live_config_by(own, "", NULL, ret, e);
}

static int update_objects(const struct recover *x, struct kube *k, struct error *e) {
        const struct config *own = x->config;
        CLEANUP(config_freep) struct config *earlier = NULL, *running = NULL;
        char version[TMPL_VERSION_SIZE];
        struct catch_up u;
        int r;

        if ((r = load_generation(own, NULL, &earlier, e)) < 0 || (r = load_running(own, &running, e)) < 0)
                return r;
        u = (struct catch_up){ .kube = k,
                               .from = earlier ? *earlier : *own,
                               .to = running ? running : own,
                               .reconfigured = was_reconfigured(x, earlier) };
        snprintf(version, sizeof version, "%s", u.from.kubernetes_version);
        if ((r = read_version(k, version, e)) < 0)
                return r;
        u.from.kubernetes_version = version;
        u.from.skip_phases = own->skip_phases; /* a generation has none */
        if (u.reconfigured || strcmp(version, u.to->kubernetes_version) != 0)
                recover_log("updating the restored ConfigMaps and add-ons from Kubernetes %s to this "
                            "master's configuration (%s)",
                            version, u.to->kubernetes_version);
        update_addons(&u);
        update_cluster_info(&u);
        /* Last, because a resumed run reads the add-ons' version there. */
        if (update_config_maps(&u, e) < 0)
                recover_leave_to_operator(e, PHASE, "upload-config all");
        else
                warn_of_drift(&u);
        return 0;
}

void recover_catch_up(const struct recover *x, struct kube *k) {
        struct error e;

        if (!k) {
                recover_log("a witness cannot update the add-ons. If the data predates an upgrade or a "
                            "configuration change, join a master. There, " UPDATE_ADVICE);
                return;
        }
        if (update_objects(x, k, &e) < 0)
                recover_log("warning: %s. If the data predates an upgrade or a configuration "
                            "change, " UPDATE_ADVICE,
                            e.message);
}
