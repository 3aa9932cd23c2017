/* The codec for the inet_diag messages that list and abort the TCP connections of an address. Pure. */
#ifndef VRRP_LINK_DIAGMSG_H
#define VRRP_LINK_DIAGMSG_H

#include "vrrp/protocol/ip.h"
#include <linux/inet_diag.h>

enum { VRRP_DIAG_REQUEST_MAX = 192 };

struct vrrp_diag {
        enum { VRRP_DIAG_SOCKET, VRRP_DIAG_END } kind;
        uint32_t seq;
        int error;                  /* END: result of a dump or an ACK; 0 or a negative errno */
        uint8_t family;             /* SOCKET: AF_INET6 also for an IPv4-mapped address */
        struct vrrp_ip local;       /* SOCKET: never in mapped form */
        struct inet_diag_sockid id; /* SOCKET: identifies it in a request to abort it */
};
typedef void vrrp_diag_fn(const struct vrrp_diag *m, void *userdata);

/* Calls fn for each message in buf (4-byte aligned, as recv() filled it). Returns 0, or -EBADMSG if the
 * remaining bytes are not a valid message. */
int vrrp_diag_parse(const void *buf, size_t size, vrrp_diag_fn *fn, void *userdata);
/* The next three functions build a request in buf (VRRP_DIAG_REQUEST_MAX bytes, 4-byte aligned) and return
 * its length.
 *
 * vrrp_diag_dump() dumps the sockets of `family` that are connected or connecting and have the local
 * address `local`. The kernel does the filtering. */
size_t vrrp_diag_dump(void *buf, uint32_t seq, uint8_t family, const struct vrrp_ip *local);
/* Dumps the sockets of the same family that are connected to `remote`. */
size_t vrrp_diag_dump_clients(void *buf, uint32_t seq, const struct vrrp_ip *remote);
size_t vrrp_diag_destroy(void *buf, uint32_t seq, const struct vrrp_diag *socket);

#endif
