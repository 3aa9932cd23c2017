#include "agent/base/common/tcp_table.h"
#include "agent/base/util/macros.h"
#include <netinet/tcp.h>

/* Parses an address, which consists of 32-bit words in host byte order. */
static bool parse_address(const char *hex, struct vrrp_ip *ret) {
        size_t words = strlen(hex) / 8;
        uint32_t v[4] = { 0 };

        for (size_t i = 0; i < words && i < 4; i++)
                if (sscanf(hex + 8 * i, "%8X", &v[i]) != 1)
                        return false;
        if (words == 4 && !IN6_IS_ADDR_V4MAPPED((struct in6_addr *)v))
                *ret = vrrp_ip_v6((struct in6_addr *)v);
        else
                *ret = vrrp_ip_v4((struct in_addr){ words == 4 ? v[3] : v[0] });
        return true;
}

static bool parse_line(const char *line, struct tcp_socket *ret) {
        char local[33], remote[33];
        unsigned state;

        if (sscanf(line, "%*s %32[0-9A-F]:%X %32[0-9A-F]:%X %X", local, &ret->local_port, remote,
                   &ret->remote_port, &state) != 5)
                return false;
        ret->established = state == TCP_ESTABLISHED;
        return parse_address(local, &ret->local) && parse_address(remote, &ret->remote);
}

bool tcp_table_next(struct tcp_table *t, struct tcp_socket *ret) {
        static const char *const paths[] = { "/proc/self/net/tcp", "/proc/self/net/tcp6" };
        char line[512];

        for (;;) {
                while (t->file && fgets(line, sizeof line, t->file))
                        if (parse_line(line, ret))
                                return true;
                tcp_table_done(t);
                if (t->opened == ARRAY_SIZE(paths))
                        return false;
                t->file = fopen(paths[t->opened++], "re");
        }
}

void tcp_table_done(struct tcp_table *t) {
        fclosep(&t->file);
        t->file = NULL;
}
