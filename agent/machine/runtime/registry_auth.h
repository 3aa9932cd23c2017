/* Registry credentials from a file in Docker's format ({"auths": {"HOST": {"auth": "BASE64"}}}). The
 * kubelet reads the same file (/var/lib/kubelet/config.json) for its own pulls. Credential helpers
 * (credsStore, credHelpers) are external programs and are not run. */
#ifndef AGENT_RUNTIME_REGISTRY_AUTH_H
#define AGENT_RUNTIME_REGISTRY_AUTH_H

#include "agent/base/common/error.h"

#define REGISTRY_AUTH_FILE "/var/lib/kubelet/config.json"

struct registry_auth {                              /* secret: wiped when freed */
        char *username, *password, *identity_token; /* NULL: none */
};
struct registry_auths;

/* Loads the file. A missing file yields an empty set. Returns 0, or -EINVAL with *e, which describes the
 * problem but never quotes a credential. */
[[nodiscard]] int registry_auths_load(const char *file, struct registry_auths **ret, struct error *e);
[[nodiscard]] int registry_auths_parse(const char *text, size_t size, const char *file,
                                       struct registry_auths **ret, struct error *e);
/* Returns the most specific entry for an image, or NULL. Keys have the form HOST[:PORT][/PATH], with or
 * without "https://". */
const struct registry_auth *registry_auths_find(const struct registry_auths *a, const char *image);
void registry_auths_free(struct registry_auths *a);
DEFINE_CLEANUP(struct registry_auths *, registry_auths_free)

#endif
