/* A worker's part in a rotation of the cluster CA (agent/keys/rotation.h). The files decide what is to do,
 * because the kubelet renews its certificates by itself, and a worker may join during a rotation.
 *
 * The change is never rolled back. The masters have the state already, and accept the worker's files before
 * and after each write. */
#include "agent/base/progress.h"
#include "agent/base/wait.h"
#include "agent/node/sync_priv.h"
#include "agent/util/file.h"
#include "pki/base64.h"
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

static struct pki_params params_of(const struct sync *s) {
        return (struct pki_params){ .root = s->root,
                                    .cert_dir = s->joined ? s->joined->cert_dir : KUBE_DIR "/pki",
                                    .kube_dir = KUBE_DIR,
                                    .now = time(NULL),
                                    .runs = true };
}

static bool has_stale_leaf(const struct sync *s) {
        const struct pki_params p = params_of(s);

        return pki_worker_is_stale(&p, PKI_WORKER_CLIENT, s->desired.ca.accepted) ||
               pki_worker_is_stale(&p, PKI_WORKER_SERVING, s->desired.ca.accepted);
}

static bool has_trust(const struct sync *s) {
        const struct pki_params p = params_of(s);

        return pki_worker_trusts(&p, s->desired.ca.accepted);
}

bool sync_ca_is_due(const struct sync *s) {
        return s->desired.ca.accepted && (!has_trust(s) || (s->desired.ca.signs && has_stale_leaf(s)));
}

bool sync_ca_is_current(const struct sync *s) {
        return s->desired.ca.accepted && has_trust(s) && !has_stale_leaf(s);
}

/* A restored snapshot brings back the ConfigMap of an earlier stage, until a master writes it again. */
int sync_ca_check(const struct sync *s, struct error *e) {
        if (!s->desired.ca.accepted || s->desired.spec.ca.epoch >= s->journal.applied.ca.epoch)
                return 0;
        return error_set(e, EXIT_FAILED,
                         "the cluster publishes a CA that this worker has already dropped. If the masters "
                         "were restored with their old keys, run `triarch reset` here and join again");
}

/* ---- new certificates ---- */

static int submit(struct sync *s, enum pki_worker_leaf leaf, const char *csr, json_t **ret, struct error *e) {
        CLEANUP(freep) char *request = pki_base64_encode(csr);
        CLEANUP(jread_decref) json_t *o = NULL;

        /* The name is chosen here, because the client repeats a request whose response was lost. */
        o = json_pack("{s:s, s:s, s:{s:o}, s:{s:s, s:s, s:[s, s]}}", "apiVersion", CSR_API, "kind", CSR_KIND,
                      "metadata", "name",
                      json_sprintf("%.200s-%s-%lld", s->name, leaves[leaf].word, (long long)time(NULL)),
                      "spec", "request", request, "signerName", leaves[leaf].signer, "usages",
                      "digital signature", leaves[leaf].usage);
        if (!o)
                return error_memory(e);
        *ret = json_incref(o);
        return kube_create(s->kube, o, NULL, e);
}

static int await_signature(struct sync *s, const json_t *submitted, char **ret, struct error *e) {
        const struct kube_ref ref = { CSR_API, CSR_KIND, NULL,
                                      kube_string(submitted, "metadata", "name", NULL) };
        const struct waiting w = wait_begin(SIGNING_S * UINT64_C(1000000), PAUSE_MS);

        do {
                CLEANUP(jread_decref) json_t *o = NULL;
                const char *crt;

                if (kube_get(s->kube, &ref, &o, e) == 0 &&
                    (crt = kube_string(o, "status", "certificate", NULL)) && pki_base64_decode(crt, ret) == 0)
                        return 0;
        } while (wait_more(&w));
        return error_set(e, EXIT_FAILED,
                         "the CSR %s was not signed within %d s. Run `kubectl describe csr %s` to see why",
                         ref.name, SIGNING_S, ref.name);
}

static int request(struct sync *s, enum pki_worker_leaf leaf, struct pki_worker_request *ret,
                   struct error *e) {
        CLEANUP(jread_decref) json_t *submitted = NULL;
        const struct pki_params p = params_of(s);
        struct pki_error why = { 0 };
        int r;

        if (!s->desired.ca.signs || !pki_worker_is_stale(&p, leaf, s->desired.ca.accepted))
                return 0;
        progress_print("[sync] requesting a %s certificate from the new CA", leaves[leaf].word);
        if (pki_worker_request(&p, leaf, ret, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        if (((r = submit(s, leaf, ret->csr, &submitted, e)) < 0 && r != -EEXIST) ||
            (r = await_signature(s, submitted, &ret->crt, e)) < 0)
                return r;
        return pki_worker_check(ret, s->desired.ca.accepted, &why) < 0 ? error_from_pki(e, EXIT_FAILED, &why)
                                                                       : 0;
}

/* The certificates are requested first, so that nothing changes unless the cluster signs with the CA that the
 * ConfigMap names. A pod that has loaded only the old CA needs the cross certificate to verify the kubelet.
 */
int sync_ca_put(struct sync *s, struct error *e) {
        CLEANUP(pki_worker_request_done) struct pki_worker_request client = { 0 }, serving = { 0 };
        const struct node_ca *ca = &s->desired.ca;
        const struct pki_params p = params_of(s);
        struct pki_error why = { 0 };
        int r;

        if ((r = request(s, PKI_WORKER_CLIENT, &client, e)) < 0 ||
            (r = request(s, PKI_WORKER_SERVING, &serving, e)) < 0)
                return r;
        if ((client.crt && pki_worker_put(&p, PKI_WORKER_CLIENT, &client, NULL, &why) < 0) ||
            (serving.crt && pki_worker_put(&p, PKI_WORKER_SERVING, &serving, ca->cross, &why) < 0) ||
            pki_worker_put_trust(&p, ca->accepted, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        return 0;
}
