/* The origin of each lost file. The snapshot that supplies files, the donor, may be older than an upgrade or
 * a rotation, or from another master. So a file is taken only while it is still valid, and is otherwise
 * created again. */
#include "agent/base/util/text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/recover/files_priv.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/render/hidden_manifest.h"
#include "agent/state/render/live_config.h"
#include "pki/kubelet.h"
#include "pki/table.h"

/* ---- the donor ---- */

static int check_cluster(const struct files_plan *p, const struct source *donor, struct error *e) {
        const struct config *c = p->config;
        char id[PKI_CLUSTER_ID_SIZE];

        if (!c->rotation.cluster_id && !root_has_below(p->x->root, c->cert_dir, "ca.crt"))
                return 0;
        return cluster_id_of(p->x->root, c, id, e) < 0 ? -EINVAL : recover_check_cluster_id(donor, id, e);
}

static int compare_donor(struct files_plan *p, struct error *e) {
        const struct source_file *f = p->donor ? source_file(p->donor, TRIARCH_CONFIG_FILE) : NULL;
        CLEANUP(secret_freep) char *current = recover_file(p->x, TRIARCH_CONFIG_FILE);
        CLEANUP(config_freep) struct config *theirs = NULL;
        int r;

        p->same_node = p->same_config = p->same_cas = false;
        if (!f)
                return 0;
        if ((r = check_cluster(p, p->donor, e)) < 0)
                return r;
        if ((r = config_parse(f->text, f->size, p->donor->name, NULL, &theirs, e)) < 0)
                return r;
        const struct rotations before = rotations_of(theirs), now = rotations_of(p->config);

        p->same_cas = rotations_same(&before, &now);
        p->same_node = !strcmp(p->donor->verdict.about.node, p->config->node_name) &&
                       !strcmp(theirs->advertise_address ?: "", p->config->advertise_address);
        p->same_config = !p->has_config || (current && !strcmp(current, f->text));
        return 0;
}

/* ---- the files ---- */

static bool is_below(const char *path, const char *dir) {
        return !strncmp(path, dir, strlen(dir)) && path[strlen(dir)] == '/';
}

static const struct pki_row *row_of(const struct config *c, const char *path) {
        const struct pki_params p = leaves_params("", c);
        char crt[PATH_MAX], key[PATH_MAX];

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (pki_row_path(row, &p, pki_row_crt(row), crt) == 0 &&
                    pki_row_path(row, &p, pki_row_key(row), key) == 0 &&
                    (!strcmp(path, crt) || !strcmp(path, key)))
                        return row;
        return NULL;
}

/* The operator may have deleted an optional file on purpose, such as another static pod, the key of a CA or
 * super-admin.conf. It returns only if a required file beside it was lost too. */
static bool was_lost(const struct files_plan *p, const char *path) {
        const char *root = p->x->root;

        if (!p->has_config)
                return true;
        if (is_below(path, KUBE_MANIFESTS_DIR))
                return recover_is_control_plane_manifest(path) || !root_has(root, KUBE_ETCD_MANIFEST);
        if (is_below(path, p->config->cert_dir))
                return p->lacks.in_cert_dir;
        if (is_below(path, TRIARCH_CONFIG_DIR))
                return row_of(p->config, path) || is_below(path, TRIARCH_PATCHES_DIR);
        return strcmp(path, KUBE_DIR "/super-admin.conf") != 0 || !root_has(root, KUBE_DIR "/admin.conf");
}

static bool is_still_valid(const struct files_plan *p, const char *path) {
        const struct pki_row *row = row_of(p->config, path);

        if (recover_is_control_plane_manifest(path))
                return !p->x->render;
        if (row && row->form == PKI_KUBELET) /* it refers to a certificate that no snapshot contains */
                return p->same_node && p->same_cas && root_has(p->x->root, PKI_KUBELET_CURRENT);
        if (row)
                return p->same_cas && (p->same_node || !row->signer);
        return p->same_node || !(is_below(path, KUBE_MANIFESTS_DIR) || is_below(path, PKI_KUBELET_HOME));
}

static bool is_present(const struct recover *x, const char *path) {
        CLEANUP(secret_freep) char *text = recover_file(x, path);
        char hidden[PATH_MAX];

        for (enum control_pod p = 0; p < CONTROL_PODS; p++)
                if (recover_is_control_plane_manifest(path) && text_has_suffix(path, control_pod_file(p)) &&
                    hidden_manifest_find(x->root, control_pod_name(p), hidden))
                        return true;
        return text || root_has(x->root, path);
}

static int add_from_donor(const struct files_plan *p) {
        int r = 0;

        for (const struct source_file *f = p->donor ? p->donor->files : NULL; f && r == 0; f = f->next)
                if (!is_present(p->x, f->path) && was_lost(p, f->path) && is_still_valid(p, f->path))
                        r = recover_files_add(p->x, f->path, f->mode, f->text, f->size);
        return r < 0 ? error_memory(p->e) : 0;
}

static int add_encryption_config(const struct files_plan *p, const char *path, const struct key_state *keys) {
        CLEANUP(keyring_done) struct keyring ring = { 0 };
        CLEANUP(secret_freep) char *text = NULL;

        if (recover_ring_load(p->x, p->config, keys, &ring))
                return 0; /* the missing key is reported on its own */
        text = keyring_render(&ring, keys);
        if (!text || recover_files_add(p->x, path, 0600, text, strlen(text)) < 0)
                return error_memory(p->e);
        return 0;
}

static int refuse_unavailable(const struct files_plan *p, const char *path) {
        const char *why = !p->donor     ? "this machine has no usable snapshot to restore it from"
                          : p->same_cas ? "the snapshot does not contain it"
                                        : "the snapshot is from before a rotation of the CAs";

        return error_set(
                p->e, EXIT_PREFLIGHT,
                "%s is missing, and %s. Copy the file from another master, or specify a %ssnapshot of "
                "any master with --from FILE",
                path, why, p->donor ? "newer " : "");
}

static int add_created(void *userdata, enum missing_kind kind, const char *path) {
        const struct files_plan *p = userdata;
        struct key_state keys;

        if (kind == MISSING_LEAF || is_present(p->x, path))
                return 0;
        if (kind == MISSING_MANIFEST)
                return recover_files_render(p->x, p->config, path, p->e);
        if (key_state_from_path(path, &keys))
                return add_encryption_config(p, path, &keys);
        if (strstr(path, "/" KEY_RING_DIR "/")) /* ring.c looks for the key, and says what to do without it */
                return 0;
        return refuse_unavailable(p, path);
}

/* `kubeadm upgrade` changes the version without the configuration, but it records the version in the data. */
static int decide_rendering(const struct files_plan *p, struct error *e) {
        struct recover *x = p->x;
        struct recover_origin live = { 0 };
        int r;

        if (p->own && (r = recover_read_origin(x, p->config, p->own, &live, e)) < 0)
                return r;
        const bool is_newer =
                *live.kubernetes && live_config_compare(live.kubernetes, p->config->kubernetes_version) > 0;

        snprintf(x->render_version, sizeof x->render_version, "%s", is_newer ? live.kubernetes : "");
        x->render =
                !p->same_node || !p->same_config ||
                (is_newer && live_config_compare(live.kubernetes, p->donor->verdict.about.kubernetes) > 0);
        return 0;
}

static int check_ca(const struct files_plan *p, struct error *e) {
        struct recover_origin live;
        int r;

        if (!p->own || !p->donor || root_has_below(p->x->root, p->config->cert_dir, "ca.crt"))
                return 0;
        if ((r = recover_read_origin(p->x, p->config, p->own, &live, e)) < 0 || live.ca != ORIGIN_CA_OTHER)
                return r;
        return error_set(
                e, EXIT_PREFLIGHT,
                "this machine's etcd data is intact, but it does not use the CA in %s. That snapshot "
                "is from before a rotation, or of another cluster. Specify a newer snapshot of any "
                "master with --from FILE. To discard this machine's data instead, add --go-back",
                p->donor->name);
}

int files_plan_with(struct files_plan *p, const struct source *donor, struct error *e) {
        int r;

        recover_files_forget(p->x);
        p->donor = donor;
        p->e = e;
        if ((r = compare_donor(p, e)) < 0 || (r = decide_rendering(p, e)) < 0 || (r = add_from_donor(p)) < 0)
                return r;
        if ((r = missing_each(p->x->root, p->config, add_created, p)) < 0)
                return r;
        return check_ca(p, e);
}
