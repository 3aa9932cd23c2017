/* The downloads before a change. They do not affect the running pods, and can be repeated. */
#include "agent/base/common/ports.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "agent/base/config/automation.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/machine/bundle/runtime_update.h"
#include "agent/machine/images/sync.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/images.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/generation/progress.h"
#include "templates/removed.h"
#include "templates/versions.h"

static const struct store store = { .dir = BUNDLE_STORE };

struct missing {
        char *names[OCI_MAX_ENTRIES + 1]; /* borrowed from the spec */
        struct str_list list;
};

void sync_clean_up(const struct sync *s) {
        static const char *const nothing[] = { NULL };

        sync_discard_undo(s);
        if (!is_offline_root(s->root))
                store_prune(&store, nothing);
}

/* Finds the new images that the runtime lacks, or that are damaged. */
static int find_missing(const struct sync *s, const struct sync_plan *p, const struct config *c,
                        struct missing *ret, struct error *e) {
        const struct node_spec *spec = &s->desired.spec;
        CLEANUP(cri_freep) struct cri *cri = NULL;
        int r = cri_new(c->cri_socket, &cri, e);

        *ret = (struct missing){ .list.items = ret->names };
        for (size_t i = 0; i < json_array_size(spec->images) && r >= 0; i++) {
                const char *name = json_string_value(json_array_get(spec->images, i));
                bool sandbox = p->changes & NODE_CHANGE_REGISTRIES && !strcmp(name, node_spec_sandbox(spec));
                struct cri_image unused;

                if (!sandbox && names_have(s->journal.applied.images, name))
                        continue;
                if ((r = cri_image_status(cri, name, &unused, e)) < 0)
                        return r;
                if (r == 0 || images_verify(c, name, false, e) < 0)
                        ret->names[ret->list.n++] = (char *)name;
        }
        return r < 0 ? r : 0;
}

/* A new bundle for the running version is known only by its ID until the masters have rolled it out. */
static const char *bundle_name(const struct sync *s, const struct sync_plan *p, const struct config *c) {
        if (!(p->changes & NODE_CHANGE_VERSION) && config_changes_runtime(s->journal.applied.config, c))
                return c->bundle.id;
        return c->kubernetes_version;
}

static bool load_bundle(const char *name, const struct config *c, struct bundle *ret) {
        struct error unused;

        bundle_done(ret);
        return store_load(&store, name, ret, &unused) == 0 && !store_missing_bytes(&store, ret) &&
               bundle_verify(ret, &c->bundle_keys, NULL, &unused) == 0;
}

struct sources {
        char *hosts[NODE_MASTERS + 1]; /* borrowed */
        struct str_list list;
        struct node_sources from;
};

static const struct node_sources *sources_of(const struct sync *s, struct sources *ret) {
        *ret = (struct sources){ .list = { ret->hosts, s->desired.n_masters },
                                 .from = { s->joined ? s->joined->cert_dir : KUBE_PKI_DIR,
                                           s->desired.ca.accepted, &ret->list } };
        for (size_t i = 0; i < s->desired.n_masters; i++)
                ret->hosts[i] = (char *)s->desired.masters[i];
        return &ret->from;
}

static int fetch_bundle(const struct sync *s, const char *version, struct bundle *ret, struct error *e) {
        struct sources sources;
        int r;

        bundle_done(ret);
        r = bundle_fetch_as_node(sources_of(s, &sources), version, &s->desired.spec.config->bundle_keys,
                                 &store, ret, e);
        if (r != -ENOENT)
                return r;
        return error_file(e, r, NULL,
                          "the kubelet was installed from a bundle, and no master serves a bundle for %s on "
                          "port %d. Check that no firewall blocks that port, or run "
                          "`triarch init phase install --bundle FILE` on a master",
                          version, PORT_BUNDLE);
}

/* After an attempt that failed, current programs prove nothing. */
static int fetch_runtime(const struct sync *s, struct sync_plan *p, const struct config *c, struct error *e) {
        struct sources sources;
        int r = runtime_update_fetch(sources_of(s, &sources), c->bundle.id, &c->bundle_keys, e);

        if (r == 0 && !(s->journal.unverified & NODE_CHANGE_RUNTIME))
                p->changes &= ~(unsigned)NODE_CHANGE_RUNTIME;
        return r;
}

void sync_images(struct sync *s) {
        CLEANUP(sync_config_done) struct sync_config c;
        struct sources sources;
        struct error e;

        sync_config_make(s, &s->desired.spec, &c);
        if (image_sync_with(&(struct image_node){ s->kube, &c.c, sources_of(s, &sources), false },
                            s->node_object, &e) < 0)
                progress_print("[images] %s%s%s", e.file, *e.file ? ": " : "", e.message);
}

static int load_images(const struct config *c, const struct bundle *b, const struct missing *all,
                       struct error *e) {
        struct missing some = { .list.items = some.names };
        char path[PATH_MAX];

        for (size_t i = 0; i < all->list.n; i++)
                if (names_have(b->images, all->names[i]))
                        some.names[some.list.n++] = all->names[i];
        if (some.list.n == 0 || !runtime_is_containerd(c))
                return 0;
        return images_load(c, &some.list,
                           store_path(&store, bundle_find(b, BUNDLE_IMAGES, BUNDLE_IMAGES_TAR)->digest, path),
                           e);
}

static int pull_images(const struct config *c, const struct missing *m, struct error *e) {
        const struct images_pull q = {
                .config = c, .policy = c->image_pull_policy, .parallel = 1, .quiet = true
        };
        CLEANUP(freep) struct image_result *results = calloc(m->list.n + 1, sizeof *results);
        int r;

        if (!results)
                return error_memory(e);
        r = images_pull(&q, &m->list, results, e);
        for (size_t i = 0; r < 0 && i < m->list.n; i++)
                if (results[i].outcome == IMAGE_FAILED)
                        *e = results[i].error;
        return r;
}

static int download(struct sync *s, const struct sync_plan *p, const struct config *c, struct error *e) {
        bool needs_kubelet = p->owns_kubelet && p->changes & NODE_CHANGE_VERSION;
        CLEANUP(bundle_done) struct bundle b = { 0 };
        const char *name = bundle_name(s, p, c);
        bool has_bundle = load_bundle(name, c, &b);
        struct missing m;
        int r = find_missing(s, p, c, &m, e);

        if (r < 0)
                return r;
        if (m.list.n == 0 && (has_bundle || !needs_kubelet))
                return 0;
        if ((r = sync_report(s, SYNC_PREPARING, NULL, e)) < 0)
                return r;
        if (!has_bundle)
                r = fetch_bundle(s, name, &b, e);
        if (r < 0 && needs_kubelet) /* images can also come from a registry */
                return r;
        if (r == 0) {
                if ((r = load_images(c, &b, &m, e)) < 0 || (r = find_missing(s, p, c, &m, e)) < 0)
                        return r;
        }
        if (!m.list.n)
                return 0;
        return pull_images(c, &m, e);
}

/* The masters publish only the paths of these files, because one of them is a secret. */
static int check_registry_files(const struct sync *s, const struct config *c, struct error *e) {
        for (size_t i = 0; i < c->registries.n; i++) {
                const struct registry *registry = &c->registries.items[i];
                const char *const files[] = { registry->ca_file, registry->password_file };

                for (size_t k = 0; k < ARRAY_SIZE(files); k++)
                        if (files[k] && !root_has(s->root, files[k]))
                                return error_file(e, -ENOENT, files[k],
                                                  "registry %s needs this file. Copy it to the worker",
                                                  registry->host);
        }
        return 0;
}

static int check_chrony(const struct sync *s, const struct config *c, struct error *e) {
        if (!c->time_servers.n || root_has(s->root, "/etc/chrony/chrony.conf") ||
            root_has(s->root, "/etc/chrony.conf"))
                return 0;
        return error_file(
                e, -ENOENT, NULL,
                "timeSync.servers is set, but chrony is not installed. Install chrony on the worker");
}

/* A drop-in directory may set failCgroupV1 too. The verification of the kubelet then decides. */
static bool flags_allow_cgroup_v1(const struct sync *s) {
        static const char *const files[] = { KUBELET_FLAGS_FILE, "/etc/default/kubelet",
                                             "/etc/sysconfig/kubelet" };
        char path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(freep) char *flags = NULL;

                if (text_file_read(sync_path(s, files[i], path), &flags, NULL) == 0 && flags &&
                    (strstr(flags, "--fail-cgroupv1=false") || strstr(flags, "--config-dir")))
                        return true;
        }
        return false;
}

enum node_cgroups sync_cgroups(const struct sync *s, const char *config) {
        CLEANUP(freep) char *current = NULL;
        char path[PATH_MAX];

        if (!root_has(s->root, "/sys/fs/cgroup"))
                return CGROUPS_UNKNOWN;
        if (root_has(s->root, "/sys/fs/cgroup/cgroup.controllers"))
                return CGROUPS_V2;
        if (!config && text_file_read(sync_path(s, KUBELET_CONFIG_FILE, path), &current, NULL) == 0)
                config = current;
        return preflight_takes_cgroup_v1(config) || flags_allow_cgroup_v1(s) ? CGROUPS_V1_ALLOWED
                                                                             : CGROUPS_V1;
}

/* It runs before the operator is asked for a package, which no rollback could remove. */
static int check_cgroups(const struct sync *s, const struct sync_plan *p, struct error *e) {
        const char *version = s->desired.spec.config->kubernetes_version;

        if (!tmpl_version_has(version, NULL, 0, TMPL_CGROUP_V2) ||
            sync_cgroups(s, p->new_config) != CGROUPS_V1)
                return 0;
        return error_set(e, EXIT_FAILED,
                         "this machine uses cgroup v1, on which kubelet %s does not start. Boot it with "
                         "systemd.unified_cgroup_hierarchy=1, or apply a KubeletConfiguration with "
                         "failCgroupV1: false",
                         version);
}

static int check_runtime_version(const struct sync *s, struct error *e) {
        const char *version = s->desired.spec.config->kubernetes_version;
        char why[160];

        if (tmpl_removed_cgroup_driver(version) &&
            tmpl_removed_runtime(version, s->node.runtime, why, sizeof why))
                return error_set(e, EXIT_FAILED, "%s", why);
        return 0;
}

static int check_host(const struct sync *s, const struct sync_plan *p, const struct config *c,
                      struct error *e) {
        int r;

        if (p->changes & NODE_CHANGE_VERSION) {
                if ((r = check_cgroups(s, p, e)) < 0 || (r = check_runtime_version(s, e)) < 0)
                        return r;
        }
        if (p->changes & NODE_CHANGE_REGISTRIES) {
                if ((r = check_registry_files(s, c, e)) < 0)
                        return r;
        }
        if (p->changes & NODE_CHANGE_TIME)
                return check_chrony(s, c, e);
        return 0;
}

int sync_prepare(struct sync *s, struct sync_plan *p, struct error *e) {
        CLEANUP(sync_config_done) struct sync_config c;
        char installed[KUBELET_VERSION];
        int r;

        sync_config_make(s, &s->desired.spec, &c);
        /* First, so that nothing is downloaded for a change that cannot work here. */
        if ((r = check_host(s, p, &c.c, e)) < 0)
                return r;
        if (!is_offline_root(s->root)) {
                if ((r = download(s, p, &c.c, e)) < 0)
                        return r;
        }
        if (p->changes & NODE_CHANGE_RUNTIME) {
                if ((r = fetch_runtime(s, p, &c.c, e)) < 0)
                        return r;
        }
        /* A reboot may start the new package before the signal. The old kubelet works without these flags. */
        if (!p->owns_kubelet) {
                if ((r = sync_put_file(s, KUBELET_FLAGS_FILE, p->new_flags, e)) < 0)
                        return r;
        }
        if (p->changes & NODE_CHANGE_VERSION && !p->owns_kubelet &&
            !package_suffices(package_installed(installed), s->journal.applied.config->kubernetes_version,
                              c.c.kubernetes_version))
                return SYNC_PACKAGE;
        return SYNC_PREPARED;
}
