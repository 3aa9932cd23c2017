/* The images for a configuration whose version --kubernetes-version replaces. They may be for a new cluster,
 * or for the upgrade of the cluster that the file describes. */
#ifndef AGENT_CLI_NEXT_VERSION_H
#define AGENT_CLI_NEXT_VERSION_H

#include "agent/base/config/image_tags.h"

struct next_version {
        struct config *config;      /* owned; with this release's tags, unless the version is the file's */
        char etcd[CONFIG_TAG_SIZE]; /* the tag after an upgrade, if `config` has another; otherwise "" */
};
void next_version_done(struct next_version *next);

/* Works like config_parse(). *ret needs next_version_done() in every case. */
[[nodiscard]] int next_version_parse(const char *text, size_t size, const char *name,
                                     const struct config_flags *flags, struct next_version *ret,
                                     struct error *e);

#endif
