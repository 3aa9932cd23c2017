/* The VIP key file of the sealed transport, as root creates and changes it. The agent only reads it
 * (keyfile.h). The functions block; they are for commands, never for the agent's loop. */
#ifndef AGENT_MEMBERS_VIP_KEY_H
#define AGENT_MEMBERS_VIP_KEY_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/keyring.h"
#include <sys/types.h>

enum { VIP_KEY_MODE = 0640 }; /* root:triarch */

/* Adds a new random key. Returns 0, or -ENOSPC or -EIO with *e. */
[[nodiscard]] int vip_key_add(struct vrrp_keys *k, uint16_t *ret_id, struct error *e);
/* Returns the text of a key file with one new key. The caller wipes and frees *ret. Sets *e on failure. */
[[nodiscard]] int vip_key_new_text(char **ret, struct error *e);
/* Creates the file, which has its final mode and group from the start. Returns -EEXIST, and changes
 * nothing, if the file exists. */
[[nodiscard]] int vip_key_create(const char *path, gid_t gid, const struct vrrp_keys *k, struct error *e);
/* Replaces the existing file and keeps its group. */
[[nodiscard]] int vip_key_replace(const char *path, const struct vrrp_keys *k, struct error *e);

/* Ensures that a master has a key file. Creates the file with one new key, or checks that the existing
 * file is valid and readable by the agent's group. A `gid` of (gid_t)-1 skips the group check. Sets
 * *ret_made if the file was created. Never overwrites a file. */
[[nodiscard]] int vip_key_ensure(const char *path, gid_t gid, bool *ret_made, struct error *e);
/* Checks a file that must already exist. A joining master receives its key from an existing master. */
[[nodiscard]] int vip_key_check(const char *path, gid_t gid, struct error *e);

#endif
