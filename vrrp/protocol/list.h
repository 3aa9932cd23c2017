/* The member list of a group of masters, as a value type (lease rule 12). Consecutive generations differ
 * by one member. */
#ifndef VRRP_PROTOCOL_LIST_H
#define VRRP_PROTOCOL_LIST_H

#include "vrrp/protocol/ip.h"

enum { VRRP_LIST_MEMBERS = 16, VRRP_LIST_NAME = 64 };

/* The destination for all machines that a recovery removed (lease rule 16). */
constexpr uint64_t VRRP_LIST_LOST = UINT64_MAX;

struct vrrp_list_member {
        uint64_t id; /* random per join, never 0 or UINT64_MAX; a replaced machine gets a new one */
        struct vrrp_ip address;
        char name[VRRP_LIST_NAME]; /* host name, truncated and NUL-terminated; for display only */
        bool witness;              /* votes, but never holds the VIP */
};
struct vrrp_list {
        uint64_t gen; /* starts at 1; 0: no list */
        size_t n;
        struct vrrp_list_member v[VRRP_LIST_MEMBERS];
};

/* Finds a member by id or by address. Returns NULL if it is not in the list. */
const struct vrrp_list_member *vrrp_list_find(const struct vrrp_list *l, uint64_t id);
const struct vrrp_list_member *vrrp_list_at(const struct vrrp_list *l, const struct vrrp_ip *address);
/* Validates a list. Returns 0, or -EINVAL if the list is empty or too long, gen is 0 or above INT64_MAX,
 * an id is 0, UINT64_MAX or a duplicate, or an address is missing or a duplicate. */
int vrrp_list_check(const struct vrrp_list *l);

#endif
