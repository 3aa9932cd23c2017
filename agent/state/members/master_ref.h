/* The identity of a master that other masters remove from the cluster, as stored in tokens, bundles,
 * journals and etcd: {"id": 16 hex digits, "name", "address", "witness", "destroyed"}. Pure. */
#ifndef AGENT_MEMBERS_MASTER_REF_H
#define AGENT_MEMBERS_MASTER_REF_H

#include <jansson.h>
#include <stdint.h>

struct master_ref {
        uint64_t id; /* from masters_list(); only the ID differs from a successor of the same name; 0: none */
        char name[254], address[46];
        bool witness;
        bool destroyed; /* confirmed by the operator, so another machine may reuse its name and address */
};

/* Returns true if `word` is the master's name, address or ID, in any spelling. */
bool master_ref_is(const struct master_ref *m, const char *word);

json_t *master_ref_to_json(const struct master_ref *m);            /* NULL: ID 0, or out of memory */
int master_ref_from_json(const json_t *o, struct master_ref *ret); /* o NULL: ID 0. 0 or -EBADMSG */
char *master_ref_render(const struct master_ref *m);               /* malloc'ed; NULL as above */
int master_ref_parse(const char *text, size_t size, struct master_ref *ret); /* 0 or -EBADMSG */

#endif
