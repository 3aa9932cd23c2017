/* The TCP sockets of this network namespace, from /proc/net/tcp and tcp6 (proc_net(5)). */
#ifndef AGENT_BASE_TCP_TABLE_H
#define AGENT_BASE_TCP_TABLE_H

#include "vrrp/protocol/ip.h"
#include <stdio.h>

struct tcp_socket {
        struct vrrp_ip local, remote; /* an IPv4-mapped address is given as IPv4 */
        unsigned local_port, remote_port;
        bool established;
};
struct tcp_table { /* zeros are the beginning */
        FILE *file;
        size_t opened;
};

/* Reads the next socket. Returns false at the end. A table that cannot be read counts as empty. */
bool tcp_table_next(struct tcp_table *t, struct tcp_socket *ret);
void tcp_table_done(struct tcp_table *t);

#endif
