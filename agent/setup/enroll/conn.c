#include "agent/setup/enroll/conn.h"
#include <errno.h>
#include <openssl/err.h>

int enroll_conn_send(struct tls_conn *c, const struct enroll_message *m, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = enroll_encode(m, &text, &size);

        if (r < 0)
                return error_errno(e, r, NULL, "failed to encode the enrollment message");
        return tls_conn_send(c, text, size, e);
}

int enroll_conn_recv(struct tls_conn *c, struct enroll_message *ret, struct error *e) {
        /* A server's peers are unauthenticated. */
        size_t size = 0, max = SSL_is_server(c->ssl) ? ENROLL_REQUEST_MAX : TLS_FRAME_MAX;
        CLEANUP(freep) char *text = malloc(max);
        int r;

        if (!text)
                return error_memory(e);
        r = tls_conn_recv(c, text, max, &size, e);
        if (r < 0 && r != -EMSGSIZE)
                return r;
        if (r >= 0)
                r = enroll_decode(text, size, ret);
        if (r < 0)
                error_set(e, EXIT_FAILED, "%s",
                          r == -EPROTO ? "the peer uses a different version of the enrollment protocol"
                                       : "the peer sent an invalid enrollment message");
        return r;
}

int enroll_conn_exporter(struct tls_conn *c, uint8_t out[PKI_EXPORTER_SIZE]) {
        static const char label[] = ENROLL_EXPORTER_LABEL;

        if (SSL_export_keying_material(c->ssl, out, PKI_EXPORTER_SIZE, label, sizeof label - 1, NULL, 0, 0) ==
            1)
                return 0;
        ERR_clear_error();
        return -EIO;
}
