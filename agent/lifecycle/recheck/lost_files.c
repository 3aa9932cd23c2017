/* The check for the files that a master needs and lacks (missing_files.h), with the remedy for each. */
#include "agent/base/common/paths.h"
#include "agent/base/common/root_file.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/recheck/deleted.h"
#include "agent/lifecycle/recheck/missing_files.h"
#include "pki/kubelet.h"
#include "pki/table.h"

#define PHASE          "triarch init phase "
#define KUBELET_REMEDY PHASE "kubeconfig kubelet && " PHASE "kubelet-finalize all"

struct search {
        const struct phase_ctx *ctx;
        struct pki_params pki;
        struct node_findings *out;
};

/* `triarch recover` restores only files while etcd's data is here. Without it, `status` has other advice. */
static bool can_recover(const struct phase_ctx *ctx) {
        const struct config *c = ctx->config;

        return !c->etcd_external.endpoints.n && root_has_below(ctx->root, c->etcd_data_dir, "member/snap/db");
}

/* A master that has just joined has none. */
static bool has_snapshot(const char *root) {
        CLEANUP(globfree) glob_t g = {};

        root_glob(root, TRIARCH_SNAPSHOT_DIR "/*.tar*", &g);
        return g.gl_pathc > 0;
}

/* Finds the row of a leaf that this master can issue again. */
static const struct pki_row *find_issuable(const struct search *s, const char *file) {
        char crt[PATH_MAX], key[PATH_MAX];

        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                if (!row->signer || pki_row_path(row, &s->pki, pki_row_crt(row), crt) < 0 ||
                    pki_row_path(row, &s->pki, pki_row_key(row), key) < 0)
                        continue;
                if (!strcmp(file, crt) || !strcmp(file, key))
                        return missing_can_issue(s->ctx->root, &s->pki, row) ? row : NULL;
        }
        return NULL;
}

static void advise_issuing(const struct pki_row *row, struct node_findings *out) {
        if (row->form == PKI_KUBELET)
                node_findings_remedy(out, KUBELET_REMEDY);
        else if (row->dir == PKI_KUBE_DIR) /* the kubelet creates an empty file for a pod that mounts it */
                node_findings_remedy(out,
                                     "find " KUBE_DIR "/ -maxdepth 1 -name %s.conf -empty -delete && " PHASE
                                     "kubeconfig %s",
                                     row->file, row->name);
        else
                node_findings_remedy(out, PHASE "certs %s", row->dir == PKI_CERT_DIR ? row->name : "triarch");
}

/* Not the phase etcd: its manifest would let a member without data create a new cluster. */
static void report_manifest(const struct search *s, const char *file) {
        char component[64];

        s->out->check = CHECK_STATIC_POD;
        node_findings_add(s->out, "%s is missing, so the kubelet does not run that pod", file);
        if (can_recover(s->ctx))
                node_findings_remedy(s->out, "triarch recover");
        else if (s->ctx->config->etcd_external.endpoints.n &&
                 sscanf(file, KUBE_MANIFESTS_DIR "/kube-%63[^.]", component) == 1)
                node_findings_remedy(s->out, PHASE "control-plane %s", component);
}

/* Finds the outermost directory of a file that is missing too, or else the file. */
static void find_outermost(const char *root, const char *file, char out[PATH_MAX]) {
        for (const char *slash = file; (slash = strchr(slash + 1, '/'));) {
                snprintf(out, PATH_MAX, "%.*s", (int)(slash - file), file);
                if (!root_has(root, out))
                        return;
        }
        snprintf(out, PATH_MAX, "%s", file);
}

static void report_file(const struct search *s, enum missing_kind kind, const char *file) {
        const struct pki_row *row = find_issuable(s, file);
        const bool restorable = can_recover(s->ctx) && has_snapshot(s->ctx->root);
        char name[PATH_MAX];

        find_outermost(s->ctx->root, file, name);
        const bool alone = !strcmp(name, file);
        const bool issuable = row && (alone || row->dir == PKI_TRIARCH_DIR);

        s->out->check = "FileRequired";
        node_findings_add(s->out, "%s is missing, so a part of this master fails at its next start%s", name,
                          issuable || restorable ? "" : ". Restore it, or replace this master");
        if (issuable)
                advise_issuing(row, s->out);
        else if (restorable)
                node_findings_remedy(s->out, "triarch recover");
        else if (kind == MISSING_SHARED && alone)
                deleted_advise_copy(s->ctx->config, s->ctx->root, file, s->out);
}

static int on_missing(void *userdata, enum missing_kind kind, const char *file) {
        const struct search *s = userdata;

        if (kind == MISSING_MANIFEST &&
            (strcmp(file, KUBE_ETCD_MANIFEST) != 0 || !s->ctx->config->etcd_external.endpoints.n))
                report_manifest(s, file);
        /* recheck_master_files() reports the named files. A link's target may only be unmounted. */
        else if ((kind == MISSING_LEAF || kind == MISSING_SHARED) && !root_has_entry(s->ctx->root, file))
                report_file(s, kind, file);
        return 0;
}

/* The kubelet keeps its certificate in memory, and no snapshot has it. */
static void check_kubelet_client(const struct search *s) {
        const char *root = s->ctx->root;
        char path[PATH_MAX];

        if (root_resolve(root, PKI_KUBELET_CURRENT, path) < 0 || root_has(root, path) || errno != ENOENT ||
            !root_grep(root, KUBE_KUBELET_CONF, PKI_KUBELET_CURRENT))
                return;
        const bool issuable = !s->ctx->worker && find_issuable(s, KUBE_KUBELET_CONF);

        s->out->check = "KubeletFiles";
        node_findings_add(s->out, PKI_KUBELET_CURRENT " is missing, so the kubelet fails at its next start%s",
                          issuable ? "" : ". Restore it, or replace this node");
        if (issuable)
                node_findings_remedy(s->out, KUBELET_REMEDY);
}

void recheck_lost_files(const struct phase_ctx *ctx, struct node_findings *out) {
        struct search s = { .ctx = ctx, .out = out };

        if (!ctx->worker) {
                s.pki = leaves_params("", ctx->config);
                (void)missing_each(ctx->root, ctx->config, on_missing, &s);
        }
        check_kubelet_client(&s);
}

static int is_same_file(void *userdata, enum missing_kind kind, const char *file) {
        return kind != MISSING_NAMED && !strcmp(userdata, file);
}

bool recheck_reports_as_lost(const struct phase_ctx *ctx, const char *file) {
        return !root_has_entry(ctx->root, file) &&
               missing_each(ctx->root, ctx->config, is_same_file, (void *)file) > 0;
}
