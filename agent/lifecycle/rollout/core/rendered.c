#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/maintenance/state.h"
#include "agent/state/generation/merge.h"
#include "agent/state/render/values.h"
#include <errno.h>
#include <ftw.h>

#define OWN_PATCHES "own-patches.json"

enum { PROXIES = 16 };

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void)st, (void)type, (void)at;
        (void)remove(path);
        return 0;
}

void rendered_done(struct rendered *s) {
        if (*s->scratch)
                nftw(s->scratch, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
        config_free(s->config);
        free(s->text);
        *s = (struct rendered){ 0 };
}

/* ---- patches ---- */

static int set_patches_dir(struct config *c, const char *dir, struct error *e) {
        char *copy = dir && *dir ? strdup(dir) : NULL;

        if (dir && *dir && !copy)
                return error_memory(e);
        free(c->patches_dir);
        c->patches_dir = copy;
        return 0;
}

/* Copies the patches to a temporary directory for rendering. A preview then writes nothing to /etc, and
 * edits in /etc have no effect. */
static int copy_patches(struct rendered *s, const json_t *patches, struct error *e) {
        int r;

        if (json_array_size(patches) == 0)
                return 0;
        snprintf(s->scratch, sizeof s->scratch, "/tmp/triarch-patches-XXXXXX");
        if (!mkdtemp(s->scratch)) {
                *s->scratch = '\0';
                return error_errno(e, -errno, "/tmp",
                                   "failed to create a temporary directory for the patches");
        }
        r = generation_patches_write(patches, s->scratch, e);
        return r < 0 ? r : set_patches_dir(s->config, s->scratch, e);
}

int rendered_remember_patches(const struct config *own, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r;

        if (generation_owns_dir(own->patches_dir))
                return 0;
        o = json_pack("{s:s}", "directory", own->patches_dir ? own->patches_dir : "");
        r = state_file_store("", OWN_PATCHES, o);
        return r < 0 ? error_errno(e, r, UPKEEP_DIR "/" OWN_PATCHES, "failed to write") : 0;
}

static int choose_patches(const struct transition *t, const json_t *patches, struct config *c,
                          struct error *e) {
        CLEANUP(jread_decref) json_t *remembered = NULL;
        char dir[PATH_MAX];

        if (patches)
                return set_patches_dir(c, generation_patches_dir(patches, dir), e);
        if (!generation_owns_dir(t->own->patches_dir))
                return 0;
        remembered = state_file_load("", OWN_PATCHES);
        return set_patches_dir(c, json_text(remembered, "directory"), e);
}

/* ---- the configuration ---- */

static void on_deviation(void *userdata, const char *path, bool conflict) {
        const struct transition *t = userdata;

        if (t->overwrite)
                finding_add(t->findings, FINDING_WARNING,
                            TRIARCH_CONFIG_FILE ": this master's value of %s will be overwritten", path);
        else if (!strncmp(path, "keys.rotation", strlen("keys.rotation")))
                return;                                    /* its feature's check_plan hook reports it */
        else if (!strncmp(path, "keys.", strlen("keys."))) /* `config accept` never takes keys */
                finding_add(t->findings, FINDING_ERROR, RENDERED_OTHER_KEYS);
        else
                finding_add(
                        t->findings, conflict ? FINDING_ERROR : FINDING_NOTE,
                        TRIARCH_CONFIG_FILE
                        ": %s on this master differs from the cluster's value %s. Run `triarch config "
                        "accept` "
                        "on that master to apply its value to the cluster, or use --overwrite to discard it",
                        path, conflict ? "and conflicts with the change" : "and is left unchanged");
}

/* Merges the shared fields first, so that a master's name or node IP is not mistaken for drift. */
static int merged_text(const struct transition *t, const struct merge *m, const json_t *from,
                       const json_t *to, char **ret) {
        CLEANUP(freep) char *all = NULL, *shared = NULL, *merged = NULL;
        size_t size;
        int r;

        if ((r = config_render(t->own, false, &all, &size)) < 0 ||
            (r = config_render(t->own, true, &shared, &size)) < 0 ||
            (r = merge_texts(m, shared, generation_text(from), generation_text(to), &merged)) < 0)
                return r;
        return merge_texts(&(struct merge){ 0 }, all, shared, merged, ret);
}

static int render_generation(const struct transition *t, const struct merge *m, const json_t *from,
                             const json_t *to, struct rendered *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char name[48];
        size_t size;
        int r = merged_text(t, m, from, to, &text);

        *ret = (struct rendered){ 0 };
        snprintf(name, sizeof name, "generation %lld", (long long)generation_number(to));
        if (r < 0)
                return error_errno(e, r, name, "failed to merge with " TRIARCH_CONFIG_FILE);
        if ((r = config_parse(text, strlen(text), name, NULL, &ret->config, e)) < 0 ||
            (r = choose_patches(t, generation_patches(to), ret->config, e)) < 0)
                return r;
        if (config_render(ret->config, false, &ret->text, &size) < 0)
                return error_memory(e);
        r = config_resolve(ret->config, e);
        return r < 0 ? r : copy_patches(ret, generation_patches(to), e);
}

int rendered_before(const struct transition *t, struct rendered *ret, struct error *e) {
        int r = render_generation(t, &(struct merge){ 0 }, t->to, t->from, ret, e);

        /* If the directory was deleted after init, the patched files on this master count as drift. */
        if (r == 0 && ret->config->patches_dir && access(ret->config->patches_dir, F_OK) < 0)
                r = set_patches_dir(ret->config, NULL, e);
        return r;
}

int rendered_after(const struct transition *t, struct rendered *ret, struct error *e) {
        const struct merge m = { t->overwrite ? MERGE_EVEN : MERGE_KEEP, on_deviation, (void *)t };

        return render_generation(t, &m, t->from, t->to, ret, e);
}

int rendered_open(const char *text, const json_t *patches, struct rendered *ret, struct error *e) {
        int r;

        *ret = (struct rendered){ 0 };
        if ((r = config_parse(text, strlen(text), "the plan", NULL, &ret->config, e)) < 0 ||
            (r = config_resolve(ret->config, e)) < 0)
                return r;
        if (ret->config->patches_dir && (patches || access(ret->config->patches_dir, F_OK) < 0))
                r = set_patches_dir(ret->config, NULL, e);
        return r < 0 ? r : copy_patches(ret, patches, e);
}

/* ---- files ---- */

int rendered_file(const struct config *c, const struct config *before, const char *name, char **ret,
                  struct error *e) {
        CLEANUP(static_pod_done) struct static_pod etcd = { 0 }, api = { 0 };
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct tmpl_pair proxies[PROXIES];
        struct tmpl_error why = { 0 };
        struct tmpl_values values;
        const char *state;
        size_t size;
        int r = render_values_new(&(struct phase_ctx){ .config = c, .root = "" }, &v, e);

        *ret = NULL;
        if (r < 0 || !render_wanted(v, name))
                return r;
        values = *render_values_get(v);
        if (static_pod_load("", "etcd", &etcd, NULL) == 0 &&
            (state = static_pod_flag(&etcd, "initial-cluster-state")) && !strcmp(state, "existing"))
                values.initial_cluster = static_pod_flag(&etcd, "initial-cluster");
        (void)static_pod_load("", "kube-apiserver", &api, NULL);
        values.proxy_envs = proxies;
        values.n_proxy_envs = render_pod_proxies(&api, before, proxies, PROXIES);
        if ((r = tmpl_render(name, &values, ret, &size, &why)) < 0)
                error_set(e, EXIT_INPUT, "failed to render %s: %s", name,
                          *why.what ? why.what : strerror(-r));
        return r;
}

const char *rendered_etcd_tag(const struct config *c, char out[RENDERED_TAG]) {
        struct static_pod_image image;
        bool own = render_image_named(&(struct phase_ctx){ .config = c, .root = "" }, "etcd", &image) == 0;

        snprintf(out, RENDERED_TAG, "%s", own ? image.tag : "");
        return out;
}

unsigned rendered_minor(const char *version) {
        const char *dot = strchr(version, '.');

        return dot ? (unsigned)strtoul(dot + 1, NULL, 10) : 0;
}
