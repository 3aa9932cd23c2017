#include "pki/table.h"
#include "pki/fail.h"
#include "pki/san.h"
#include <errno.h>

static int add_san(GENERAL_NAMES *names, const char *what, const char *text, struct pki_error *e) {
        int r = pki_san_add(names, text);

        if (r == -EINVAL)
                return pki_fail(e, r, NULL, "correct it in the configuration",
                                "invalid %s \"%s\": expected an IP address or a DNS name", what, text);
        return r < 0 ? pki_fail_crypto(e, NULL, "build the list of SANs") : 0;
}

static int add_list(GENERAL_NAMES *names, const char *what, const char *const *list, struct pki_error *e) {
        int r = 0;

        for (; list && *list && r == 0; list++)
                r = add_san(names, what, *list, e);
        return r;
}

static int sans_own_name(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                         struct pki_error *e) {
        (void)p;
        return add_san(names, "CA name", row->cn, e);
}

static int sans_apiserver(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                          struct pki_error *e) {
        char in_domain[300];
        const struct {
                const char *what, *text;
        } wanted[] = {
                { "node name", p->node_name },
                { "SAN", "kubernetes" },
                { "SAN", "kubernetes.default" },
                { "SAN", "kubernetes.default.svc" },
                { "cluster DNS domain in", in_domain },
                { "first service IP", p->service_ip },
                { "advertiseAddress", p->advertise_address },
                { "controlPlaneEndpoint", p->endpoint_host },
        };
        int r = 0;

        (void)row;
        snprintf(in_domain, sizeof in_domain, "kubernetes.default.svc.%s", p->dns_domain);
        for (size_t i = 0; i < ARRAY_SIZE(wanted) && r == 0; i++)
                if (wanted[i].text)
                        r = add_san(names, wanted[i].what, wanted[i].text, e);
        if (r < 0)
                return r;
        return add_list(names, "certSANs entry", p->cert_sans, e);
}

static int sans_etcd(const struct pki_params *p, const char *what, const char *const *more,
                     GENERAL_NAMES *names, struct pki_error *e) {
        const char *const wanted[] = { p->node_name, "localhost", p->advertise_address,
                                       "127.0.0.1",  "::1",       NULL };
        int r = add_list(names, "node name or node IP", wanted, e);

        if (r < 0)
                return r;
        return add_list(names, what, more, e);
}

static int sans_etcd_server(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                            struct pki_error *e) {
        (void)row;
        return sans_etcd(p, "serverCertSANs entry", p->etcd_server_sans, names, e);
}

static int sans_etcd_peer(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                          struct pki_error *e) {
        (void)row;
        return sans_etcd(p, "peerCertSANs entry", p->etcd_peer_sans, names, e);
}

/* Adds the SANs of the enrollment server. The URI distinguishes its certificate from all others that the
 * CA signs, especially from a kubelet's serving certificate. */
static int sans_enroll(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                       struct pki_error *e) {
        char ca_path[PATH_MAX], id[PKI_CLUSTER_ID_SIZE], uri[sizeof id + 32];
        int r = pki_row_path(pki_row_find(row->signer), p, "crt", ca_path);

        if (r < 0)
                return r;
        if ((r = pki_cluster_id(ca_path, id, e)) < 0 ||
            (r = add_san(names, "node name", p->node_name, e)) < 0)
                return r;
        if (p->advertise_address) {
                if ((r = add_san(names, "advertiseAddress", p->advertise_address, e)) < 0)
                        return r;
        }
        snprintf(uri, sizeof uri, "triarch://%s/enroll", id);
        return pki_san_add_uri(names, uri) < 0 ? pki_fail_crypto(e, NULL, "build the list of SANs") : 0;
}

/* Adds the SANs that the kubelet itself requests with serverTLSBootstrap. */
static int sans_kubelet(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                        struct pki_error *e) {
        int r = add_san(names, "node name", p->node_name, e);

        (void)row;
        if (r < 0)
                return r;
        if (!p->advertise_address)
                return 0;
        return add_san(names, "advertiseAddress", p->advertise_address, e);
}

/* clang-format off */
const struct pki_row pki_rows[PKI_ROWS] = {
#define PAIR(dir, name, file, signer) PKI_##dir##_DIR, PKI_PAIR, name, file, signer
#define CONF(form, name) PKI_KUBE_DIR, form, name, name, "ca"
#define S PKI_EKU_SERVER
#define C PKI_EKU_CLIENT
#define CP PKI_CONTROL_PLANE
        { PAIR(CERT, "ca", "ca", NULL), "kubernetes", NULL, 0, 0, sans_own_name },
        { PAIR(CERT, "apiserver", "apiserver", "ca"), "kube-apiserver", NULL, S, CP, sans_apiserver },
        { PAIR(CERT, "apiserver-kubelet-client", "apiserver-kubelet-client", "ca"),
          "kube-apiserver-kubelet-client", NULL, C, CP | PKI_WAS_ADMIN, NULL },
        { PAIR(CERT, "front-proxy-ca", "front-proxy-ca", NULL), "front-proxy-ca", NULL, 0, 0, sans_own_name },
        { PAIR(CERT, "front-proxy-client", "front-proxy-client", "front-proxy-ca"),
          "front-proxy-client", NULL, C, CP, NULL },
        { PAIR(CERT, "etcd-ca", "etcd/ca", NULL), "etcd-ca", NULL, 0, 0, sans_own_name },
        { PAIR(CERT, "etcd-server", "etcd/server", "etcd-ca"), "", NULL, S | C, PKI_OF_NODE, sans_etcd_server },
        { PAIR(CERT, "etcd-peer", "etcd/peer", "etcd-ca"), "", NULL, S | C, PKI_OF_NODE, sans_etcd_peer },
        { PAIR(CERT, "etcd-healthcheck-client", "etcd/healthcheck-client", "etcd-ca"),
          "kube-etcd-healthcheck-client", NULL, C, 0, NULL },
        { PAIR(CERT, "apiserver-etcd-client", "apiserver-etcd-client", "etcd-ca"),
          "kube-apiserver-etcd-client", NULL, C, CP, NULL },
        { PKI_CERT_DIR, PKI_KEYS, "sa", "sa", NULL, "", NULL, 0, 0, NULL },

        { CONF(PKI_CONF, "admin"), "kubernetes-admin", "kubeadm:cluster-admins", C, 0, NULL },
        { CONF(PKI_CONF, "super-admin"), "kubernetes-super-admin", "system:masters", C, PKI_OPTIONAL, NULL },
        { CONF(PKI_KUBELET, "kubelet"), "system:node:", "system:nodes", C, PKI_OF_NODE | PKI_TO_SELF, NULL },
        { CONF(PKI_CONF, "controller-manager"), "system:kube-controller-manager", NULL, C, CP | PKI_TO_SELF, NULL },
        { CONF(PKI_CONF, "scheduler"), "system:kube-scheduler", NULL, C, CP | PKI_TO_SELF, NULL },

        { PAIR(TRIARCH, "enroll", "enroll", "ca"), "triarch-enroll", NULL, S, 0, sans_enroll },
        { PAIR(TRIARCH, "healthcheck-client", "healthcheck-client", "ca"),
          "triarch-healthcheck", NULL, C, PKI_FOR_AGENT, NULL },

        { PAIR(KUBELETS, "kubelet-server", "kubelet", "ca"), "system:node:", "system:nodes", S, PKI_OF_NODE | PKI_OPTIONAL, sans_kubelet },
#undef PAIR
#undef CONF
#undef S
#undef C
#undef CP
};
/* clang-format on */

const struct pki_row *pki_row_find(const char *name) {
        for (size_t i = 0; i < PKI_ROWS; i++)
                if (strcmp(pki_rows[i].name, name) == 0)
                        return &pki_rows[i];
        return NULL;
}

bool pki_row_needed(const struct pki_row *row, const struct pki_params *p) {
        if (p->witness && row->flags & PKI_CONTROL_PLANE)
                return false;
        return !p->external_etcd ||
               (strcmp(row->name, "etcd-ca") != 0 && !(row->signer && strcmp(row->signer, "etcd-ca") == 0));
}

void pki_row_title(const struct pki_row *row, char out[PKI_TITLE_SIZE]) {
        snprintf(out, PKI_TITLE_SIZE, "%s%s", row->name, row->dir == PKI_KUBE_DIR ? ".conf" : "");
}

const char *pki_row_key(const struct pki_row *row) {
        return row->dir == PKI_KUBE_DIR ? "conf" : "key";
}

const char *pki_row_crt(const struct pki_row *row) {
        return row->dir == PKI_KUBE_DIR ? "conf" : row->form == PKI_KEYS ? "pub" : "crt";
}

int pki_row_path(const struct pki_row *row, const struct pki_params *p, const char *ending,
                 char out[PATH_MAX]) {
        const char *const dirs[] = { [PKI_CERT_DIR] = p->cert_dir,
                                     [PKI_KUBE_DIR] = p->kube_dir,
                                     [PKI_TRIARCH_DIR] = "/etc/triarch/pki",
                                     [PKI_KUBELETS_DIR] = "/var/lib/kubelet/pki" };
        int n = snprintf(out, PATH_MAX, "%s%s/%s.%s", p->root, dirs[row->dir], row->file, ending);

        return n < PATH_MAX ? 0 : -ENAMETOOLONG;
}

/* Returns the name of the i-th row in a directory. */
static const char *name_in(enum pki_dir dir, size_t i) {
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (row->dir == dir && i-- == 0)
                        return row->name;
        return NULL;
}

const char *pki_certs_name(size_t i) {
        return name_in(PKI_CERT_DIR, i);
}

const char *pki_kubeconfig_name(size_t i) {
        return name_in(PKI_KUBE_DIR, i);
}

bool pki_certs_needs_no_address(const char *name) {
        const struct pki_row *row = pki_row_find(name);

        return row && row->dir == PKI_CERT_DIR && !(row->flags & PKI_OF_NODE) &&
               (!row->sans || row->sans == sans_own_name);
}

/* Returns the i-th path in these directories. A pair has two files, the key first; a kubeconfig has one. */
static const char *path_in(unsigned dirs, const struct pki_params *p, size_t i, char out[PATH_MAX]) {
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++) {
                size_t files = !(dirs >> row->dir & 1) || !pki_row_needed(row, p) ? 0
                               : row->dir == PKI_KUBE_DIR                         ? 1
                                                                                  : 2;

                if (i < files) {
                        pki_row_path(row, p, i ? pki_row_crt(row) : pki_row_key(row), out);
                        return out;
                }
                i -= files;
        }
        return NULL;
}

const char *pki_path(const char *cert_dir, const char *kube_dir, size_t i, char out[PATH_MAX]) {
        const struct pki_params p = { .root = "", .cert_dir = cert_dir, .kube_dir = kube_dir };

        return path_in(1U << PKI_CERT_DIR | 1U << PKI_KUBE_DIR, &p, i, out);
}

const char *pki_witness_path(const char *cert_dir, const char *kube_dir, size_t i, char out[PATH_MAX]) {
        const struct pki_params p = {
                .root = "", .cert_dir = cert_dir, .kube_dir = kube_dir, .witness = true
        };

        return path_in(1U << PKI_CERT_DIR | 1U << PKI_KUBE_DIR, &p, i, out);
}

const char *pki_triarch_path(size_t i, char out[PATH_MAX]) {
        return path_in(1U << PKI_TRIARCH_DIR, &(struct pki_params){ .root = "" }, i, out);
}
