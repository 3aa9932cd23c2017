#include "agent/machine/host/conntrack.h"
#include "agent/machine/host/netlink.h"
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

enum {
        REQUEST_SIZE = 512,
        STATUS_MASK = 26, /* CTA_STATUS_MASK, which the headers before Linux 5.15 lack */
};

struct sweep {
        enum conntrack_phase phase;
        const struct conntrack_visitor *visitor;
        struct mnl_socket *deleter; /* the other socket is busy with the dump */
        int deleted;
};

/* ---- attributes ---- */

struct payload { /* empty if the attribute is missing */
        const void *data;
        size_t size;
};

static struct payload child(struct payload parent, uint16_t type) {
        int left = (int)parent.size;

        for (const struct nlattr *attr = parent.data; left > 0 && mnl_attr_ok(attr, left);
             attr = mnl_attr_next(attr)) {
                left -= MNL_ALIGN(attr->nla_len);
                if (mnl_attr_get_type(attr) == type)
                        return (struct payload){ mnl_attr_get_payload(attr), mnl_attr_get_payload_len(attr) };
        }
        return (struct payload){ 0 };
}

/* Reads a big-endian number of any size. */
static uint32_t number(struct payload p) {
        uint32_t value = 0;

        for (size_t i = 0; i < p.size; i++)
                value = value << 8 | ((const uint8_t *)p.data)[i];
        return value;
}

struct tuple_side {
        uint16_t ipv4, ipv6, port;
};
static const struct tuple_side source = { CTA_IP_V4_SRC, CTA_IP_V6_SRC, CTA_PROTO_SRC_PORT };
static const struct tuple_side destination = { CTA_IP_V4_DST, CTA_IP_V6_DST, CTA_PROTO_DST_PORT };

static struct vrrp_endpoint endpoint_of(struct payload tuple, const struct tuple_side *side) {
        const struct payload ips = child(tuple, CTA_TUPLE_IP);
        const struct payload ipv4 = child(ips, side->ipv4), ipv6 = child(ips, side->ipv6);
        struct vrrp_endpoint e = { .port = (uint16_t)number(
                                           child(child(tuple, CTA_TUPLE_PROTO), side->port)) };

        if (ipv4.size == sizeof(struct in_addr))
                e.ip = vrrp_ip_v4(*(const struct in_addr *)ipv4.data);
        else if (ipv6.size == sizeof(struct in6_addr))
                e.ip = vrrp_ip_v6(ipv6.data);
        return e;
}

static bool is_in_phase(struct payload entry, enum conntrack_phase phase) {
        const struct payload tcp = child(child(entry, CTA_PROTOINFO), CTA_PROTOINFO_TCP);
        const uint32_t state = number(child(tcp, CTA_PROTOINFO_TCP_STATE));

        if (!(number(child(entry, CTA_STATUS)) & IPS_DST_NAT))
                return false;
        if (phase == CONNTRACK_CONNECTING)
                return state == TCP_CONNTRACK_SYN_SENT;
        return state >= TCP_CONNTRACK_SYN_RECV && state <= TCP_CONNTRACK_CLOSE_WAIT;
}

/* ---- requests ---- */

static struct nlmsghdr *begin_request(void *buf, uint16_t type, uint16_t flags, uint8_t family) {
        struct nlmsghdr *h = mnl_nlmsg_put_header(buf);
        struct nfgenmsg *header = mnl_nlmsg_put_extra_header(h, sizeof *header);

        h->nlmsg_type = (uint16_t)(NFNL_SUBSYS_CTNETLINK << 8 | type);
        h->nlmsg_flags = NLM_F_REQUEST | flags;
        header->nfgen_family = family;
        return h;
}

static bool copy_attribute(struct nlmsghdr *h, struct payload entry, uint16_t type, uint16_t flags) {
        const struct payload p = child(entry, type);

        return p.size > 0 && mnl_attr_put_check(h, REQUEST_SIZE, type | flags, p.size, p.data);
}

static int delete_entry(struct mnl_socket *nl, uint8_t family, struct payload entry) {
        alignas(struct nlmsghdr) uint8_t buf[REQUEST_SIZE] = { 0 };
        struct nlmsghdr *h = begin_request(buf, IPCTNL_MSG_CT_DELETE, NLM_F_ACK, family);

        /* A request without a tuple would flush the whole table. */
        if (!copy_attribute(h, entry, CTA_TUPLE_ORIG, NLA_F_NESTED))
                return -EBADMSG;
        copy_attribute(h, entry, CTA_ZONE, 0);
        copy_attribute(h, entry, CTA_ID, 0); /* protects a newer connection from the same port */
        return netlink_transact(nl, h, NULL, NULL);
}

static int on_entry(const struct nlmsghdr *h, void *userdata) {
        const struct payload all = { mnl_nlmsg_get_payload_offset(h, sizeof(struct nfgenmsg)),
                                     mnl_nlmsg_get_payload_len(h) - sizeof(struct nfgenmsg) };
        struct sweep *s = userdata;
        const struct conntrack_visitor *v = s->visitor;
        struct conntrack_entry entry;
        int r;

        if (!is_in_phase(all, s->phase))
                return MNL_CB_OK;
        entry.client = endpoint_of(child(all, CTA_TUPLE_ORIG), &source);
        entry.service = endpoint_of(child(all, CTA_TUPLE_ORIG), &destination);
        entry.backend = endpoint_of(child(all, CTA_TUPLE_REPLY), &source);
        if (!v->visit(v->userdata, &entry))
                return MNL_CB_OK;
        r = delete_entry(s->deleter, entry.client.ip.family, all);
        if (r == -ENOENT) /* it has expired meanwhile */
                return MNL_CB_OK;
        if (r < 0) {
                errno = -r;
                return MNL_CB_ERROR;
        }
        s->deleted++;
        if (v->deleted)
                v->deleted(v->userdata, &entry);
        return MNL_CB_OK;
}

int conntrack_sweep(enum conntrack_phase phase, const struct conntrack_visitor *v) {
        CLEANUP(mnl_socket_closep)
        struct mnl_socket *reader = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
        CLEANUP(mnl_socket_closep)
        struct mnl_socket *deleter = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
        alignas(struct nlmsghdr) uint8_t buf[REQUEST_SIZE] = { 0 };
        struct nlmsghdr *h = begin_request(buf, IPCTNL_MSG_CT_GET, NLM_F_DUMP, AF_UNSPEC);
        struct sweep s = { .phase = phase, .visitor = v, .deleter = deleter };
        int r;

        if (!reader || !deleter)
                return -errno;
        /* This filter only saves time. Older kernels ignore it. */
        mnl_attr_put_u32(h, CTA_STATUS, htonl(IPS_DST_NAT));
        mnl_attr_put_u32(h, STATUS_MASK,
                         htonl(IPS_DST_NAT | (phase == CONNTRACK_CONNECTING ? IPS_SEEN_REPLY : 0)));
        r = netlink_transact(reader, h, on_entry, &s);
        return r < 0 ? r : s.deleted;
}
