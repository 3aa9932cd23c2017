/* The files that a recovery puts on this machine. No existing file is replaced. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/ports.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/setup/init/phase.h"
#include "agent/state/members/minority.h"
#include "agent/state/render/profile.h"
#include <libgen.h>

enum { KUBELET_S = 120, GRACE_S = 10 };

/* ---- the list ---- */

int recover_files_add(struct recover *x, const char *path, unsigned mode, const char *text, size_t size) {
        struct source_file *f = malloc(sizeof *f + strlen(path) + 1);
        char *copy = calloc(1, size + 1);

        if (!f || !copy) {
                free(f);
                free(copy);
                return -ENOMEM;
        }
        *f = (struct source_file){
                .next = x->missing, .text = memcpy(copy, text, size), .size = size, .mode = mode
        };
        memcpy(f->path, path, strlen(path) + 1);
        x->missing = f;
        return 0;
}

void recover_files_forget(struct recover *x) {
        for (struct source_file *f; (f = x->missing); free(f)) {
                x->missing = f->next;
                secret_free_bytes(f->text, f->size);
        }
}

static enum control_pod pod_of(const char *path) {
        enum control_pod p = 0;

        if (!span_begins(span_of(path), KUBE_MANIFESTS_DIR "/"))
                return CONTROL_PODS;
        while (p < CONTROL_PODS && strcmp(path + strlen(KUBE_MANIFESTS_DIR "/"), control_pod_file(p)) != 0)
                p++;
        return p;
}

bool recover_is_control_plane_manifest(const char *path) {
        return pod_of(path) != CONTROL_PODS;
}

/* ---- rendering ---- */

/* etcd ignores this list while it has data. Without data, the list keeps it from forming a new cluster. */
static void list_members(const char *root, const struct config *c, char *out, size_t size) {
        char url[CONFIG_HOST_PORT_SIZE + 8];
        struct vrrp_list list;

        config_url(c->advertise_address, PORT_ETCD_MEMBERS, url);
        snprintf(out, size, "%s=%s", c->node_name, url);
        minority_load_list(root, &list);
        for (const struct vrrp_list_member *m = list.v; m < list.v + list.n; m++) {
                if (members_is(m, c->advertise_address) || members_is(m, c->node_name))
                        continue;
                config_url(vrrp_ip_text(&m->address).v, PORT_ETCD_MEMBERS, url);
                text_append(out, size, ",%s=%s", m->name, url);
        }
}

static int render(const struct recover *x, const struct config *own, const char *path, char **ret,
                  struct error *e) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        struct config c = *own; /* a shallow copy */
        char members[4096], version[sizeof x->render_version];
        const struct phase_ctx ctx = { .config = &c, .root = x->root, .initial_cluster = members };
        size_t size;
        int r;

        list_members(x->root, own, members, sizeof members);
        if (*x->render_version)
                c.kubernetes_version = memcpy(version, x->render_version, sizeof version);
        /* The plan may lack patches that are restored first. The manifest is rendered again with them. */
        if (c.patches_dir && x->donor_has_patches && !root_has(x->root, c.patches_dir))
                c.patches_dir = NULL;
        if ((r = render_values_new(&ctx, &v, e)) < 0)
                return r;
        return render_template(v, control_pod_name(pod_of(path)), ret, &size, e);
}

int recover_files_render(struct recover *x, const struct config *c, const char *path, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        int r;

        for (const struct source_file *f = x->missing; f && c->patches_dir; f = f->next)
                x->donor_has_patches |= span_begins(span_of(f->path), c->patches_dir);
        if ((r = render(x, c, path, &text, e)) < 0)
                return r;
        return recover_files_add(x, path, 0600, text, strlen(text)) < 0 ? error_memory(e) : 0;
}

/* ---- writing ---- */

/* Before a recovery of the data, control plane manifests go to the directory of the stopped pods, because
 * etcd must not start before its data is in place. */
static int put(const struct recover *x, const struct source_file *f, const char *text, size_t size,
               struct error *e) {
        const bool waits = !x->files_only && recover_is_control_plane_manifest(f->path);
        const bool agents = span_begins(span_of(f->path), TRIARCH_CONFIG_DIR "/") && (f->mode & 044) == 040;
        const mode_t dir_mode = strstr(f->path, "/" KEY_RING_DIR "/") ? 0700 : 0755;
        char path[PATH_MAX], dir[PATH_MAX];
        gid_t group = (gid_t)-1;
        int r;

        if (agents &&
            (r = phase_agent_gid(&(struct phase_ctx){ .config = x->config, .root = x->root }, &group, e)) < 0)
                return r;
        r = root_path_below(path, x->root, waits ? RECOVER_DIR : "", f->path + 1);
        if (r == 0)
                r = file_mkdir_p(dirname(memcpy(dir, path, sizeof dir)), dir_mode);
        if (r == 0)
                r = file_write(path, f->mode, group, text, size, FILE_EXCL);
        return r < 0 && r != -EEXIST ? error_errno(e, r, path, "failed to write") : 0;
}

static int mark_bare(const struct recover *x, struct error *e) {
        int r = root_mkdir(x->root, RECOVER_DIR, 0700);

        if (r == 0)
                r = root_store(x->root, RECOVER_BARE, 0600, "");
        return r < 0 ? error_errno(e, r, RECOVER_BARE, "failed to write") : 0;
}

/* Skips kubelet.conf, which refers to a certificate that no snapshot contains. Both are created again. */
static int put_whole_snapshot(const struct recover *x, struct error *e) {
        int r = 0;

        recover_log("restoring the keys and configuration of %s from the snapshot", x->config->node_name);
        for (const struct source_file *f = x->source->files; f && r >= 0; f = f->next)
                if (strcmp(f->path, KUBE_KUBELET_CONF) != 0 && !root_has(x->root, f->path))
                        r = put(x, f, f->text, f->size, e);
        return r;
}

static int put_manifest(const struct recover *x, const struct source_file *f, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        int r;

        if (!x->render)
                return put(x, f, f->text, f->size, e);
        /* Again, because the result depends on files that were missing during the plan. */
        if ((r = profile_files_prepare(x->root, x->config, e)) < 0 ||
            (r = render(x, x->config, f->path, &text, e)) < 0)
                return r;
        recover_log("rendered %s from the current configuration", f->path);
        return put(x, f, text, strlen(text), e);
}

/* The manifests come last, because the kubelet starts a pod as soon as its manifest appears. */
static int put_missing(const struct recover *x, struct error *e) {
        int r = 0;

        recover_log("restoring the missing files%s%s", x->donor ? " from " : "",
                    x->donor ? x->donor->name : "");
        for (const struct source_file *f = x->missing; f && r >= 0; f = f->next)
                if (!recover_is_control_plane_manifest(f->path))
                        r = put(x, f, f->text, f->size, e);
        if (r < 0 || (r = recover_certs_renew(x, e)) < 0 || (r = recover_certs_issue(x, e)) < 0)
                return r;
        for (const struct source_file *f = x->missing; f && r >= 0; f = f->next)
                if (recover_is_control_plane_manifest(f->path))
                        r = put_manifest(x, f, e);
        return r;
}

int recover_files_put(const struct recover *x, struct error *e) {
        int r;

        if (x->bare && (r = mark_bare(x, e)) < 0)
                return r;
        if (x->restores_files)
                return put_missing(x, e);
        return x->bare ? put_whole_snapshot(x, e) : 0;
}

/* ---- a recovery of files alone ---- */

/* A running container still sees the deleted certificates directory, so the kubelet must start a new one. An
 * etcd that responds keeps running, because the quorum may depend on it. */
static void restart_blind_pods(const struct recover *x) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct etcd_store unused_store;
        struct error unused;

        if (cri_new(x->config->cri_socket, &cri, &unused) < 0)
                return;
        for (enum control_pod p = 0; p < CONTROL_PODS; p++)
                if (p != POD_ETCD || etcd_store_now(&x->client, &unused_store, &unused) < 0)
                        (void)control_pod_stop(cri, x->config->node_name, p, p == POD_ETCD ? GRACE_S : 0);
}

/* The kubelet may have exited without its files, and it no longer watches a directory that was deleted. */
static int restart_kubelet(struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r = unit_bus_open(&b, e);

        return r < 0 ? r : unit_restart(b, UNIT_KUBELET, KUBELET_S, e);
}

static int unmark_bare(const struct recover *x, struct error *e) {
        char path[PATH_MAX];
        int r;

        if ((r = root_path(path, x->root, RECOVER_BARE)) < 0 || (r = file_remove(path)) < 0)
                return error_errno(e, r, RECOVER_BARE, "failed to remove");
        return 0;
}

int recover_files_run(struct recover *x, struct error *e) {
        const bool lost_directory = !root_has_below(x->root, x->config->cert_dir, "etcd");
        /* An API server without etcd delays the kubelet's start of etcd by minutes (control.h, 3). */
        const bool lost_etcd = !root_has(x->root, KUBE_ETCD_MANIFEST);
        int r;

        if ((r = keyring_store(x->root, x->config->cert_dir, &x->ring, e)) < 0)
                return r;
        if ((r = recover_files_put(x, e)) < 0 || (r = recover_machine_set_up(x, e)) < 0)
                return r;
        if (x->bare && (r = unmark_bare(x, e)) < 0)
                return r;
        if (is_offline_root(x->root))
                return 0;
        if (lost_directory || lost_etcd)
                restart_blind_pods(x);
        if ((r = restart_kubelet(e)) < 0)
                return r;
        if ((r = recover_expect_quorum(x, e)) < 0 || x->awaits_others)
                return r;
        recover_log("waiting for the control plane");
        return phase_wait(&(struct phase_ctx){ .config = x->config, .root = x->root }, NULL, e);
}
