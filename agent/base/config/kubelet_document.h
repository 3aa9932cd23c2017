/* A configuration's KubeletConfiguration as a tree, for the settings that triarch stores in it. Pure. Both
 * functions return 0 or a negative errno. */
#ifndef AGENT_CONFIG_KUBELET_DOCUMENT_H
#define AGENT_CONFIG_KUBELET_DOCUMENT_H

#include "agent/base/config/settings.h"
#include "templates/yaml.h"

/* Parses the text. NULL gives a document without settings. */
int kubelet_document_parse(const char *text, struct ynode **ret);
/* Replaces the configuration's text. */
int kubelet_document_store(struct config *c, const struct ynode *kubelet);

#endif
