#include "agent/setup/enroll/client.h"
#include "agent/base/config/settings.h"
#include "agent/base/tls/tcp.h"
#include "agent/base/util/file.h"
#include "pki/pin.h"
#include "vrrp/protocol/ip.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509.h>
#include <sys/socket.h>

enum { EXCHANGE_TIMEOUT_MS = 45000 };

static int local_address(int fd, char out[ENROLL_ADDRESS_SIZE]) {
        struct sockaddr_storage sa = { 0 };
        socklen_t size = sizeof sa;
        struct vrrp_ip ip;

        if (getsockname(fd, (void *)&sa, &size) < 0)
                return -errno;
        ip = vrrp_ip_of_sockaddr(&sa);
        snprintf(out, ENROLL_ADDRESS_SIZE, "%s", vrrp_ip_text(&ip).v);
        return *out ? 0 : -EAFNOSUPPORT;
}

int enroll_connect(const char *host, uint16_t port, const char *local, unsigned timeout_ms,
                   char ret_local[ENROLL_ADDRESS_SIZE], struct error *e) {
        const char *unresolved = NULL;
        char server[CONFIG_HOST_PORT_SIZE];
        int fd = tcp_connect(host, port, local, timeout_ms, &unresolved);
        int r = fd;

        if (fd >= 0)
                r = local_address(fd, ret_local);
        if (unresolved)
                return error_file(e, r, NULL, "failed to resolve \"%s\": %s", host, unresolved);
        if (r < 0) {
                error_set(e, EXIT_FAILED,
                          "failed to connect to %s%s%s: %s. Check that `systemctl status "
                          "triarch-enroll.socket` on that master shows it listening, and that no firewall "
                          "blocks the port",
                          config_host_port(host, port, server), local ? " from " : "", local ? local : "",
                          strerror(-r));
                if (fd >= 0)
                        close(fd);
                return r;
        }
        return fd;
}

/* Reports the server's refusal, with a prefix that distinguishes it from local errors. */
static int refused(const struct enroll_refusal *f, struct enroll_result *ret, struct error *e) {
        ret->refusal = *f;
        error_set(e, EXIT_FAILED, "the master refused the join: %.900s (%s)", f->message,
                  enroll_code_name(f->code));
        return -EACCES;
}

static int expect(struct tls_conn *c, enum enroll_type type, struct enroll_message *m,
                  struct enroll_result *ret, struct error *e) {
        int r = enroll_conn_recv(c, m, e);

        if (r < 0)
                return r;
        if (m->type == ENROLL_REFUSAL)
                return refused(&m->refusal, ret, e);
        if (m->type == type)
                return 0;
        enroll_message_done(m);
        error_set(e, EXIT_FAILED, "the master sent an unexpected message");
        return -EBADMSG;
}

static int fill_request(struct tls_conn *c, const struct enroll_joiner *j, const char *cluster_id,
                        const uint8_t kp[PKI_KP_SIZE], struct enroll_request *q, struct pki_transcript *t) {
        int r;

        snprintf(q->token_id, sizeof q->token_id, "%.*s", PKI_TOKEN_ID, j->token);
        snprintf(q->node_name, sizeof q->node_name, "%s", j->node_name);
        snprintf(q->node_address, sizeof q->node_address, "%s", j->address);
        snprintf(q->csr, sizeof q->csr, "%s", j->csr ? j->csr : "");
        q->node_ips = j->node_ips;
        q->role = j->role;
        memcpy(q->joiner_pub, j->pub, sizeof q->joiner_pub);
        *t = (struct pki_transcript){ .cluster_id = cluster_id,
                                      .token_id = q->token_id,
                                      .role = enroll_role_name(q->role),
                                      .csr = q->csr,
                                      .node_name = q->node_name,
                                      .node_address = q->node_address };
        memcpy(t->joiner_pub, j->pub, sizeof t->joiner_pub);
        if ((r = enroll_conn_exporter(c, t->exporter)) < 0)
                return r;
        q->clock_ns = t->clock_ns = j->clock_ns(j->userdata);
        return pki_proof_make(kp, t, q->proof);
}

int enroll_payload_pin(const struct enroll_payload *payload, char out[PKI_PIN_SIZE]) {
        const char *pem = payload->entries[ENROLL_CA_CRT];
        BIO *bio = BIO_new_mem_buf(pem, (int)strlen(pem));
        X509 *ca = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
        int r = -EBADMSG;

        if (ca)
                r = pki_cert_pin(ca, out);
        X509_free(ca);
        BIO_free(bio);
        ERR_clear_error();
        return r;
}

/* The payload is authentic, because it was encrypted under Kp. Its role and its CA are still checked
 * against the request and the pins before anything is written. */
static int check_payload(const struct enroll_payload *payload, const struct enroll_joiner *j) {
        const struct tls_pins *pins = j->pins;
        char pin[PKI_PIN_SIZE];

        if (payload->role != j->role || enroll_payload_pin(payload, pin) < 0)
                return -EBADMSG;
        for (size_t i = 0; i < pins->n; i++)
                if (!strcmp(pin, pins->v[i]))
                        return 0;
        return -EBADMSG;
}

static int open_payload(const struct enroll_joiner *j, const uint8_t kp[PKI_KP_SIZE],
                        const struct pki_transcript *t, const struct enroll_grant *g,
                        struct enroll_payload *ret) {
        uint8_t *plain = NULL;
        size_t size = 0;
        int r;

        if ((r = pki_payload_open(kp, t, j->priv, (struct pki_bytes){ g->sealed, g->size }, &plain, &size)) <
            0)
                return r;
        r = enroll_payload_decode(plain, size, ret);
        secret_free_bytes(plain, size);
        if (r < 0)
                return r;
        if ((r = check_payload(ret, j)) < 0)
                enroll_payload_done(ret);
        return r;
}

static int exchange(struct tls_conn *c, const struct enroll_joiner *j, const uint8_t kp[PKI_KP_SIZE],
                    struct enroll_result *ret, struct error *e) {
        struct enroll_message m;
        struct enroll_message request = { .type = ENROLL_REQUEST };
        struct pki_transcript t;
        int r;

        if ((r = expect(c, ENROLL_HELLO, &m, ret, e)) < 0)
                return r;
        if ((r = fill_request(c, j, ret->cluster_id, kp, &request.request, &t)) < 0)
                return error_errno(e, r, NULL, "failed to compute the token proof");
        ret->sent = true; /* before the call, because a request may arrive despite an error */
        if ((r = enroll_conn_send(c, &request, e)) < 0 || (r = expect(c, ENROLL_GRANT, &m, ret, e)) < 0)
                return r;
        r = open_payload(j, kp, &t, &m.grant, &ret->payload);
        enroll_message_done(&m);
        if (r < 0)
                return error_file(e, r, NULL,
                                  "the enrollment bundle from the master is corrupt or belongs to another "
                                  "cluster, and was discarded");
        return 0;
}

static int use_token(struct tls_conn *c, const struct enroll_joiner *j, struct enroll_result *ret,
                     struct error *e) {
        uint8_t kp[PKI_KP_SIZE];
        int r = pki_token_kp(j->token, kp);

        if (r < 0)
                error_set(e, EXIT_INPUT,
                          "--token: expected 6 lowercase letters or digits, a dot, and 16 more");
        else
                r = exchange(c, j, kp, ret, e);
        OPENSSL_cleanse(kp, sizeof kp);
        return r;
}

int enroll_request_payload(int fd, const struct enroll_joiner *j, struct enroll_result *ret,
                           struct error *e) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *ctx = NULL;
        struct tls_trust trust = { .pins = *j->pins };
        struct tls_conn c;
        int r;

        *ret = (struct enroll_result){ 0 };
        if ((r = tls_context_client(&trust, &ctx, e)) < 0)
                return r;
        r = tls_conn_open(&c, ctx, fd, false, EXCHANGE_TIMEOUT_MS, e);
        if (r < 0 && *trust.refusal.message) {
                *e = trust.refusal;
                r = -EIO;
        }
        /* Only now is the server known to be a master of the pinned cluster. */
        if (r == 0) {
                memcpy(ret->cluster_id, trust.cluster_id, sizeof ret->cluster_id);
                r = use_token(&c, j, ret, e);
        }
        tls_conn_close(&c);
        return r;
}
