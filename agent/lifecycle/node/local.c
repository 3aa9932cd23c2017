/* The worker's own files, credentials and Node. */
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/failover/nodes/account.h"
#include "agent/lifecycle/node/sync.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/setup/journal/installed.h"
#include "pki/cert.h"
#include "pki/kubeconfig.h"
#include "version.h"
#include <fcntl.h>
#include <sys/file.h>

enum { CALL_MS = 5000, LOCK_US = 10000000, LOCK_PAUSE_MS = 100, ROOT_MAX = PATH_MAX / 2 };

void sync_done(struct sync *s) {
        kube_free(s->kube);
        json_decref(s->node_object);
        config_free(s->joined);
        sync_journal_done(&s->journal);
        node_desired_done(&s->desired);
        closep(&s->lock);
}

const char *sync_path(const struct sync *s, const char *path, char out[PATH_MAX]) {
        (void)root_path(out, s->root, path);
        return out;
}

const char *sync_why(const struct error *e, char out[NODE_WHY]) {
        if (snprintf(out, NODE_WHY, "%s%s%s", e->file, *e->file ? ": " : "", e->message) >= NODE_WHY)
                memcpy(out + NODE_WHY - sizeof "...", "...", sizeof "...");
        clean_blank(out);
        return out;
}

/* ---- opening ---- */

static bool name_in(const char *pem, char out[NODE_NAME_SIZE]) {
        static const char prefix[] = "system:node:";
        CLEANUP(X509_freep) X509 *crt = NULL;
        char subject[sizeof prefix - 1 + NODE_NAME_SIZE] = "";

        if (!pem || pki_cert_from_pem(pem, strlen(pem), &crt) < 0 ||
            X509_NAME_get_text_by_NID(X509_get_subject_name(crt), NID_commonName, subject, sizeof subject) <
                    0)
                return false;
        memcpy(out, subject + strlen(prefix), NODE_NAME_SIZE);
        return !strncmp(subject, prefix, strlen(prefix));
}

static int report_lost(const char *path, struct error *e) {
        return error_file(e, -ENOENT, path,
                          "the file is missing, so the kubelet has no credentials at its next start. Restore "
                          "the file, or reset this worker and join it again");
}

static int read_kubeconfig(const struct sync *s, struct pki_kubeconfig *ret, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char path[PATH_MAX], why[200];
        int r = text_file_read(sync_path(s, KUBE_KUBELET_CONF, path), &text, e);

        if (r < 0)
                return r;
        if (!text && root_has(s->root, SYNC_DIR))
                return report_lost(path, e);
        if (!text)
                return error_file(
                        e, -ENOENT, path,
                        "file not found, so this machine is not a worker. Run `triarch join --worker` first");
        if (pki_kubeconfig_parse(text, strlen(text), ret, why) < 0)
                return error_file(e, -EBADMSG, path, "%s", why);
        return 0;
}

/* The certificate has the node's name, however the kubelet was configured. */
static int read_name(struct sync *s, struct error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        CLEANUP(secret_freep) char *pem = NULL;
        char path[PATH_MAX];
        int r = read_kubeconfig(s, &k, e);

        if (r < 0)
                return r;
        if (!k.crt_pem && k.crt_file) {
                if ((r = text_file_read(k.crt_file, &pem, e)) < 0)
                        return r;
                if (!pem)
                        return report_lost(k.crt_file, e);
        }
        if (name_in(k.crt_pem ? k.crt_pem : pem, s->name))
                return 0;
        return error_file(e, -EBADMSG, sync_path(s, KUBE_KUBELET_CONF, path),
                          "the kubelet has no client certificate for a node. Check `journalctl -u kubelet`");
}

/* Outlasts a routine run of the timer, which can coincide with the operator's command. */
static int lock(struct sync *s, struct error *e) {
        struct waiting w = wait_begin(LOCK_US, LOCK_PAUSE_MS);
        char dir[PATH_MAX];
        int r;

        if ((r = file_mkdir_p(sync_path(s, TRIARCH_STATE_DIR, dir), 0700)) < 0 ||
            (r = file_mkdir_p(sync_path(s, SYNC_DIR, dir), 0700)) < 0)
                return error_errno(e, r, dir, "failed to create");
        if ((s->lock = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
                return error_errno(e, -errno, dir, "failed to open");
        while ((r = flock(s->lock, LOCK_EX | LOCK_NB)) < 0 && wait_more(&w))
                ;
        if (r < 0)
                return error_file(
                        e, -EBUSY, NULL,
                        "`triarch node sync` is already running. See `journalctl -u triarch-node-sync`");
        return 0;
}

int node_identity(char ret_name[NODE_NAME_SIZE], struct config **ret_joined, struct error *e) {
        struct sync s = { .root = "" };
        int r = read_name(&s, e);

        memcpy(ret_name, s.name, NODE_NAME_SIZE);
        *ret_joined = installed_join_config("");
        return r;
}

int sync_identify(const char *root, struct sync *s, struct error *e) {
        int r;

        *s = (struct sync){ .root = root, .lock = -1 };
        if (strlen(root) > ROOT_MAX)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if (!is_offline_root(root) && geteuid() != 0)
                return error_set(e, EXIT_FAILED, "this command must be run as root");
        if (root_has(root, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml") || root_has(root, TRIARCH_ENROLL_KEY))
                return error_set(e, EXIT_FAILED, "this machine is a master. Run the command on a worker");
        if ((r = read_name(s, e)) < 0)
                return r;
        s->joined = installed_join_config(root);
        return 0;
}

int sync_open(const char *root, struct sync *s, struct error *e) {
        int r;

        if ((r = sync_identify(root, s, e)) < 0 || (r = lock(s, e)) < 0)
                return r;
        return sync_journal_load(root, &s->journal, e);
}

/* ---- the Node ---- */

int sync_connect(struct sync *s, struct error *e) {
        char path[PATH_MAX];
        int r;

        if (!is_offline_root(s->root)) {
                if ((r = installed_refuse_clone(0, e)) < 0)
                        return r;
        }
        kube_free(TAKE_PTR(s->kube));
        if ((r = kube_open(sync_path(s, KUBE_KUBELET_CONF, path), NULL, &s->kube, e)) == 0)
                kube_limits(s->kube, CALL_MS, 0);
        return r;
}

int sync_read_node(struct sync *s, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        int r = kube_get(s->kube, &(struct kube_ref){ "v1", "Node", NULL, s->name }, &node, e);

        if (r < 0)
                return r;
        node_info_read(node, &s->node);
        json_decref(s->node_object);
        s->node_object = TAKE_PTR(node);
        return 0;
}

/* A failure keeps the last known mode, and the next run tries again. */
static void store_failover_mode(const struct sync *s, const json_t *map) {
        char path[PATH_MAX];
        struct error unused;
        bool enabled;

        if (loss_read_enabled(s->kube, map, &enabled, &unused) < 0 ||
            enabled == root_has(s->root, SYNC_FAILOVER))
                return;
        sync_path(s, SYNC_FAILOVER, path);
        (void)(enabled ? file_write_text(path, 0600, "") : file_remove(path));
}

/* The masters create the ConfigMap and its Role when they see the first report. */
int sync_read_desired(struct sync *s, struct error *e) {
        const struct kube_ref ref = { "v1", "ConfigMap", "kube-system", NODE_CONFIG_MAP };
        CLEANUP(jread_decref) json_t *map = NULL;
        int r = kube_get(s->kube, &ref, &map, e);
        const char *text = json_text(json_object_get(map, "data"), NODE_CONFIG_MAP_KEY);

        node_desired_done(&s->desired);
        s->desired = (struct node_desired){ 0 };
        if (r < 0 && r != -ENOENT && r != -EPERM)
                return r;
        if (s->lock >= 0)
                store_failover_mode(s, map);
        return r < 0 ? 0 : node_desired_parse(text, strlen(text), &s->desired, e);
}

static bool is_reported(const struct sync *s, const json_t *patch) {
        CLEANUP(jread_decref) json_t *there = node_report_patch(&s->node.report);

        return s->node.syncs && json_equal(there, patch);
}

int sync_report(struct sync *s, enum sync_state state, const char *why, struct error *e) {
        struct node_report report = { .release = TRIARCH_VERSION,
                                      .generation = s->journal.generation,
                                      .state = state };
        CLEANUP(jread_decref) json_t *patch = NULL, *node = NULL;
        int r;

        memcpy(report.applied, s->journal.applied.id, sizeof report.applied);
        memcpy(report.spec, s->desired.spec.id, sizeof report.spec);
        snprintf(report.why, sizeof report.why, "%s", why ? why : "");
        if (rotation_same(&s->journal.applied.ca, &s->desired.spec.ca) && state != SYNC_APPLYING &&
            !sync_has_failed(s) && !(s->journal.unverified & NODE_CHANGE_CA) &&
            sync_ca_is_current(s, report.why))
                report.ca = s->desired.spec.ca;
        report.cgroups = sync_cgroups(s, NULL);
        token_files_find(s->root, time(NULL), &report.tokens);
        if (state == SYNC_PACKAGE)
                report.packaging = package_manager(s->root);
        if (state == SYNC_APPLYING || state == SYNC_FAILED)
                report.attempt = state == SYNC_FAILED ? s->journal.failure.attempt : s->node.signal_attempt;
        if (!(patch = node_report_patch(&report)))
                return error_memory(e);
        if (is_reported(s, patch))
                return 0;
        if ((r = kube_patch(s->kube, &(struct kube_ref){ "v1", "Node", NULL, s->name }, KUBE_PATCH_MERGE,
                            patch, &node, e)) == 0)
                node_info_read(node, &s->node);
        return r;
}

/* ---- the configuration for the phases ---- */

void sync_config_done(struct sync_config *c) {
        free(c->kubelet);
}

void sync_config_make(const struct sync *s, const struct node_spec *spec, struct sync_config *ret) {
        const struct vip_config *joined_vip = s->joined ? config_vip(s->joined) : NULL;
        const bool load_balancer = s->joined && !joined_vip;
        /* The spec omits a VIP that is the endpoint itself. */
        const char *vip = *spec->vip || load_balancer ? spec->vip : spec->config->endpoint_host;
        CLEANUP(freep) char *flags = NULL;
        char path[PATH_MAX];

        *ret = (struct sync_config){ .c = *spec->config };
        (void)text_file_read(sync_path(s, KUBELET_CONFIG_FILE, path), &ret->kubelet, NULL);
        (void)text_file_read(sync_path(s, KUBELET_FLAGS_FILE, path), &flags, NULL);
        kubelet_cri_socket(ret->kubelet, flags, ret->socket);
        ret->c.cri_socket = ret->socket;
        ret->c.kubelet_config_text = ret->kubelet; /* for its cgroup driver */
        ret->c.node_name = (char *)s->name;
        ret->c.advertise_address = s->joined ? s->joined->advertise_address : (char *)s->node.address;
        if (joined_vip) { /* chrony's peers, and names in /etc/hosts */
                ret->vip.members = joined_vip->members;
                ret->vip.n_members = joined_vip->n_members;
        }
        if (vip && vrrp_ip_parse(vip, &ret->address.ip) == 0) {
                ret->vip.addresses = &ret->address;
                ret->vip.n_addresses = 1;
        }
        ret->c.vips = (struct vip_list){ &ret->vip, 1 };
}
