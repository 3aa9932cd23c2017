/* The VIP key rotation of `triarch vip rotate-key` for manually configured members. The operator runs one
 * step at a time on each member (accept-new, send-new, drop-old). A step is refused if it would cut a
 * member off. In a cluster, the root services perform all steps on all masters (reconcile.h). */
#ifndef AGENT_MEMBERS_VIP_ROTATE_H
#define AGENT_MEMBERS_VIP_ROTATE_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/keyring.h"
#include "vrrp/protocol/list.h"
#include <jansson.h>

enum vip_rotate_step { VIP_ROTATE_NONE, VIP_ROTATE_NEW, VIP_ROTATE_SEND, VIP_ROTATE_DROP };

/* The keys that a member reports, from the agent's status (GET /v1/status). */
struct vip_rotate_member {
        char name[VRRP_LIST_NAME];
        uint16_t sends, accepts[VRRP_KEYS]; /* sends 0: not reported */
        size_t n_accepts;
};
struct vip_rotate_view {
        size_t n; /* listed members, including this node */
        struct vip_rotate_member v[VRRP_LIST_MEMBERS];
};

/* Extracts the members' keys from the agent's status. Fails with *e if the status has no valid members.
 * Pure. */
[[nodiscard]] int vip_rotate_read(const json_t *report, struct vip_rotate_view *ret, struct error *e);
/* Applies the step to *k, or refuses it with *e. Sets *ret_id to the key that is now accepted, used for
 * sending, or left. VIP_ROTATE_NEW ignores `view`. Pure, except for generating the new key. */
[[nodiscard]] int vip_rotate_keys(enum vip_rotate_step step, const struct vip_rotate_view *view,
                                  struct vrrp_keys *k, uint16_t *ret_id, struct error *e);
/* Performs a complete step on the file at `path`. Queries the agent at socket_path beforehand, and reloads
 * it afterwards. Prints what was done and what to do next. If the file does not exist, VIP_ROTATE_NEW
 * creates the first key. */
[[nodiscard]] int vip_rotate(enum vip_rotate_step step, const char *path, const char *socket_path,
                             struct error *e);

#endif
