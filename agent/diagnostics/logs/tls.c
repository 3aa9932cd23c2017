#include "agent/diagnostics/logs/tls.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "pki/ossl.h"

static bool has_only_name(X509 *cert, const char *name) {
        const X509_NAME *subject = X509_get_subject_name(cert);
        int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
        const ASN1_STRING *cn = at < 0 ? NULL : X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at));

        return cn && X509_NAME_get_index_by_NID(subject, NID_commonName, at) < 0 &&
               (size_t)ASN1_STRING_length(cn) == strlen(name) &&
               !memcmp(ASN1_STRING_get0_data(cn), name, strlen(name));
}

static bool is_of_master(X509 *cert) {
        return X509_get_extension_flags(cert) & EXFLAG_XKUSAGE &&
               X509_get_extended_key_usage(cert) & XKU_SSL_SERVER &&
               (has_only_name(cert, "triarch-enroll") || has_only_name(cert, "kube-apiserver"));
}

static int verify_peer(X509_STORE_CTX *store, void *userdata) {
        X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(store);

        (void)userdata;
        if (!is_of_master(X509_STORE_CTX_get0_cert(store))) {
                X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED);
                return 0;
        }
        /* The cluster's CA may be an intermediate CA whose root is not installed. */
        return X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_NO_CHECK_TIME) ==
                       1 &&
               X509_VERIFY_PARAM_set_purpose(param, X509_PURPOSE_SSL_SERVER) == 1 &&
               X509_verify_cert(store) == 1;
}

static int load_failed(const char *path, struct error *e) {
        ERR_clear_error();
        if (access(path, R_OK) < 0)
                return error_set(e, EXIT_FAILED, "failed to read %s: %s", path, strerror(errno));
        return error_set(e, EXIT_FAILED, "%s is not a valid certificate or key", path);
}

int log_tls_new(const char *root, const char *cert_dir, SSL_CTX **ret, struct error *e) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *ctx = tls_context_new(TLS_method());
        bool enrolls = root_has(root, TRIARCH_ENROLL_CRT);
        const char *dir = enrolls ? TRIARCH_PKI_DIR : cert_dir;
        char ca[PATH_MAX], crt[PATH_MAX], key[PATH_MAX];
        int r;

        if (!ctx)
                return error_memory(e);
        if ((r = root_path_below(ca, root, cert_dir, "ca.crt")) < 0 ||
            (r = root_path_below(crt, root, dir, enrolls ? "enroll.crt" : "apiserver.crt")) < 0 ||
            (r = root_path_below(key, root, dir, enrolls ? "enroll.key" : "apiserver.key")) < 0)
                return error_errno(e, r, NULL, "failed to find the certificates");
        if (SSL_CTX_load_verify_locations(ctx, ca, NULL) != 1)
                return load_failed(ca, e);
        if (SSL_CTX_use_certificate_chain_file(ctx, crt) != 1)
                return load_failed(crt, e);
        if (SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1)
                return load_failed(key, e);
        SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        SSL_CTX_set_cert_verify_callback(ctx, verify_peer, NULL);
        *ret = TAKE_PTR(ctx);
        return 0;
}

static bool has_expired(const X509 *cert) {
        return X509_cmp_current_time(X509_get0_notAfter(cert)) <= 0;
}

/* Requires two of three matches. One is too few, because a new master may reuse a removed master's name or
 * address. Three are too many, because a master may connect from another of its addresses, and an adopted
 * etcd member need not have its node's name. */
static bool belongs_to(X509 *cert, const char *peer, const struct log_master *m) {
        const struct vrrp_ip_text address = vrrp_ip_text(&m->address);
        bool has_name = X509_check_host(cert, m->name, 0, X509_CHECK_FLAG_NO_WILDCARDS, NULL) == 1;
        bool has_address = X509_check_ip_asc(cert, address.v, 0) == 1;

        return has_name + has_address + !strcmp(peer, address.v) >= 2;
}

const char *log_tls_refusal(const SSL *ssl, const char *peer, const struct log_masters *masters) {
        CLEANUP(X509_freep) X509 *cert = SSL_get_peer_certificate(ssl);

        if (has_expired(cert) && !has_expired(SSL_get_certificate(ssl)))
                return "the client's certificate has expired. Renew it with `triarch certs renew`, or read "
                       "the logs from another master";
        for (size_t i = 0; i < masters->n; i++)
                if (belongs_to(cert, peer, &masters->v[i]))
                        return NULL;
        return masters->complete ? "the client's certificate does not belong to a current master. Read the "
                                   "logs from another master"
                                 : NULL;
}

static void restart_timeout(struct log_conn *c) {
        c->tls.deadline_us = monotonic_us() + (int64_t)c->timeout_ms * 1000;
}

int log_conn_recv(struct log_conn *c, size_t max, struct log_frame *ret, struct error *e) {
        uint8_t header[LOG_HEADER];
        int r;

        restart_timeout(c);
        if ((r = tls_conn_read(&c->tls, header, sizeof header, e)) < 0)
                return r;
        *ret = log_get_header(header);
        if (ret->size > max)
                return error_set(e, EXIT_FAILED, "the peer sent a message of %zu bytes, but the limit is %zu",
                                 ret->size, max);
        if (ret->size >= c->allocated) {
                free(c->payload);
                c->payload = malloc(ret->size + 1);
                c->allocated = c->payload ? ret->size + 1 : 0;
        }
        if (!(ret->data = c->payload))
                return error_memory(e);
        return tls_conn_read(&c->tls, c->payload, ret->size, e);
}

static ssize_t stream_write(void *cookie, const char *data, size_t size) {
        struct log_conn *c = cookie;

        restart_timeout(c);
        return tls_conn_write(&c->tls, data, size, NULL) < 0 ? 0 : (ssize_t)size;
}

FILE *log_conn_stream(struct log_conn *c) {
        return fopencookie(c, "w", (cookie_io_functions_t){ .write = stream_write });
}
