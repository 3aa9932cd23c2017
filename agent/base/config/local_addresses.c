#include "agent/base/config/local_addresses.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/netlink.h"
#include <errno.h>
#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <stdio.h>

enum { DUMP_SIZE = 32 * 1024, DUMP_TRIES = 8, NEIGHBORS = 7, DISCARD_PORT = 9 };

void local_label_strip(char *name) {
        char *colon = strchr(name, ':');

        if (colon && colon > name)
                *colon = '\0';
}

static struct vrrp_ip ip_of(const struct sockaddr *a) {
        struct sockaddr_storage sa = { 0 };

        if (!a || (a->sa_family != AF_INET && a->sa_family != AF_INET6))
                return (struct vrrp_ip){ 0 };
        memcpy(&sa, a, a->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6));
        return vrrp_ip_of_sockaddr(&sa);
}

static struct local_address entry_of(const struct ifaddrs *i) {
        const struct vrrp_ip mask = ip_of(i->ifa_netmask);
        struct local_address a = { .ip = ip_of(i->ifa_addr),
                                   .up = i->ifa_flags & IFF_UP,
                                   .loopback = i->ifa_flags & IFF_LOOPBACK };

        for (size_t k = 0; k < vrrp_ip_size(&mask); k++)
                a.prefix = (uint8_t)(a.prefix + __builtin_popcount(mask.b[k]));
        snprintf(a.label, sizeof a.label, "%s", i->ifa_name);
        memcpy(a.interface, a.label, sizeof a.interface);
        local_label_strip(a.interface);
        return a;
}

static enum address_kind kind_of(const struct vrrp_nl *m, unsigned flags) {
        if (flags & IFA_F_DADFAILED)
                return ADDRESS_DUPLICATE;
        if (m->ours)
                return ADDRESS_MANAGED;
        if (m->address.family == AF_INET6 && flags & IFA_F_TEMPORARY) /* in IPv4, the bit means secondary */
                return ADDRESS_TEMPORARY;
        if (flags & IFA_F_DEPRECATED)
                return ADDRESS_DEPRECATED;
        if (flags & IFA_F_TENTATIVE)
                return ADDRESS_TENTATIVE;
        if (!(flags & IFA_F_PERMANENT))
                return ADDRESS_DYNAMIC;
        return m->prefix == vrrp_ip_bits(&m->address) ? ADDRESS_NO_SUBNET : ADDRESS_STATIC;
}

struct dump {
        struct local_addresses *all;
        size_t next;                    /* the entry that the next message probably describes */
        const struct ifaddrmsg *header; /* of the current message */
        unsigned ifindex;               /* the interface that `name` caches */
        char name[IF_NAMESIZE];
};

/* getifaddrs() has the order of the dump, which tells equal addresses on different interfaces apart. */
static struct local_address *next_match(struct dump *d, const struct vrrp_nl *m) {
        for (size_t i = 0; i < d->all->n; i++) {
                struct local_address *a = &d->all->v[d->next++ % d->all->n];

                if (a->prefix == m->prefix && vrrp_ip_equal(&a->ip, &m->address))
                        return a;
        }
        return NULL;
}

static void on_address(const struct vrrp_nl *m, void *userdata) {
        struct dump *d = userdata;
        struct local_address *a = m->kind == VRRP_NL_ADDRESS ? next_match(d, m) : NULL;

        if (!a)
                return;
        a->kind = kind_of(m, d->header->ifa_flags);
        /* A label need not resemble the name of its interface. */
        if (m->ifindex != d->ifindex && !if_indextoname(m->ifindex, d->name))
                return;
        d->ifindex = m->ifindex;
        memcpy(a->interface, d->name, sizeof a->interface);
}

static int on_message(const struct nlmsghdr *h, void *userdata) {
        struct dump *d = userdata;

        d->header = mnl_nlmsg_get_payload(h);
        (void)vrrp_nl_parse(h, h->nlmsg_len, on_address, d); /* libmnl has checked the length */
        return MNL_CB_OK;
}

/* Fills in the kinds and the interfaces. Returns -EINTR if the addresses changed meanwhile. */
static int ask_kernel(struct local_addresses *all) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink nl = { 0 };
        alignas(struct nlmsghdr) uint8_t buf[DUMP_SIZE];
        struct dump d = { .all = all };
        int r = vrrp_netlink_open(&nl);

        if (r < 0)
                return r;
        if (mnl_socket_sendto(nl.socket, buf, vrrp_nl_dump_addresses(buf, ++nl.seq, 0)) < 0)
                return -errno;
        do {
                ssize_t n = mnl_socket_recvfrom(nl.socket, buf, sizeof buf);

                if (n < 0)
                        return -errno;
                r = mnl_cb_run(buf, (size_t)n, nl.seq, nl.portid, on_message, &d);
        } while (r == MNL_CB_OK);
        return r < 0 ? -errno : 0;
}

int local_addresses_from(const struct ifaddrs *list, struct local_addresses *ret) {
        size_t n = 0;
        int r = -EINTR;

        for (const struct ifaddrs *i = list; i; i = i->ifa_next)
                n++;
        *ret = (struct local_addresses){ .v = calloc(n + 1, sizeof *ret->v) };
        if (!ret->v)
                return -ENOMEM;
        for (const struct ifaddrs *i = list; i; i = i->ifa_next)
                ret->v[ret->n++] = entry_of(i);
        for (unsigned i = 0; i < DUMP_TRIES && r == -EINTR; i++)
                r = ask_kernel(ret);
        return r == -EINTR ? 0 : r; /* constant changes must not stop the agent */
}

int local_addresses_read(struct local_addresses *ret) {
        struct ifaddrs *list;
        int r;

        *ret = (struct local_addresses){ 0 };
        if (getifaddrs(&list) < 0)
                return -errno;
        r = local_addresses_from(list, ret);
        freeifaddrs(list);
        return r;
}

void local_addresses_done(struct local_addresses *all) {
        free(all->v);
        *all = (struct local_addresses){ 0 };
}

const struct local_address *local_addresses_find(const struct local_addresses *all,
                                                 const struct vrrp_ip *ip) {
        for (size_t i = 0; i < all->n && !vrrp_ip_none(ip); i++)
                if (vrrp_ip_equal(&all->v[i].ip, ip))
                        return &all->v[i];
        return NULL;
}

bool local_address_subnet_has(const struct local_address *a, const struct vrrp_ip *ip) {
        return a->prefix && a->ip.family == ip->family && vrrp_ip_same_network(&a->ip, ip, a->prefix);
}

/* Connecting a datagram socket only looks up the route. */
static struct vrrp_ip source_for(const struct vrrp_ip *destination) {
        CLEANUP(closep) int fd = socket(destination->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        struct sockaddr_storage sa;
        socklen_t size = vrrp_ip_sockaddr(destination, DISCARD_PORT, 0, &sa);

        if (fd < 0 || connect(fd, (void *)&sa, size) < 0 || getsockname(fd, (void *)&sa, &size) < 0)
                return (struct vrrp_ip){ 0 };
        return vrrp_ip_of_sockaddr(&sa);
}

struct vrrp_ip local_addresses_source(const struct local_addresses *all, const struct local_address *a) {
        struct vrrp_ip source = { 0 };

        /* The nearest addresses may be local, or the broadcast address. */
        for (unsigned i = 1; i <= NEIGHBORS && vrrp_ip_none(&source); i++) {
                struct vrrp_ip neighbor = a->ip;

                neighbor.b[vrrp_ip_size(&neighbor) - 1] ^= (uint8_t)i;
                if (local_address_subnet_has(a, &neighbor) && !local_addresses_find(all, &neighbor))
                        source = source_for(&neighbor);
        }
        return source;
}
