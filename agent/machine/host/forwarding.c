#include "agent/machine/host/forwarding.h"
#include "agent/base/util/macros.h"
#include <fcntl.h>
#include <sys/socket.h>

static bool is_on(int version, const char *interface, const char *name, bool otherwise) {
        CLEANUP(closep) int fd = -1;
        char path[96], value;

        snprintf(path, sizeof path, "/proc/sys/net/ipv%d/conf/%.15s/%s", version, interface, name);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 || read(fd, &value, 1) != 1)
                return otherwise;
        return value != '0';
}

bool host_forwards(int family, const char *interface, char ret_key[HOST_FORWARDING_KEY]) {
        *ret_key = '\0';
        if (family == AF_INET6) {
                /* Here an interface's "forwarding" only selects the router's role in neighbor discovery. */
                if (!is_on(6, "all", "forwarding", true) && !is_on(6, interface, "force_forwarding", false))
                        snprintf(ret_key, HOST_FORWARDING_KEY, "net.ipv6.conf.all.forwarding");
        } else if (!is_on(4, "all", "forwarding", true)) { /* the replies arrive on other interfaces */
                snprintf(ret_key, HOST_FORWARDING_KEY, "net.ipv4.ip_forward");
        } else if (!is_on(4, interface, "forwarding", true)) { /* slashes, because the name may have a dot */
                snprintf(ret_key, HOST_FORWARDING_KEY, "net/ipv4/conf/%.15s/forwarding", interface);
        }
        return !*ret_key;
}
