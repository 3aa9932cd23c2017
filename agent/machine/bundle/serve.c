#include "agent/machine/bundle/serve.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/settings.h"
#include "agent/machine/bundle/store.h"
#include "agent/machine/bundle/wire.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <sys/stat.h>

enum { NOBODY = 65534 };

static int load_tls(const char *root, SSL_CTX **ret, struct error *e) {
        char file[PATH_MAX], crt[PATH_MAX], key[PATH_MAX], ca[PATH_MAX];
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if (root_path(file, root, TRIARCH_CONFIG_FILE) < 0 || root_path(crt, root, TRIARCH_ENROLL_CRT) < 0 ||
            root_path(key, root, TRIARCH_ENROLL_KEY) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &c, e)) < 0)
                return r;
        if (!c->cluster || root_path_below(ca, root, c->cert_dir, "ca.crt") < 0)
                return error_set(e, EXIT_FAILED, "this machine is not a master");
        if ((r = tls_context_server(crt, key, ca, ret, e)) < 0)
                return r;
        if (SSL_CTX_load_verify_locations(*ret, ca, NULL) != 1)
                return error_file(e, -EBADMSG, ca, "not a valid CA certificate");
        /* The cluster CA may be an intermediate CA. */
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(*ret), X509_V_FLAG_PARTIAL_CHAIN);
        SSL_CTX_set_verify(*ret, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
        return 0;
}

static int drop_privileges(struct error *e) {
        if (geteuid() == 0 && (setgroups(0, NULL) < 0 || setgid(NOBODY) < 0 || setuid(NOBODY) < 0))
                return error_errno(e, -errno, NULL, "failed to become the user nobody");
        return 0;
}

/* Returns the node's name, or NULL if the certificate is not a node's. */
static const char *node_of(SSL *ssl, char name[320]) {
        static const char prefix[] = "system:node:";
        X509_NAME *subject = X509_get_subject_name(SSL_get0_peer_certificate(ssl));
        char group[32];

        if (X509_NAME_get_text_by_NID(subject, NID_organizationName, group, sizeof group) < 0 ||
            strcmp(group, "system:nodes") != 0 ||
            X509_NAME_get_text_by_NID(subject, NID_commonName, name, 320) < 0 ||
            strncmp(name, prefix, strlen(prefix)) != 0)
                return NULL;
        return name + strlen(prefix);
}

static int send_file(struct tls_conn *c, int dir, const struct wire_request *q, struct error *e) {
        const char *colon = strchr(q->file, ':');
        char name[OCI_DIGEST + 8], block[STORE_BLOCK];
        CLEANUP(closep) int fd = -1;
        struct stat st;
        off_t at;
        int r;

        snprintf(name, sizeof name, "%s%s", colon ? colon + 1 : q->file, colon ? "" : ".json");
        fd = dir < 0 ? -1 : openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 && dir >= 0 && colon) {
                snprintf(name, sizeof name, STORE_IMAGES "/%s", colon + 1);
                fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        }
        if (fd < 0 || fstat(fd, &st) < 0)
                return wire_size_send(c, -1, e);
        at = q->offset < st.st_size ? q->offset : st.st_size;
        for (r = wire_size_send(c, st.st_size - at, e); r == 0 && at < st.st_size;) {
                ssize_t n = pread(fd, block, sizeof block, at);

                if (n <= 0)
                        return error_errno(e, n < 0 ? -errno : -EIO, name, "failed to read");
                r = tls_conn_write(c, block, (size_t)n, e);
                at += n;
        }
        return r;
}

static int serve_requests(struct tls_conn *c, int dir, struct error *e) {
        struct wire_request q;
        char subject[320];
        const char *node = node_of(c->ssl, subject);
        unsigned n = 0;
        int r;

        if (!node)
                return error_set(e, EXIT_FAILED,
                                 "refused a client whose certificate is not a node certificate");
        c->call_ms = WIRE_IDLE_MS;
        while ((r = wire_request_recv(c, &q, e)) == 0 && (r = send_file(c, dir, &q, e)) == 0)
                n++;
        progress_print("answered %u requests of node %s", n, node);
        return r == -ECONNRESET ? 0 : r;
}

int bundle_serve(const char *root, int fd, struct error *e) {
        CLEANUP(SSL_CTX_freep) SSL_CTX *tls = NULL;
        CLEANUP(tls_conn_close) struct tls_conn c = { 0 };
        CLEANUP(closep) int dir = -1;
        struct store store;
        struct error why;
        int r;

        if (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) < 0)
                return error_set(e, EXIT_INPUT,
                                 "standard input is not a TCP connection. Only triarch-bundle.socket runs "
                                 "this command");
        if ((r = store_of_machine(root, &store, e)) < 0 || (r = load_tls(root, &tls, e)) < 0)
                return r;
        dir = open(store.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if ((r = drop_privileges(e)) < 0)
                return r;
        signal(SIGPIPE, SIG_IGN);
        if (tls_conn_open(&c, tls, fd, true, WIRE_HANDSHAKE_MS, &why) == 0)
                return serve_requests(&c, dir, e);
        progress_print("closed a connection without a certificate of this cluster: %s", why.message);
        return 0;
}
