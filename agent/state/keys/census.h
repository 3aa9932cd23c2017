/* The count of Secrets under each provider. Pure. */
#ifndef AGENT_KEYS_CENSUS_H
#define AGENT_KEYS_CENSUS_H

#include "agent/state/keys/secrets.h"

enum census_role {
        CENSUS_ACTIVE,
        CENSUS_NEXT,
        CENSUS_PREVIOUS,
        CENSUS_UNKNOWN, /* the API servers do not accept it */
        CENSUS_LOST,    /* this master has no copy of the key */
        CENSUS_CUSTOM,  /* the operator's own configuration decides */
};
const char *census_role_word(enum census_role role);

struct census {
        struct census_row {
                char provider[SECRETS_PROVIDER];
                enum census_role role;
                uint64_t secrets;
        } v[4 * KEY_STATE_MAX]; /* the accepted providers come first. The last row counts all further ones */
        size_t n;
        enum census_role others;
};
/* `keys` is NULL for an operator's own configuration. */
void census_init(struct census *c, const struct key_state *keys);
void census_add(struct census *c, const char *provider);
uint64_t census_count(const struct census *c, enum census_role role);

#endif
