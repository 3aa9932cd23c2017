/* Parser for the responses of etcd's JSON gateway, as written by 3.4 (gateway 1) and by 3.5 and 3.6
 * (gateway 2). Pure.
 *
 * 64-bit numbers are strings, and values that are zero, false or empty are omitted. Errors are identified
 * by their numeric code, because the HTTP status differs between versions and 3.6 has no "error" field. */
#ifndef AGENT_CLIENTS_ETCD_REPLY_H
#define AGENT_CLIENTS_ETCD_REPLY_H

#include "agent/base/clients/etcd.h"
#include <jansson.h>

/* Parses the response to a member call. `call` names the request in messages. ret (may be NULL) receives
 * the member list, and ret_member (may be NULL) the ID of "member", or 0 if it is absent. Returns 0, an
 * error as in agent/base/clients/etcd.h, or -EBADMSG for a malformed response. The outputs are set only on
 * success. */
int etcd_reply_parse(const char *call, const char *body, size_t size, struct etcd_members *ret,
                     uint64_t *ret_member, struct error *e);

/* Parses any response into a JSON object, and returns 0 unless it is malformed or an etcd error. The
 * caller owns *ret (json_decref), which is NULL on failure. */
int etcd_reply_open(const char *call, const char *body, size_t size, json_t **ret, struct error *e);
/* Reads a 64-bit value from a string such as "18446744073709551615" or from a JSON integer. An absent
 * value is 0. Returns 0 or -EBADMSG. */
int etcd_reply_u64(const json_t *v, uint64_t *ret);

#endif
