/* The checks of the files and directories that the static pods need. */
#include "agent/base/common/read_only.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/named_files.h"
#include "agent/state/render/values.h"

static void check_file(struct preflight *p, const struct named_file *f) {
        const char *digest = json_string_value(json_object_get(p->digests, f->host ? f->host : ""));
        char name[96], text[NAMED_TEXT_SIZE];

        preflight_path_name(name, PREFLIGHT_FILE_CHECK, f->path);
        /* The operator may still add files to a tree before a machine boots from it. */
        if (named_file_problem(f, text))
                preflight_add(p,
                              f->optional || (is_offline_root(p->ctx->root) && !f->shared) ? PREFLIGHT_WARNING
                                                                                           : PREFLIGHT_ERROR,
                              name, "%s", text);
        else if (digest && *f->digest && strcmp(digest, f->digest) != 0)
                preflight_add(p, named_file_is_encryption(f) ? PREFLIGHT_ERROR : PREFLIGHT_WARNING, name,
                              "%s: %s differs from the file on the master that enrolled this machine. Copy "
                              "the file from that master",
                              f->program, f->host);
}

/* Checks that every file which a flag names exists, is mounted, and equals the cluster's copy. */
void preflight_files(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(named_files_done) struct named_files list = { 0 };
        struct error e;

        if (named_files_of_config(p->ctx, &list, &e) < 0)
                preflight_add(p, c->level, c->name, "%s", e.message);
        for (size_t i = 0; i < list.n; i++)
                check_file(p, &list.v[i]);
}

/* ---- hostPath volumes that the kubelet would fail to create ---- */

static void check_volume(struct preflight *p, const struct preflight_check *c, const char *pod,
                         const struct ynode *volume) {
        const struct ynode *host = ynode_get(volume, "hostPath");
        const char *path = ynode_text(host, "path"), *root = p->ctx->root;

        if (!strstr(ynode_text(host, "type"), "OrCreate") || root_has(root, path) ||
            !path_is_read_only(root, path))
                return;
        preflight_add(p, c->level, c->name,
                      "%s would not start: the kubelet cannot create %s on a read-only file system. %s", pod,
                      path,
                      strcmp(ynode_text(volume, "name"), "flexvolume-dir") != 0
                              ? "Use a writable path for this volume"
                              : "Set flex-volume-plugin-dir in controllerManager.extraArgs to a writable "
                                "directory, such as /var/lib/kubelet/volumeplugins");
}

static void check_pod(struct preflight *p, const struct preflight_check *c, const struct render_values *v,
                      const char *name) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        CLEANUP(freep) char *text = NULL;
        const struct ynode *volumes;
        struct error unused; /* the phase that writes the manifest reports it */
        size_t size;

        if (!render_wanted(v, name) || render_template(v, name, &text, &size, &unused) < 0 ||
            static_pod_parse(text, size, name, &pod, &unused) < 0)
                return;
        volumes = ynode_get(ynode_get(pod.docs.items[0], "spec"), "volumes");
        for (size_t i = 0; volumes && i < volumes->n; i++)
                check_volume(p, c, name, volumes->items[i]);
}

void preflight_host_paths(struct preflight *p, const struct preflight_check *c) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct error unused;
        const char *name;

        if (p->ctx->worker || render_values_new(p->ctx, &v, &unused) < 0)
                return;
        for (size_t i = 0; (name = tmpl_pod(i)); i++)
                check_pod(p, c, v, name);
}
