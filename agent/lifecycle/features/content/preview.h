/* The manifests' part of a preview: their diff, and a server-side dry run of each object that changes. */
#ifndef AGENT_CONTENT_PREVIEW_H
#define AGENT_CONTENT_PREVIEW_H

#include "agent/lifecycle/rollout/propose/preview_check.h"

void content_preview(const struct preview_check *c);
/* Prints the objects that are added and changed. It shows no value of a Secret. Pure. */
void content_print_changes(const struct manifest_set *from, const struct manifest_set *to, FILE *f);

#endif
