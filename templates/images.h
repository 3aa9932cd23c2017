/* The images of a control plane. Internal. */
#ifndef TEMPLATES_IMAGES_H
#define TEMPLATES_IMAGES_H

#include "templates/render.h"

/* Returns the configured tag of etcd's image, or the version's default. The version must be supported. */
const char *tmpl_etcd_tag(const struct tmpl_values *v);

/* Format the image of the etcd static pod and the kubelet's sandbox image. Return -ENAMETOOLONG if it does
 * not fit. */
int tmpl_etcd_image(const struct tmpl_values *v, char *out, size_t size);
int tmpl_pause_image(const struct tmpl_values *v, char *out, size_t size);

#endif
