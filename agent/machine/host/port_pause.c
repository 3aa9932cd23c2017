#include "agent/machine/host/port_pause.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/nlraw.h"
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/xfrm.h>

enum { MESSAGE_SIZE = 1024 };

DEFINE_CLEANUP(struct mnl_socket *, mnl_socket_close)

static int request(uint16_t type, const void *body, size_t size) {
        CLEANUP(mnl_socket_closep) struct mnl_socket *nl = mnl_socket_open2(NETLINK_XFRM, SOCK_CLOEXEC);
        alignas(struct nlmsghdr) uint8_t buf[MESSAGE_SIZE];
        struct nlmsghdr *h = vrrp_nl_request(buf, sizeof buf, type, NLM_F_ACK, 1);
        ssize_t n;

        memcpy(mnl_nlmsg_put_extra_header(h, size), body, size);
        if (!nl || mnl_socket_sendto(nl, h, h->nlmsg_len) < 0)
                return -errno;
        if ((n = mnl_socket_recvfrom(nl, buf, sizeof buf)) < 0)
                return -errno;
        return mnl_cb_run(buf, (size_t)n, 1, 0, NULL, NULL) < 0 ? -errno : 0;
}

static struct xfrm_selector selector(const struct vrrp_ip *source, uint16_t from_port, uint16_t to_port) {
        struct xfrm_selector s;

        memset(&s, 0, sizeof s); /* the kernel also compares the padding */
        memcpy(&s.saddr, source->b, vrrp_ip_size(source));
        s.family = source->family;
        s.prefixlen_s = vrrp_ip_bits(source);
        s.proto = IPPROTO_TCP;
        s.sport = htons(from_port);
        s.sport_mask = from_port ? UINT16_MAX : 0;
        s.dport = htons(to_port);
        s.dport_mask = to_port ? UINT16_MAX : 0;
        return s;
}

/* Fails if the operator has a policy with the same selector. */
static int block(const struct xfrm_selector *s, unsigned seconds) {
        const struct xfrm_userpolicy_info policy = { .sel = *s,
                                                     .lft.hard_add_expires_seconds = seconds,
                                                     .dir = XFRM_POLICY_OUT,
                                                     .action = XFRM_POLICY_BLOCK };

        return request(XFRM_MSG_NEWPOLICY, &policy, sizeof policy);
}

/* The lifetime alone is not enough, because it follows the wall clock, which may be set back. */
static void unblock(const struct xfrm_selector *s) {
        const struct xfrm_userpolicy_id id = { .sel = *s, .dir = XFRM_POLICY_OUT };

        (void)request(XFRM_MSG_DELPOLICY, &id, sizeof id);
}

int port_pause(const struct vrrp_ip *source, uint16_t port, unsigned seconds) {
        const struct xfrm_selector server = selector(source, port, 0), client = selector(source, 0, port);
        int r = block(&server, seconds + 1);

        if (r < 0)
                return r;
        r = block(&client, seconds + 1);
        if (r == 0) {
                wait_pause(seconds * 1000);
                unblock(&client);
        }
        unblock(&server);
        return r;
}
