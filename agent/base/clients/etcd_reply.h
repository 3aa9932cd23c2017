/* Parser for etcd's errors, for the parts that its responses have in common, and for member lists. Pure. */
#ifndef AGENT_CLIENTS_ETCD_REPLY_H
#define AGENT_CLIENTS_ETCD_REPLY_H

#include "agent/base/clients/etcd.h"
#include "agent/base/clients/pb.h"

/* Maps a gRPC status other than OK to an error as in agent/base/clients/etcd.h, and sets *e. */
int etcd_reply_error(const char *call, unsigned code, const char *message, struct error *e);

/* Sets *e for a response that cannot be used, and returns -EBADMSG. */
[[nodiscard]] int etcd_reply_malformed(const char *call, struct error *e);

struct etcd_header {
        bool present;
        uint64_t cluster, member, revision;
};
/* Reads the ResponseHeader of any unary call. Returns 0 or -EBADMSG. */
int etcd_reply_header(const void *body, size_t size, struct etcd_header *ret);
/* Reads the header, and then the table's fields as pb_read() does. `call` names the request in *e. */
[[nodiscard]] int etcd_reply_read(const char *call, const void *body, size_t size,
                                  const struct pb_field *fields, struct etcd_header *ret, struct error *e);
/* Tests whether a string field is valid UTF-8 without a NUL. */
bool etcd_reply_is_text(const struct pb_value *v);

/* Parse the responses to member/list and member/add. ret may be NULL. *ret_id receives the ID of the new
 * member, or 0 if it is absent. Return 0 or -EBADMSG. The outputs are set only on success. */
[[nodiscard]] int etcd_reply_member_list(const void *body, size_t size, struct etcd_members *ret,
                                         struct error *e);
[[nodiscard]] int etcd_reply_member_add(const void *body, size_t size, struct etcd_members *ret,
                                        uint64_t *ret_id, struct error *e);

#endif
