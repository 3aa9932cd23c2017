#include "agent/machine/bundle/runtime_update.h"
#include "agent/base/common/program.h"
#include "agent/base/common/progress.h"
#include "agent/machine/bundle/installed.h"
#include "agent/machine/host/checkpoint.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/machine/runtime/run.h"
#include <errno.h>

enum { VERIFY_S = 20, RETRY_MS = 2000, PLUGIN_MS = 10000 };

bool runtime_update_applies(const char *root) {
        CLEANUP(installed_done) struct installed x = { 0 };
        struct error unused;
        const char *path;
        json_t *versions;

        if (installed_load(root, &x, &unused) < 0)
                return false;
        json_object_foreach(json_object_get(x.record, "files"), path, versions) {
                if (!strstr(path, "/" BUNDLE_KUBELET) && !strstr(path, "/" BUNDLE_KUBECTL))
                        return true;
        }
        return false;
}

/* The files that an update replaces. */
struct update {
        struct installed installed;
        struct store store;
        struct bundle bundle;
        const struct bundle_file *files[BUNDLE_MAX_FILES];
        size_t n;
};

static void update_done(struct update *u) {
        installed_done(&u->installed);
        bundle_done(&u->bundle);
}

/* containerd and its shim must be of one release, so a component is updated completely or not at all. */
static void select_component(struct update *u, const struct runtime_names *c) {
        const size_t before = u->n;

        for (const struct bundle_file *f = u->bundle.files; f < u->bundle.files + u->bundle.n_files; f++) {
                const char *path =
                        strcmp(f->component, c->component) ? NULL : installed_path(&u->installed, f);
                int r = path ? installed_is(&u->installed, path, f) : 1;

                if (r < 0) {
                        progress_print("[runtime] warning: not updating %s, because %s was replaced manually",
                                       c->title, path);
                        u->n = before;
                        return;
                }
                if (r == 0)
                        u->files[u->n++] = f;
        }
}

static int update_open(struct update *u, const char *root, const char *id, struct error *e) {
        int r;

        if ((r = store_of_machine(root, &u->store, e)) < 0 ||
            (r = store_load(&u->store, id, &u->bundle, e)) < 0 ||
            (r = bundle_check_arch(&u->bundle, NULL, e)) < 0 ||
            (r = installed_load(root, &u->installed, e)) < 0)
                return r;
        for (size_t i = 0; i < RUNTIME_PARTS; i++)
                select_component(u, &runtime_parts[i]);
        return 0;
}

static int fetch_if_missing(const struct node_sources *from, const struct bundle_file *f,
                            const struct store *store, struct error *e) {
        if (store_has(store, f->digest))
                return 0;
        return bundle_fetch_file_as_node(from, f, store, e);
}

int runtime_update_fetch(const struct node_sources *from, const char *id, const struct str_list *bundle_keys,
                         struct error *e) {
        static const struct store store = { .dir = BUNDLE_STORE };
        struct bundle_file manifest = { .component = "bundle",
                                        .name = BUNDLE_MANIFEST,
                                        .size = BUNDLE_MAX_MANIFEST };
        CLEANUP(update_done) struct update u = { 0 };
        uint64_t bytes = 0;
        int r;

        snprintf(manifest.digest, sizeof manifest.digest, "%s", id);
        if ((r = fetch_if_missing(from, &manifest, &store, e)) < 0)
                return r;
        if ((r = update_open(&u, "", id, e)) < 0)
                return r;
        if (u.n == 0)
                return 0;
        if ((r = bundle_verify(&u.bundle, bundle_keys, NULL, e)) < 0)
                return r;
        for (size_t i = 0; i < u.n; i++)
                bytes += u.files[i]->size * (store_has(&store, u.files[i]->digest) ? 1 : 2);
        if ((r = store_check_space(store.dir, bytes, e)) < 0)
                return r;
        for (size_t i = 0; i < u.n; i++)
                if ((r = fetch_if_missing(from, u.files[i], &store, e)) < 0)
                        return r;
        return (int)u.n;
}

static int replace_program(const struct phase_ctx *ctx, struct update *u, const struct bundle_file *f,
                           struct error *e) {
        const char *path = installed_path(&u->installed, f);
        int r;

        /* The record comes first, so that either version is recognized after a crash. */
        if ((r = installed_note(&u->installed, path, f, e)) < 0 || (r = installed_save(&u->installed, e)) < 0)
                return r;
        if ((r = checkpoint_add(ctx->root, ctx->checkpoint, path, e)) < 0)
                return r;
        if ((r = installed_put(&u->installed, path, f, &u->store, e)) < 0)
                return r;
        if (r > 0)
                progress_print("[runtime] replaced %s", path);
        return 0;
}

int runtime_update_put(const struct phase_ctx *ctx, const char *id, struct error *e) {
        CLEANUP(update_done) struct update u = { 0 };
        int r;

        if ((r = update_open(&u, ctx->root, id, e)) < 0)
                return r;
        for (size_t i = 0; i < u.n; i++)
                if ((r = replace_program(ctx, &u, u.files[i], e)) < 0)
                        return r;
        return (int)u.n;
}

/* The test pod has no network of its own. A plugin prints the versions that it supports, as the CNI
 * specification requires. */
static int verify_plugins(struct error *e) {
        CLEANUP(installed_done) struct installed x = { 0 };
        int r = installed_load("", &x, e);
        const char *path = r == 0 ? installed_path(&x, &(struct bundle_file){ .component = BUNDLE_CNI,
                                                                              .name = "loopback" })
                                  : NULL;
        char said[1024] = "";

        if (!path)
                return r;
        setenv("CNI_COMMAND", "VERSION", 1);
        r = program_output((const char *[]){ path, NULL }, PLUGIN_MS, said, sizeof said);
        unsetenv("CNI_COMMAND");
        return r == -ETIMEDOUT || strstr(said, "supportedVersions")
                       ? 0
                       : error_file(e, -ENOEXEC, path, "the new CNI plugin does not run on this machine");
}

int runtime_update_verify(const struct config *c, struct error *e) {
        struct waiting w = wait_begin(VERIFY_S * UINT64_C(1000000), RETRY_MS);
        struct error why;
        int r = verify_plugins(e);

        if (r < 0 || !runtime_is_containerd(c))
                return r;
        do {
                CLEANUP(cri_freep) struct cri *cri = NULL;

                if ((r = cri_new(c->cri_socket, &cri, &why)) == 0)
                        r = run_try(cri, runtime_systemd_cgroup(c), &why);
        } while (r < 0 && wait_more(&w));
        return r < 0 ? error_set(e, EXIT_FAILED, "the new container runtime cannot start a pod: %.800s",
                                 why.message)
                     : 0;
}
