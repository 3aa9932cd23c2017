/* The default tags of the images that have version numbers of their own. The tables of a later release may
 * have other tags, so clusters and bundles record theirs, as one line of text:
 *
 *      minor=33 patch=4 etcd=3.5.21-0 coredns=v1.12.0 pause=3.10 flannel=TAG flannel-cni-plugin=TAG
 *
 * The Kubernetes version is split, so that replacing it throughout a file does not give the new version the
 * old tags. A later release may add names. kube-network-policies is absent while it has its first tag, so
 * that the records from before that image stay valid and unchanged. Pure. */
#ifndef TEMPLATES_TAGS_H
#define TEMPLATES_TAGS_H

enum tmpl_tag {
        TMPL_TAG_ETCD,
        TMPL_TAG_COREDNS,
        TMPL_TAG_PAUSE,
        TMPL_TAG_FLANNEL,
        TMPL_TAG_FLANNEL_CNI,
        TMPL_TAG_POLICIES,
        TMPL_TAGS
};
enum { TMPL_TAG_SIZE = 64, TMPL_TAGS_TEXT = 640 };

struct tmpl_tags { /* all zero: nothing is recorded */
        char kubernetes[TMPL_TAG_SIZE];
        char of[TMPL_TAGS][TMPL_TAG_SIZE];
};
static inline bool tmpl_tags_are_set(const struct tmpl_tags *t) {
        return *t->kubernetes != '\0';
}

/* Returns the last part of the image's name, such as "coredns". */
const char *tmpl_tag_name(enum tmpl_tag i);
/* Returns the tag in a full image name, or NULL if it names another image. */
const char *tmpl_tag_in(const char *image, enum tmpl_tag i);

/* These three return zeros for a version that is not supported. */

/* Returns this release's tags, which new clusters and upgrades get. */
struct tmpl_tags tmpl_tags_default(const char *version);
/* Returns the tags of triarch 0.4.0 and earlier, which recorded none. */
struct tmpl_tags tmpl_tags_unrecorded(const char *version);
/* Returns the tags of a cluster or bundle that has this record and this Kubernetes version. */
struct tmpl_tags tmpl_tags_resolve(const struct tmpl_tags *recorded, const char *version);

/* Parses the text up to the end of its first line. Returns false if a tag is missing or invalid. */
bool tmpl_tags_parse(const char *text, struct tmpl_tags *ret);
/* Formats the line without a line break. Returns out. */
const char *tmpl_tags_format(const struct tmpl_tags *t, char out[TMPL_TAGS_TEXT]);

#endif
