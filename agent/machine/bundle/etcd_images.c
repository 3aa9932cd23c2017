#include "agent/machine/bundle/etcd_images.h"
#include "agent/base/common/progress.h"
#include "agent/base/config/image_tags.h"
#include "agent/machine/runtime/oci.h"
#include "agent/state/render/live_config.h"

static unsigned minor_of(const char *tag) {
        unsigned minor;

        return sscanf(tag + (*tag == 'v'), "3.%2u", &minor) == 1 ? minor : 0;
}

int etcd_images_add(struct str_list *images, const char *tag, struct error *e) {
        char name[OCI_NAME];

        for (size_t i = 0; tag && *tag && i < images->n; i++) {
                const char *image = images->items[i], *old = tmpl_tag_in(image, TMPL_TAG_ETCD);

                if (!old)
                        continue;
                snprintf(name, sizeof name, "%.*s%s", (int)(old - image), image, tag);
                if (!str_list_has(images, name) && str_list_add(images, name) < 0)
                        return error_memory(e);
                break;
        }
        return 0;
}

/* Returns the oldest tag that a cluster of the previous minor version can have, or NULL. */
static const char *tag_before(const struct config *c) {
        const struct tmpl_version *row;
        char previous[32];

        if (c->etcd_image_tag)
                return c->etcd_image_tag;
        snprintf(previous, sizeof previous, "v1.%u.0", tmpl_version_minor(c->kubernetes_version) - 1);
        row = tmpl_version_find(previous);
        return row ? row->etcd : NULL;
}

int etcd_images_add_upgrade(struct str_list *images, const struct config *c, const char *after,
                            struct error *e) {
        const char *before = tag_before(c);
        char configured[CONFIG_TAG_SIZE];
        int r = etcd_images_add(images, after, e);

        if (!before || minor_of(before) == 0)
                return r;
        if (!after || !*after)
                after = config_tag_in_use(c, TMPL_TAG_ETCD, configured);
        for (unsigned minor = minor_of(before); r == 0 && minor < minor_of(after); minor++) {
                const char *intermediate = tmpl_etcd_intermediate(minor);

                /* An earlier release may have installed an older default than the table has now. */
                if (intermediate && (!c->etcd_image_tag || live_config_compare(before, intermediate) < 0))
                        r = etcd_images_add(images, intermediate, e);
        }
        return r;
}

const char *etcd_images_guess(const struct config *c) {
        const char *given = c->etcd_image_tag, *usual = tmpl_version_find(c->kubernetes_version)->etcd;
        const char *repository = c->etcd_image_repository ? c->etcd_image_repository : c->image_repository;

        if (!given || minor_of(given) == 0 || live_config_compare(given, usual) > 0 || !strcmp(given, usual))
                return NULL;
        /* The bundle may be for a new cluster, whose own registry need not have the other tag. */
        if (minor_of(given) < minor_of(usual) && !strcmp(repository, "registry.k8s.io"))
                return usual;
        progress_print(
                "[bundle] warning: an upgrade to %s replaces etcd.local.imageTag %s with %s. To include that "
                "image, use --config with the output of `triarch config show`, and --kubernetes-version",
                c->kubernetes_version, given, usual);
        return NULL;
}
