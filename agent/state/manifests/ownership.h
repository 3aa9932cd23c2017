/* The edits of metadata.managedFields that make a field leave an object when it leaves the files. Server-side
 * apply removes a field only if no other manager owns it, and the tool that first installed the object owns
 * all of them. Fields that the files never had keep their owners, so a partial manifest removes nothing else.
 * Pure. */
#ifndef AGENT_MANIFESTS_OWNERSHIP_H
#define AGENT_MANIFESTS_OWNERSHIP_H

#include "agent/state/manifests/set.h"

/* Edits the managed fields of `live` for an apply of `next`, whose stringData is converted to data. Returns
 * true if they have changed, and must be written first. */
bool ownership_prepare(json_t *live, const json_t *next);

#endif
