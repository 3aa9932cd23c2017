#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/key_state.h"
#include "agent/base/config/profile.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/clock_floor.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/init/provided.h"
#include "agent/setup/journal/join.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/passwords.h"
#include "agent/state/render/profile.h"
#include "agent/state/render/static_pod.h"
#include "pki/authority.h"
#include "pki/kubelet_pair.h"
#include "templates/render.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>

/* Removes the copy that an interrupted move has left (agent/lifecycle/readdress/staged.h). */
static int remove_staged(const struct reset *r, const char *path, struct error *e) {
        const char *name = strrchr(path, '/') + 1;
        char staged[PATH_MAX];
        int k;

        if (snprintf(staged, sizeof staged, "%s%.*s.%s.readdress", r->root, (int)(name - path), path, name) >=
                    (int)sizeof staged ||
            access(staged, F_OK) < 0)
                return 0;
        return (k = file_remove(staged)) < 0 ? error_errno(e, k, staged, "failed to remove") : 0;
}

int reset_remove_file(struct reset *r, const char *path, struct error *e) {
        char real[PATH_MAX], temp[PATH_MAX];
        const char *name = strrchr(path, '/') + 1;
        int k;

        if ((k = remove_staged(r, path, e)) < 0)
                return k;
        if (reset_keeps(r, path))
                return 0;
        if (root_path(real, r->root, path) < 0 ||
            snprintf(temp, sizeof temp, "%s%.*s.%s.triarch", r->root, (int)(name - path), path, name) >=
                    (int)sizeof temp)
                return error_errno(e, -ENAMETOOLONG, path, "failed to remove");
        if (faccessat(AT_FDCWD, real, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
                r->removed++;
        if ((k = file_remove(temp)) < 0 || (k = file_remove(real)) < 0)
                return error_errno(e, k, path, "failed to remove");
        return 0;
}

static int empty_dir(struct reset *r, const char *path, struct error *e) {
        return reset_dir_clear(r, path, NULL, NULL, e);
}

static void remove_dir_if_empty(const struct reset *r, const char *path) {
        char real[PATH_MAX];

        if (!reset_keeps(r, path) && root_path(real, r->root, path) == 0)
                rmdir(real);
}

static int remove_glob(struct reset *r, const char *pattern, struct error *e) {
        char real[PATH_MAX];
        glob_t g = { 0 };
        int k = 0;

        if (root_path(real, r->root, pattern) < 0)
                return error_errno(e, -ENAMETOOLONG, pattern, "failed to remove");
        if (glob(real, GLOB_NOSORT, NULL, &g) == 0)
                for (size_t i = 0; i < g.gl_pathc && k == 0; i++)
                        k = reset_remove_file(r, g.gl_pathv[i] + strlen(r->root), e);
        globfree(&g);
        return k;
}

static int move_etcd_manifest(struct reset *r, struct error *e) {
        char from[PATH_MAX], to[PATH_MAX];
        int k;

        if ((k = control_pod_show(r->root, POD_ETCD, e)) < 0)
                return k;
        if (reset_keeps(r, KUBE_ETCD_MANIFEST))
                return 0;
        if (root_path(from, r->root, KUBE_ETCD_MANIFEST) < 0 ||
            root_path(to, r->root, RESET_ETCD_MANIFEST) < 0)
                return error_errno(e, -ENAMETOOLONG, KUBE_ETCD_MANIFEST, "failed to remove");
        if (rename(from, to) < 0 && errno != ENOENT)
                return error_errno(e, -errno, KUBE_ETCD_MANIFEST, "failed to remove");
        return 0;
}

int reset_manifests(struct reset *r, bool etcd, struct error *e) {
        char hidden[PATH_MAX];
        int k;

        for (enum control_pod p = POD_SCHEDULER; p > POD_ETCD; p--) {
                snprintf(hidden, sizeof hidden, STATIC_POD_HIDDEN_FORMAT, control_pod_name(p));
                if ((k = reset_remove_file(r, tmpl_path(control_pod_name(p), NULL), e)) < 0)
                        return k;
                if ((k = reset_remove_file(r, hidden, e)) < 0)
                        return k;
        }
        snprintf(hidden, sizeof hidden, STATIC_POD_HIDDEN_FORMAT, "etcd");
        if ((k = remove_staged(r, hidden, e)) < 0)
                return k;
        return etcd && r->own_etcd ? move_etcd_manifest(r, e) : 0;
}

const char *reset_kubelet_dir(const struct config *c) {
        const char *dir = c ? config_argument(&c->kubelet_extra_args, "root-dir") : NULL;

        return dir && *dir == '/' ? dir : PKI_KUBELET_HOME;
}

/* A kubelet does not start with a checkpoint of another policy, or one that it cannot read. */
static int remove_checkpoints(struct reset *r, struct error *e) {
        static const char *const names[] = {
                "cpu_manager_state",
                "memory_manager_state",
                "dra_manager_state",
                "pod_status_manager_state",
                "allocated_pods_state",
                "actuated_pods_state",
                "graceful_node_shutdown_state",
                "device-plugins/kubelet_internal_checkpoint",
        };
        const char *const dirs[] = { PKI_KUBELET_HOME, reset_kubelet_dir(r->config) };
        char path[PATH_MAX];
        int k = 0;

        for (size_t d = 0; d < ARRAY_SIZE(dirs); d++)
                for (size_t i = 0; i < ARRAY_SIZE(names) && k == 0; i++)
                        if (root_path_below(path, "", dirs[d], names[i]) == 0 && root_has(r->root, path))
                                k = reset_remove_file(r, path, e);
        return k;
}

/* Keeps the pods' directories, in which persistent volumes may still be mounted. The next kubelet cleans them
 * up. */
static int remove_kubelet(struct reset *r, struct error *e) {
        static const char *const credentials[] = {
                PKI_KUBELET_DIR "/kubelet-server-*.pem",
                PKI_KUBELET_CRT,
                PKI_KUBELET_KEY,
                KUBE_DIR "/bootstrap-kubelet.conf",
        };
        const char *name;
        int k;

        for (size_t i = 0; (name = tmpl_kubelet_file(i)); i++) {
                const char *path = tmpl_path(name, NULL);
                char dir[PATH_MAX];

                if ((k = reset_remove_file(r, path, e)) < 0)
                        return k;
                snprintf(dir, sizeof dir, "%.*s", (int)(strrchr(path, '/') - path), path);
                remove_dir_if_empty(r, dir);
        }
        for (size_t i = 0; i < ARRAY_SIZE(credentials); i++)
                if ((k = remove_glob(r, credentials[i], e)) < 0)
                        return k;
        /* kubelet.conf refers to these files. */
        if (!provided_has(r->provided, KUBE_KUBELET_CONF)) {
                if ((k = remove_glob(r, PKI_KUBELET_DIR "/kubelet-client-*.pem", e)) < 0)
                        return k;
        }
        if ((k = remove_checkpoints(r, e)) < 0)
                return k;
        return reset_secret_volumes(r, e);
}

/* Tests whether even those keys are deleted that triarch cannot create again. */
static bool deletes_all_keys(const struct reset *r) {
        return r->discard || reset_others_have_keys(r, false);
}

/* An external etcd keeps the encrypted Secrets, and this may be the last master that has their keys. A
 * repeated reset finds no configuration, and must not delete what the first one has kept. */
static bool keyring_stays(const struct reset *r) {
        if (deletes_all_keys(r))
                return false;
        if (!r->config)
                return !r->own_data;
        return r->config->etcd_external.endpoints.n && r->config->encryption_keys.active;
}

/* The ring's copies of the CAs go with the CAs. */
static int remove_signers(struct reset *r, struct error *e) {
        char pattern[PATH_MAX];
        int k;

        snprintf(pattern, sizeof pattern, "%.4000s/" KEY_RING_DIR "/" PKI_AUTHORITY_PREFIX "*", r->cert_dir);
        if ((k = remove_glob(r, pattern, e)) < 0)
                return k;
        snprintf(pattern, sizeof pattern, "%.4000s/" KEY_RING_DIR "/installing-*", r->cert_dir);
        return remove_glob(r, pattern, e);
}

static int remove_ring(struct reset *r, struct error *e) {
        char path[PATH_MAX];
        int k = 0;

        snprintf(path, sizeof path, "%.4000s/" KEY_RING_DIR, r->cert_dir);
        if (!keyring_stays(r))
                k = empty_dir(r, path, e);
        else
                k = remove_signers(r, e);
        remove_dir_if_empty(r, path);
        r->kept_ring = keyring_stays(r) && root_has(r->root, path);
        return k;
}

/* kubeadm's guide for an external etcd puts its files at the paths that triarch uses for a local one. */
static bool cert_stays(const struct reset *r, const char *path) {
        size_t n = strlen(r->cert_dir);

        return !strncmp(path, r->cert_dir, n) &&
               ((r->keep_certs && !r->discard) || (!r->own_etcd && strstr(path + n, "etcd")));
}

/* A joined machine has only copies. A machine that leaves a running cluster must not keep its CA keys, which
 * the other masters have too. */
static int find_provided(struct reset *r, struct error *e) {
        if (r->join_began || r->keep_kubernetes || deletes_all_keys(r))
                return 0;
        return provided_list(r->root, r->cert_dir, &r->provided, e);
}

/* Deletes in reverse order, because a repeated reset would take a CA without its key for an external one. */
static int remove_pki(struct reset *r, struct error *e) {
        char path[PATH_MAX];
        size_t n = 0;
        int k;

        while (pki_path(r->cert_dir, KUBE_DIR, n, path))
                n++;
        while (n > 0 && pki_path(r->cert_dir, KUBE_DIR, --n, path)) {
                if (cert_stays(r, path))
                        continue;
                if ((k = reset_remove_file(r, path, e)) < 0)
                        return k;
        }
        if ((k = remove_ring(r, e)) < 0)
                return k;
        snprintf(path, sizeof path, "%.4000s/etcd", r->cert_dir);
        remove_dir_if_empty(r, path);
        remove_dir_if_empty(r, r->cert_dir);
        return 0;
}

/* Removes the client files for an external etcd. They belong to the operator, unless the journal shows
 * that a join created them. */
static int remove_external(struct reset *r, struct error *e) {
        const struct external_etcd *x = &r->config->etcd_external;
        const char *const files[] = { x->ca_file, x->cert_file, x->key_file };
        int k = 0;

        for (size_t i = 0; i < ARRAY_SIZE(files) && k == 0; i++)
                if (files[i] && *files[i] == '/')
                        k = reset_remove_file(r, files[i], e);
        return k;
}

static int empty_state(struct reset *r, struct error *e) {
        /* The target of a link may hold the operator's files too. */
        static const char *const names[] = {
                "adopt.json",
                "adopt-vrrp.yaml",
                "bundles",
                "images.lock",
                "certs",
                "failed-logs",
                "host",
                "installed.json",
                "join",
                "node",
                "positions.json",
                ".positions.lock",
                "readdress",
                "recover",
                "tokens",
                "upkeep",
                ".*.triarch",
                "dropped-objects.txt",
                "missing-bundle.json",
                NULL,
        };
        const char *const except[] = { GENERATED_KEYS_FILE, RESET_JOURNAL_FILE, TRIARCH_SNAPSHOT_DIR, NULL };
        const int k = reset_snapshots(r, e);

        if (k < 0)
                return k;
        remove_dir_if_empty(r, TRIARCH_SNAPSHOT_DIR);
        return reset_dir_clear(r, TRIARCH_STATE_DIR, reset_is_link(r, TRIARCH_STATE_DIR) ? names : NULL,
                               except, e);
}

/* A repeated reset needs the last two files to find what to delete and what to keep. */
static const char *const own_files[] = {
        (RESET_JOURNAL_FILE),  CLOCK_STAMP_FILE,
        TRIARCH_ENROLL_DROPIN, TRIARCH_MEMBERS_FILE,
        TRIARCH_MEMBER_ID,     TRIARCH_VIP_KEY,
        PASSWORDS_FILE,        TRIARCH_VIP_ENVELOPE_KEY,
        TRIARCH_LOST_FILE,     TRIARCH_MASTER_ID,
        TRIARCH_CLUSTER_UID,   TRIARCH_RETIRED_FILE,
        TRIARCH_SERVICES_FILE, (TRIARCH_CONFIG_FILE ".before-recovery"),
        TRIARCH_CONFIG_FILE,   (GENERATED_KEYS_FILE),
};
static const char *const own_dirs[] = {
        (PKI_KUBELET_DIR), PKI_KUBELET_HOME,  KUBE_MANIFESTS_DIR,        KUBE_RETIRED_DIR,    KUBE_DIR,
        TRIARCH_PKI_DIR,   TRIARCH_AGENT_DIR, TRIARCH_ENROLL_DROPIN_DIR, TRIARCH_PATCHES_DIR,
};

static int remove_kubernetes(struct reset *r, struct error *e) {
        int k;

        if (r->keep_kubernetes)
                return 0;
        if ((k = remove_kubelet(r, e)) < 0)
                return k;
        if ((k = remove_pki(r, e)) < 0)
                return k;
        /* Last, because it deletes the manifest by which a repeated reset recognizes these files. */
        return reset_etcd_data(r, e);
}

static int remove_own_state(struct reset *r, struct error *e) {
        static const char *const dirs[] = { TRIARCH_AGENT_DIR, KUBE_RETIRED_DIR, TRIARCH_PATCHES_DIR };
        char path[PATH_MAX];
        int k;

        for (size_t i = 0; pki_triarch_path(i, path); i++)
                if ((k = reset_remove_file(r, path, e)) < 0)
                        return k;
        if ((k = empty_state(r, e)) < 0)
                return k;
        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                if ((k = empty_dir(r, dirs[i], e)) < 0)
                        return k;
        return 0;
}

int reset_files(struct reset *r, struct error *e) {
        int k;

        if ((k = reset_keep_last_copies(r, e)) < 0)
                return k;
        /* Next, because every deletion below spares the files that it finds. */
        if ((k = find_provided(r, e)) < 0)
                return k;
        if ((k = remove_staged(r, "/etc/hosts", e)) < 0 || (k = remove_staged(r, HOST_CHRONY_FILE, e)) < 0)
                return k;
        if (r->config && r->found && join_has(r->root, JOIN_FOUND)) {
                if ((k = remove_external(r, e)) < 0)
                        return k;
        }
        if ((k = remove_kubernetes(r, e)) < 0)
                return k;
        /* Only now: a parked or retired manifest there tells a repeated reset where etcd's data is. */
        if ((k = remove_own_state(r, e)) < 0)
                return k;
        if (r->own_etcd)
                remove_dir_if_empty(r, r->etcd_dir);
        for (size_t i = 0; profile_file(i); i++)
                if ((k = reset_remove_file(r, profile_file(i), e)) < 0)
                        return k;
        remove_dir_if_empty(r, PROFILE_DIR);
        for (size_t i = 0; i < ARRAY_SIZE(own_files); i++)
                if ((k = reset_remove_file(r, own_files[i], e)) < 0)
                        return k;
        for (size_t i = 0; i < ARRAY_SIZE(own_dirs); i++)
                remove_dir_if_empty(r, own_dirs[i]);
        return 0;
}
