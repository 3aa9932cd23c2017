/* The addresses of files and images on a mirror (--mirror). A mirror is a preset, or the URL of a server that
 * has the original host as the first part of each path. Pure. */
#ifndef AGENT_BUNDLE_MIRROR_H
#define AGENT_BUNDLE_MIRROR_H

#include "agent/base/common/error.h"

enum { MIRROR_URL = 1536 };

struct mirror {
        char url[512]; /* without a trailing slash; "" means no mirror */
        bool cn;
};
/* Parses the option's value, which may be NULL. Returns 0, or -EINVAL with *e. */
[[nodiscard]] int mirror_parse(const char *text, struct mirror *ret, struct error *e);
/* Formats the URL of a file whose original address is https://PLACE. `m` may be NULL. Returns out. */
const char *mirror_file(const struct mirror *m, const char *place, char out[MIRROR_URL]);
/* Formats "https://HOST/v2/REPOSITORY" for a full image name. `m` may be NULL. Returns out. */
const char *mirror_repository(const struct mirror *m, const char *image, char out[MIRROR_URL]);
/* Does the same for a URL of registryMirrors, whose path comes before the repository. */
const char *mirror_configured(const char *url, const char *image, char out[MIRROR_URL]);

#endif
