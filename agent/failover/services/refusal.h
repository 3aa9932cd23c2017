/* The reasons why a Service of type LoadBalancer does not get, or cannot use, an address. Events, `triarch
 * status` and the status page all show these texts, which never quote what a tenant wrote. Pure. */
#ifndef AGENT_SERVICES_REFUSAL_H
#define AGENT_SERVICES_REFUSAL_H

#include "vrrp/protocol/ip.h"

enum refusal_kind {
        REFUSAL_NONE,
        REFUSAL_POOL_FULL,
        REFUSAL_POOL_FAMILY,
        REFUSAL_MALFORMED,
        REFUSAL_AMBIGUOUS,
        REFUSAL_FAMILY,
        REFUSAL_OUTSIDE,
        REFUSAL_TAKEN,
        REFUSAL_FOREIGN,
        REFUSAL_REMOVED,
        REFUSAL_NO_POD,
        REFUSAL_SHARING_NAMESPACE,
        REFUSAL_SHARING_PORT,
        REFUSAL_SHARING_POLICY,
        REFUSAL_SHARING_LIMIT,
        REFUSAL_SHARING_LATE,
        REFUSAL_KINDS,
};
struct refusal {
        enum refusal_kind kind;
        struct vrrp_ip ip; /* the address that the text names, or none */
};

enum { REFUSAL_TEXT_SIZE = 384 };
const char *refusal_text(const struct refusal *r, char out[REFUSAL_TEXT_SIZE]);
/* Convert between a kind and its stable name, such as "pool-full". An unknown name gives REFUSAL_NONE. */
const char *refusal_word(enum refusal_kind kind);
enum refusal_kind refusal_of_word(const char *word);

static inline bool refusal_equal(const struct refusal *a, const struct refusal *b) {
        return a->kind == b->kind && vrrp_ip_equal(&a->ip, &b->ip);
}

#endif
