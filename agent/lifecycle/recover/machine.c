/* The machine on which the cluster is recovered. The files on its disk take precedence. A bare
 * machine, which has no configuration or no CA, becomes the master on which the snapshot was taken. */
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/text_file.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/snapshot/files.h"
#include "agent/machine/bundle/install.h"
#include "agent/setup/init/phase.h"
#include "agent/state/render/hidden_manifest.h"
#include "pki/kubelet.h"

#define CONFIG_COPY TRIARCH_CONFIG_FILE ".before-recovery"

enum { ETCD_TIMEOUT_MS = 3000 };

static char *on_disk(const char *root, const char *below, const char *path) {
        char real[PATH_MAX], *text;

        if (root_path_below(real, root, below, path + 1) < 0 ||
            file_read(real, SNAPSHOT_FILE_MAX, &text, NULL) < 0)
                return NULL;
        return text;
}

static const struct source_file *to_restore(const struct recover *x, const char *path) {
        const struct source_file *f = x->missing;

        while (f && strcmp(f->path, path) != 0)
                f = f->next;
        return f || x->restores_files || !x->bare || !x->source ? f : source_file(x->source, path);
}

char *recover_file(const struct recover *x, const char *path) {
        const struct source_file *f = to_restore(x, path);
        char *text = on_disk(x->root, "", path);

        if (!text)
                text = on_disk(x->root, RECOVER_DIR, path);
        return text || !f ? text : strdup(f->text);
}

int recover_check_readable(const struct recover *x, const char *path, struct error *e) {
        char real[PATH_MAX];

        if (root_path(real, x->root, path) < 0 || access(real, R_OK) == 0 || errno == ENOENT ||
            errno == ENOTDIR)
                return 0;
        return error_file(e, -errno, real, "failed to read: %s%s", strerror(errno),
                          geteuid() ? ". Run this command as root" : "");
}

int recover_pod(const struct recover *x, const char *name, struct static_pod *ret, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char path[PATH_MAX];
        int r;

        if (!hidden_manifest_find(x->root, name, path))
                snprintf(path, sizeof path, KUBE_MANIFESTS_DIR "/%s.yaml", name);
        if ((r = recover_check_readable(x, path, e)) < 0)
                return r;
        if (!(text = recover_file(x, path)))
                return error_file(e, -ENOENT, path,
                                  "the manifest is missing. Run `triarch recover` to restore it");
        return static_pod_parse(text, strlen(text), path, ret, e);
}

int recover_config_edit(struct recover *x, int (*edit)(struct config *c, const void *userdata),
                        const void *userdata, struct error *e) {
        CLEANUP(secret_freep) char *old = NULL, *plain = NULL, *new = NULL;
        CLEANUP(config_freep) struct config *c = NULL; /* x->config has values that were looked up */
        char file[PATH_MAX], copy[PATH_MAX];
        size_t size;
        int r;

        if (root_path(file, x->root, TRIARCH_CONFIG_FILE) < 0 || root_path(copy, x->root, CONFIG_COPY) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_read_file(file, &old, &size, e)) < 0 ||
            (r = config_parse(old, size, file, NULL, &c, e)) < 0)
                return r;
        if (config_render(c, false, &plain, &size) < 0 || edit(c, userdata) < 0 ||
            edit(x->config, userdata) < 0 || config_render(c, false, &new, &size) < 0)
                return error_memory(e);
        if (strcmp(old, plain) != 0) { /* it has comments */
                if ((r = text_file_replace(copy, 0600, old, e)) < 0)
                        return r;
        }
        return text_file_replace(file, 0640, new, e);
}

/* ---- reading the machine's configuration ---- */

static bool has_address(const char *address) {
        CLEANUP(closep) int fd = -1;
        struct sockaddr_storage sa;
        struct vrrp_ip ip;

        if (vrrp_ip_parse(address, &ip) < 0)
                return false;
        fd = socket(ip.family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        return fd >= 0 && bind(fd, (struct sockaddr *)&sa, vrrp_ip_sockaddr(&ip, 0, 0, &sa)) == 0;
}

static bool has_name(const struct recover *x) {
        CLEANUP(secret_freep) char *flags = recover_file(x, PKI_KUBELET_HOME "/kubeadm-flags.env");
        char name[HOST_NAME_MAX + 1] = "";

        (void)gethostname(name, sizeof name - 1);
        return !strcasecmp(name, x->config->node_name) || (flags && strstr(flags, "--hostname-override"));
}

/* Checks that the snapshot suits a bare machine. Its certificates and manifests are valid for only one
 * node name and node IP. */
static int check_bare(const struct recover *x, const struct source *snapshot, struct error *e) {
        const struct snapshot_verdict *v = &snapshot->verdict;
        const struct config *c = x->config;

        if (strcmp(v->about.node, c->node_name) != 0)
                return error_file(e, -EINVAL, snapshot->name,
                                  "the snapshot was taken on %s, but this machine has lost its keys and "
                                  "needs its own. Use a snapshot taken on %s",
                                  v->about.node, c->node_name);
        if (!is_offline_root(x->root) && (!has_name(x) || !has_address(c->advertise_address)))
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "this machine is not a master. Run this command on a surviving master. If there is "
                        "none, give this machine the hostname and node IP of the snapshot's master: %s, %s",
                        c->node_name, c->advertise_address);
        return 0;
}

static int no_master(const struct recover *x, struct error *e) {
        if (x->source)
                return error_set(
                        e, EXIT_PREFLIGHT,
                        "%s does not contain the configuration and keys of a master, and this machine has "
                        "none. Run this command on a surviving master, or follow " RECOVER_BACKUP_STEPS,
                        x->from);
        return error_set(e, EXIT_PREFLIGHT,
                         "this machine lacks the configuration or keys of a master. Run this command on a "
                         "surviving master, or specify a snapshot with --from FILE");
}

static int resolve(const struct recover *x, struct error *e) {
        int r = is_offline_root(x->root) ? 0 : config_resolve(x->config, e);

        if (r < 0 && !root_has(x->root, TRIARCH_CONFIG_FILE))
                text_append(e->message, sizeof e->message,
                            ". This setting comes from the snapshot. Give this machine the interface name "
                            "and the "
                            "network of %s, or extract " SNAPSHOT_FILES TRIARCH_CONFIG_FILE
                            " from the snapshot to " TRIARCH_CONFIG_FILE " and edit it",
                            x->config->node_name);
        return r;
}

static int read_config(struct recover *x, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char ca[PATH_MAX];
        int r = recover_check_readable(x, TRIARCH_CONFIG_FILE, e);

        if (r < 0)
                return r;
        config_free(TAKE_PTR(x->config));
        x->bare = (root_has(x->root, RECOVER_BARE) && !x->was_set_up) ||
                  !root_has(x->root, TRIARCH_CONFIG_FILE);
        if (!(text = recover_file(x, TRIARCH_CONFIG_FILE)))
                return no_master(x, e);
        if ((r = config_parse(text, strlen(text), TRIARCH_CONFIG_FILE, NULL, &x->config, e)) < 0)
                return r;
        if (!x->config->cluster || !x->config->advertise_address)
                return error_set(e, EXIT_PREFLIGHT,
                                 "this machine runs only the agent. Run this command on a master");
        if (x->config->etcd_external.endpoints.n)
                return error_set(e, EXIT_PREFLIGHT,
                                 "the cluster's data is in an external etcd, not on the masters. Restore "
                                 "that etcd with its own tools");
        snprintf(ca, sizeof ca, "%s/ca.crt", x->config->cert_dir);
        if ((r = recover_check_readable(x, ca, e)) < 0)
                return r;
        x->bare |= !x->restores_files && !root_has_below(x->root, x->config->cert_dir, "ca.crt");
        /* A resumed run has already restored the files, and needs no snapshot. */
        if (x->bare && !*x->journal.next && !(x->restores_files && root_has(x->root, TRIARCH_CONFIG_FILE))) {
                const struct source *snapshot = x->donor ?: x->source;

                if (!snapshot || snapshot->kind != SOURCE_SNAPSHOT)
                        return no_master(x, e);
                if ((r = check_bare(x, snapshot, e)) < 0)
                        return r;
        }
        return resolve(x, e);
}

int recover_client(const struct recover *x, const struct config *c, struct etcd_files *ret_files,
                   struct etcd_client *ret, struct error *e) {
        return etcd_own_client(c, x->root, ETCD_TIMEOUT_MS, ret_files, ret, e);
}

/* Reads etcd's settings from its manifest, which includes patches and manual changes. */
static int read_etcd(struct recover *x, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const char *name, *url;
        int r;

        if ((r = recover_pod(x, "etcd", &pod, e)) < 0)
                return r;
        if ((r = data_dir_of_pod(x->root, &pod, x->data_dir, x->wal_dir, e)) < 0)
                return r;
        name = static_pod_flag(&pod, "name");
        url = static_pod_flag(&pod, "initial-advertise-peer-urls");
        if (!name || !url)
                return error_file(
                        e, -EINVAL, KUBE_ETCD_MANIFEST,
                        "the etcd command must have --name=NAME and --initial-advertise-peer-urls=URL");
        snprintf(x->self.name, sizeof x->self.name, "%s", name);
        snprintf(x->self.peer_url, sizeof x->self.peer_url, "%.*s", (int)strcspn(url, ","), url);
        return recover_client(x, x->config, &x->files, &x->client, e);
}

int recover_machine_read(struct recover *x, struct error *e) {
        int r = read_config(x, e);

        return r < 0 ? r : read_etcd(x, e);
}

/* ---- completing a bare machine ---- */

/* Sets `upgraded` so that the phases keep the files that were restored from the snapshot. */
int recover_machine_set_up(struct recover *x, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = x->root, .upgraded = true };
        int r;

        if (!x->bare)
                return 0;
        if ((r = recover_forget_lost_bundle(x, e)) < 0)
                return r;
        if ((r = phase_run(&ctx, "host", e)) < 0)
                return r;
        if ((r = phase_run(&ctx, "runtime", e)) < 0)
                return r;
        if (bundle_install_images(&ctx, e) < 0) /* the kubelet may still be able to pull them */
                recover_log("warning: failed to load the bundle's images: %s", e->message);
        if ((r = phase_kubeconfig(&ctx, "kubelet", e)) < 0)
                return r;
        if ((r = phase_kubelet_start(&ctx, NULL, e)) < 0)
                return r;
        return phase_agent(&ctx, NULL, e);
}
