/* The images that a bundle's application needs, and the reasons why it might not start offline. Calls return
 * 0, or a negative errno with *e. */
#ifndef AGENT_BUNDLE_APPLICATION_H
#define AGENT_BUNDLE_APPLICATION_H

#include "agent/machine/bundle/manifest.h"
#include "agent/state/manifests/set.h"

struct application {             /* starts as zeros. Valid image names are as the runtime stores them. */
        struct str_list images;  /* those of containers, and of --image */
        struct str_list likely;  /* see agent/state/manifests/image_search.h */
        struct str_list origins; /* for each likely image: "FILE:LINE: KIND NAME" */
        struct str_list skipped; /* the values of --skip-image */
        struct str_list matched; /* those of them that have skipped an image */
        struct str_list warnings;
        bool has_operator;
};
void application_done(struct application *a);

/* Adds an image from the command line. */
[[nodiscard]] int application_add_image(struct application *a, const char *name, struct error *e);
/* Adds the images that the manifests name, except those that match a->skipped. Pure. */
[[nodiscard]] int application_add_manifests(struct application *a, const struct manifest_set *set,
                                            struct error *e);

/* Sets b->application_images to those of the application's images that b->images lists. */
[[nodiscard]] int application_mark(const struct application *a, struct bundle *b, struct error *e);
/* Tests whether an image of the bundle is for all nodes. `cluster` lists the cluster's own images. Their
 * other versions, such as an intermediate etcd, count only if the application names them. */
bool application_has_image(const struct bundle *b, const struct str_list *cluster, const char *name);
/* Prints the warnings to stdout, including one for each likely image that b->images lacks. */
void application_warn(const struct application *a, const struct bundle *b);

#endif
