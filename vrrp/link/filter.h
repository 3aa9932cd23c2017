/* Socket filters: BPF programs that make the kernel drop unwanted packets. */
#ifndef VRRP_LINK_FILTER_H
#define VRRP_LINK_FILTER_H

#include <errno.h>
#include <linux/filter.h>
#include <stddef.h>
#include <sys/socket.h>

/* Attaches a filter, replacing the previous one. Returns 0 or a negative errno. */
static inline int vrrp_filter_attach(int fd, struct sock_filter *code, size_t n) {
        struct sock_fprog program = { .len = (unsigned short)n, .filter = code };

        return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) < 0 ? -errno : 0;
}

#endif
