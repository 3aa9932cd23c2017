/* A worker's part in a rotation of the cluster CA (agent/state/keys/rotation_rules.h). The files decide what
 * is to do, because the kubelet renews its certificates by itself, and a worker may join during a rotation.
 *
 * The change is never rolled back. The masters have the state already, and accept the worker's files before
 * and after each write. */
#include "agent/base/common/progress.h"
#include "agent/base/common/text_file.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "pki/base64.h"
#include "pki/kubelet.h"
#include "pki/probe.h"
#include "pki/worker.h"
#include <errno.h>

#define CSR_API  "certificates.k8s.io/v1"
#define CSR_KIND "CertificateSigningRequest"

enum { SIGNING_S = 90, PAUSE_MS = 250 };

static const struct {
        const char *word, *signer, *usage;
} leaves[PKI_WORKER_LEAVES] = {
        [PKI_WORKER_CLIENT] = { "client", "kubernetes.io/kube-apiserver-client-kubelet", "client auth" },
        [PKI_WORKER_SERVING] = { "serving", "kubernetes.io/kubelet-serving", "server auth" },
};

/* Where the kubelet has its files. Do not copy it, because `p` points into it. */
struct files {
        struct pki_params p;
        struct kubelet_tls tls;
        char cert_dir[PATH_MAX]; /* "": the kubelet's CA file has another name than ca.crt */
};

static void find_files(const struct sync *s, struct files *f) {
        CLEANUP(freep) char *config = NULL, *flags = NULL;
        char path[PATH_MAX];
        const char *name;

        (void)text_file_read(sync_path(s, KUBELET_CONFIG_FILE, path), &config, NULL);
        (void)text_file_read(sync_path(s, KUBELET_FLAGS_FILE, path), &flags, NULL);
        kubelet_tls_of(config, flags, &f->tls);
        *f->cert_dir = '\0';
        name = strrchr(f->tls.client_ca, '/');
        if (!*f->tls.client_ca)
                snprintf(f->cert_dir, PATH_MAX, "%s", s->joined ? s->joined->cert_dir : KUBE_PKI_DIR);
        else if (name && !strcmp(name, "/ca.crt"))
                snprintf(f->cert_dir, PATH_MAX, "%.*s", (int)(name - f->tls.client_ca), f->tls.client_ca);
        f->p = (struct pki_params){ .root = s->root,
                                    .cert_dir = f->cert_dir,
                                    .kube_dir = KUBE_DIR,
                                    .now = time(NULL),
                                    .in_use = true };
}

static bool needs_request(const struct files *f, enum pki_worker_leaf leaf, const struct node_ca *ca) {
        return ca->signs && (leaf == PKI_WORKER_CLIENT || f->tls.requests) &&
               pki_worker_is_stale(&f->p, leaf, ca->accepted);
}

bool sync_ca_is_due(const struct sync *s) {
        const struct node_ca *ca = &s->desired.ca;
        struct files f;

        if (!ca->accepted)
                return false;
        find_files(s, &f);
        return !pki_worker_trusts(&f.p, ca->accepted) || needs_request(&f, PKI_WORKER_CLIENT, ca) ||
               needs_request(&f, PKI_WORKER_SERVING, ca);
}

bool sync_ca_is_current(const struct sync *s, char why[NODE_WHY]) {
        const char *accepted = s->desired.ca.accepted, *stale;
        struct files f;

        if (!accepted)
                return false;
        find_files(s, &f);
        if (!pki_worker_trusts(&f.p, accepted))
                return false;
        stale = f.tls.requests ? PKI_KUBELET_SERVER : f.tls.crt;
        if (pki_worker_is_stale(&f.p, PKI_WORKER_CLIENT, accepted))
                stale = "the kubelet's client certificate";
        else if (!pki_worker_file_is_stale(&f.p, stale, accepted))
                return true;
        if (!*why)
                snprintf(why, NODE_WHY,
                         "keeps %.120s, which the other CA has signed. Replace it, and restart the kubelet",
                         stale);
        return false;
}

/* A restored snapshot brings back the ConfigMap of an earlier stage, until a master writes it again. */
int sync_ca_check(const struct sync *s, struct error *e) {
        struct files f;

        if (!s->desired.ca.accepted)
                return 0;
        find_files(s, &f);
        if (!*f.cert_dir)
                return error_set(
                        e, EXIT_FAILED,
                        "the kubelet's clientCAFile is %.300s, but a rotation replaces only a file named "
                        "ca.crt. Change that setting",
                        f.tls.client_ca);
        if (pki_probe_end(s->desired.ca.accepted) < time(NULL)) /* ca.crt was extended manually */
                return error_set(e, EXIT_FAILED,
                                 "the cluster publishes a CA that has expired. Run `triarch certs rotate-ca "
                                 "--same-key` on a master");
        if (s->desired.spec.ca.epoch >= s->journal.applied.ca.epoch)
                return 0;
        return error_set(e, EXIT_FAILED,
                         "the cluster publishes a CA that this worker has already dropped. If the masters "
                         "were restored with their old keys, run `triarch reset` here and join again");
}

/* ---- new certificates ---- */

static int submit(struct sync *s, enum pki_worker_leaf leaf, const struct pki_worker_request *q, json_t **ret,
                  struct error *e) {
        CLEANUP(freep) char *request = pki_base64_encode(q->csr);
        CLEANUP(jread_decref) json_t *o = NULL;

        /* The name follows from the key, so a repeated request finds the CSR of the one before. */
        o = json_pack("{s:s, s:s, s:{s:o}, s:{s:s, s:s, s:[s, s]}}", "apiVersion", CSR_API, "kind", CSR_KIND,
                      "metadata", "name", json_sprintf("%.200s-%s-%s", s->name, leaves[leaf].word, q->id.v),
                      "spec", "request", request, "signerName", leaves[leaf].signer, "usages",
                      "digital signature", leaves[leaf].usage);
        if (!o)
                return error_memory(e);
        *ret = json_incref(o);
        return kube_create(s->kube, o, NULL, e);
}

static int check_refused(const char *name, const json_t *csr, struct error *e) {
        const json_t *c;
        size_t i;

        json_array_foreach(json_at(csr, "status", "conditions"), i, c) {
                if (!strcmp(json_text(c, "type"), "Denied") || !strcmp(json_text(c, "type"), "Failed"))
                        return error_file(e, -EKEYREJECTED, NULL, "the CSR %s was refused: %.200s", name,
                                          json_text(c, "message"));
        }
        return 0;
}

static int await_signature(struct sync *s, const json_t *submitted, char **ret, struct error *e) {
        const struct kube_ref ref = { CSR_API, CSR_KIND, NULL,
                                      kube_string(submitted, "metadata", "name", NULL) };
        const struct waiting w = wait_begin(SIGNING_S * UINT64_C(1000000), PAUSE_MS);

        do {
                CLEANUP(jread_decref) json_t *o = NULL;
                const char *crt = NULL;

                if (kube_get(s->kube, &ref, &o, e) == 0)
                        crt = kube_string(o, "status", "certificate", NULL);
                if (crt && pki_base64_decode(crt, ret) == 0)
                        return 0;
                if (check_refused(ref.name, o, e) < 0)
                        return -EKEYREJECTED;
        } while (wait_more(&w));
        return error_set(e, EXIT_FAILED,
                         "the CSR %s was not signed within %d s. Run `kubectl describe csr %s` to see why",
                         ref.name, SIGNING_S, ref.name);
}

static int request(struct sync *s, const struct files *f, enum pki_worker_leaf leaf,
                   struct pki_worker_request *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *submitted = NULL;
        struct pki_error why = { 0 };
        int r;

        if (!needs_request(f, leaf, &s->desired.ca))
                return 0;
        progress_print("[sync] requesting a %s certificate from the new CA", leaves[leaf].word);
        if (pki_worker_request(&f->p, leaf, ret, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        r = submit(s, leaf, ret, &submitted, e);
        if (r < 0 && r != -EEXIST) /* an earlier run may have submitted it */
                return r;
        r = await_signature(s, submitted, &ret->crt, e);
        if (r < 0 && r != -EKEYREJECTED)
                return r;
        if (r == 0 && pki_worker_check(ret, s->desired.ca.accepted, &why) < 0)
                r = error_from_pki(e, EXIT_FAILED, &why);
        if (r < 0) /* the next run needs a new CSR */
                pki_worker_forget(&f->p, leaf);
        return r;
}

/* The kubelet would serve it again if serverTLSBootstrap returned. */
static void drop_unused_pair(const struct sync *s, const struct files *f) {
        char path[PATH_MAX];

        if (!f->tls.requests && pki_worker_is_stale(&f->p, PKI_WORKER_SERVING, s->desired.ca.accepted))
                (void)file_remove(sync_path(s, PKI_KUBELET_SERVER, path));
}

/* The certificates are requested first, so that nothing changes unless the cluster signs with the CA that the
 * ConfigMap names. A pod with only the old CA needs the cross certificate to verify the kubelet. */
int sync_ca_put(struct sync *s, struct error *e) {
        CLEANUP(pki_worker_request_done) struct pki_worker_request client = { 0 }, serving = { 0 };
        const struct node_ca *ca = &s->desired.ca;
        struct pki_error why = { 0 };
        struct files f;
        int r;

        if (!ca->accepted)
                return 0;
        find_files(s, &f);
        if ((r = request(s, &f, PKI_WORKER_CLIENT, &client, e)) < 0 ||
            (r = request(s, &f, PKI_WORKER_SERVING, &serving, e)) < 0)
                return r;
        drop_unused_pair(s, &f);
        if ((client.crt && pki_worker_put(&f.p, PKI_WORKER_CLIENT, &client, NULL, &why) < 0) ||
            (serving.crt && pki_worker_put(&f.p, PKI_WORKER_SERVING, &serving, ca->cross, &why) < 0) ||
            pki_worker_put_trust(&f.p, ca->accepted, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        return 0;
}
