#include "vrrp/link/nlmsg.h"
#include "vrrp/link/address.h"
#include "vrrp/link/nlraw.h"

#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <string.h>

/* Parses the attributes. mnl_attr_parse() is not used, because it reads up to the aligned end, which may
 * be beyond the end of the message. */
static bool attributes(const struct nlmsghdr *h, size_t header, mnl_attr_cb_t fn, void *userdata) {
        return mnl_attr_parse_payload((const uint8_t *)mnl_nlmsg_get_payload(h) + header,
                                      mnl_nlmsg_get_payload_len(h) - header, fn, userdata) == MNL_CB_OK;
}

static bool is_text(const struct nlattr *a, const char *text) {
        size_t size = strlen(text) + 1;

        return mnl_attr_get_payload_len(a) == size && memcmp(mnl_attr_get_payload(a), text, size) == 0;
}

/* A VRF is a master too, but its members keep their addresses and packets. */
static int kind_attribute(const struct nlattr *a, void *userdata) {
        struct vrrp_nl *m = userdata;

        if (mnl_attr_get_type(a) == IFLA_INFO_KIND)
                m->bridge = is_text(a, "bridge");
        else if (mnl_attr_get_type(a) == IFLA_INFO_SLAVE_KIND)
                m->port = is_text(a, "bridge") || is_text(a, "bond") || is_text(a, "team") ||
                          is_text(a, "openvswitch");
        return MNL_CB_OK;
}

static int link_attribute(const struct nlattr *a, void *userdata) {
        struct vrrp_nl *m = userdata;
        size_t size = mnl_attr_get_payload_len(a);

        switch (mnl_attr_get_type(a)) {
        case IFLA_IFNAME:
                if (size > sizeof m->name || mnl_attr_validate(a, MNL_TYPE_NUL_STRING) < 0)
                        return MNL_CB_ERROR;
                memcpy(m->name, mnl_attr_get_payload(a), size);
                break;
        case IFLA_ADDRESS:
                if (size == sizeof m->mac)
                        memcpy(m->mac, mnl_attr_get_payload(a), size);
                break;
        case IFLA_MTU:
                if (mnl_attr_validate(a, MNL_TYPE_U32) < 0)
                        return MNL_CB_ERROR;
                m->mtu = mnl_attr_get_u32(a);
                break;
        case IFLA_MASTER:
                if (mnl_attr_validate(a, MNL_TYPE_U32) < 0)
                        return MNL_CB_ERROR;
                m->master = mnl_attr_get_u32(a);
                break;
        case IFLA_LINKINFO:
                return mnl_attr_parse_payload(mnl_attr_get_payload(a), size, kind_attribute, m);
        }
        return MNL_CB_OK;
}

static bool parse_link(const struct nlmsghdr *h, struct vrrp_nl *m) {
        const struct ifinfomsg *info = mnl_nlmsg_get_payload(h);

        if (mnl_nlmsg_get_payload_len(h) < sizeof *info)
                return false;
        m->kind = VRRP_NL_LINK;
        m->ifindex = (unsigned)info->ifi_index;
        m->running = (info->ifi_flags & IFF_UP) && (info->ifi_flags & IFF_RUNNING);
        m->no_arp = info->ifi_flags & (IFF_LOOPBACK | IFF_NOARP);
        /* A bridge reports its ports in its own family. Such a message describes only the port's
         * membership. */
        return info->ifi_family == AF_UNSPEC && attributes(h, sizeof *info, link_attribute, m);
}

static bool read_address(const struct nlattr *a, struct vrrp_ip *ret) {
        size_t size = mnl_attr_get_payload_len(a);

        if (size != vrrp_ip_size(ret))
                return false;
        memcpy(ret->b, mnl_attr_get_payload(a), size);
        return true;
}

static void read_flags(struct vrrp_nl *m, uint32_t flags) {
        bool ipv6 = m->address.family == AF_INET6;

        m->secondary = !ipv6 && flags & IFA_F_SECONDARY; /* the same bit means "temporary" in IPv6 */
        m->unusable = ipv6 && flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED);
}

struct address_parts {
        struct vrrp_nl *m;
        struct vrrp_ip local, address; /* zero: the attribute is missing */
        uint32_t flags;
        uint8_t proto;
};

static int address_attribute(const struct nlattr *a, void *userdata) {
        struct address_parts *p = userdata;

        switch (mnl_attr_get_type(a)) {
        case IFA_LOCAL:
                return read_address(a, &p->local) ? MNL_CB_OK : MNL_CB_ERROR;
        case IFA_ADDRESS:
                return read_address(a, &p->address) ? MNL_CB_OK : MNL_CB_ERROR;
        case IFA_FLAGS:
                if (mnl_attr_validate(a, MNL_TYPE_U32) < 0)
                        return MNL_CB_ERROR;
                p->flags = mnl_attr_get_u32(a);
                break;
        case VRRP_IFA_PROTO:
                if (mnl_attr_validate(a, MNL_TYPE_U8) < 0)
                        return MNL_CB_ERROR;
                p->proto = mnl_attr_get_u8(a);
                break;
        }
        return MNL_CB_OK;
}

/* Checks whether the address looks like one that vrrp_nl_add() creates. A permanent address does not
 * count, because it was handed over to another program. */
static void detect_owner(struct vrrp_nl *m, const struct address_parts *p) {
        bool alike = m->prefix == vrrp_ip_bits(&m->address) && !(p->flags & IFA_F_PERMANENT);

        m->ours = alike && p->proto == VRRP_ADDR_PROTO;
        m->unmarked = alike && p->proto == 0 && p->flags & IFA_F_NOPREFIXROUTE;
}

static bool parse_address(const struct nlmsghdr *h, struct vrrp_nl *m) {
        const struct ifaddrmsg *info = mnl_nlmsg_get_payload(h);
        struct address_parts p = { .m = m };
        struct vrrp_ip zero;

        if (mnl_nlmsg_get_payload_len(h) < sizeof *info ||
            (info->ifa_family != AF_INET && info->ifa_family != AF_INET6))
                return false;
        zero.family = info->ifa_family;
        memset(zero.b, 0, sizeof zero.b);
        m->kind = VRRP_NL_ADDRESS;
        m->ifindex = info->ifa_index;
        m->prefix = info->ifa_prefixlen;
        m->address = p.local = p.address = zero;
        p.flags = info->ifa_flags;
        if (m->prefix > vrrp_ip_bits(&zero) || !attributes(h, sizeof *info, address_attribute, &p))
                return false;
        read_flags(m, p.flags);
        /* If the address has a peer, IFA_ADDRESS is the peer's address. Without a peer, IPv6 omits
         * IFA_LOCAL. */
        m->address = vrrp_ip_equal(&p.local, &zero) && zero.family == AF_INET6 ? p.address : p.local;
        detect_owner(m, &p);
        return !vrrp_ip_equal(&m->address, &zero);
}

static bool parse_one(const struct nlmsghdr *h, struct vrrp_nl *m) {
        switch (h->nlmsg_type) {
        case NLMSG_ERROR:
        case NLMSG_DONE:
                m->kind = h->nlmsg_type == NLMSG_DONE ? VRRP_NL_DONE : VRRP_NL_ACK;
                return vrrp_nl_result(h, &m->error);
        case RTM_DELLINK:
                m->removed = true;
                return parse_link(h, m);
        case RTM_NEWLINK:
                return parse_link(h, m);
        case RTM_DELADDR:
                m->removed = true;
                return parse_address(h, m);
        case RTM_NEWADDR:
                return parse_address(h, m);
        }
        return false;
}

int vrrp_nl_parse(const void *buf, size_t size, vrrp_nl_fn *fn, void *userdata) {
        struct vrrp_nl_messages messages = vrrp_nl_messages(buf, size);
        const struct nlmsghdr *h;

        while ((h = vrrp_nl_next(&messages))) {
                struct vrrp_nl m = { .seq = h->nlmsg_seq, .interrupted = h->nlmsg_flags & NLM_F_DUMP_INTR };

                if (parse_one(h, &m))
                        fn(&m, userdata);
        }
        return vrrp_nl_rest(&messages);
}

static struct nlmsghdr *address_request(void *buf, uint16_t type, uint32_t seq,
                                        const struct vrrp_nl_address *a) {
        struct nlmsghdr *h = vrrp_nl_request(buf, VRRP_NL_REQUEST_MAX, type, NLM_F_ACK, seq);
        struct ifaddrmsg *info = mnl_nlmsg_put_extra_header(h, sizeof *info);

        info->ifa_family = a->address.family;
        info->ifa_prefixlen = a->prefix;
        info->ifa_scope = RT_SCOPE_UNIVERSE;
        info->ifa_index = a->ifindex;
        mnl_attr_put(h, IFA_LOCAL, vrrp_ip_size(&a->address), a->address.b);
        mnl_attr_put(h, IFA_ADDRESS, vrrp_ip_size(&a->address), a->address.b);
        return h;
}

/* Builds the request to add an address. With duplicate address detection, a reply from the failing owner
 * would leave an IPv6 address `dadfailed` forever. Without the deprecation, outgoing connections could use
 * the VIP as their source and would break when it moves. */
size_t vrrp_nl_add(void *buf, uint32_t seq, const struct vrrp_nl_address *a) {
        struct nlmsghdr *h = address_request(buf, RTM_NEWADDR, seq, a);
        bool ipv6 = a->address.family == AF_INET6;
        struct ifa_cacheinfo lifetime = { .ifa_prefered = ipv6 ? 0 : a->valid_s, .ifa_valid = a->valid_s };

        h->nlmsg_flags |= NLM_F_CREATE | NLM_F_REPLACE;
        mnl_attr_put_u32(h, IFA_FLAGS, IFA_F_NOPREFIXROUTE | (ipv6 ? IFA_F_NODAD : 0));
        mnl_attr_put(h, IFA_CACHEINFO, sizeof lifetime, &lifetime);
        mnl_attr_put_u8(h, VRRP_IFA_PROTO, VRRP_ADDR_PROTO);
        return h->nlmsg_len;
}

size_t vrrp_nl_delete(void *buf, uint32_t seq, const struct vrrp_nl_address *a) {
        return address_request(buf, RTM_DELADDR, seq, a)->nlmsg_len;
}

size_t vrrp_nl_dump_addresses(void *buf, uint32_t seq, unsigned ifindex) {
        struct nlmsghdr *h = vrrp_nl_request(buf, VRRP_NL_REQUEST_MAX, RTM_GETADDR, NLM_F_DUMP, seq);
        struct ifaddrmsg *info = mnl_nlmsg_put_extra_header(h, sizeof *info);

        info->ifa_family = AF_UNSPEC;
        info->ifa_index = ifindex;
        return h->nlmsg_len;
}

size_t vrrp_nl_dump_ports(void *buf, uint32_t seq, unsigned master) {
        struct nlmsghdr *h = vrrp_nl_request(buf, VRRP_NL_REQUEST_MAX, RTM_GETLINK, NLM_F_DUMP, seq);

        mnl_nlmsg_put_extra_header(h, sizeof(struct ifinfomsg));
        mnl_attr_put_u32(h, IFLA_MASTER, master);
        return h->nlmsg_len;
}

size_t vrrp_nl_get_link(void *buf, uint32_t seq, const char *name) {
        struct nlmsghdr *h = vrrp_nl_request(buf, VRRP_NL_REQUEST_MAX, RTM_GETLINK, NLM_F_ACK, seq);

        mnl_nlmsg_put_extra_header(h, sizeof(struct ifinfomsg));
        mnl_attr_put_strz(h, IFLA_IFNAME, name);
        return h->nlmsg_len;
}
