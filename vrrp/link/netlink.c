#include "vrrp/link/netlink.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/address.h"
#include "vrrp/link/filter.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/utsname.h>

DEFINE_CLEANUP(struct mnl_socket *, mnl_socket_close)

enum {
        READ_BOUND = 64,       /* datagrams per wake-up */
        READ_SIZE = 32 * 1024, /* the kernel fills dump messages up to this size */
        ACK_SIZE = 512,        /* an error reply includes the request */
        EVENTS_BUFFER = 1024 * 1024,
        DUMP_TRIES = 8 /* for interrupted dumps; the last result is used, and an event follows */
};

static int open_socket(int flags, unsigned groups, struct mnl_socket **ret) {
        CLEANUP(mnl_socket_closep) struct mnl_socket *nl = NULL;

        nl = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | flags);
        if (!nl || mnl_socket_bind(nl, groups, MNL_SOCKET_AUTOPID) < 0)
                return -errno;
        *ret = TAKE_PTR(nl);
        return 0;
}

/* Opens the socket with strict checking, which makes the kernel filter dumps by interface. Older kernels
 * send everything, so this file filters too. */
int vrrp_netlink_open(struct vrrp_netlink *n) {
        struct timeval limit = { .tv_sec = 1 }; /* never reached: the kernel replies within send() */
        int on = 1, r;

        if ((r = open_socket(0, 0, &n->socket)) < 0)
                return r;
        mnl_socket_setsockopt(n->socket, NETLINK_GET_STRICT_CHK, &on, sizeof on);
        setsockopt(mnl_socket_get_fd(n->socket), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        n->portid = mnl_socket_get_portid(n->socket);
        n->seq = 0;
        return 0;
}

void vrrp_netlink_close(struct vrrp_netlink *n) {
        if (n->socket)
                mnl_socket_close(n->socket);
        n->socket = NULL;
}

/* Reads one datagram. Returns 1, 0 if none is queued or the socket timed out, or a negative errno. */
static int read_one(struct mnl_socket *nl, void *buf, size_t size, vrrp_nl_fn *fn, void *userdata) {
        ssize_t n;
        int r;

        do
                n = mnl_socket_recvfrom(nl, buf, size);
        while (n < 0 && errno == EINTR);
        if (n < 0)
                return errno == EAGAIN ? 0 : -errno;
        r = vrrp_nl_parse(buf, (size_t)n, fn, userdata);
        return r < 0 ? r : 1;
}

/* A request and its complete reply, up to the ACK or the end of the dump. */
struct transaction {
        vrrp_nl_fn *fn;
        void *userdata;
        uint32_t seq;
        bool ended, interrupted;
        int error;
};

static void on_answer(const struct vrrp_nl *m, void *userdata) {
        struct transaction *t = userdata;

        if (m->seq != t->seq) /* a reply to an abandoned request */
                return;
        t->interrupted |= m->interrupted;
        if (m->kind == VRRP_NL_ACK || m->kind == VRRP_NL_DONE) {
                t->ended = true;
                t->error = m->error;
        } else if (t->fn) {
                t->fn(m, t->userdata);
        }
}

static int transact(struct vrrp_netlink *n, const void *request, size_t size, struct transaction *t,
                    void *buf, size_t buf_size) {
        int r;

        if (mnl_socket_sendto(n->socket, request, size) < 0)
                return -errno;
        while (!t->ended) {
                r = read_one(n->socket, buf, buf_size, on_answer, t);
                if (r <= 0)
                        return r < 0 ? r : -ETIMEDOUT;
        }
        return t->error == 0 && t->interrupted ? -EINTR : t->error;
}

/* Sends a change. The buffer is small because the guard thread has a small stack. */
static int change(struct vrrp_netlink *n, const void *request, size_t size) {
        alignas(struct nlmsghdr) uint8_t buf[ACK_SIZE];
        struct transaction t = { .seq = n->seq };

        return transact(n, request, size, &t, buf, sizeof buf);
}

int vrrp_netlink_add(struct vrrp_netlink *n, const struct vrrp_nl_address *a) {
        alignas(struct nlmsghdr) uint8_t buf[VRRP_NL_REQUEST_MAX];

        return change(n, buf, vrrp_nl_add(buf, ++n->seq, a));
}

int vrrp_netlink_delete(struct vrrp_netlink *n, const struct vrrp_nl_address *a) {
        alignas(struct nlmsghdr) uint8_t buf[VRRP_NL_REQUEST_MAX];

        return change(n, buf, vrrp_nl_delete(buf, ++n->seq, a));
}

/* The kernel checks the permission before it notices that there is no interface with index 0. */
bool vrrp_netlink_is_privileged(struct vrrp_netlink *n) {
        return vrrp_netlink_delete(n, &(struct vrrp_nl_address){ .address.family = AF_INET }) != -EPERM;
}

static int query(struct vrrp_netlink *n, const void *request, size_t size, vrrp_nl_fn *fn, void *userdata) {
        alignas(struct nlmsghdr) uint8_t buf[READ_SIZE];
        struct transaction t = { .fn = fn, .userdata = userdata, .seq = n->seq };

        return transact(n, request, size, &t, buf, sizeof buf);
}

int vrrp_netlink_links(struct vrrp_netlink *n, vrrp_nl_fn *fn, void *userdata) {
        alignas(struct nlmsghdr) uint8_t buf[VRRP_NL_REQUEST_MAX];

        return query(n, buf, vrrp_nl_dump_ports(buf, ++n->seq, 0), fn, userdata); /* 0: no filter */
}

static void note_port(const struct vrrp_nl *m, void *userdata) {
        bool *found = userdata;

        *found |= m->kind == VRRP_NL_LINK && m->running;
}

bool vrrp_netlink_has_port(struct vrrp_netlink *n, unsigned bridge) {
        alignas(struct nlmsghdr) uint8_t buf[VRRP_NL_REQUEST_MAX];
        bool found = false;

        (void)query(n, buf, vrrp_nl_dump_ports(buf, ++n->seq, bridge), note_port, &found);
        return found;
}

static void scan_link(const struct vrrp_nl *m, void *userdata) {
        struct vrrp_interface *found = userdata;

        if (m->kind != VRRP_NL_LINK)
                return;
        found->ifindex = m->ifindex;
        found->running = m->running;
        found->port_of = m->port ? m->master : 0;
        found->bridge = m->bridge;
        found->no_arp = m->no_arp;
        memcpy(found->mac, m->mac, sizeof found->mac);
        found->mtu = m->mtu;
}

struct scan {
        struct vrrp_interface *found;
        int error;
};

static bool grow(struct vrrp_interface *i) {
        size_t size = i->size ? 2 * i->size : 16;
        struct vrrp_found *more =
                i->n_addresses < i->size ? i->addresses : reallocarray(i->addresses, size, sizeof *more);

        if (!more)
                return false;
        i->size = i->n_addresses < i->size ? i->size : size;
        i->addresses = more;
        return true;
}

/* Checks whether the kernel supports IFA_PROTO marks (Linux 5.18 or later). */
static bool has_marks(void) {
        struct utsname u;
        unsigned major, minor;

        return uname(&u) < 0 || sscanf(u.release, "%u.%u", &major, &minor) != 2 || major > 5 ||
               (major == 5 && minor >= 18);
}

/* Checks whether triarch added the address. On a kernel without marks, the other attributes decide,
 * although a DHCP client's /32 address may have the same ones. */
static bool is_ours(const struct vrrp_nl *m) {
        return m->ours || (m->unmarked && !has_marks());
}

static void scan_address(const struct vrrp_nl *m, void *userdata) {
        struct scan *s = userdata;
        struct vrrp_interface *i = s->found;

        if (m->kind != VRRP_NL_ADDRESS || m->ifindex != i->ifindex)
                return;
        if (!grow(i)) {
                s->error = -ENOMEM;
                return;
        }
        i->addresses[i->n_addresses++] =
                (struct vrrp_found){ m->address, m->prefix, is_ours(m), m->secondary, m->unusable };
}

static int scan(struct vrrp_netlink *n, const char *name, struct vrrp_interface *ret) {
        alignas(struct nlmsghdr) uint8_t buf[VRRP_NL_REQUEST_MAX];
        struct scan s = { .found = ret };
        int r;

        ret->ifindex = ret->port_of = 0;
        ret->running = false;
        ret->n_addresses = 0;
        r = query(n, buf, vrrp_nl_get_link(buf, ++n->seq, name), scan_link, ret);
        if (r < 0)
                return r == -ENODEV ? 0 : r;
        if (ret->ifindex == 0)
                return 0;
        r = query(n, buf, vrrp_nl_dump_addresses(buf, ++n->seq, ret->ifindex), scan_address, &s);
        if (r < 0 && r != -ENODEV) /* the interface was just removed; an event follows */
                return r;
        return s.error;
}

int vrrp_netlink_scan(struct vrrp_netlink *n, const char *name, struct vrrp_interface *ret) {
        int r = -EINTR;

        for (unsigned i = 0; i < DUMP_TRIES && r == -EINTR; i++)
                r = scan(n, name, ret);
        return r == -EINTR ? 0 : r;
}

unsigned vrrp_interface_index(const char *name) {
        CLEANUP(closep) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        const socklen_t size = (socklen_t)strnlen(name, IF_NAMESIZE);

        if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, name, size) < 0 && errno == ENODEV)
                return 0;
        return if_nametoindex(name);
}

void vrrp_interface_done(struct vrrp_interface *i) {
        free(i->addresses);
        *i = (struct vrrp_interface){ 0 };
}

const struct vrrp_found *vrrp_interface_find(const struct vrrp_interface *i, const struct vrrp_ip *a,
                                             uint8_t prefix) {
        for (size_t k = 0; k < i->n_addresses; k++)
                if (i->addresses[k].prefix == prefix && vrrp_ip_equal(&i->addresses[k].address, a))
                        return &i->addresses[k];
        return NULL;
}

static size_t find(const struct vrrp_interface *i, const struct vrrp_ip *a, uint8_t prefix) {
        const struct vrrp_found *f = vrrp_interface_find(i, a, prefix);

        return f ? (size_t)(f - i->addresses) : i->n_addresses;
}

void vrrp_interface_put(struct vrrp_interface *i, const struct vrrp_ip *a, uint8_t prefix) {
        size_t k = find(i, a, prefix);

        if (k == i->n_addresses && !grow(i))
                return;
        i->addresses[k] = (struct vrrp_found){ .address = *a, .prefix = prefix, .ours = true };
        i->n_addresses += k == i->n_addresses;
}

void vrrp_interface_drop(struct vrrp_interface *i, const struct vrrp_ip *a, uint8_t prefix) {
        size_t k = find(i, a, prefix);

        if (k < i->n_addresses)
                i->addresses[k] = i->addresses[--i->n_addresses];
}

/* Drops the events that portid caused. Each event is one datagram, and its header names the originator. */
static int filter_own_events(int fd, uint32_t portid) {
        struct sock_filter code[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_pid)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htonl(portid), 0, 1), /* loads are big-endian */
                BPF_STMT(BPF_RET | BPF_K, 0),
                BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
        };

        return vrrp_filter_attach(fd, code, ARRAY_SIZE(code));
}

int vrrp_netlink_open_events(const struct vrrp_netlink *requests, struct mnl_socket **ret) {
        CLEANUP(mnl_socket_closep) struct mnl_socket *nl = NULL;
        int size = EVENTS_BUFFER, r;

        r = open_socket(SOCK_NONBLOCK, RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR, &nl);
        if (r < 0 || (r = filter_own_events(mnl_socket_get_fd(nl), requests->portid)) < 0)
                return r;
        setsockopt(mnl_socket_get_fd(nl), SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof size); /* best effort */
        *ret = TAKE_PTR(nl);
        return 0;
}

int vrrp_netlink_read(struct mnl_socket *events, vrrp_nl_fn *fn, void *userdata) {
        alignas(struct nlmsghdr) uint8_t buf[READ_SIZE];
        int r = 1;

        for (unsigned i = 0; i < READ_BOUND && r > 0; i++)
                r = read_one(events, buf, sizeof buf, fn, userdata);
        return r < 0 ? r : 0;
}

struct search {
        const struct vrrp_ip *vip;
        unsigned ifindex; /* 0: every interface */
        uint8_t prefix;   /* 0: any */
        bool ours;        /* match only addresses that triarch added */
        struct vrrp_nl_address found[64];
        size_t n;
};

static void collect(const struct vrrp_nl *m, void *userdata) {
        struct search *s = userdata;

        if (m->kind == VRRP_NL_ADDRESS && vrrp_ip_equal(&m->address, s->vip) &&
            (s->ifindex == 0 || s->ifindex == m->ifindex) && (s->prefix == 0 || s->prefix == m->prefix) &&
            (!s->ours || is_ours(m)) && s->n < ARRAY_SIZE(s->found))
                s->found[s->n++] = (struct vrrp_nl_address){ m->ifindex, m->address, m->prefix, 0 };
}

/* Searches for the VIP. An interface that does not exist gives an empty result. */
static int search(struct vrrp_netlink *n, struct search *s, const char *interface) {
        alignas(struct nlmsghdr) uint8_t buf[VRRP_NL_REQUEST_MAX];
        int r;

        if (interface && (s->ifindex = if_nametoindex(interface)) == 0)
                return errno == ENODEV || errno == ENXIO ? 0 : -errno;
        if ((r = vrrp_netlink_open(n)) < 0)
                return r;
        r = -EINTR;
        for (unsigned i = 0; i < DUMP_TRIES && r == -EINTR; i++) {
                s->n = 0;
                r = query(n, buf, vrrp_nl_dump_addresses(buf, ++n->seq, s->ifindex), collect, s);
        }
        return r == -EINTR ? 0 : r;
}

static int remove_found(struct vrrp_netlink *n, const struct search *s, unsigned *ret_removed) {
        *ret_removed = 0;
        for (size_t i = 0; i < s->n; i++) {
                int r = vrrp_netlink_delete(n, &s->found[i]);

                if (r < 0 && r != -EADDRNOTAVAIL && r != -ENODEV) /* it may already be gone */
                        return r;
                *ret_removed += r == 0;
        }
        return 0;
}

int vrrp_address_flush(const struct vrrp_ip *vip, const char *interface, unsigned *ret_removed) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink n = { 0 };
        struct search s = { .vip = vip, .ours = true };
        int r;

        *ret_removed = 0;
        if ((r = search(&n, &s, interface)) < 0)
                return r;
        return remove_found(&n, &s, ret_removed);
}

size_t vrrp_address_find(const struct vrrp_ip *ip, struct vrrp_nl_address *ret, size_t max) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink n = { 0 };
        struct search s = { .vip = ip };

        if (search(&n, &s, NULL) < 0)
                return 0;
        s.n = s.n < max ? s.n : max;
        memcpy(ret, s.found, s.n * sizeof *ret);
        return s.n;
}

bool vrrp_address_is_here(const struct vrrp_ip *vip) {
        struct vrrp_nl_address found;

        return vrrp_address_find(vip, &found, 1) > 0;
}

int vrrp_address_remove(const struct vrrp_ip *vip, uint8_t prefix, const char *interface) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink n = { 0 };
        struct search s = { .vip = vip, .prefix = prefix };
        unsigned removed;
        int r;

        if ((r = search(&n, &s, interface)) < 0)
                return r;
        return remove_found(&n, &s, &removed);
}

int vrrp_address_make_permanent(const struct vrrp_ip *vip, const char *interface) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink n = { 0 };
        struct search s = { .vip = vip, .prefix = vrrp_ip_bits(vip) };
        int r = search(&n, &s, interface);

        for (size_t i = 0; r == 0 && i < s.n; i++) {
                s.found[i].valid_s = UINT32_MAX; /* infinite lifetime */
                r = vrrp_netlink_add(&n, &s.found[i]);
        }
        return r;
}
