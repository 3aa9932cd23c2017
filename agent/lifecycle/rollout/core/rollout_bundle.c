#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/base/config/automation.h"
#include "agent/lifecycle/node/package.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/bundle/installed.h"
#include "agent/machine/bundle/node_fetch.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/state/render/live_config.h"

#define PREFIX "bundle:"

static const struct store store = { .dir = BUNDLE_STORE };

/* Loads a bundle only if all its files are there. */
static bool load_complete(const char *version_or_id, struct bundle *ret) {
        struct error unused;

        return store_load(&store, version_or_id, ret, &unused) == 0 && !store_missing_bytes(&store, ret);
}

static bool has_bundle(const char *version) {
        CLEANUP(bundle_done) struct bundle b = { 0 };

        return load_complete(version, &b);
}

bool rollout_bundle_is_reference(const char *archive) {
        return !strncmp(archive, PREFIX, strlen(PREFIX));
}

int rollout_bundle_offer(const struct bundle_source *s, const struct config *own, const json_t *goal,
                         bool share, char ret[ROLLOUT_BUNDLE_REFERENCE], struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        const char *id = s->file ? s->bundle.id : "download"; /* a download has no ID until it is made */
        int r;

        *ret = '\0';
        if ((r = generation_config(goal, own, &c, e)) < 0 || (r = bundle_source_check(s, c, e)) < 0)
                return r;
        bundle_source_warn(s, c);
        if (!bundle_source_given(s) && config_changes_runtime(own, c) && !load_complete(c->bundle.id, &b))
                return error_set(
                        e, EXIT_FAILED,
                        "this master lacks the bundle %s, whose container runtime the change restores. Run "
                        "the command on another master, or give that bundle with --bundle",
                        c->bundle.id);
        if (!bundle_source_given(s) && !b.text && !load_complete(c->kubernetes_version, &b))
                return 0;
        if (b.text && (r = bundle_verify(&b, &c->bundle_keys, NULL, e)) < 0)
                return r;
        if (share && ((bundle_source_given(s) && (r = bundle_source_store(s, "", c, &b, e)) < 0) ||
                      (r = bundle_service_start(e)) < 0))
                return r;
        snprintf(ret, ROLLOUT_BUNDLE_REFERENCE, PREFIX "%s@%s", b.text ? b.id : id, own->advertise_address);
        return 0;
}

/* A new bundle for the running version must not reach joining nodes before it is rolled out. */
static int obtain(const struct transition *t, const char *reference, char ret_images[PATH_MAX],
                  struct error *e) {
        const struct store into = { .dir = BUNDLE_STORE, .pending = t->kind == RECORD_CONFIG };
        const char *name = reference + strlen(PREFIX), *at = strchrnul(name, '@');
        const struct str_list host = { (char *[]){ (char *)at + 1, NULL }, 1 };
        const struct config *own = t->own;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        char id[OCI_DIGEST];
        int r;

        snprintf(id, sizeof id, "%.*s", (int)(at - name), name);
        if (!*at || !oci_digest_valid(id))
                return error_set(e, EXIT_FAILED, "\"%s\" is not a valid reference to a bundle", reference);
        if (!load_complete(id, &b)) {
                bundle_done(&b);
                r = bundle_fetch_as_node(&(struct node_sources){ own->cert_dir, NULL, &host }, id,
                                         &own->bundle_keys, &into, &b, e);
        } else if ((r = bundle_verify(&b, &own->bundle_keys, NULL, e)) == 0)
                r = store_commit(&into, &b, e); /* another bundle of its version may have replaced it */
        if (r < 0)
                return r;
        store_path(&store, bundle_find(&b, BUNDLE_IMAGES, BUNDLE_IMAGES_TAR)->digest, ret_images);
        return bundle_service_start(e);
}

/* Without a bundle, the upgrade would wait for a package that cannot replace this kubelet. */
static void check_kubelet(const struct transition *t, const json_t *route) {
        const json_t *goal = json_array_get(route, json_array_size(route) - 1);
        CLEANUP(config_freep) struct config *c = NULL;
        char installed[KUBELET_VERSION];
        struct error unused;

        if (t->kind < RECORD_UPGRADE || !goal || !bundle_owns("", BUNDLE_KUBELET) ||
            generation_config(goal, t->own, &c, &unused) < 0 || has_bundle(c->kubernetes_version) ||
            package_suffices(package_installed(installed), t->own->kubernetes_version, c->kubernetes_version))
                return;
        finding_add(
                t->findings, FINDING_ERROR,
                "the kubelet was installed from a bundle, and this master has no bundle for %s. Use --bundle "
                "FILE or --download",
                c->kubernetes_version);
}

/* A stored bundle may be older than the keys. That must block neither the removal of a stolen key nor a
 * rollback, but only an upgrade that would take its kubelet. */
static void check_stored(const struct transition *t, const json_t *route) {
        const json_t *goal = json_array_get(route, json_array_size(route) - 1);
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        struct error why;

        if (!goal || generation_config(goal, t->own, &c, &why) < 0 ||
            store_load(&store, c->kubernetes_version, &b, &why) < 0 ||
            bundle_verify(&b, &c->bundle_keys, NULL, &why) == 0)
                return;
        if (t->kind == RECORD_UPGRADE && (bundle_owns("", BUNDLE_KUBELET) || bundle_owns("", BUNDLE_KUBECTL)))
                finding_add_error(t->findings, &why);
        else
                finding_add(t->findings, FINDING_WARNING, "other nodes will refuse this master's bundle: %s",
                            why.message);
}

bool rollout_bundle_prepare(const struct transition *t, const json_t *route, const char *archive, bool fetch,
                            char ret[PATH_MAX]) {
        struct error why;

        if (!rollout_bundle_is_reference(archive)) {
                snprintf(ret, PATH_MAX, "%s", archive);
                check_kubelet(t, route);
                check_stored(t, route);
                return true;
        }
        if (!fetch && t->kind == RECORD_CONFIG)
                return false;
        if (!fetch) {
                finding_add(t->findings, FINDING_NOTE, "%s",
                            bundle_owns("", BUNDLE_KUBELET)
                                    ? "the images and the kubelet will come from the bundle"
                                    : "the images will come from the bundle, but the kubelet is a "
                                      "package's, which you must upgrade when triarch asks for it");
                return false;
        }
        if (obtain(t, archive, ret, &why) < 0) {
                finding_add_error(t->findings, &why);
                return false;
        }
        if (!runtime_is_containerd(t->own)) /* other runtimes can only pull */
                *ret = '\0';
        return true;
}

bool rollout_bundle_has_kubelet(const struct plan *plan, enum plan_direction w, struct error *e) {
        const char *goal = plan->kubelet[w], *other = plan->kubelet[plan_other_direction(w)];
        char installed[KUBELET_VERSION], command[KUBELET_TEXT];

        if (!goal || (bundle_owns("", BUNDLE_KUBELET) && has_bundle(goal)) ||
            package_suffices(package_installed(installed), other, goal))
                return true;
        error_set(e, EXIT_FAILED,
                  "waiting for kubelet package %s (installed: %s). Enable the package repository for 1.%u on "
                  "that master, then run: %s",
                  goal, *installed ? installed : "none", rendered_minor(goal),
                  package_command("", goal, live_config_compare(goal, other) < 0, command));
        return false;
}

/* A rollback could copy the programs from the previous bundle, but not on a full disk. */
static int keep_programs(struct error *e) {
        int r = 0;

        if (bundle_owns("", BUNDLE_KUBELET))
                r = checkpoint_add("", CHECKPOINT_KUBELET, INSTALLED_BIN_DIR "/kubelet", e);
        if (r == 0 && bundle_owns("", BUNDLE_KUBECTL))
                r = checkpoint_add("", CHECKPOINT_KUBELET, INSTALLED_BIN_DIR "/kubectl", e);
        return r;
}

int rollout_bundle_put(const struct plan *plan, enum plan_direction w, struct error *e) {
        const char *const keep[] = { plan->kubelet[PLAN_OLD], plan->kubelet[PLAN_NEW], NULL };
        int r;

        if (!plan->kubelet[w])
                return 0;
        store_prune(&store, keep);
        r = w == PLAN_NEW ? keep_programs(e) : checkpoint_restore("", CHECKPOINT_KUBELET, e);
        if (r < 0 || (r = bundle_switch("", plan->kubelet[w], e)) < 0 || w != PLAN_NEW)
                return r;
        return checkpoint_complete("", CHECKPOINT_KUBELET, e);
}
