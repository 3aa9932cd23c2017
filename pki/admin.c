#include "pki/admin.h"
#include "agent/base/util/file.h"
#include "pki/conf.h"
#include "pki/fail.h"
#include "pki/key.h"
#include "pki/kubeconfig.h"
#include "pki/trust.h"
#include <errno.h>

static time_t end_of(const X509 *crt) {
        struct tm tm;

        return ASN1_TIME_to_tm(X509_get0_notAfter(crt), &tm) == 1 ? timegm(&tm) : 0;
}

static int issue(const struct pki_params *p, const struct pki_pair *ca, struct pki_item *item) {
        EVP_PKEY **keys[] = { &item->pair.key };
        int r = pki_keys_generate(p->alg, keys, 1);

        if (r < 0)
                return r;
        return pki_cert_issue(&item->spec, item->pair.key, ca->crt, ca->key, p->now, &item->pair.crt);
}

static int render(const struct pki_params *p, const struct pki_pair *ca, struct pki_item *item, char **ret) {
        CLEANUP(secret_freep) char *key_pem = NULL;
        CLEANUP(freep) char *crt_pem = NULL, *ca_pem = NULL;
        int r;

        if ((r = pki_key_to_pem(item->pair.key, &key_pem)) < 0 ||
            (r = pki_cert_to_pem(item->pair.crt, &crt_pem)) < 0 ||
            (r = pki_trust_read(ca->crt_path, &ca_pem)) < 0)
                return r;
        return pki_kubeconfig_render(&(struct pki_kubeconfig){ .cluster = (char *)p->cluster_name,
                                                               .user = item->cn,
                                                               .server = item->server,
                                                               .ca_pem = ca_pem,
                                                               .crt_pem = crt_pem,
                                                               .key_pem = key_pem },
                                     ret);
}

static int issue_as(const struct pki_params *p, const char *row, char **ret, time_t *ret_ends,
                    struct pki_error *e) {
        struct pki_params running = *p;
        const struct pki_run run = { .p = &running, .agent_gid = (gid_t)-1 };
        CLEANUP(pki_item_done) struct pki_item ca = { 0 }, admin = { 0 };
        int r;

        running.in_use = true;
        if ((r = pki_ca_load(&run, PKI_CLUSTER_CA, &ca, e)) < 0 ||
            (r = pki_item_init(&run, pki_row_find(row), &admin, e)) < 0 ||
            (r = pki_conf_server(&run, &admin, e)) < 0)
                return r;
        if (!ca.pair.key)
                return pki_fail(
                        e, -EINVAL, ca.pair.key_path,
                        "run the command on a master that has the key, or have the external CA issue a "
                        "client certificate for CN=kubernetes-admin, O=kubeadm:cluster-admins",
                        "the key of the cluster's CA is not on this machine");
        if (issue(p, &ca.pair, &admin) < 0)
                return pki_fail_crypto(e, NULL, "issue a certificate");
        if ((r = render(p, &ca.pair, &admin, ret)) < 0)
                return pki_fail_errno(e, r, ca.pair.crt_path, "build a kubeconfig");
        *ret_ends =
                end_of(admin.pair.crt) < end_of(ca.pair.crt) ? end_of(admin.pair.crt) : end_of(ca.pair.crt);
        return 0;
}

int pki_admin_kubeconfig(const struct pki_params *p, char **ret, time_t *ret_ends, struct pki_error *e) {
        return issue_as(p, "admin", ret, ret_ends, e);
}

int pki_super_admin_issue(const struct pki_params *p, struct pki_kubeconfig *ret, struct pki_error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        struct pki_params brief = *p;
        char why[200];
        time_t ends;
        int r;

        *ret = (struct pki_kubeconfig){};
        brief.leaf_s = 3600;
        if ((r = issue_as(&brief, "super-admin", &text, &ends, e)) < 0)
                return r;
        r = pki_kubeconfig_parse(text, strlen(text), ret, why);
        return r < 0 ? pki_fail_errno(e, r, NULL, "build a kubeconfig") : 0;
}
