#include "agent/machine/host/netlink.h"
#include <errno.h>

enum { READ_SIZE = 32768 };

int netlink_transact(struct mnl_socket *nl, const struct nlmsghdr *h, mnl_cb_t on_message, void *userdata) {
        alignas(struct nlmsghdr) uint8_t buf[READ_SIZE];
        int r = MNL_CB_OK;

        if (mnl_socket_sendto(nl, h, h->nlmsg_len) < 0)
                return -errno;
        while (r == MNL_CB_OK) {
                const ssize_t n = mnl_socket_recvfrom(nl, buf, sizeof buf);

                if (n < 0)
                        return -errno;
                r = mnl_cb_run(buf, (size_t)n, 0, 0, on_message, userdata);
        }
        return r < 0 ? -errno : 0;
}
