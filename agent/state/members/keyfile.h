/* The reader of the VIP key file, including its permission checks. vrrp/protocol/keyring.h describes the
 * format. */
#ifndef AGENT_MEMBERS_KEYFILE_H
#define AGENT_MEMBERS_KEYFILE_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/keyring.h"

enum { KEYFILE_MAX = 16 * 1024 };

/* Loads the keys. The file must be a regular file owned by root or the current user, not writable by its
 * group, and not accessible to others. Returns 0, or a negative errno with *e, which names the file and
 * line. The caller wipes *ret, even after a failure. May block on the disk. */
[[nodiscard]] int keyfile_load(const char *path, struct vrrp_keys *ret, struct error *e);

#endif
