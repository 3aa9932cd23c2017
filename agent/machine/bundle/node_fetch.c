#include "agent/machine/bundle/node_fetch.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "pki/cert.h"
#include "pki/kubelet.h"
#include "pki/pin.h"

enum { PEM_MAX = 64 * 1024 };

static void add_pin(struct tls_pins *pins, const char *pem) {
        CLEANUP(X509_freep) X509 *ca = NULL;

        if (pem && pki_cert_from_pem(pem, strlen(pem), &ca) == 0 && pki_cert_pin(ca, pins->v[pins->n]) == 0)
                pins->n++;
}

int bundle_fetch_as_node(const char *cert_dir, const char *newer_ca, const char *host,
                         const char *version_or_id, const struct str_list *bundle_keys, struct bundle *ret,
                         struct error *e) {
        static const struct store store = { BUNDLE_STORE };
        struct tls_pins pins = { .n = 1 };
        CLEANUP(secret_freep) char *pem = NULL;
        struct pki_error pe = { 0 };
        char ca[PATH_MAX];
        int r;

        if (root_path(ca, cert_dir, "/ca.crt") < 0 || pki_ca_pin(ca, pins.v[0], &pe) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        add_pin(&pins, newer_ca);
        if ((r = file_read(PKI_KUBELET_CURRENT, PEM_MAX, &pem, NULL)) < 0)
                return error_errno(e, r, PKI_KUBELET_CURRENT,
                                   "failed to read the certificate for fetching the bundle");
        return bundle_fetch(&(struct bundle_peer){ .host = host,
                                                   .port = PORT_BUNDLE,
                                                   .pins = &pins,
                                                   .bundle_keys = bundle_keys,
                                                   .certificate = pem,
                                                   .key = pem },
                            version_or_id, &store, ret, e);
}
