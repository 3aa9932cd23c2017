/* Requests to nftables through nfnetlink, for small tables that must not depend on libnftables. */
#ifndef VRRP_LINK_NFTABLES_H
#define VRRP_LINK_NFTABLES_H

#include <libmnl/libmnl.h>
#include <netinet/in.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

/* The messages about one table. The caller sets the first three members, and zeroes the rest. */
struct vrrp_nft {
        uint8_t *buf; /* zeroed, aligned, and large enough for all messages */
        const char *table;
        uint8_t family; /* NFPROTO_* */
        uint32_t seq, requests;
        struct nlmsghdr *last;
};

/* Enclose changes, which then take effect atomically. A query needs neither. */
void vrrp_nft_begin(struct vrrp_nft *b);
void vrrp_nft_commit(struct vrrp_nft *b);
/* Starts a message of an NFT_MSG_* type, with the table's name. Attributes go to the last message. */
struct nlmsghdr *vrrp_nft_request(struct vrrp_nft *b, uint16_t type, uint16_t flags);
void vrrp_nft_u32(struct nlmsghdr *h, uint16_t type, uint32_t value);
void vrrp_nft_data(struct nlmsghdr *h, uint16_t type, const void *value, size_t size);
/* Adds a filter chain that accepts by default. */
void vrrp_nft_chain(struct vrrp_nft *b, const char *name, uint32_t hook, int priority);
/* Starts a rule in b->last. Close its list of expressions with mnl_attr_nest_end(). */
struct nlattr *vrrp_nft_rule(struct vrrp_nft *b, const char *chain);

/* An expression of a rule: its name, followed by its attributes until vrrp_nft_end(). */
struct vrrp_nft_expression {
        struct nlattr *element, *data;
};
struct vrrp_nft_expression vrrp_nft_expression(struct nlmsghdr *h, const char *name);
void vrrp_nft_end(struct nlmsghdr *h, struct vrrp_nft_expression e);
/* Load a value into NFT_REG_1. */
void vrrp_nft_load_meta(struct nlmsghdr *h, uint32_t key);
void vrrp_nft_load_payload(struct nlmsghdr *h, uint32_t base, uint32_t offset, uint32_t size);
/* Makes the rule match only if the loaded value equals `value`. */
void vrrp_nft_expect(struct nlmsghdr *h, const void *value, size_t size);

/* Sends the messages on a new socket. Needs CAP_NET_ADMIN. Returns 0 or the first negative errno. On success,
 * the caller gets the socket (mnl_socket_close), unless `ret` is NULL. */
int vrrp_nft_send(const struct vrrp_nft *b, struct mnl_socket **ret);

#endif
