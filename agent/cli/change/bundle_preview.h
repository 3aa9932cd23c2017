/* The preview of the images that a bundle brings to a running cluster. */
#ifndef AGENT_CLI_CHANGE_BUNDLE_PREVIEW_H
#define AGENT_CLI_CHANGE_BUNDLE_PREVIEW_H

#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/machine/bundle/source.h"

/* Adds a finding for each image that the bundle file adds or replaces, and sets p->adds_images and
 * p->replaces_images. A failed comparison is a warning. Does nothing without a file. */
void bundle_preview_images(const struct config *own, const struct bundle_source *source, struct proposal *p);
/* Adds a warning for each intermediate etcd version of an upgrade whose image the given or stored bundle
 * lacks. That is not an error, because the masters may have the image or a registry. */
[[nodiscard]] int bundle_preview_intermediates(const struct config *own, const struct bundle_source *source,
                                               const char *version, struct proposal *p, struct error *e);

#endif
