/* Labels of images in containerd. */
#include "agent/machine/runtime/containerd_priv.h"
#include <errno.h>

#define IMAGES "/containerd.services.images.v1.Images/"

int containerd_label_image(struct containerd *c, const char *name, const struct containerd_label *labels,
                           struct error *e) {
        struct pb_out q = { 0 }, image = { 0 }, mask = { 0 };
        struct oci_blob target;
        int r = containerd_get_image(c, name, &target, e);

        if (r < 0)
                return r;
        pb_text(&image, 1, name);
        for (const struct containerd_label *l = labels; *l->key; l++) {
                char path[sizeof "labels." + sizeof l->key];

                snprintf(path, sizeof path, "labels.%s", l->key);
                pb_text(&mask, 1, path);
                pb_entry(&image, 2, l->key, l->value);
        }
        containerd_put_descriptor(&image, 3, &target); /* required even though the mask omits it */
        pb_sub(&q, 1, &image);
        pb_sub(&q, 2, &mask);
        return containerd_request(c, IMAGES "Update", &q, NULL, NULL, e);
}

static int append_name(struct str_list *list, const struct pb_value *name) {
        char **items = reallocarray(list->items, list->n + 1, sizeof *items);
        int r;

        if (!items)
                return -ENOMEM;
        list->items = items;
        items[list->n] = NULL;
        if ((r = pb_copy_text(name, &items[list->n])) >= 0)
                list->n++;
        return r;
}

/* ListImagesResponse.images[].name */
static int on_images(void *userdata, const uint8_t *data, size_t size) {
        struct pb_in in = pb_in(data, size);
        struct pb_value image, name;
        int r;

        while ((r = pb_next(&in, &image)) > 0) {
                if (image.field == 1 && (r = pb_find(pb_within(&image), 1, &name)) > 0)
                        r = append_name(userdata, &name);
                if (r < 0)
                        break;
        }
        return r;
}

int containerd_images_with_label(struct containerd *c, const char *key, struct str_list *ret,
                                 struct error *e) {
        struct pb_out q = { 0 };
        char filter[128];

        snprintf(filter, sizeof filter, "labels.\"%s\"", key);
        pb_text(&q, 1, filter);
        return containerd_request(c, IMAGES "List", &q, on_images, ret, e);
}

int containerd_images_with_target(struct containerd *c, const char *digest, struct str_list *ret,
                                  struct error *e) {
        struct pb_out q = { 0 };
        char filter[128];

        snprintf(filter, sizeof filter, "target.digest==%s", digest);
        pb_text(&q, 1, filter);
        return containerd_request(c, IMAGES "List", &q, on_images, ret, e);
}
