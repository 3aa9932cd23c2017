/* The conditions under which Services share an address. Pure.
 *
 * Both must have the same sharing key and no port in common. They must also be in one namespace, because a
 * key is not a secret. One master holds the address, so with externalTrafficPolicy Local they must select the
 * same pods. */
#ifndef AGENT_SERVICES_SHARING_H
#define AGENT_SERVICES_SHARING_H

#include "agent/failover/services/refusal.h"
#include <jansson.h>

enum { SHARING_PORTS = 128, SHARING_SERVICES = 32, SHARING_DIGEST = 32 };

struct sharing {      /* texts of any length are kept as their SHA-256 */
        bool has_key; /* if not, the other members are not set */
        bool local, has_selector;
        uint8_t key[SHARING_DIGEST], namespace[SHARING_DIGEST], selector[SHARING_DIGEST];
        uint32_t ports[SHARING_PORTS]; /* protocol and number, ascending */
        size_t n_ports;                /* may exceed SHARING_PORTS; such a Service cannot share */
};

/* Reads a Service. Cannot fail. */
void sharing_parse(const json_t *object, struct sharing *ret);
bool sharing_same_key(const struct sharing *a, const struct sharing *b);
/* Returns why two Services cannot have the same address, or REFUSAL_NONE. */
enum refusal_kind sharing_conflict(const struct sharing *a, const struct sharing *b);

#endif
