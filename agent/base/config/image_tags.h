/* The record of a cluster's default image tags (templates/tags.h). It is the last line of each stored
 * configuration, and has the form of a comment.
 *
 * A stored configuration without that line is from triarch 0.4.0 or earlier, and stays without it until its
 * tags change. In a file for a new cluster, the line counts only for the Kubernetes version that it names;
 * otherwise the file gets this release's tags. Pure. */
#ifndef AGENT_CONFIG_IMAGE_TAGS_H
#define AGENT_CONFIG_IMAGE_TAGS_H

#include "agent/base/config/settings.h"

#define CONFIG_TAGS_MARK "# triarch.dev/images: "

/* Returns the cluster's default tags. An imageTag field takes precedence over them. */
struct tmpl_tags config_tags(const struct config *c);
/* Returns the tag that the cluster uses for the image, or "" if it does not have the image. */
enum { CONFIG_TAG_SIZE = 129 };
const char *config_tag_in_use(const struct config *c, enum tmpl_tag i, char out[CONFIG_TAG_SIZE]);

/* Returns the record in a stored text, or zeros. */
struct tmpl_tags config_tags_recorded(const char *text);
/* Formats the line with its line break, or "" for zeros. Returns out. */
enum { CONFIG_TAGS_LINE = TMPL_TAGS_TEXT + sizeof CONFIG_TAGS_MARK };
const char *config_tags_line(const struct tmpl_tags *t, char out[CONFIG_TAGS_LINE]);

struct config_reader;
/* Sets r->c->image_tags, once the version is known. `stored` means that triarch wrote the text. Returns 0,
 * or -EINVAL with the reader's error. */
int config_read_tags(struct config_reader *r, const char *text, size_t size, bool stored);

#endif
