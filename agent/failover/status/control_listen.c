#include "agent/failover/status/control_listen.h"
#include "agent/base/util/macros.h"
#include <endian.h>
#include <errno.h>
#include <grp.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/xattr.h>

#define STATUS_GROUP "triarch-status"

enum { BACKLOG = 64, SOCKET_MODE = 0660 };

/* Removes a socket file without a listener, which a killed agent left behind. */
static int remove_stale(const struct sockaddr_un *a) {
        CLEANUP(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct stat st;

        if (fd < 0)
                return -errno;
        if (lstat(a->sun_path, &st) < 0)
                return errno == ENOENT ? 0 : -errno;
        if (!S_ISSOCK(st.st_mode))
                return -ENOTSOCK;
        if (connect(fd, (const struct sockaddr *)a, sizeof *a) == 0 || errno == EAGAIN)
                return -EADDRINUSE;
        return unlink(a->sun_path) < 0 ? -errno : 0;
}

struct acl {
        uint32_t version;
        struct {
                uint16_t tag, rights;
                uint32_t id;
        } v[5];
};

/* Grants STATUS_GROUP access to the socket. Users who only read the status then need not be in the agent's
 * own group, which can read the VIP key. The ACL is in the kernel's format (linux/posix_acl_xattr.h). */
static void grant_status_group(const char *path) {
        enum { READ_WRITE = 6, UNDEFINED = -1 };
        struct group g, *found = NULL;
        char buffer[4096];

        if (getgrnam_r(STATUS_GROUP, &g, buffer, sizeof buffer, &found) != 0 || !found)
                return;
        const struct acl acl = { htole32(POSIX_ACL_XATTR_VERSION),
                                 { { htole16(ACL_USER_OBJ), htole16(READ_WRITE), htole32(UNDEFINED) },
                                   { htole16(ACL_GROUP_OBJ), htole16(READ_WRITE), htole32(UNDEFINED) },
                                   { htole16(ACL_GROUP), htole16(READ_WRITE), htole32(g.gr_gid) },
                                   { htole16(ACL_MASK), htole16(READ_WRITE), htole32(UNDEFINED) },
                                   { htole16(ACL_OTHER), 0, htole32(UNDEFINED) } } };

        (void)setxattr(path, "system.posix_acl_access", &acl, sizeof acl,
                       0); /* the file system may not support ACLs */
}

int control_listen_unix(const char *path) {
        CLEANUP(closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_un a = { .sun_family = AF_UNIX };
        mode_t mask;
        int r;

        if (fd < 0)
                return -errno;
        if (strlen(path) >= sizeof a.sun_path)
                return -ENAMETOOLONG;
        memcpy(a.sun_path, path, strlen(path));
        if ((r = remove_stale(&a)) < 0)
                return r;
        mask = umask(0777 & ~SOCKET_MODE); /* create the socket with its final mode */
        r = bind(fd, (const struct sockaddr *)&a, sizeof a) < 0 || listen(fd, BACKLOG) < 0 ? -errno : 0;
        umask(mask);
        if (r < 0)
                return r;
        grant_status_group(path);
        return TAKE_FD(fd);
}

int control_listen_loopback(uint16_t port) {
        CLEANUP(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_in a = { .sin_family = AF_INET,
                                 .sin_port = htons(port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)) < 0 ||
            bind(fd, (const struct sockaddr *)&a, sizeof a) < 0 || listen(fd, BACKLOG) < 0)
                return -errno;
        return TAKE_FD(fd);
}

static int set_option(int fd, int level, int name, int value) {
        return setsockopt(fd, level, name, &value, sizeof value);
}

/* Two listening sockets may overlap only if both have SO_REUSEPORT and belong to the same user. */
static int listen_on_all(int family, in_port_t port) {
        CLEANUP(closep) int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        const struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = port };
        const struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = port };
        int r;

        if (fd < 0 || set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) < 0 ||
            set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1) < 0)
                return -errno;
        if (family == AF_INET)
                r = bind(fd, (const struct sockaddr *)&v4, sizeof v4);
        else if ((r = set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0)) == 0)
                r = bind(fd, (const struct sockaddr *)&v6, sizeof v6);
        if (r < 0 || listen(fd, BACKLOG) < 0)
                return -errno;
        return TAKE_FD(fd);
}

int control_listen_beside(int loopback, int family) {
        struct sockaddr_in a = { 0 };
        socklen_t size = sizeof a;
        int r;

        if (getsockname(loopback, (struct sockaddr *)&a, &size) < 0 ||
            set_option(loopback, SOL_SOCKET, SO_REUSEPORT, 1) < 0)
                return -errno;
        r = listen_on_all(family, a.sin_port);
        return r == -EAFNOSUPPORT ? listen_on_all(AF_INET, a.sin_port) : r;
}
