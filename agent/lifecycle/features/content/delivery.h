/* What a bundle changes in a configuration: its manifests, image tags and container runtime. Calls return 0,
 * or a negative errno with *e. */
#ifndef AGENT_CONTENT_DELIVERY_H
#define AGENT_CONTENT_DELIVERY_H

#include "agent/base/common/jread.h"
#include "agent/machine/bundle/source.h"

/* Returns the tags for an upgrade: this release's, unless the given or stored bundle has others. */
struct tmpl_tags delivery_upgrade_tags(const struct bundle_source *source, const char *version);
/* Changes `c` for a change from the configuration `now`. Without a file in `source`, uses the stored
 * bundle of c's version, if there is one. A downgrade of the runtime is skipped, or is an error in
 * `findings`. */
[[nodiscard]] int delivery_apply(const struct bundle_source *source, const struct config *now,
                                 struct config *c, json_t *findings, struct error *e);
/* Names the programs that a rollback to `c` replaces. */
void delivery_report_rollback(const struct config *now, const struct config *c, json_t *findings);
/* Makes a rollback to `c`, which may be older than the field bundle.id, restore the runtime that it had. */
[[nodiscard]] int delivery_roll_back(const struct config *now, struct config *c, struct error *e);

#endif
