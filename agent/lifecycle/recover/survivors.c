#include "agent/lifecycle/recover/survivors.h"
#include "agent/base/clients/agent.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/wait.h"
#include <poll.h>

enum { UNREACHABLE_US = 1500000 }; /* a lost SYN is retransmitted after one second */
enum sign { ETCD_MEMBERS, ETCD_CLIENTS, API_SERVER, PORTS, AGENT = PORTS };

bool survivors_is_self(const struct config *c, const struct vrrp_list_member *m) {
        struct vrrp_ip self;

        return vrrp_ip_parse(c->advertise_address, &self) == 0 && vrrp_ip_equal(&self, &m->address);
}

static int start_connect(const struct vrrp_ip *ip, unsigned port) {
        int fd = socket(ip->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_storage sa;

        if (fd >= 0)
                (void)connect(fd, (struct sockaddr *)&sa, vrrp_ip_sockaddr(ip, (uint16_t)port, 0, &sa));
        return fd;
}

/* A connection is sufficient evidence, because etcd without a quorum may not answer requests. A wiped machine
 * refuses the connection. */
static void probe_ports(const struct config *c, const struct vrrp_list *l,
                        unsigned signs[VRRP_LIST_MEMBERS]) {
        const unsigned ports[PORTS] = { PORT_ETCD_MEMBERS, PORT_ETCD_CLIENTS, c->bind_port };
        const struct waiting w = wait_begin(UNREACHABLE_US, 20);
        struct pollfd v[VRRP_LIST_MEMBERS * PORTS];
        const size_t n = l->n * PORTS;
        bool pending;

        for (size_t i = 0; i < n; i++) {
                const struct vrrp_list_member *m = &l->v[i / PORTS];

                v[i] = (struct pollfd){ survivors_is_self(c, m)
                                                ? -1
                                                : start_connect(&m->address, ports[i % PORTS]),
                                        POLLOUT, 0 };
        }
        do {
                (void)poll(v, n, 0);
                for (size_t i = 0; i < n; i++)
                        signs[i / PORTS] |= (unsigned)(v[i].revents == POLLOUT) << i % PORTS;
                pending = false;
                for (size_t i = 0; i < l->n; i++)
                        pending |= !survivors_is_self(c, &l->v[i]) && !(signs[i] & 1U << ETCD_MEMBERS);
        } while (pending && wait_more(&w));
        for (size_t i = 0; i < n; i++)
                closep(&v[i].fd);
}

/* Comes after the ports, whose wait lets the last message of a master that has just stopped grow old. */
static void ask_agent(const struct config *c, const struct vrrp_list *l, unsigned signs[VRRP_LIST_MEMBERS]) {
        CLEANUP(jread_decref) json_t *report = NULL;
        struct error unused;
        const json_t *m;
        size_t k;

        if (agent_status(c->socket_path, &report, &unused) < 0)
                return;
        json_array_foreach(json_object_get(report, "members"), k, m) {
                const json_t *age = json_object_get(m, "ageMs");

                if (!json_is_integer(age) || json_integer_value(age) >= UNREACHABLE_US / 1000)
                        continue;
                for (size_t i = 0; i < l->n; i++)
                        if (members_is(&l->v[i], json_text(m, "name")) && !survivors_is_self(c, &l->v[i]))
                                signs[i] |= 1U << AGENT;
        }
}

void survivors_probe(const struct config *c, const struct vrrp_list *l, struct survivors *ret) {
        static const char *const texts[] = { "its etcd is reachable", "its etcd is reachable",
                                             "its API server is reachable", "its agent is reachable" };
        unsigned signs[VRRP_LIST_MEMBERS] = { 0 };

        probe_ports(c, l, signs);
        ask_agent(c, l, signs);
        *ret = (struct survivors){ 0 };
        for (size_t i = 0; i < l->n; i++) {
                if (!signs[i])
                        continue;
                ret->v[ret->n++] = (struct survivor){ l->v[i].name, texts[__builtin_ctz(signs[i])] };
                ret->with_etcd += (signs[i] & (1U << ETCD_MEMBERS | 1U << ETCD_CLIENTS)) != 0;
        }
}
