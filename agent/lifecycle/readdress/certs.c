/* Certificates with the new addresses. They keep their key, their other names and their validity period, so a
 * wrong clock at the new site has no effect on them. */
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/readdress/priv.h"
#include "pki/cert.h"
#include "pki/key.h"
#include "pki/ossl.h"
#include "pki/signer.h"

#define PEM_END "-----END CERTIFICATE-----\n"

enum { PEM_MAX = 1 << 20 };

/* Returns 1 if a name has changed, 0 if none has, or -ENOMEM. */
static int map_names(const struct mapping *m, X509 *crt) {
        CLEANUP(GENERAL_NAMES_freep)
        GENERAL_NAMES *names = X509_get_ext_d2i(crt, NID_subject_alt_name, NULL, NULL);
        bool changed = false;

        for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
                const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
                int size = name->type == GEN_IPADD ? ASN1_STRING_length(name->d.ip) : 0;
                struct vrrp_ip old = { .family = size == 4 ? AF_INET : AF_INET6 }, new;

                if ((size_t)size != vrrp_ip_size(&old))
                        continue;
                memcpy(old.b, ASN1_STRING_get0_data(name->d.ip), (size_t)size);
                new = mapping_ip(m, &old);
                changed |= !vrrp_ip_equal(&old, &new);
                if (ASN1_OCTET_STRING_set(name->d.ip, new.b, size) != 1)
                        return -ENOMEM;
        }
        if (changed && (X509_add1_ext_i2d(crt, NID_subject_alt_name, names, 0, X509V3_ADD_REPLACE) != 1 ||
                        i2d_re_X509_tbs(crt, NULL) <= 0))
                return -ENOMEM;
        return changed;
}

static bool load_ca(const char *ca, X509 **ret_crt, EVP_PKEY **ret_key) {
        CLEANUP(secret_freep) char *crt = NULL, *key = NULL;

        return root_load(ca, ".crt", PEM_MAX, &crt, NULL) == 0 &&
               root_load(ca, ".key", PEM_MAX, &key, NULL) == 0 &&
               pki_cert_from_pem(crt, strlen(crt), ret_crt) == 0 &&
               pki_key_from_pem(key, strlen(key), ret_key) == 0 &&
               X509_check_private_key(*ret_crt, *ret_key) == 1;
}

int readdress_certificate(const struct mapping *m, const char *path, const char *text, const char *ca,
                          char **ret, struct error *e) {
        CLEANUP(X509_freep) X509 *crt = NULL, *issuer = NULL, *new = NULL;
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *key = NULL;
        CLEANUP(freep) char *pem = NULL;
        const char *end = strstr(text, PEM_END); /* a chain may follow */
        bool can_sign;
        int r;

        if (pki_cert_from_pem(text, strlen(text), &crt) < 0)
                return error_file(e, -EBADMSG, path, "the file is not a valid certificate");
        can_sign = load_ca(ca, &issuer, &key) && pki_signed_by(crt, issuer);
        if ((r = pki_signed_by_kubelet(crt) ? 0 : map_names(m, crt)) <= 0)
                return r == 0 && (*ret = strdup(text)) ? 0 : error_memory(e);
        if (!can_sign)
                return error_file(e, -ENOKEY, path,
                                  "the certificate needs the new addresses, but the key of its CA is not in "
                                  "%.200s.key. "
                                  "Put the key there for the move",
                                  ca);
        if (pki_cert_reissue(crt, issuer, key, X509_get0_notAfter(crt), &new) < 0 ||
            pki_cert_to_pem(new, &pem) < 0 ||
            asprintf(ret, "%s%s", pem, end ? end + strlen(PEM_END) : "") < 0)
                return error_memory(e);
        return 0;
}
