#include "agent/state/render/manifest_copy.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/yaml.h"
#include "agent/base/util/file.h"
#include "agent/state/render/hidden_manifest.h"
#include "templates/render.h"

static bool is_own_manifest(const char *path) {
        for (size_t i = 0; tmpl_pod(i); i++)
                if (!strcmp(path, tmpl_path(tmpl_pod(i), NULL)))
                        return true;
        return false;
}

static bool defines_pod(const char *text, const char *pod) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *metadata;
        char line[64];

        /* Unlike this parser, the kubelet accepts aliases and duplicate keys. */
        if (ydocs_parse(text, strlen(text), "", &docs, NULL) < 0) {
                snprintf(line, sizeof line, "\n  name: %s\n", pod);
                return strstr(text, line) != NULL;
        }
        if (docs.n == 0 || strcmp(ynode_text(docs.items[0], "kind"), "Pod") != 0)
                return false;
        metadata = ynode_get(docs.items[0], "metadata");
        return !strcmp(ynode_text(metadata, "name"), pod) &&
               !strcmp(ynode_text(metadata, "namespace"), "kube-system");
}

/* A service without capabilities cannot read another user's file, but the kubelet can. */
static bool is_unreadable_copy(const char *root, const char *path, const char *own) {
        char real[PATH_MAX];

        if (strncmp(path, own, strlen(own)) != 0 || root_path(real, root, path) < 0)
                return false;
        return access(real, R_OK) < 0 && errno == EACCES;
}

static bool read_copy(const char *root, const char *path, const char *pod, struct manifest_copy *ret) {
        CLEANUP(secret_freep) char *text = root_read(root, path);
        CLEANUP(secret_freep) char *own_text = NULL;
        const char *own = tmpl_path(pod, NULL);
        const bool is_copy = text ? defines_pod(text, pod) : is_unreadable_copy(root, path, own);

        if (!is_copy)
                return false;
        own_text = root_read(root, own);
        *ret = (struct manifest_copy){ .pod = pod, .identical = text && own_text && !strcmp(text, own_text) };
        snprintf(ret->path, sizeof ret->path, "%s", path);
        return true;
}

bool manifest_copy_find(const char *root, const char *pod, struct manifest_copy *ret) {
        CLEANUP(globfree) glob_t g = { 0 };
        bool found = false;

        root_glob(root, KUBE_MANIFESTS_DIR "/*", &g);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                if (is_own_manifest(g.gl_pathv[i]) || !read_copy(root, g.gl_pathv[i], pod, ret))
                        continue;
                found = true;
                if (!ret->identical)
                        break;
        }
        return found;
}

bool manifest_copy_find_any(const char *root, struct manifest_copy *ret) {
        char hidden[PATH_MAX];
        const char *pod;

        for (size_t i = 0; (pod = tmpl_pod(i)); i++) {
                const bool has_own =
                        root_has(root, tmpl_path(pod, NULL)) || hidden_manifest_find(root, pod, hidden);

                if (has_own && manifest_copy_find(root, pod, ret))
                        return true;
        }
        return false;
}
