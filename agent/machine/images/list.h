/* The images that every node must have, in the ConfigMap kube-system/triarch-images, which kubelets may read:
 *
 *      {"architecture": "amd64", "at": S,
 *       "images": [{"name": NAME, "digest": DIGEST, "archive": DIGEST, "archiveSize": N, "diskSize": N,
 *                   "toc": DIGEST, "bundled": DIGEST}]}
 *
 * "digest" is that of the image's manifest. "toc" is that of the archive's table of contents, with which a
 * node fetches single blobs. "bundled" is that of the bundle's file from which the archive was made. Both are
 * optional: the lists that older releases stored lack them. Each master keeps the archives
 * (archives.h), and serves them to the other nodes. Each node reports in the annotation IMAGE_REPORT:
 *
 *      {"list": ID, "state": "ready", "why": TEXT}
 *
 * Errors are as in agent/base/clients/kube.h. */
#ifndef AGENT_IMAGES_LIST_H
#define AGENT_IMAGES_LIST_H

#include "agent/base/clients/kube.h"
#include "agent/machine/runtime/oci.h"

#define IMAGE_REPORT "triarch.dev/images"

extern const struct kube_ref image_list_ref;

enum { IMAGE_LIST_MAX = 1024, IMAGE_LIST_ID = 32, IMAGE_WHY = 512 };

struct listed_image {
        char name[OCI_NAME], digest[OCI_DIGEST], archive[OCI_DIGEST];
        char toc[OCI_DIGEST], bundled[OCI_DIGEST]; /* or "" */
        int64_t archive_size;
        int64_t disk_size; /* an estimate for its blobs and unpacked layers */
};
struct image_list {
        struct listed_image *v;
        size_t n;
        char arch[32];
        char id[IMAGE_LIST_ID]; /* the resourceVersion; "" if the cluster has no list */
};
void image_list_done(struct image_list *l);

/* Both leave a list that needs image_list_done(). The parser returns -EBADMSG or -EPROTO, and is pure. */
[[nodiscard]] int image_list_parse(const char *text, size_t size, struct image_list *ret, struct error *e);
[[nodiscard]] int image_list_load(struct kube *k, struct image_list *ret, struct error *e);
/* Allows the kubelets to read and watch the list, even before it exists. */
[[nodiscard]] int image_list_allow(struct kube *k, struct error *e);
/* Returns the Role and the RoleBinding for that, or NULL if out of memory. Pure. */
json_t *image_list_roles(void);
/* Stores the list and updates its ID. Returns -EBUSY if it has changed since it was loaded. */
[[nodiscard]] int image_list_store(struct kube *k, struct image_list *l, struct error *e);

struct listed_image *image_list_find(const struct image_list *l, const char *name);
/* Adds an image, or replaces the one of that name. */
[[nodiscard]] int image_list_put(struct image_list *l, const struct listed_image *image, struct error *e);
void image_list_remove(struct image_list *l, struct listed_image *image);

enum image_state {
        IMAGES_UNKNOWN,
        IMAGES_COPYING,
        IMAGES_LOADING,
        IMAGES_READY,
        IMAGES_FAILED,
        IMAGES_STATES
};
const char *image_state_word(enum image_state s);
struct image_report {
        enum image_state state;
        char why[IMAGE_WHY];
};
/* Reads a Node's report on this list. The state is IMAGES_UNKNOWN if it has none, or an older one. Pure. */
void image_report_read(const json_t *node, const struct image_list *l, struct image_report *ret);
[[nodiscard]] int image_report_write(struct kube *k, const char *node, const struct image_list *l,
                                     const struct image_report *report, struct error *e);

#endif
