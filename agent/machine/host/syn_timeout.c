#include "agent/machine/host/syn_timeout.h"
#include "agent/base/util/file.h"
#include "vrrp/link/nftables.h"
#include <errno.h>
#include <glob.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink_cttimeout.h>
#include <netinet/tcp.h>

#define TABLE   "triarch_failover"
#define CHAIN   "postrouting"
#define SYSCTLS "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_*"

enum {
        TIMEOUT_S = 2, /* longer than the silence after which a node counts as lost */
        TCP_FLAGS_OFFSET = 13,
        BATCH_SIZE = 2048,
        NAME_SIZE = 32,
};

/* Derives the policy's name from its timeouts, so that an outdated policy is not found. */
static void policy_name(char out[NAME_SIZE]) {
        CLEANUP(globfree) glob_t files = { 0 };
        uint64_t sum = TIMEOUT_S;

        (void)glob(SYSCTLS, 0, NULL, &files);
        for (size_t i = 0; i < files.gl_pathc; i++) {
                CLEANUP(freep) char *text = NULL;

                if (file_read(files.gl_pathv[i], 4096, &text, NULL) >= 0)
                        sum = (sum * 1000003 + strtoul(text, NULL, 10)) % INT32_MAX;
        }
        snprintf(out, NAME_SIZE, "syn_%08x", (unsigned)sum);
}

static void put_policy_name(struct nlmsghdr *h, const char *name) {
        mnl_attr_put_strz(h, NFTA_OBJ_NAME, name);
        vrrp_nft_u32(h, NFTA_OBJ_TYPE, NFT_OBJECT_CT_TIMEOUT);
}

static void put_policy(struct vrrp_nft *b, const char *name) {
        struct nlmsghdr *h = vrrp_nft_request(b, NFT_MSG_NEWOBJ, NLM_F_CREATE);
        struct nlattr *policy, *timeouts;

        put_policy_name(h, name);
        policy = mnl_attr_nest_start(h, NFTA_OBJ_DATA);
        mnl_attr_put_u8(h, NFTA_CT_TIMEOUT_L4PROTO, IPPROTO_TCP);
        timeouts = mnl_attr_nest_start(h, NFTA_CT_TIMEOUT_DATA);
        vrrp_nft_u32(h, CTA_TIMEOUT_TCP_SYN_SENT, TIMEOUT_S);
        mnl_attr_nest_end(h, timeouts);
        mnl_attr_nest_end(h, policy);
}

/* Makes the rule match only if the loaded value has these bits. `size` is at most 4. */
static void expect_bits(struct nlmsghdr *h, const void *bits, uint32_t size) {
        struct vrrp_nft_expression e = vrrp_nft_expression(h, "bitwise");

        vrrp_nft_u32(h, NFTA_BITWISE_SREG, NFT_REG_1);
        vrrp_nft_u32(h, NFTA_BITWISE_DREG, NFT_REG_1);
        vrrp_nft_u32(h, NFTA_BITWISE_LEN, size);
        vrrp_nft_data(h, NFTA_BITWISE_MASK, bits, size);
        vrrp_nft_data(h, NFTA_BITWISE_XOR, &(uint32_t){ 0 }, size);
        vrrp_nft_end(h, e);
        vrrp_nft_expect(h, bits, size);
}

/* In nft's syntax: tcp flags syn ct status dnat ct timeout set POLICY */
static void put_rule(struct vrrp_nft *b, const char *policy) {
        struct nlattr *list = vrrp_nft_rule(b, CHAIN);
        struct nlmsghdr *h = b->last;
        struct vrrp_nft_expression e;

        vrrp_nft_load_meta(h, NFT_META_L4PROTO);
        vrrp_nft_expect(h, &(uint8_t){ IPPROTO_TCP }, 1);
        vrrp_nft_load_payload(h, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_FLAGS_OFFSET, 1);
        expect_bits(h, &(uint8_t){ TH_SYN }, 1);

        e = vrrp_nft_expression(h, "ct");
        vrrp_nft_u32(h, NFTA_CT_DREG, NFT_REG_1);
        vrrp_nft_u32(h, NFTA_CT_KEY, NFT_CT_STATUS);
        vrrp_nft_end(h, e);
        expect_bits(h, &(uint32_t){ IPS_DST_NAT }, sizeof(uint32_t));

        e = vrrp_nft_expression(h, "objref");
        vrrp_nft_u32(h, NFTA_OBJREF_IMM_TYPE, NFT_OBJECT_CT_TIMEOUT);
        mnl_attr_put_strz(h, NFTA_OBJREF_IMM_NAME, policy);
        vrrp_nft_end(h, e);
        mnl_attr_nest_end(h, list);
}

/* Checks whether the table exists, and has the policy unless that is NULL. */
static bool exists(uint8_t family, const char *policy) {
        _Alignas(struct nlmsghdr) uint8_t buf[BATCH_SIZE] = { 0 };
        struct vrrp_nft b = { .buf = buf, .table = TABLE, .family = family };

        vrrp_nft_request(&b, policy ? NFT_MSG_GETOBJ : NFT_MSG_GETTABLE, 0);
        if (policy)
                put_policy_name(b.last, policy);
        return vrrp_nft_send(&b, NULL) == 0;
}

/* Replaces the table, or removes it if `policy` is NULL. Connections that have the old policy continue with
 * the sysctls. */
static int replace(uint8_t family, const char *policy) {
        _Alignas(struct nlmsghdr) uint8_t buf[BATCH_SIZE] = { 0 };
        struct vrrp_nft b = { .buf = buf, .table = TABLE, .family = family };

        vrrp_nft_begin(&b);
        vrrp_nft_request(&b, NFT_MSG_NEWTABLE, NLM_F_CREATE); /* so that the deletion cannot fail */
        vrrp_nft_request(&b, NFT_MSG_DELTABLE, 0);
        if (policy) {
                vrrp_nft_request(&b, NFT_MSG_NEWTABLE, NLM_F_CREATE);
                put_policy(&b, policy);
                vrrp_nft_chain(&b, CHAIN, NF_INET_POST_ROUTING, 0);
                put_rule(&b, policy);
        }
        vrrp_nft_commit(&b);
        return vrrp_nft_send(&b, NULL);
}

static int set_family(uint8_t family, const char *policy, struct error *e) {
        const char *word = family == NFPROTO_IPV4 ? "ip" : "ip6";
        int r;

        if (exists(family, policy) == (policy != NULL))
                return 0;
        r = replace(family, policy);
        if (r == -ENOENT || r == -EINVAL || r == -EOPNOTSUPP || r == -EPROTONOSUPPORT)
                return error_file(
                        e, -EOPNOTSUPP, NULL,
                        "the kernel does not support conntrack timeout policies in nftables (family %s), "
                        "so connections that begin during a node failover may fail",
                        word);
        return r < 0 ? error_errno(e, r, NULL, "failed to update the nftables table %s " TABLE, word) : 0;
}

int syn_timeout_set(bool wanted, struct error *e) {
        char name[NAME_SIZE];
        const char *policy = wanted ? name : NULL;
        int r;

        policy_name(name);
        if ((r = set_family(NFPROTO_IPV4, policy, e)) < 0)
                return r;
        return set_family(NFPROTO_IPV6, policy, e);
}
