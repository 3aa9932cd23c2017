#include "agent/lifecycle/features/content/delivery.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/machine/bundle/runtime_update.h"
#include "agent/state/render/live_config.h"

static const struct store store = { .dir = BUNDLE_STORE };

static const struct bundle *load(const char *version_or_id, struct bundle *b) {
        struct error unused;

        return store_load(&store, version_or_id, b, &unused) == 0 ? b : NULL;
}

struct tmpl_tags delivery_upgrade_tags(const struct bundle_source *source, const char *version) {
        CLEANUP(bundle_done) struct bundle stored = { 0 };
        const struct bundle *b = source->file ? &source->bundle : load(version, &stored);
        struct tmpl_tags tags = tmpl_tags_default(version);

        if (b && !source->download)
                bundle_choose_tags(b, &tags);
        return tags;
}

/* Joining nodes get only the new bundle, so the cluster must run its images. */
static void follow_tags(const struct bundle *b, struct config *c) {
        const struct tmpl_tags old = config_tags(c);
        const char *etcd = old.of[TMPL_TAG_ETCD];
        struct tmpl_tags new = old;

        bundle_choose_tags(b, &new);
        if (rendered_minor(new.of[TMPL_TAG_ETCD]) != rendered_minor(etcd) ||
            live_config_compare(new.of[TMPL_TAG_ETCD], etcd) < 0)
                memcpy(new.of[TMPL_TAG_ETCD], etcd, TMPL_TAG_SIZE);
        if (memcmp(&old, &new, sizeof old) != 0)
                c->image_tags = new;
}

/* A bundle with the same runtime leaves the field alone, which spares the nodes a restart. But every worker
 * that joins asks for the bundle in that field, so it must be one that all masters keep. */
static int follow_runtime(const struct bundle *b, const struct config *now, struct config *c,
                          json_t *findings) {
        CLEANUP(bundle_done) struct bundle served = { 0 }, named = { 0 };
        const struct bundle *current = load(now->kubernetes_version, &served),
                            *running = now->bundle.id ? load(now->bundle.id, &named) : current;
        bool outdated = now->bundle.id && (!current || strcmp(current->id, now->bundle.id) != 0 ||
                                           strcmp(b->version, now->kubernetes_version) != 0);
        char names[RUNTIME_NAMES];
        bool differs = runtime_update_between(running, b, names) && (running || runtime_update_applies(""));
        int r;

        if ((!differs && !outdated) || (now->bundle.id && !strcmp(now->bundle.id, b->id)))
                return 0;
        if (differs)
                finding_add(
                        findings, FINDING_WARNING,
                        "the bundle replaces %s on each node where triarch installed them. Pods keep running",
                        names);
        follow_tags(b, c);
        r = config_set_text(&c->bundle.previous, running ? running->id : now->bundle.id);
        return r < 0 ? r : config_set_text(&c->bundle.id, b->id);
}

int delivery_apply(const struct bundle_source *source, const struct config *now, struct config *c,
                   json_t *findings, struct error *e) {
        CLEANUP(bundle_done) struct bundle stored = { 0 };
        const struct bundle *b = source->file ? &source->bundle : load(c->kubernetes_version, &stored);

        if ((source->manifests.n && config_set_text(&c->bundle.manifests, source->manifests.ref) < 0) ||
            (b && follow_runtime(b, now, c, findings) < 0))
                return error_memory(e);
        return 0;
}

int delivery_roll_back(const struct config *now, struct config *c, struct error *e) {
        if (c->bundle.id || !now->bundle.previous)
                return 0;
        return config_set_text(&c->bundle.id, now->bundle.previous) < 0 ||
                               config_set_text(&c->bundle.previous, now->bundle.id) < 0
                       ? error_memory(e)
                       : 0;
}
