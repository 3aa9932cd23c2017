/* A registry's WWW-Authenticate header (RFC 9110 section 11.6.1), and the token request that answers it.
 * Pure. */
#ifndef AGENT_BUNDLE_CHALLENGE_H
#define AGENT_BUNDLE_CHALLENGE_H

#include <stddef.h>

enum { CHALLENGE_VALUE = 512 };
struct challenge {
        bool basic, bearer;
        char realm[CHALLENGE_VALUE], service[CHALLENGE_VALUE], scope[CHALLENGE_VALUE]; /* of Bearer */
};
/* Adds the challenges in a header's value to *c. */
void challenge_parse(const char *value, struct challenge *c);
/* Returns the malloc'ed URL of a token for a request to `url`, or NULL if out of memory. If the challenge has
 * no scope, asks for pull access to the repository in `url`. */
char *challenge_token_url(const struct challenge *c, const char *url);
/* Returns the length of the start of `url` to which an authorization applies: the repository with its final
 * slash, or else the whole URL. */
size_t challenge_extent(const char *url);

#endif
