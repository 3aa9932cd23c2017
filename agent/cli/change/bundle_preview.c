#include "agent/cli/change/bundle_preview.h"
#include "agent/lifecycle/features/content/service.h"
#include "agent/lifecycle/rollout/core/finding.h"
#include "agent/machine/bundle/application.h"
#include "agent/machine/bundle/store.h"
#include "agent/machine/bundle/tar.h"
#include "agent/machine/images/edit.h"
#include "agent/machine/runtime/images.h"

static void compare(const struct archive_image *image, const struct listed_image *listed,
                    struct proposal *p) {
        if (!listed) {
                finding_add(p->findings, FINDING_NOTE, "the bundle adds the image %s to all nodes",
                            image->name);
                p->adds_images = true;
        } else if (strcmp(listed->digest, image->blob.digest) != 0) {
                finding_add(p->findings, FINDING_WARNING,
                            "the bundle replaces the image %s on all nodes (%.19s -> %.19s). Containers use "
                            "it when "
                            "they restart, and `undo` does not restore the old image",
                            image->name, listed->digest, image->blob.digest);
                p->replaces_images = true;
        }
}

void bundle_preview_images(const struct config *own, const struct bundle_source *source, struct proposal *p) {
        CLEANUP(image_archive_freep) struct image_archive *archive = NULL;
        CLEANUP(image_list_done) struct image_list list = { 0 };
        CLEANUP(str_list_done) struct str_list cluster = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;

        if (!source->file || !image_list_wants_bundle(own, &source->bundle))
                return;
        if (images_list(own, &cluster, &e) < 0 || content_kube(own, &k, &e) < 0 ||
            image_list_load(k, &list, &e) < 0 || bundle_tar_images(source->file, &archive, &e) < 0) {
                finding_add(p->findings, FINDING_WARNING,
                            "the bundle may replace images. Failed to compare them with the cluster's: %s",
                            e.message);
                p->replaces_images = true;
                return;
        }
        for (size_t i = 0; i < archive->n_images; i++)
                if (application_has_image(&source->bundle, &cluster, archive->images[i]->name))
                        compare(archive->images[i], image_list_find(&list, archive->images[i]->name), p);
}

static int check_etcd_image(const struct config *own, const struct bundle *b, const json_t *generation,
                            json_t *findings, struct error *e) {
        CLEANUP(str_list_done) struct str_list images = {};
        CLEANUP(config_freep) struct config *c = NULL;
        int r;

        if ((r = generation_config(generation, own, &c, e)) < 0 || (r = images_list(c, &images, e)) < 0)
                return r;
        for (size_t i = 0; i < images.n; i++)
                if (tmpl_tag_in(images.items[i], TMPL_TAG_ETCD) && !bundle_has_image(b, images.items[i]))
                        finding_add(
                                findings, FINDING_WARNING,
                                "the bundle does not contain the image %s of an intermediate etcd version, "
                                "so the masters must pull it. Without a registry, add it to the bundle, or "
                                "load it on each master and witness with `triarch config images load FILE`",
                                images.items[i]);
        return 0;
}

int bundle_preview_intermediates(const struct config *own, const struct bundle_source *source,
                                 const char *version, struct proposal *p, struct error *e) {
        static const struct store store = { .dir = BUNDLE_STORE };
        CLEANUP(bundle_done) struct bundle stored = {};
        const struct bundle *b = source->file ? &source->bundle : &stored;
        struct error unused;
        int r = 0;

        if (source->download) /* the cluster is online */
                return 0;
        if (!source->file && store_load(&store, version, &stored, &unused) < 0)
                return 0;
        /* The last generation is the goal, whose images bundle_source_warn() checks. */
        for (size_t i = 0; r == 0 && i + 1 < json_array_size(p->route); i++)
                r = check_etcd_image(own, b, json_array_get(p->route, i), p->findings, e);
        return r;
}
