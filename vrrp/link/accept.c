#include "vrrp/link/accept.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/nftables.h"

#include <errno.h>
#include <netinet/icmp6.h>

enum { TABLE_F_OWNER = 2 }; /* NFT_TABLE_F_OWNER, which older kernel headers lack */
enum {
        HEAD_SIZE = 1024, /* begin, table, chain, end */
        RULE_SIZE = 1024,
        RULES = 3,             /* maximum per address */
        IPV4_DESTINATION = 16, /* offsets in the IP headers */
        IPV6_DESTINATION = 24,
        BEFORE_OTHERS = -310, /* hook priority: even before connection tracking */
};
static const char chain_name[] = "input";

struct vrrp_accept {
        struct mnl_socket *nl;
};

static void expect_byte(struct nlmsghdr *h, uint8_t value) {
        vrrp_nft_expect(h, &value, 1);
}

static void decide(struct nlmsghdr *h, uint32_t verdict) {
        struct vrrp_nft_expression e = vrrp_nft_expression(h, "immediate");
        struct nlattr *data, *inner;

        vrrp_nft_u32(h, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
        data = mnl_attr_nest_start(h, NFTA_IMMEDIATE_DATA);
        inner = mnl_attr_nest_start(h, NFTA_DATA_VERDICT);
        vrrp_nft_u32(h, NFTA_VERDICT_CODE, verdict);
        mnl_attr_nest_end(h, inner);
        mnl_attr_nest_end(h, data);
        vrrp_nft_end(h, e);
}

/* Adds one rule. icmp_type 0 matches every packet to the VIP. */
static void put_rule(struct vrrp_nft *b, const struct vrrp_ip *vip, uint8_t icmp_type, uint32_t verdict) {
        struct nlattr *list = vrrp_nft_rule(b, chain_name);
        struct nlmsghdr *h = b->last;
        bool ipv6 = vip->family == AF_INET6;

        vrrp_nft_load_meta(h, NFT_META_NFPROTO);
        expect_byte(h, ipv6 ? NFPROTO_IPV6 : NFPROTO_IPV4);
        vrrp_nft_load_payload(h, NFT_PAYLOAD_NETWORK_HEADER, ipv6 ? IPV6_DESTINATION : IPV4_DESTINATION,
                              (uint32_t)vrrp_ip_size(vip));
        vrrp_nft_expect(h, vip->b, vrrp_ip_size(vip));
        if (icmp_type) {
                vrrp_nft_load_meta(h, NFT_META_L4PROTO);
                expect_byte(h, IPPROTO_ICMPV6);
                vrrp_nft_load_payload(h, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1);
                expect_byte(h, icmp_type);
        }
        decide(h, verdict);
        mnl_attr_nest_end(h, list);
}

static void put_rules(struct vrrp_nft *b, const struct vrrp_ip *vip) {
        if (vip->family == AF_INET6) {
                put_rule(b, vip, ND_NEIGHBOR_SOLICIT, NF_ACCEPT);
                put_rule(b, vip, ND_NEIGHBOR_ADVERT, NF_ACCEPT);
        }
        put_rule(b, vip, 0, NF_DROP);
}

int vrrp_accept_deny(const char *table, const struct vrrp_ip *vips, size_t n, struct vrrp_accept **ret) {
        CLEANUP(freep) uint8_t *buf = calloc((size_t)HEAD_SIZE + (size_t)RULES * RULE_SIZE * n, 1);
        CLEANUP(freep) struct vrrp_accept *a = calloc(1, sizeof *a);
        struct vrrp_nft b = { .buf = buf, .table = table, .family = NFPROTO_INET };
        int r;

        if (!buf || !a)
                return -ENOMEM;
        vrrp_nft_begin(&b);
        vrrp_nft_request(&b, NFT_MSG_NEWTABLE, NLM_F_CREATE | NLM_F_EXCL);
        vrrp_nft_u32(b.last, NFTA_TABLE_FLAGS, TABLE_F_OWNER);
        vrrp_nft_chain(&b, chain_name, NF_INET_LOCAL_IN, BEFORE_OTHERS);
        for (size_t i = 0; i < n; i++)
                put_rules(&b, &vips[i]);
        vrrp_nft_commit(&b);
        if ((r = vrrp_nft_send(&b, &a->nl)) < 0)
                return r;
        *ret = TAKE_PTR(a);
        return 0;
}

void vrrp_accept_free(struct vrrp_accept *a) {
        if (!a)
                return;
        if (a->nl)
                mnl_socket_close(a->nl);
        free(a);
}
