/* Downloads over HTTP. Unlike the requests within a cluster, they use the proxies of the environment
 * (https_proxy, http_proxy, no_proxy). A host's credentials (web_hosts.h) go only to that host or to the
 * token server that it names, and only after it has asked for them. Failed connections and interrupted
 * transfers are retried. Calls block, and return 0, or a negative errno with *e (web_failure.h). */
#ifndef AGENT_BUNDLE_WEB_H
#define AGENT_BUNDLE_WEB_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/store.h"
#include "agent/machine/runtime/meter.h"

struct web;
/* Borrows `registries`, and `root`, which is "" or the --root directory. */
[[nodiscard]] int web_new(const struct registries *registries, const char *root, struct web **ret,
                          struct error *e);
void web_free(struct web *h);
DEFINE_CLEANUP(struct web *, web_free)

/* Downloads a document of at most OCI_MAX_DOCUMENT bytes. *ret is malloc'ed and NUL-terminated. A request for
 * an https URL is never redirected to http. */
[[nodiscard]] int web_get(struct web *h, const char *url, char **ret, struct error *e);
/* Does the same for a document that must not come from the operator's mirror. *e never suggests --mirror. */
[[nodiscard]] int web_get_original(struct web *h, const char *url, char **ret, struct error *e);

struct web_file {
        const char *url, *digest;
        const char *label; /* names the file in progress output */
        uint64_t size;     /* 0: unknown */
        struct meter_item
                item; /* the progress before this file. Without a total, that of the file is shown */
};
/* Downloads a file into the store unless it is there, and continues an interrupted download. Returns
 * -EBADMSG if the server sends other content. */
[[nodiscard]] int web_download(struct web *h, const struct web_file *f, const struct store *into,
                               struct error *e);

#endif
