/* The CAs and credentials for the hosts of a download, from the environment and from `registries`. The files
 * that `registries` names may exist only on the nodes, so a file that cannot be read is a warning. */
#ifndef AGENT_BUNDLE_WEB_HOSTS_H
#define AGENT_BUNDLE_WEB_HOSTS_H

#include "agent/base/config/settings.h"

struct web_host {
        bool loaded;
        char ca_file[PATH_MAX]; /* "": none */
        const char *username;   /* NULL: no credentials */
        char *basic;            /* secret: the base64 encoding of USER:PASSWORD */
};
struct web_hosts {
        const struct registries *registries; /* borrowed, like `root` */
        const char *root;
        const char *ca_file; /* for all hosts; NULL: libcurl's default */
        struct web_host *items;
};
/* Files are looked for below `root` first. Returns 0 or -ENOMEM. */
int web_hosts_init(struct web_hosts *h, const struct registries *registries, const char *root);
void web_hosts_done(struct web_hosts *h);
/* Returns the settings for the URL's host and port, which are empty if it has no entry. */
const struct web_host *web_hosts_find(struct web_hosts *h, const char *url);

#endif
