#include "agent/lifecycle/features/content/delivery.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/machine/bundle/runtime_update.h"
#include "agent/machine/bundle/runtime_versions.h"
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

static void report_replacement(const struct runtime_change *change, json_t *findings) {
        if (change->differs)
                finding_add(findings, FINDING_WARNING,
                            "the bundle replaces these programs on each node where triarch installed them: "
                            "%s. Pods keep running",
                            change->versions);
}

/* Returns true if the nodes may get the bundle's runtime. An application's bundle is useful without it, but
 * an upgrade's bundle also supplies every node that joins later. */
static bool accept_runtime(const struct bundle_source *source, const struct runtime_change *change,
                           bool upgrades, json_t *findings) {
        if (!change->older || source->allow_older_runtime) {
                report_replacement(change, findings);
                return true;
        }
        if (!upgrades && !change->newer)
                finding_add(findings, FINDING_WARNING,
                            "the nodes keep their container runtime, because the bundle would downgrade it: "
                            "%s. To downgrade, add --allow-older-runtime",
                            change->versions);
        else
                finding_add(findings, FINDING_ERROR,
                            "the bundle would downgrade the container runtime: %s. %s --digests FILE that "
                            "lists the newer releases, or add --allow-older-runtime",
                            change->versions, source->download ? "Use" : "Create the bundle again with");
        return false;
}

/* A bundle with the same runtime leaves the field alone, which spares the nodes a restart. But every worker
 * that joins asks for the bundle in that field, so it must be one that all masters keep. */
static int follow_runtime(const struct bundle_source *source, const struct bundle *b,
                          const struct config *now, struct config *c, json_t *findings) {
        CLEANUP(bundle_done) struct bundle served = { 0 }, named = { 0 };
        const struct bundle *current = load(now->kubernetes_version, &served);
        const struct bundle *running = runtime_versions_load(now, &named) ? &named : NULL;
        const bool upgrades = strcmp(c->kubernetes_version, now->kubernetes_version) != 0;
        const bool outdated =
                now->bundle.id && (!current || strcmp(current->id, now->bundle.id) != 0 || upgrades);
        struct runtime_change change = { 0 };
        int r;

        if (running || runtime_update_applies(""))
                change = runtime_versions_compare(running, b);
        if ((!change.differs && !outdated) || (now->bundle.id && !strcmp(now->bundle.id, b->id)))
                return 0;
        if (!accept_runtime(source, &change, upgrades, findings))
                return 0;
        if (!b->text) /* a download that is only planned */
                return 0;
        follow_tags(b, c);
        r = config_set_text(&c->bundle.previous, running ? running->id : now->bundle.id);
        return r < 0 ? r : config_set_text(&c->bundle.id, b->id);
}

static const struct bundle *bundle_of(const struct bundle_source *source, const struct config *c,
                                      struct bundle *stored) {
        if (!bundle_source_given(source))
                return load(c->kubernetes_version, stored);
        if (source->download && bundle_source_is_stored(source, &store, c, stored))
                return stored;
        return &source->bundle;
}

int delivery_apply(const struct bundle_source *source, const struct config *now, struct config *c,
                   json_t *findings, struct error *e) {
        CLEANUP(bundle_done) struct bundle stored = { 0 };
        const struct bundle *b = bundle_of(source, c, &stored);

        if ((source->manifests.n && config_set_text(&c->bundle.manifests, source->manifests.ref) < 0) ||
            (b && follow_runtime(source, b, now, c, findings) < 0))
                return error_memory(e);
        return 0;
}

void delivery_report_rollback(const struct config *now, const struct config *c, json_t *findings) {
        CLEANUP(bundle_done) struct bundle running = { 0 }, restored = { 0 };
        struct runtime_change change;

        if (!config_changes_runtime(now, c) || !runtime_versions_load(c, &restored))
                return;
        change = runtime_versions_compare(runtime_versions_load(now, &running) ? &running : NULL, &restored);
        report_replacement(&change, findings);
}

int delivery_roll_back(const struct config *now, struct config *c, struct error *e) {
        if (c->bundle.id || !now->bundle.previous)
                return 0;
        return config_set_text(&c->bundle.id, now->bundle.previous) < 0 ||
                               config_set_text(&c->bundle.previous, now->bundle.id) < 0
                       ? error_memory(e)
                       : 0;
}
