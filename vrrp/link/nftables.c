#include "vrrp/link/nftables.h"
#include "vrrp/link/nlmsg.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <sys/time.h>

enum { ANSWER_SIZE = 8192 };

static size_t size_of(const struct vrrp_nft *b) {
        return b->last ? (size_t)((uint8_t *)mnl_nlmsg_get_payload_tail(b->last) - b->buf) : 0;
}

static void put(struct vrrp_nft *b, uint16_t type, uint16_t flags, uint8_t family, uint16_t resource) {
        struct nfgenmsg *g;

        b->last = mnl_nlmsg_put_header(b->buf + size_of(b));
        b->last->nlmsg_type = type;
        b->last->nlmsg_flags = NLM_F_REQUEST | flags;
        b->last->nlmsg_seq = ++b->seq;
        g = mnl_nlmsg_put_extra_header(b->last, sizeof *g);
        *g = (struct nfgenmsg){ .nfgen_family = family, .version = NFNETLINK_V0, .res_id = htons(resource) };
}

void vrrp_nft_begin(struct vrrp_nft *b) {
        put(b, NFNL_MSG_BATCH_BEGIN, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
}

void vrrp_nft_commit(struct vrrp_nft *b) {
        put(b, NFNL_MSG_BATCH_END, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
}

struct nlmsghdr *vrrp_nft_request(struct vrrp_nft *b, uint16_t type, uint16_t flags) {
        put(b, (uint16_t)(NFNL_SUBSYS_NFTABLES << 8 | type), NLM_F_ACK | flags, b->family, 0);
        b->requests++;
        mnl_attr_put_strz(b->last, NFTA_TABLE_NAME,
                          b->table); /* chains, rules and objects use that number too */
        return b->last;
}

void vrrp_nft_u32(struct nlmsghdr *h, uint16_t type, uint32_t value) {
        mnl_attr_put_u32(h, type, htonl(value));
}

void vrrp_nft_data(struct nlmsghdr *h, uint16_t type, const void *value, size_t size) {
        struct nlattr *data = mnl_attr_nest_start(h, type);

        mnl_attr_put(h, NFTA_DATA_VALUE, size, value);
        mnl_attr_nest_end(h, data);
}

void vrrp_nft_chain(struct vrrp_nft *b, const char *name, uint32_t hook, int priority) {
        struct nlmsghdr *h = vrrp_nft_request(b, NFT_MSG_NEWCHAIN, NLM_F_CREATE);
        struct nlattr *nest;

        mnl_attr_put_strz(h, NFTA_CHAIN_NAME, name);
        mnl_attr_put_strz(h, NFTA_CHAIN_TYPE, "filter");
        nest = mnl_attr_nest_start(h, NFTA_CHAIN_HOOK);
        vrrp_nft_u32(h, NFTA_HOOK_HOOKNUM, hook);
        vrrp_nft_u32(h, NFTA_HOOK_PRIORITY, (uint32_t)priority);
        mnl_attr_nest_end(h, nest);
        vrrp_nft_u32(h, NFTA_CHAIN_POLICY, NF_ACCEPT);
}

struct nlattr *vrrp_nft_rule(struct vrrp_nft *b, const char *chain) {
        struct nlmsghdr *h = vrrp_nft_request(b, NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND);

        mnl_attr_put_strz(h, NFTA_RULE_CHAIN, chain);
        return mnl_attr_nest_start(h, NFTA_RULE_EXPRESSIONS);
}

struct vrrp_nft_expression vrrp_nft_expression(struct nlmsghdr *h, const char *name) {
        struct vrrp_nft_expression e = { .element = mnl_attr_nest_start(h, NFTA_LIST_ELEM) };

        mnl_attr_put_strz(h, NFTA_EXPR_NAME, name);
        e.data = mnl_attr_nest_start(h, NFTA_EXPR_DATA);
        return e;
}

void vrrp_nft_end(struct nlmsghdr *h, struct vrrp_nft_expression e) {
        mnl_attr_nest_end(h, e.data);
        mnl_attr_nest_end(h, e.element);
}

void vrrp_nft_load_meta(struct nlmsghdr *h, uint32_t key) {
        struct vrrp_nft_expression e = vrrp_nft_expression(h, "meta");

        vrrp_nft_u32(h, NFTA_META_DREG, NFT_REG_1);
        vrrp_nft_u32(h, NFTA_META_KEY, key);
        vrrp_nft_end(h, e);
}

void vrrp_nft_load_payload(struct nlmsghdr *h, uint32_t base, uint32_t offset, uint32_t size) {
        struct vrrp_nft_expression e = vrrp_nft_expression(h, "payload");

        vrrp_nft_u32(h, NFTA_PAYLOAD_DREG, NFT_REG_1);
        vrrp_nft_u32(h, NFTA_PAYLOAD_BASE, base);
        vrrp_nft_u32(h, NFTA_PAYLOAD_OFFSET, offset);
        vrrp_nft_u32(h, NFTA_PAYLOAD_LEN, size);
        vrrp_nft_end(h, e);
}

void vrrp_nft_expect(struct nlmsghdr *h, const void *value, size_t size) {
        struct vrrp_nft_expression e = vrrp_nft_expression(h, "cmp");

        vrrp_nft_u32(h, NFTA_CMP_SREG, NFT_REG_1);
        vrrp_nft_u32(h, NFTA_CMP_OP, NFT_CMP_EQ);
        vrrp_nft_data(h, NFTA_CMP_DATA, value, size);
        vrrp_nft_end(h, e);
}

struct answers {
        uint32_t left;
        int error;
};

static void on_answer(const struct vrrp_nl *m, void *userdata) {
        struct answers *a = userdata;

        if (m->kind != VRRP_NL_ACK)
                return;
        a->left -= a->left > 0;
        if (m->error < 0 && a->error == 0)
                a->error = m->error;
}

static int exchange(struct mnl_socket *nl, const struct vrrp_nft *b) {
        alignas(struct nlmsghdr) uint8_t buf[ANSWER_SIZE];
        struct answers a = { .left = b->requests };
        ssize_t n;

        if (mnl_socket_bind(nl, 0, MNL_SOCKET_AUTOPID) < 0)
                return -errno;
        if (mnl_socket_sendto(nl, b->buf, size_of(b)) < 0)
                return -errno;
        while (a.left > 0 && a.error == 0) {
                if ((n = mnl_socket_recvfrom(nl, buf, sizeof buf)) < 0)
                        return errno == EAGAIN ? -ETIMEDOUT : -errno;
                vrrp_nl_parse(buf, (size_t)n, on_answer, &a);
        }
        return a.error;
}

int vrrp_nft_send(const struct vrrp_nft *b, struct mnl_socket **ret) {
        const struct timeval limit = { .tv_sec = 1 }; /* never reached: the kernel replies within send() */
        struct mnl_socket *nl = mnl_socket_open2(NETLINK_NETFILTER, SOCK_CLOEXEC);
        int r;

        if (!nl)
                return -errno;
        setsockopt(mnl_socket_get_fd(nl), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        r = exchange(nl, b);
        if (r == 0 && ret)
                *ret = nl;
        else
                mnl_socket_close(nl);
        return r;
}
