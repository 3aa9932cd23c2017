#include "pki/conf.h"
#include "agent/base/util/file.h"
#include "pki/check.h"
#include "pki/credential.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubeconfig.h"
#include "pki/kubelet.h"
#include <errno.h>

static const char remove_it[] = "remove the file so that triarch can recreate it";

int pki_conf_server(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        const struct pki_params *p = x->p;
        bool to_endpoint = p->kubelet_to_endpoint && t->row->form == PKI_KUBELET;
        bool to_self = (t->row->flags & PKI_TO_SELF && !to_endpoint) || !p->endpoint_host;
        const char *host = to_self ? p->advertise_address : p->endpoint_host;
        bool v6 = strchr(host, ':') != NULL;

        if (snprintf(t->server, sizeof t->server, "https://%s%s%s:%u", v6 ? "[" : "", host, v6 ? "]" : "",
                     to_self ? p->bind_port : p->endpoint_port) >= (int)sizeof t->server)
                return pki_fail(e, -EINVAL, NULL, "use a shorter name", "the name \"%.100s\" is too long",
                                host);
        return 0;
}

static int read_conf(struct pki_item *t, struct pki_kubeconfig *ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char why[200];
        size_t n;
        int r = file_read(t->path, PKI_MAX_FILE, &text, &n);

        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return pki_fail_errno(e, r, t->path, "read");
        t->exists = true;
        r = pki_check_private(t->path, 0600, e);
        if (r < 0)
                return r;
        r = pki_kubeconfig_parse(text, n, ret, why);
        if (r == -EINVAL)
                return pki_fail(e, r, t->path, remove_it, "%s", why);
        return r < 0 ? pki_fail_errno(e, r, t->path, "read") : 0;
}

static int check_server(const struct pki_item *t, const struct pki_kubeconfig *k, struct pki_error *e) {
        if (strcmp(k->server, t->server) == 0)
                return 0;
        return pki_fail(e, -EINVAL, t->path, remove_it, "the kubeconfig's server is %.150s, expected %s",
                        k->server, t->server);
}

static int check_ca(const struct pki_item *t, const struct pki_kubeconfig *k, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;

        if (pki_cert_from_pem(k->ca_pem, strlen(k->ca_pem), &crt) < 0)
                return pki_fail(e, -EINVAL, t->path, remove_it,
                                "certificate-authority-data does not contain a certificate");
        /* Compare only the keys, because the CA certificate may have been reissued. */
        if (EVP_PKEY_eq(X509_get0_pubkey(crt), X509_get0_pubkey(t->ca->crt)) == 1)
                return 0;
        return pki_fail(e, -EINVAL, t->path, remove_it,
                        "certificate-authority-data does not match the CA in %s", t->ca->crt_path);
}

/* Loads NAME.conf.crt, the certificate that an external CA has issued for a kubeconfig. */
static int load_signed(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        char path[PATH_MAX], remedy[256];
        int r = pki_row_path(t->row, x->p, "conf.crt", path);

        if (r < 0)
                return pki_fail(e, r, t->path, NULL, "the path is too long");
        r = pki_load_cert(path, &t->pair.crt, e);
        t->pair.new_crt = r == 0;
        if (r != -ENOENT)
                return r;
        snprintf(remedy, sizeof remedy, "have the CA sign %.90s.csr, and save the certificate as %.90s.crt",
                 t->path, t->path);
        return pki_fail(e, -EINVAL, t->path, remedy, "the kubeconfig has no client certificate yet");
}

static int load_embedded_key(struct pki_item *t, const struct pki_kubeconfig *k, struct pki_error *e) {
        if (pki_key_from_pem(k->key_pem, strlen(k->key_pem), &t->pair.key) == 0)
                return 0;
        return pki_fail(e, -EINVAL, t->path, remove_it, "client-key-data does not contain a private key");
}

/* Loads the pair from the embedded data. */
static int load_embedded(const struct pki_run *x, struct pki_item *t, const struct pki_kubeconfig *k,
                         struct pki_error *e) {
        int r;

        if (!k->key_pem)
                return pki_fail(e, -EINVAL, t->path, remove_it,
                                "the kubeconfig needs both client-certificate-data and client-key-data");
        if (!k->crt_pem && (r = load_signed(x, t, e)) < 0)
                return r;
        if (k->crt_pem && pki_cert_from_pem(k->crt_pem, strlen(k->crt_pem), &t->pair.crt) < 0)
                return pki_fail(e, -EINVAL, t->path, remove_it,
                                "client-certificate-data does not contain a certificate");
        if ((r = load_embedded_key(t, k, e)) < 0)
                return r;
        if (EVP_PKEY_eq(X509_get0_pubkey(t->pair.crt), t->pair.key) != 1)
                return pki_fail(e, -EINVAL, t->path, remove_it,
                                "client-key-data does not match client-certificate-data");
        return 0;
}

static bool points_to_current(const struct pki_kubeconfig *k) {
        return k->crt_file && k->key_file && !k->crt_pem && !k->key_pem &&
               strcmp(k->crt_file, PKI_KUBELET_CURRENT) == 0 && strcmp(k->key_file, PKI_KUBELET_CURRENT) == 0;
}

/* Accepts every form that clients can use, because adoption does not rewrite the file. */
static int load_in_use(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        CLEANUP(pki_credential_done) struct pki_credential c = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        size_t n;
        int r = file_read(t->path, PKI_MAX_FILE, &text, &n);

        if (r < 0)
                return pki_fail_errno(e, r, t->path, "read");
        t->exists = true;
        if ((r = pki_credential_load(x->p, t->row, text, n, &c, e)) < 0 ||
            (r = check_server(t, &c.entry, e)) < 0)
                return r;
        if (!pki_credential_is_usable(&c))
                return pki_fail(e, -EINVAL, t->path, remove_it,
                                "the client certificate is missing or does not match its key");
        t->pair.crt = TAKE_PTR(c.pair.crt);
        t->pair.key = TAKE_PTR(c.pair.key);
        c.entry.ca_pem = c.ca_pem ? TAKE_PTR(c.ca_pem) : strdup("");
        return c.entry.ca_pem ? check_ca(t, &c.entry, e) : pki_fail_errno(e, -ENOMEM, t->path, "read");
}

int pki_conf_load(const struct pki_run *x, struct pki_item *t, struct pki_error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        int r = pki_conf_server(x, t, e);

        if (r == 0 && x->p->runs)
                return load_in_use(x, t, e);
        if (r < 0 || (r = read_conf(t, &k, e)) < 0 || !k.server) /* the file does not exist */
                return r;
        if (x->p->requests) {
                t->satisfied = k.crt_pem || !k.key_pem;
                return t->satisfied ? 0 : load_embedded_key(t, &k, e);
        }
        if ((r = check_server(t, &k, e)) < 0 || (r = check_ca(t, &k, e)) < 0)
                return r;
        t->by_file = t->row->form == PKI_KUBELET && points_to_current(&k);
        return t->by_file ? pki_kubelet_load_valid(x->p, &t->pair, e) : load_embedded(x, t, &k, e);
}

int pki_conf_render(const struct pki_run *x, const struct pki_item *t, char **ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *key_pem = NULL;
        CLEANUP(freep) char *crt_pem = NULL;
        CLEANUP(freep) char *ca_pem = NULL;
        char current[] = PKI_KUBELET_CURRENT;
        struct pki_kubeconfig k = { .cluster = (char *)x->p->cluster_name,
                                    .user = (char *)t->cn,
                                    .server = (char *)t->server };

        if (t->by_file)
                k.crt_file = k.key_file = current;
        else if (pki_key_to_pem(t->pair.key, &key_pem) < 0 ||
                 (t->pair.crt && pki_cert_to_pem(t->pair.crt, &crt_pem) < 0))
                return pki_fail_crypto(e, t->path, "encode a key");
        if (pki_cert_to_pem(t->ca->crt, &ca_pem) < 0)
                return pki_fail_crypto(e, t->path, "encode a certificate");
        k.ca_pem = t->ca_pem ? (char *)t->ca_pem : ca_pem;
        k.crt_pem = crt_pem;
        k.key_pem = key_pem;
        return pki_kubeconfig_render(&k, ret) < 0 ? pki_fail_crypto(e, t->path, "encode the kubeconfig") : 0;
}

static int put_conf(const struct pki_run *x, const struct pki_item *t, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        int r = pki_conf_render(x, t, &text, e);

        return r < 0 ? r : pki_put(t->path, 0600, (gid_t)-1, text, t->exists, e);
}

int pki_conf_write(const struct pki_run *x, const struct pki_item *t, struct pki_error *e) {
        bool made = !t->exists || (t->pair.new_crt && !t->by_file);
        int r = made && !x->p->dry_run ? put_conf(x, t, e) : 0;

        if (r < 0)
                return r;
        pki_report(x, made, t->path);
        return t->by_file ? pki_kubelet_write(x, &t->pair, e) : 0;
}

/* Loads kubelet.conf, and validates its certificate unless that has expired. */
static int load_kubelet_conf(const struct pki_run *x, struct pki_item *ca, struct pki_item *t,
                             struct pki_error *e) {
        int r;

        if ((r = pki_ca_load(x, PKI_CLUSTER_CA, ca, e)) < 0 ||
            (r = pki_item_init(x, pki_row_find("kubelet"), t, e)) < 0)
                return r;
        t->ca = &ca->pair;
        r = pki_conf_load(x, t, e);
        if (r < 0 || !t->pair.crt || pki_cert_expired(t->pair.crt, x->p->now))
                return r;
        return pki_item_check(x, t, &t->pair, e);
}

/* Chooses the pair that the symlink will point to: the kubelet's own if it has one, otherwise the pair
 * embedded in kubelet.conf. */
static int choose_pair(const struct pki_run *x, struct pki_item *t, struct pki_pair *own,
                       struct pki_error *e) {
        int r = pki_kubelet_load_valid(x->p, own, e);

        if (r < 0 || own->crt)
                return r < 0 ? r : pki_item_check(x, t, own, e);
        if (t->by_file)
                return pki_fail(e, -EINVAL, own->crt_path, "run `triarch init phase kubeconfig kubelet`",
                                "the file is missing, but %s refers to it", t->path);
        pki_kubelet_take(own, &t->pair);
        return 0;
}

/* The pair and the symlink are written before kubelet.conf refers to them. If the process is killed in
 * between, the next run finds the pair and continues. */
int pki_kubelet_finalize(const struct pki_params *p, pki_report_fn report, void *userdata,
                         struct pki_error *e) {
        const struct pki_run x = { p, report, userdata, (gid_t)-1 };
        CLEANUP(pki_item_done) struct pki_item ca = { 0 };
        CLEANUP(pki_item_done) struct pki_item t = { 0 };
        CLEANUP(pki_pair_done) struct pki_pair own = { 0 };
        bool made;
        int r;

        if ((r = load_kubelet_conf(&x, &ca, &t, e)) < 0)
                return r;
        if (!t.exists)
                return pki_fail(e, -EINVAL, t.path, "run `triarch init phase kubeconfig kubelet` first",
                                "the kubeconfig is missing");
        if ((r = choose_pair(&x, &t, &own, e)) < 0 || (r = pki_kubelet_write(&x, &own, e)) < 0)
                return r;
        made = !t.by_file;
        t.by_file = true;
        if (made && !p->dry_run && (r = put_conf(&x, &t, e)) < 0)
                return r;
        pki_report(&x, made, t.path);
        return 0;
}
