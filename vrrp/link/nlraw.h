/* Helpers for netlink messages of any family. Pure. */
#ifndef VRRP_LINK_NLRAW_H
#define VRRP_LINK_NLRAW_H

#include <libmnl/libmnl.h>

/* An iterator over the messages in a buffer that recv() filled (4-byte aligned). */
struct vrrp_nl_messages {
        const struct nlmsghdr *next;
        int left;
};
struct vrrp_nl_messages vrrp_nl_messages(const void *buf, size_t size);
/* Returns the next complete message, or NULL. */
const struct nlmsghdr *vrrp_nl_next(struct vrrp_nl_messages *m);
/* Checks the buffer after the last message. Returns 0, or -EBADMSG if bytes are left over. */
int vrrp_nl_rest(const struct vrrp_nl_messages *m);

/* Reads the result of NLMSG_ERROR or NLMSG_DONE (0 or a negative errno) into *ret. Returns false if the
 * result is missing, except for NLMSG_DONE, where it is optional. */
bool vrrp_nl_result(const struct nlmsghdr *h, int *ret);

/* Clears buf and starts a message in it. NLM_F_REQUEST is added to the flags. */
struct nlmsghdr *vrrp_nl_request(void *buf, size_t size, uint16_t type, uint16_t flags, uint32_t seq);

#endif
