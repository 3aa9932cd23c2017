#include "agent/base/clients/served.h"
#include "agent/base/clients/etcd.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "vrrp/protocol/ip.h"
#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>

static const struct {
        const char *name;
        uint16_t port; /* 0: the API server's port */
        bool mutual;   /* requires a client certificate */
} servers[] = {
        { "apiserver", 0, false },
        { "etcd-server", PORT_ETCD_CLIENTS, true },
        { "etcd-peer", PORT_ETCD_MEMBERS, true },
        { "kubelet-server", PORT_KUBELET, false },
};

bool served_port_of(const struct config *c, const char *name, struct served_port *ret) {
        struct etcd_files files;

        for (size_t i = 0; i < ARRAY_SIZE(servers); i++) {
                if (strcmp(name, servers[i].name) != 0)
                        continue;
                *ret = (struct served_port){ .port = servers[i].port ? servers[i].port : c->bind_port };
                /* etcd's peer port listens only on the node IP, and the other servers listen there too. */
                snprintf(ret->address, sizeof ret->address, "%s",
                         c->advertise_address ? c->advertise_address : "127.0.0.1");
                if (servers[i].mutual && etcd_files_init(&files, "", c->cert_dir) == 0) {
                        memcpy(ret->crt, files.crt, sizeof ret->crt);
                        memcpy(ret->key, files.key, sizeof ret->key);
                }
                return true;
        }
        return false;
}

/* ---- one probe ---- */

struct handshake {
        SSL *ssl; /* NULL: finished */
        int fd;
        short wants; /* events for poll() */
};

static void handshake_end(struct handshake *t) {
        SSL_free(t->ssl);
        t->ssl = NULL;
        if (t->fd >= 0)
                close(t->fd);
        t->fd = -1;
        ERR_clear_error();
}

static void use_client_cert(SSL *ssl, const struct served_port *port) {
        if (*port->crt && (SSL_use_certificate_chain_file(ssl, port->crt) != 1 ||
                           SSL_use_PrivateKey_file(ssl, port->key, SSL_FILETYPE_PEM) != 1))
                SSL_certs_clear(ssl);
}

static int begin_connect(const struct served_port *port, int *ret_fd) {
        struct sockaddr_storage to;
        struct vrrp_ip ip;
        socklen_t size;

        if (vrrp_ip_parse(port->address, &ip) < 0)
                return -EINVAL;
        size = vrrp_ip_sockaddr(&ip, port->port, 0, &to);
        if ((*ret_fd = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) < 0)
                return -errno;
        return connect(*ret_fd, (struct sockaddr *)&to, size) < 0 && errno != EINPROGRESS ? -errno : 0;
}

static void handshake_begin(struct handshake *t, SSL_CTX *ctx, const struct served_port *port,
                            struct served *ret) {
        int r;

        *ret = (struct served){ .state = SERVED_SILENT };
        *t = (struct handshake){ .fd = -1, .wants = POLLOUT };
        if ((r = begin_connect(port, &t->fd)) == 0 && ctx && (t->ssl = SSL_new(ctx)) &&
            SSL_set_fd(t->ssl, t->fd) == 1) {
                use_client_cert(t->ssl, port);
                return;
        }
        if (r == -ECONNREFUSED)
                ret->state = SERVED_CLOSED;
        handshake_end(t);
}

static void read_peer_cert(SSL *ssl, struct served *ret) {
        X509 *crt = SSL_get0_peer_certificate(ssl);
        struct tm tm;

        if (!crt || ASN1_TIME_to_tm(X509_get0_notAfter(crt), &tm) != 1 ||
            X509_digest(crt, EVP_sha256(), ret->hash, NULL) != 1)
                return;
        X509_NAME_get_text_by_NID(X509_get_subject_name(crt), NID_commonName, ret->common_name,
                                  sizeof ret->common_name);
        ret->ends = timegm(&tm);
        ret->state = SERVED_CERT;
}

/* Continues the handshake. A server that rejects the client has already presented its certificate. */
static void handshake_step(struct handshake *t, struct served *ret) {
        socklen_t size = sizeof(int);
        int failed = 0, r;

        if (getsockopt(t->fd, SOL_SOCKET, SO_ERROR, &failed, &size) == 0 && failed == ECONNREFUSED) {
                ret->state = SERVED_CLOSED;
                handshake_end(t);
                return;
        }
        r = SSL_connect(t->ssl);
        switch (SSL_get_error(t->ssl, r)) {
        case SSL_ERROR_WANT_READ:
                t->wants = POLLIN;
                return;
        case SSL_ERROR_WANT_WRITE:
                t->wants = POLLOUT;
                return;
        default:
                break;
        }
        read_peer_cert(t->ssl, ret);
        if (r == 1)
                SSL_shutdown(t->ssl);
        handshake_end(t);
}

/* ---- all probes ---- */

/* Waits for activity. Returns false if all handshakes have finished or the deadline has passed. */
static bool wait_for_any(const struct handshake *handshakes, struct pollfd *fds, size_t n, int64_t end_us) {
        int64_t left_us = end_us - monotonic_us();
        size_t open = 0;

        for (size_t i = 0; i < n; i++) {
                fds[i] = (struct pollfd){ .fd = handshakes[i].ssl ? handshakes[i].fd : -1,
                                          .events = handshakes[i].wants };
                open += handshakes[i].ssl != NULL;
        }
        return open > 0 && left_us > 0 &&
               (poll(fds, n, (int)((left_us + 999) / 1000)) >= 0 || errno == EINTR);
}

static void handshake_all(struct handshake *handshakes, struct pollfd *fds, size_t n, int64_t end_us,
                          struct served *ret) {
        while (wait_for_any(handshakes, fds, n, end_us))
                for (size_t i = 0; i < n; i++)
                        if (handshakes[i].ssl && fds[i].revents)
                                handshake_step(&handshakes[i], &ret[i]);
        for (size_t i = 0; i < n; i++) {
                if (handshakes[i].ssl)
                        read_peer_cert(handshakes[i].ssl,
                                       &ret[i]); /* the handshake may have stalled after the certificate */
                handshake_end(&handshakes[i]);
        }
}

void served_fetch(const struct served_port *ports, size_t n, unsigned timeout_ms, struct served *ret) {
        int64_t end_us = monotonic_us() + (int64_t)timeout_ms * 1000;
        struct sigaction ignore = { .sa_handler = SIG_IGN }, before;
        CLEANUP(freep) struct pollfd *fds = calloc(n + 1, sizeof *fds);
        CLEANUP(freep) struct handshake *handshakes = calloc(n + 1, sizeof *handshakes);
        SSL_CTX *ctx = SSL_CTX_new(TLS_client_method()); /* verifies nothing by default */

        memset(ret, 0, n * sizeof *ret);
        for (size_t i = 0; i < n; i++)
                ret[i].state = SERVED_SILENT;
        if (ctx && fds && handshakes) {
                sigaction(SIGPIPE, &ignore, &before); /* OpenSSL may write to a closed connection */
                for (size_t i = 0; i < n; i++)
                        handshake_begin(&handshakes[i], ctx, &ports[i], &ret[i]);
                handshake_all(handshakes, fds, n, end_us, ret);
                sigaction(SIGPIPE, &before, NULL);
        }
        SSL_CTX_free(ctx);
        ERR_clear_error();
}
