#include "agent/setup/enroll/service.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/enroll/server.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <systemd/sd-daemon.h>

enum { MAX_SOCKETS = 8, REJECT_MS = 2000 };

/* Parses an address such as "127.0.0.1:7644" or "[::1]:7644". Loopback and wildcard addresses ("[::]") are
 * allowed. */
static int parse_listen(const char *where, struct vrrp_ip *ip, uint16_t *ret_port) {
        const char *colon = strrchr(where, ':');
        bool bracket = colon && *where == '[' && colon[-1] == ']';
        char host[INET6_ADDRSTRLEN];
        uint64_t port;
        int n;

        if (!colon || !decimal_parse(colon + 1, 1, UINT16_MAX, &port))
                return -EINVAL;
        n = snprintf(host, sizeof host, "%.*s", (int)(colon - where) - 2 * bracket, where + bracket);
        if (n >= (int)sizeof host || vrrp_ip_parse(host, ip) < 0 || bracket != (ip->family == AF_INET6))
                return -EINVAL;
        *ret_port = (uint16_t)port;
        return 0;
}

static int open_socket(const char *where, int *ret, struct error *e) {
        struct sockaddr_storage sa;
        CLEANUP(closep) int fd = -1;
        struct vrrp_ip ip;
        socklen_t size;
        uint16_t port;

        if (parse_listen(where, &ip, &port) < 0)
                return error_set(e, EXIT_INPUT,
                                 "--listen: invalid address \"%s\": expected ADDRESS:PORT, with an IPv6 "
                                 "address in brackets",
                                 where);
        size = vrrp_ip_sockaddr(&ip, port, 0, &sa);
        fd = socket(sa.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) < 0 ||
            bind(fd, (const void *)&sa, size) < 0 || listen(fd, 64) < 0)
                return error_set(e, EXIT_FAILED, "cannot listen on %s: %s", where, strerror(errno));
        *ret = TAKE_FD(fd);
        return 0;
}

/* Gets the sockets that systemd passed, or opens the one that --listen specifies. */
static int get_sockets(const char *where, int fds[MAX_SOCKETS], size_t *ret_n, struct error *e) {
        int n = sd_listen_fds(1), flags;

        *ret_n = 0;
        if (where) {
                if (open_socket(where, &fds[0], e) < 0)
                        return -EIO;
                *ret_n = 1;
                return 0;
        }
        if (n <= 0 || n > MAX_SOCKETS)
                return error_set(e, EXIT_INPUT,
                                 "no socket was received from systemd. To run this command manually, use "
                                 "--listen ADDRESS:PORT");
        for (int i = 0; i < n; i++) {
                fds[i] = SD_LISTEN_FDS_START + i;
                /* systemd passes blocking sockets. A client that disconnects before accept() must not
                 * block the others. */
                if ((flags = fcntl(fds[i], F_GETFL)) < 0 || fcntl(fds[i], F_SETFL, flags | O_NONBLOCK) < 0)
                        return error_set(e, EXIT_FAILED,
                                         "failed to make the socket from systemd non-blocking: %s",
                                         strerror(errno));
        }
        *ret_n = (size_t)n;
        return 0;
}

/* Accepts and closes connections for a short time. If the service failed to start and left clients in the
 * queue, systemd would restart it immediately, in an endless loop. The delay also limits how often clients
 * can make the service start. */
static void reject_clients(const int *fds, size_t n) {
        int64_t end_us = monotonic_us() + REJECT_MS * INT64_C(1000), left_us;
        struct pollfd p[MAX_SOCKETS];
        int fd;

        for (size_t i = 0; i < n; i++)
                p[i] = (struct pollfd){ .fd = fds[i], .events = POLLIN };
        while ((left_us = end_us - monotonic_us()) > 0) {
                if (poll(p, n, (int)(left_us / 1000) + 1) <= 0)
                        return;
                for (size_t i = 0; i < n; i++)
                        if ((fd = accept4(fds[i], NULL, NULL, SOCK_CLOEXEC)) >= 0)
                                close(fd);
        }
}

static int serve(const char *root, const int *fds, size_t n, unsigned idle_s, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct enroll_host host;
        struct enroll_server s;
        struct enroll_ops ops;
        char file[PATH_MAX];
        int r;

        if (root_path(file, root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(file, NULL, &c, e)) < 0 || (r = enroll_host_init(&host, root, c, &ops, e)) < 0 ||
            (r = enroll_server_init(&s, root, c, &ops, e)) < 0)
                return r;
        r = enroll_listen(&s, fds, n, idle_s, e);
        enroll_server_done(&s);
        return r;
}

int enroll_service_run(const char *root, const char *listen_on, unsigned idle_s, struct error *e) {
        int fds[MAX_SOCKETS] = { -1 }, r;
        size_t n = 0;

        if ((r = get_sockets(listen_on, fds, &n, e)) < 0)
                return r;
        if ((r = serve(root, fds, n, idle_s, e)) == 0)
                return r;
        if (!listen_on)
                reject_clients(fds, n);
        return r;
}
