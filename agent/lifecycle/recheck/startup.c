/* The checks of what is read only at a start: units, the host name, and the files of running programs. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/machine/host/conf_files.h"
#include "agent/machine/host/kubelet_file.h"
#include "agent/machine/host/software.h"
#include "agent/machine/host/verify.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/host_name.h"
#include "agent/state/render/named_files.h"
#include "pki/table.h"
#include <sys/stat.h>

/* ---- units ---- */

static void check_unit(const char *root, const char *unit, bool needs_enabling, const char *effect,
                       struct node_findings *out) {
        struct software_service s;
        char name[64], command[256] = "";

        software_service_load(root, unit, &s);
        const bool masked_until_boot = s.masked && !strncmp(s.unit_file, "/run/", 5);

        if (!s.masked && (!*s.unit_file || !needs_enabling || software_service_enabled(root, unit)))
                return;
        snprintf(name, sizeof name, "Service-%.*s", (int)strcspn(unit, "."), unit);
        out->check = name;
        node_findings_add(out, "%s is %s, so %s after %s", unit, s.masked ? "masked" : "disabled", effect,
                          masked_until_boot ? "it has stopped" : "the next boot");
        out->check = NULL;
        if (s.masked)
                text_append(command, sizeof command, "systemctl unmask %s%s",
                            masked_until_boot ? "--runtime " : "", unit);
        if (needs_enabling)
                text_append(command, sizeof command, "%ssystemctl enable --now %s", *command ? " && " : "",
                            unit);
        node_findings_remedy(out, "%s", command);
}

/* Docker's unit and some kubelet units start containerd themselves. */
static bool containerd_is_pulled_in(const char *root) {
        return software_service_enabled(root, "docker.service") ||
               conf_files_grep(root, CONF_DIRS "systemd/system/kubelet.service{,.d/*.conf}",
                               "^(Wants|Requires|BindsTo) *=.*containerd", NULL);
}

/* A mask is the documented way to turn off triarch's other units. */
void recheck_units(const struct phase_ctx *ctx, struct node_findings *out) {
        const char *root = ctx->root;

        check_unit(root, UNIT_KUBELET, true, "no pod starts", out);
        if (runtime_is_containerd(ctx->config))
                check_unit(root, RUNTIME_UNIT, !containerd_is_pulled_in(root), "no pod starts", out);
        if (ctx->worker) {
                check_unit(root, UNIT_NODE_SYNC_TIMER, true, "rollouts wait for this worker", out);
                return;
        }
        check_unit(root, UNIT_AGENT, true, "this master takes no part in a failover", out);
        check_unit(root, UNIT_WATCH, false, "rollouts wait for this master", out);
        check_unit(root, UNIT_UPKEEP, false, "rollouts wait for this master", out);
        check_unit(root, UNIT_CERTS, false, "no certificate is renewed", out);
        if (config_by_majority(ctx->config))
                check_unit(root, UNIT_RECONCILE, true, "the VIP's members and keys are not updated", out);
}

/* ---- the kubelet ---- */

void recheck_host_name(const struct phase_ctx *ctx, struct node_findings *out) {
        const char *node = ctx->config->node_name;
        char name[HOST_NAME_SIZE], pinned[PATH_MAX];

        if (!root_has(ctx->root, KUBELET_FLAGS_FILE) || !host_name_differs(ctx->root, node, name) ||
            host_kubelet_setting(ctx->root, "hostname-override", NULL, pinned))
                return;
        node_findings_add(out,
                          "the host name has changed to %s, so the kubelet loses its Node at its next start",
                          name);
        if (root_grep(ctx->root, KUBELET_FLAGS_FILE,
                      "^KUBELET_KUBEADM_ARGS=(\"[^\"]|-)")) /* the forms that sed keeps valid */
                node_findings_remedy(
                        out,
                        "sed -i 's/^KUBELET_KUBEADM_ARGS=\"*/&--hostname-override=%s /' " KUBELET_FLAGS_FILE
                        " && systemctl restart kubelet",
                        node);
}

/* A file that this process may not see is not missing. */
static bool is_lost(const char *root, const char *file) {
        char path[PATH_MAX];
        struct stat st;

        if (root_path(path, root, file) < 0)
                return false;
        return stat(path, &st) < 0 ? errno == ENOENT : S_ISREG(st.st_mode) && st.st_size == 0;
}

/* The phases create only what is missing. A file that has content when the command runs is kept. */
static void advise_creating(const char *root, const char *file, const char *phase, const char *sub,
                            struct node_findings *out) {
        char clear[2 * NODE_FINDING_TEXT] = "";

        if (root_has(root, file))
                text_append(clear, sizeof clear, "find %s -empty -delete && ", shell_word(file).v);
        else if (root_has_entry(root, file)) /* the link's target may only be unmounted */
                return;
        node_findings_remedy(out, "%striarch init phase %s%s%s", clear, phase, *sub ? " " : "", sub);
}

/* `own`: the phase kubelet-start creates that file. */
static void check_kubelet_file(const struct phase_ctx *ctx, const char *file, bool own,
                               struct node_findings *out) {
        const bool creatable = own && !ctx->worker;

        if (!is_lost(ctx->root, file))
                return;
        node_findings_add(out, "%s is missing or empty, so the kubelet may fail at its next start%s", file,
                          creatable ? "" : ". Restore the file, or replace this node");
        if (creatable)
                advise_creating(ctx->root, file, "kubelet-start", "", out);
}

/* No command, because a new file would lack the node's own settings. */
static void check_kubelet_config(const struct phase_ctx *ctx, const char *file, struct node_findings *out) {
        CLEANUP(kubelet_file_done) struct kubelet_file f = { 0 };
        const char *ca;

        kubelet_file_load(ctx->root, file, KUBELET_KIND_CONFIG, &f);
        if (is_lost(ctx->root, file))
                check_kubelet_file(ctx, file, !strcmp(file, KUBELET_CONFIG_FILE), out);
        else if (f.state == KUBELET_FILE_INVALID)
                node_findings_add(
                        out,
                        "%s is not valid (%s), so the kubelet may fail at its next start. Correct the file",
                        file, f.problem);
        ca = ynode_text(ynode_get(ynode_get(f.document, "authentication"), "x509"), "clientCAFile");
        if (ctx->worker && *ca == '/') /* recheck_master_files() covers the masters */
                check_kubelet_file(ctx, ca, false, out);
}

void recheck_kubelet_files(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(globfree) glob_t drop_ins = { 0 };
        struct software_service s;
        char path[PATH_MAX];

        if (host_kubelet_setting(ctx->root, "config", NULL, path) && *path == '/')
                check_kubelet_config(ctx, path, out);
        if (host_kubelet_setting(ctx->root, "config-dir", NULL, path) && *path == '/')
                check_kubelet_file(ctx, path, false, out);
        host_kubelet_drop_ins(ctx->root, &drop_ins);
        for (size_t i = 0; i < drop_ins.gl_pathc; i++)
                check_kubelet_config(ctx, drop_ins.gl_pathv[i], out);
        check_kubelet_file(ctx, KUBELET_FLAGS_FILE, true, out);
        software_service_load(ctx->root, UNIT_KUBELET, &s);
        /* Without a drop-in, the package's unit starts the kubelet without arguments. */
        if (*s.program_file && root_grep(ctx->root, s.program_file, "^ExecStart=[^ ]+/kubelet$"))
                check_kubelet_file(ctx, tmpl_path("kubelet-dropin", NULL), true, out);
}

/* ---- the control plane ---- */

/* Finds the sub-phase that creates a certificate or key again. A new CA or service account key would not be
 * the cluster's. */
static bool find_leaf(const struct config *c, const char *file, char out[64]) {
        const size_t n = strlen(c->cert_dir);
        const char *name;

        if (strncmp(file, c->cert_dir, n) != 0 || sscanf(file + n, "/%63[^.]", out) != 1)
                return false;
        for (char *s = out; (s = strchr(s, '/'));)
                *s = '-';
        for (size_t i = 0; (name = pki_certs_name(i)); i++)
                if (!strcmp(name, out))
                        return !text_has_suffix(name, "ca") && strcmp(name, "sa") != 0;
        return false;
}

/* Does the same for the kubeconfig of a static pod. */
static bool find_kubeconfig(const struct phase_ctx *ctx, const char *file, char out[64]) {
        const struct pki_row *row;

        if (sscanf(file, KUBE_DIR "/%63[^./].conf", out) != 1 || !text_has_suffix(file, ".conf"))
                return false;
        row = pki_row_find(out);
        return row && row->form == PKI_CONF && root_has_below(ctx->root, ctx->config->cert_dir, "ca.key");
}

static void check_credential(const struct phase_ctx *ctx, const char *program, const char *file,
                             struct node_findings *out) {
        char leaf[64];
        const bool is_kubeconfig = find_kubeconfig(ctx, file, leaf);
        const bool renewable = is_kubeconfig || find_leaf(ctx->config, file, leaf);

        if (!is_lost(ctx->root, file) || recheck_reports_as_lost(ctx, file))
                return;
        node_findings_add(out, "%s is missing or empty, so %s fails at its next start%s", file, program,
                          renewable ? "" : ". Restore the file, or replace this master");
        if (renewable)
                advise_creating(ctx->root, file, is_kubeconfig ? "kubeconfig" : "certs", leaf, out);
}

/* triarch-reconcile.service restores the cluster's key from etcd within a minute. */
static void check_vip_key(const struct phase_ctx *ctx, const char *file, struct node_findings *out) {
        if (!config_by_majority(ctx->config) || strcmp(file, TRIARCH_VIP_KEY) != 0 ||
            root_has_entry(ctx->root, file)) {
                check_credential(ctx, "the agent", file, out);
                return;
        }
        if (!is_lost(ctx->root, file))
                return;
        node_findings_add(out, "%s is missing, so the agent fails at its next start", file);
        node_findings_remedy(out, "triarch reconcile");
}

/* named_files.h leaves out the files that triarch creates. */
static void check_credentials(const struct phase_ctx *ctx, const char *name, struct node_findings *out) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        const char *value, *dir = ctx->config->cert_dir;
        char flag[64], host[PATH_MAX];

        if (static_pod_load(ctx->root, name, &pod, NULL) < 0)
                return;
        for (size_t i = 0; (value = static_pod_nth(&pod, i, flag)); i++)
                if ((!strncmp(value, dir, strlen(dir)) || !strcmp(flag, "kubeconfig")) &&
                    !strpbrk(value, ",:") && static_pod_host_path(&pod, value, host) >= POD_MOUNT_FILE)
                        check_credential(ctx, name, host, out);
}

void recheck_master_files(const struct phase_ctx *ctx, struct node_findings *out) {
        CLEANUP(named_files_done) struct named_files files = { .root = ctx->root, .config = ctx->config };
        const struct vip_config *vip = config_vip(ctx->config);
        char text[NAMED_TEXT_SIZE], name[96];

        for (size_t i = 0; tmpl_pod(i); i++)
                check_credentials(ctx, tmpl_pod(i), out);
        check_credential(ctx, "the kubelet", KUBE_KUBELET_CONF, out);
        if (vip && vip->transport == VIP_TRANSPORT_SEALED && vip->key_file)
                check_vip_key(ctx, vip->key_file, out);
        named_files_add_running(&files);
        out->check = name;
        for (size_t i = 0; i < files.n; i++) {
                preflight_path_name(name, PREFLIGHT_FILE_CHECK, files.v[i].path);
                if (!files.v[i].optional && named_file_problem(&files.v[i], text))
                        node_findings_add(out, "the next start fails for %s", text);
        }
        out->check = NULL;
}
