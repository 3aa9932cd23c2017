/* The file format of the VIP's member list (lease rule 12). It is used for TRIARCH_MEMBERS_FILE, which the
 * root services write, and for the agent's own copy. It is parsed strictly:
 * {"gen": N, "members": [{"id": 16 hex digits, "name", "address", "witness"}]} */
#ifndef AGENT_MEMBERS_LIST_H
#define AGENT_MEMBERS_LIST_H

#include "agent/base/common/error.h"
#include "vrrp/protocol/list.h"
#include <jansson.h>

enum { MEMBERS_FILE_MAX = 16 * 1024 };

/* Pure conversions. The first returns -EBADMSG for a list that vrrp_list_check() rejects. The second
 * returns NULL if it runs out of memory. */
int members_from_json(const json_t *o, struct vrrp_list *ret);
json_t *members_to_json(const struct vrrp_list *list);
/* Returns true if `word` is the member's name, ignoring case, or its address in any notation. */
bool members_is(const struct vrrp_list_member *m, const char *word);
/* Parses the text of a file. `path` is only used in messages. */
[[nodiscard]] int members_parse(const char *text, size_t size, const char *path, struct vrrp_list *ret,
                                struct error *e);

/* Reads the file. Returns -ENOENT without setting *e if it does not exist. Other errors, such as -EBADMSG,
 * set *e. `e` may be NULL. */
[[nodiscard]] int members_load(const char *path, struct vrrp_list *ret, struct error *e);
/* Writes the file atomically and durably, with mode 0644. May block on the disk. */
[[nodiscard]] int members_store(const char *path, const struct vrrp_list *list, struct error *e);

/* These read and write the ID under which a joining machine will be listed, as 16 hex digits. It lets the
 * agent vote as soon as the other members count it. They return 0, -ENOENT, -EBADMSG or another negative
 * errno. */
int members_id_load(const char *path, uint64_t *ret);
[[nodiscard]] int members_id_store(const char *path, uint64_t id, struct error *e);

#endif
