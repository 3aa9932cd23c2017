/* The masters' shared VIP record, which the root services keep in etcd. It contains the member list with
 * its generation (lease rule 12), and the etcd member of each entry. Pure. */
#ifndef AGENT_MEMBERS_VIP_RECORD_H
#define AGENT_MEMBERS_VIP_RECORD_H

#include "agent/base/clients/etcd.h"
#include "vrrp/protocol/list.h"

#define VIP_ETCD_PREFIX    "/triarch/vip/"
#define VIP_ETCD_MEMBERS   VIP_ETCD_PREFIX "members"
#define VIP_ETCD_KEYS      VIP_ETCD_PREFIX "keys"
#define VIP_ETCD_SEEN      VIP_ETCD_PREFIX "seen/" /* + member ID: struct vip_seen */
#define VIP_ETCD_ENVELOPES VIP_ETCD_PREFIX "box/"  /* + member ID: its public key (vip_envelope.h) */

struct vip_record {
        struct vrrp_list list;
        uint64_t etcd[VRRP_LIST_MEMBERS];     /* etcd member ID of each list entry; 0: not known yet */
        uint64_t previous[VRRP_LIST_MEMBERS]; /* member IDs of the previous list */
        size_t n_previous;
};
/* The list and keys that a member uses, as stored below VIP_ETCD_SEEN. */
struct vip_seen {
        uint64_t gen;  /* of the member list */
        uint64_t keys; /* revision of VIP_ETCD_KEYS; 0: never read */
};

/* Parsing returns -EBADMSG for a malformed record, and for a list that vrrp_list_check() rejects. */
int vip_record_parse(const char *text, size_t size, struct vip_record *ret);
int vip_record_render(const struct vip_record *r, char **ret, size_t *ret_size);
int vip_seen_parse(const char *text, size_t size, struct vip_seen *ret);
int vip_seen_render(const struct vip_seen *s, char **ret, size_t *ret_size);

/* Creates the record for a list that is not in etcd yet. */
void vip_record_first(const struct vrrp_list *list, const struct etcd_members *members,
                      struct vip_record *ret);
/* Fills in unknown etcd member IDs. If none of the known IDs remains, etcd was recreated, for example from
 * a snapshot, and its members have new IDs. They are then matched by name and address. Returns true if the
 * record changed. The generation never changes. */
bool vip_record_identify(struct vip_record *r, const struct etcd_members *members);
/* Returns the index of an entry that is no longer a voting etcd member, or -1. */
int vip_record_removed(const struct vip_record *r, const struct etcd_members *members);
/* Returns true if the list would still be a majority of etcd's voting members with one entry fewer.
 * Otherwise no entry is removed automatically. */
bool vip_record_spares_one(const struct vip_record *r, const struct etcd_members *members);
/* Returns the index of the entry with this address, or -1. */
int vip_record_find(const struct vip_record *r, const struct vrrp_ip *address);
/* These create the next generation, with one entry removed or added. They return -E2BIG if the list is
 * full, -EEXIST if the address is already listed, or -EINVAL if the member has no address or the entry
 * cannot be removed. */
int vip_record_without(const struct vip_record *r, size_t i, struct vip_record *ret);
int vip_record_with(const struct vip_record *r, const struct etcd_member *m, struct vip_record *ret);
/* Returns true if the next generation may be published, given that `have` members of the previous list are
 * known to have the current one on disk (lease rule 12). The caller must also wait 1.1 D. */
bool vip_record_settled(const struct vip_record *r, size_t have);
/* Extracts the host from a member's peer URL, such as "https://172.18.0.154:2380". Returns 0 or -EINVAL. */
int vip_record_address(const struct etcd_member *m, struct vrrp_ip *ret);
/* Returns the voting member at this address, or NULL. */
const struct etcd_member *vip_record_voter(const struct etcd_members *members, const struct vrrp_ip *address);

#endif
