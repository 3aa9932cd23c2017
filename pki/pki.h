/* The cluster's PKI: the certificates, keys and kubeconfigs of kubeadm 1.36, defined in one table. They
 * are equivalent to kubeadm's in names, subjects, SANs, usages, SKI/AKI, validity, backdating, key
 * encoding and file modes.
 *
 * Existing files are validated, not overwritten. A certificate must parse, have the right issuer and
 * signature, match its key, be within its validity period, and have the expected subject, usages and SANs.
 * An invalid file results in -EINVAL, with the file and the reason in *e. A key without its certificate,
 * which a power failure can leave behind, gets a new certificate. A certificate without its key is -EINVAL
 * for a CA and for sa, which cannot be recreated; for a leaf, a new pair is created.
 *
 * This module does not read the clock: the caller passes `now`. It logs nothing, and it clears OpenSSL's
 * error queue. */
#ifndef PKI_PKI_H
#define PKI_PKI_H

#include <limits.h>
#include <stddef.h>
#include <sys/types.h>
#include <time.h>

struct pki_error {
        char file[PATH_MAX];   /* "" if the error is not about a file */
        char reason[512];      /* what is wrong, with the value */
        char remedy[256];      /* how to fix it; "" if obvious */
        bool outside_validity; /* a certificate has expired, or is not valid yet */
};

enum pki_alg { PKI_ECDSA_P256, PKI_ECDSA_P384, PKI_RSA_2048, PKI_RSA_3072, PKI_RSA_4096 };

/* Strings are borrowed for the duration of the call. Lists are NULL-terminated and may be NULL. */
struct pki_params {
        const char *root;     /* "" or the --root directory; prefix of every path opened */
        const char *cert_dir; /* /etc/kubernetes/pki */
        const char *kube_dir; /* /etc/kubernetes */
        const char *node_name;
        const char *cluster_name; /* kubernetes */
        const char *advertise_address;
        unsigned bind_port;        /* 6443 */
        const char *endpoint_host; /* controlPlaneEndpoint without its port: address or DNS name */
        unsigned endpoint_port;
        const char *service_ip;              /* first address of the service network */
        const char *dns_domain;              /* cluster.local */
        const char *const *cert_sans;        /* apiServer.certSANs */
        const char *const *etcd_server_sans; /* etcd.local.serverCertSANs */
        const char *const *etcd_peer_sans;
        enum pki_alg alg;
        unsigned leaf_s, ca_s; /* validity; 0: one year and ten years */
        bool requests;         /* with an external CA, write CSRs instead of certificates */
        bool witness;          /* skip the API server, controller-manager and scheduler */
        bool external_etcd;    /* no certificates for etcd and its clients */
        const char *etcd_crt;  /* the API server's client certificate for the external etcd; NULL: unknown */
        bool kubelet_to_endpoint; /* kubelet.conf points to the endpoint, as in kubeadm before 1.33 */
        bool dry_run;             /* read, validate and generate in memory, but write nothing */
        time_t now;               /* trusted wall clock, UTC */
        bool in_use; /* the files are in use: accept any key mode, and any subject with the same rights */
        bool super_admin; /* include super-admin.conf (first master only) */
};

/* The action taken on one file; `file` has no root prefix. In a dry run, PKI_TEXT follows the PKI_MADE of
 * a certificate, and `file` is then a human-readable description of that certificate. */
enum pki_action { PKI_KEPT, PKI_MADE, PKI_TEXT };
typedef void (*pki_report_fn)(void *userdata, enum pki_action action, const char *file);

/* Creates missing certificates and keys, and validates existing ones. `name` is one of kubeadm's
 * sub-phases (pki/table.c), or "all" for all of them in that order. Returns -ENOENT for an unknown name.
 *
 * A CA that has a certificate but no key is an external CA. The certificates that it signs must already
 * exist; otherwise the result is -EINVAL, and *e names the missing one. With p->requests ("all" only),
 * nothing is signed. Instead, each certificate of an external CA gets a key, and FILE.csr next to the
 * future FILE.crt. A kubeconfig gets NAME.conf with the key, and NAME.conf.csr; NAME.conf.crt completes it
 * later. */
int pki_certs_ensure(const struct pki_params *p, const char *name, pki_report_fn report, void *userdata,
                     struct pki_error *e);

/* Creates or validates one kubeconfig by name, or "all" of them (super-admin only with p->super_admin).
 * kubelet.conf is accepted in both of kubeadm's forms: with an embedded certificate, or referring to
 * /var/lib/kubelet/pki/kubelet-client-current.pem. */
int pki_kubeconfig_ensure(const struct pki_params *p, const char *name, pki_report_fn report, void *userdata,
                          struct pki_error *e);

/* Performs kubeadm's kubelet-finalize phase without waiting for the kubelet. Moves the client certificate
 * embedded in kubelet.conf to /var/lib/kubelet/pki/kubelet-client-<time>.pem (0600), points the symlink
 * kubelet-client-current.pem at it, and rewrites kubelet.conf to refer to the symlink. Does nothing if
 * this has already been done. */
int pki_kubelet_finalize(const struct pki_params *p, pki_report_fn report, void *userdata,
                         struct pki_error *e);

/* Return the i-th name that pki_certs_ensure() or pki_kubeconfig_ensure() accepts, or NULL past the end. */
const char *pki_certs_name(size_t i);
const char *pki_kubeconfig_name(size_t i);
/* Returns true if this item of pki_certs_ensure() contains no name or address of the node or the cluster. */
bool pki_certs_needs_no_address(const char *name);

/* Return the i-th path (without the root) that the two ensure functions can create in these directories,
 * for reset and for tests. The result is `out`, or NULL past the end. */
const char *pki_path(const char *cert_dir, const char *kube_dir, size_t i, char out[PATH_MAX]);
const char *pki_witness_path(const char *cert_dir, const char *kube_dir, size_t i, char out[PATH_MAX]);

/* Creates or validates triarch's own leaf certificates, which the cluster CA signs:
 * - /etc/triarch/pki/enroll.{crt,key}: server auth, CN "triarch-enroll". The SANs are the node name, the
 *   advertise address and the URI triarch://CLUSTER-ID/enroll. The key has mode 0600.
 * - /etc/triarch/pki/healthcheck-client.{crt,key}: client auth, CN "triarch-healthcheck", no O. The key is
 *   root:agent_gid 0640, so that the agent's user can read it; an existing key is checked for this. Pass
 *   (gid_t)-1 if the group is unknown, as with --root, to keep the default group. */
int pki_triarch_ensure(const struct pki_params *p, gid_t agent_gid, pki_report_fn report, void *userdata,
                       struct pki_error *e);
const char *pki_triarch_path(size_t i, char out[PATH_MAX]); /* lists its files, like pki_path() */

/* Finds the algorithm of a certificate's key. -EOPNOTSUPP: it is not one of enum pki_alg. */
int pki_cert_algorithm(const char *crt_path, enum pki_alg *ret);

enum { PKI_PIN_SIZE = 72, PKI_CLUSTER_ID_SIZE = 33 };
/* Computes kubeadm's discovery hash: "sha256:" and 64 hex digits over the CA's SubjectPublicKeyInfo. */
int pki_ca_pin(const char *ca_crt_path, char out[PKI_PIN_SIZE], struct pki_error *e);
/* Computes the cluster ID, which is the first 32 hex digits of that hash. */
int pki_cluster_id(const char *ca_crt_path, char out[PKI_CLUSTER_ID_SIZE], struct pki_error *e);

#endif
