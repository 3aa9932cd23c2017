/* The versions of containerd, runc and the CNI plugins in bundles, and their comparison. */
#ifndef AGENT_BUNDLE_RUNTIME_VERSIONS_H
#define AGENT_BUNDLE_RUNTIME_VERSIONS_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/store.h"

/* Returns the versions that a download with these digests gets. Pure. */
struct runtime_versions runtime_versions_of_download(const struct digests *d);
/* Fills the versions that a stored bundle does not record by running its programs, so the bundle must be
 * trusted. A version stays unknown if its program does not run. */
void runtime_versions_probe(struct bundle *b, const struct store *s);
/* Loads the bundle whose runtime the cluster has from this master's store, and probes it. Returns false if
 * there is none. *ret needs bundle_done() in every case. */
bool runtime_versions_load(const struct config *c, struct bundle *ret);

/* The masks have a bit for each enum runtime_part. */
struct runtime_change {
        unsigned differs, newer;
        unsigned older;     /* also if that is only likely */
        char versions[320]; /* "containerd 2.0.1 -> 2.0.2, runc 1.2.4 -> 1.2.3 (older)" */
};
/* Compares two bundles. `from` may be NULL. If `to` has no files yet, only its versions count. Pure. */
struct runtime_change runtime_versions_compare(const struct bundle *from, const struct bundle *to);

static inline const char *runtime_version_text(const struct bundle *b, enum runtime_part p) {
        return b && *b->runtime.of[p] ? b->runtime.of[p] : "unknown";
}

#endif
