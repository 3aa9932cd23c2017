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

static bool format_server(const struct pki_params *p, bool to_self, char out[PKI_SERVER_SIZE]) {
        const char *host = to_self ? p->advertise_address : p->endpoint_host;
        bool v6;

        if (!host)
                return false;
        v6 = strchr(host, ':') != NULL;
        return snprintf(out, PKI_SERVER_SIZE, "https://%s%s%s:%u", v6 ? "[" : "", host, v6 ? "]" : "",
                        to_self ? p->bind_port : p->endpoint_port) < PKI_SERVER_SIZE;
}

static bool prefers_self(const struct pki_params *p, const struct pki_row *row) {
        bool to_endpoint = p->kubelet_to_endpoint && row->form == PKI_KUBELET;

        return (row->flags & PKI_TO_SELF && !to_endpoint) || !p->endpoint_host;
}

int pki_conf_server(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        const struct pki_params *p = run->p;
        const bool to_self = prefers_self(p, item->row);

        if (format_server(p, to_self, item->server))
                return 0;
        return pki_fail(e, -EINVAL, NULL, "use a shorter name", "the name \"%.100s\" is too long",
                        to_self ? p->advertise_address : p->endpoint_host);
}

static int read_conf(struct pki_item *item, struct pki_kubeconfig *ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char why[200];
        size_t n;
        int r = file_read(item->path, PKI_MAX_FILE, &text, &n);

        if (r == -ENOENT)
                return 0;
        if (r < 0)
                return pki_fail_errno(e, r, item->path, "read");
        item->exists = true;
        r = pki_check_private(item->path, 0600, e);
        if (r < 0)
                return r;
        r = pki_kubeconfig_parse(text, n, ret, why);
        if (r == -EINVAL)
                return pki_fail(e, r, item->path, remove_it, "%s", why);
        return r < 0 ? pki_fail_errno(e, r, item->path, "read") : 0;
}

/* Accepts both the control plane endpoint and the local API server, and keeps the file's choice in
 * item->server. The default has changed between Kubernetes versions, and an upgrade does not update it. */
static int check_server(const struct pki_params *p, struct pki_item *item, const struct pki_kubeconfig *k,
                        struct pki_error *e) {
        char other[PKI_SERVER_SIZE];

        if (strcmp(k->server, item->server) == 0)
                return 0;
        if (!p->witness && format_server(p, !prefers_self(p, item->row), other) &&
            strcmp(k->server, other) == 0) {
                memcpy(item->server, other, sizeof item->server);
                return 0;
        }
        return pki_fail(e, -EINVAL, item->path, "correct the configuration, or the server in this file",
                        "the kubeconfig's server is %.150s, expected %s", k->server, item->server);
}

static int check_ca(const struct pki_item *item, const struct pki_kubeconfig *k, struct pki_error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL;

        if (pki_cert_from_pem(k->ca_pem, strlen(k->ca_pem), &crt) < 0)
                return pki_fail(e, -EINVAL, item->path, remove_it,
                                "certificate-authority-data does not contain a certificate");
        /* Compare only the keys, because the CA certificate may have been reissued. */
        if (EVP_PKEY_eq(X509_get0_pubkey(crt), X509_get0_pubkey(item->ca->crt)) == 1)
                return 0;
        return pki_fail(e, -EINVAL, item->path, remove_it,
                        "certificate-authority-data does not match the CA in %s", item->ca->crt_path);
}

/* Loads NAME.conf.crt, the certificate that an external CA has issued for a kubeconfig. */
static int load_signed(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        char path[PATH_MAX], remedy[256];
        int r = pki_row_path(item->row, run->p, "conf.crt", path);

        if (r < 0)
                return pki_fail(e, r, item->path, NULL, "the path is too long");
        r = pki_load_cert(path, &item->pair.crt, e);
        item->pair.new_crt = r == 0;
        if (r != -ENOENT)
                return r;
        snprintf(remedy, sizeof remedy, "have the CA sign %.90s.csr, and save the certificate as %.90s.crt",
                 item->path, item->path);
        return pki_fail(e, -EINVAL, item->path, remedy, "the kubeconfig has no client certificate yet");
}

static int load_embedded_key(struct pki_item *item, const struct pki_kubeconfig *k, struct pki_error *e) {
        if (pki_key_from_pem(k->key_pem, strlen(k->key_pem), &item->pair.key) == 0)
                return 0;
        return pki_fail(e, -EINVAL, item->path, remove_it, "client-key-data does not contain a private key");
}

/* Loads the pair from the embedded data. */
static int load_embedded(const struct pki_run *run, struct pki_item *item, const struct pki_kubeconfig *k,
                         struct pki_error *e) {
        int r;

        if (!k->key_pem)
                return pki_fail(e, -EINVAL, item->path, remove_it,
                                "the kubeconfig needs both client-certificate-data and client-key-data");
        if (!k->crt_pem) {
                if ((r = load_signed(run, item, e)) < 0)
                        return r;
        } else if (pki_cert_from_pem(k->crt_pem, strlen(k->crt_pem), &item->pair.crt) < 0)
                return pki_fail(e, -EINVAL, item->path, remove_it,
                                "client-certificate-data does not contain a certificate");
        if ((r = load_embedded_key(item, k, e)) < 0)
                return r;
        if (EVP_PKEY_eq(X509_get0_pubkey(item->pair.crt), item->pair.key) != 1)
                return pki_fail(e, -EINVAL, item->path, remove_it,
                                "client-key-data does not match client-certificate-data");
        return 0;
}

static bool points_to_current(const struct pki_kubeconfig *k) {
        return k->crt_file && k->key_file && !k->crt_pem && !k->key_pem &&
               strcmp(k->crt_file, PKI_KUBELET_CURRENT) == 0 && strcmp(k->key_file, PKI_KUBELET_CURRENT) == 0;
}

/* Accepts every form that clients can use, because adoption does not rewrite the file. */
static int load_in_use(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        CLEANUP(pki_credential_done) struct pki_credential c = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        size_t n;
        int r = file_read(item->path, PKI_MAX_FILE, &text, &n);

        if (r < 0)
                return pki_fail_errno(e, r, item->path, "read");
        item->exists = true;
        if ((r = pki_credential_load(run->p, item->row, text, n, &c, e)) < 0 ||
            (r = check_server(run->p, item, &c.entry, e)) < 0)
                return r;
        if (!pki_credential_is_usable(&c))
                return pki_fail(e, -EINVAL, item->path, remove_it,
                                "the client certificate is missing or does not match its key");
        item->pair.crt = TAKE_PTR(c.pair.crt);
        item->pair.key = TAKE_PTR(c.pair.key);
        c.entry.ca_pem = c.ca_pem ? TAKE_PTR(c.ca_pem) : strdup("");
        if (!c.entry.ca_pem)
                return pki_fail_errno(e, -ENOMEM, item->path, "read");
        return check_ca(item, &c.entry, e);
}

int pki_conf_load(const struct pki_run *run, struct pki_item *item, struct pki_error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        int r = pki_conf_server(run, item, e);

        if (r < 0)
                return r;
        if (run->p->in_use)
                return load_in_use(run, item, e);
        if ((r = read_conf(item, &k, e)) < 0)
                return r;
        if (!k.server) /* the file does not exist */
                return 0;
        if (run->p->requests) {
                item->satisfied = k.crt_pem || !k.key_pem;
                if (item->satisfied)
                        return 0;
                return load_embedded_key(item, &k, e);
        }
        if ((r = check_server(run->p, item, &k, e)) < 0 || (r = check_ca(item, &k, e)) < 0)
                return r;
        item->by_file = item->row->form == PKI_KUBELET && points_to_current(&k);
        if (item->by_file)
                return pki_kubelet_load_valid(run->p, &item->pair, e);
        return load_embedded(run, item, &k, e);
}

int pki_conf_render(const struct pki_run *run, const struct pki_item *item, char **ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *key_pem = NULL;
        CLEANUP(freep) char *crt_pem = NULL;
        CLEANUP(freep) char *ca_pem = NULL;
        char current[] = PKI_KUBELET_CURRENT;
        struct pki_kubeconfig k = { .cluster = (char *)run->p->cluster_name,
                                    .user = (char *)item->cn,
                                    .server = (char *)item->server };

        if (item->by_file)
                k.crt_file = k.key_file = current;
        else if (pki_key_to_pem(item->pair.key, &key_pem) < 0 ||
                 (item->pair.crt && pki_cert_to_pem(item->pair.crt, &crt_pem) < 0))
                return pki_fail_crypto(e, item->path, "encode a key");
        if (pki_cert_to_pem(item->ca->crt, &ca_pem) < 0)
                return pki_fail_crypto(e, item->path, "encode a certificate");
        k.ca_pem = item->ca_pem ? (char *)item->ca_pem : ca_pem;
        k.crt_pem = crt_pem;
        k.key_pem = key_pem;
        return pki_kubeconfig_render(&k, ret) < 0 ? pki_fail_crypto(e, item->path, "encode the kubeconfig")
                                                  : 0;
}

static int put_conf(const struct pki_run *run, const struct pki_item *item, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        int r = pki_conf_render(run, item, &text, e);

        if (r < 0)
                return r;
        return pki_put(item->path, 0600, (gid_t)-1, text, item->exists, e);
}

int pki_conf_write(const struct pki_run *run, const struct pki_item *item, struct pki_error *e) {
        bool made = !item->exists || (item->pair.new_crt && !item->by_file);
        int r;

        if (made && !run->p->dry_run) {
                if ((r = put_conf(run, item, e)) < 0)
                        return r;
        }
        pki_report(run, made, item->path);
        if (!item->by_file)
                return 0;
        return pki_kubelet_write(run, &item->pair, e);
}

/* Loads kubelet.conf, and validates its certificate unless that has expired. */
static int load_kubelet_conf(const struct pki_run *run, struct pki_item *ca, struct pki_item *item,
                             struct pki_error *e) {
        int r;

        if ((r = pki_ca_load(run, PKI_CLUSTER_CA, ca, e)) < 0 ||
            (r = pki_item_init(run, pki_row_find("kubelet"), item, e)) < 0)
                return r;
        item->ca = &ca->pair;
        r = pki_conf_load(run, item, e);
        if (r < 0 || !item->pair.crt || pki_cert_expired(item->pair.crt, run->p->now))
                return r;
        return pki_item_check(run, item, &item->pair, e);
}

/* Chooses the pair that the symlink will point to: the kubelet's own if it has one, otherwise the pair
 * embedded in kubelet.conf. */
static int choose_pair(const struct pki_run *run, struct pki_item *item, struct pki_pair *own,
                       struct pki_error *e) {
        int r = pki_kubelet_load_valid(run->p, own, e);

        if (r < 0)
                return r;
        if (own->crt)
                return pki_item_check(run, item, own, e);
        if (item->by_file)
                return pki_fail(e, -EINVAL, own->crt_path, "run `triarch init phase kubeconfig kubelet`",
                                "the file is missing, but %s refers to it", item->path);
        pki_kubelet_take(own, &item->pair);
        return 0;
}

/* The pair and the symlink are written before kubelet.conf refers to them. If the process is killed in
 * between, the next run finds the pair and continues. */
int pki_kubelet_finalize(const struct pki_params *p, pki_report_fn report, void *userdata,
                         struct pki_error *e) {
        const struct pki_run run = { p, report, userdata, (gid_t)-1 };
        CLEANUP(pki_item_done) struct pki_item ca = { 0 };
        CLEANUP(pki_item_done) struct pki_item item = { 0 };
        CLEANUP(pki_pair_done) struct pki_pair own = { 0 };
        bool made;
        int r;

        if ((r = load_kubelet_conf(&run, &ca, &item, e)) < 0)
                return r;
        if (!item.exists)
                return pki_fail(e, -EINVAL, item.path, "run `triarch init phase kubeconfig kubelet` first",
                                "the kubeconfig is missing");
        if ((r = choose_pair(&run, &item, &own, e)) < 0 || (r = pki_kubelet_write(&run, &own, e)) < 0)
                return r;
        made = !item.by_file;
        item.by_file = true;
        if (made && !p->dry_run) {
                if ((r = put_conf(&run, &item, e)) < 0)
                        return r;
        }
        pki_report(&run, made, item.path);
        return 0;
}
