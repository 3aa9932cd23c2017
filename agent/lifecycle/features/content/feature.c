/* The parts of a rollout that concern the cluster's manifests and images, and a new bundle for the running
 * Kubernetes version. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/unit.h"
#include "agent/lifecycle/features/content/delivery.h"
#include "agent/lifecycle/features/content/preview.h"
#include "agent/lifecycle/features/content/service.h"
#include "agent/machine/images/archives.h"
#include "agent/state/generation/fields.h"
#include "agent/state/manifests/admission.h"
#include <errno.h>

enum { START_S = 10 };

static int keep(struct config *c, const json_t *generation, const struct config *own, struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL;
        int r = generation_config(generation, own, &now, e);

        return r < 0 ? r : delivery_roll_back(now, c, e);
}

static void check_config(const struct preview_check *c) {
        const struct preview *p = c->preview;

        if (p->request.kind == RECORD_DOWNGRADE || (p->proposal && p->proposal->undoes))
                delivery_report_rollback(c->from.config, c->to.config, p->findings);
}

/* Makes joining nodes get the bundle of that direction. A rollback must not depend on the store. */
static int put(const struct plan *plan, enum plan_direction w, struct error *e) {
        static const struct store store = { .dir = BUNDLE_STORE };
        CLEANUP(config_freep) struct config *old = NULL, *new = NULL;
        int r;

        if (plan->upgrade || !plan_may_set(plan, "bundle.id"))
                return 0;
        if ((r = plan_config(plan, PLAN_OLD, &old, e)) < 0 || (r = plan_config(plan, PLAN_NEW, &new, e)) < 0)
                return r;
        if (!config_changes_runtime(old, new))
                return 0;
        if (w == PLAN_NEW)
                return store_select(&store, new->bundle.id, e);
        if (old->bundle.id || new->bundle.previous)
                (void)store_select(&store, old->bundle.id ? old->bundle.id : new->bundle.previous, e);
        return 0;
}

static bool names_stored_set(const struct ynode *value) {
        for (size_t i = 0; ynode_item(value, i); i++)
                if (names_stored_set(ynode_item(value, i)))
                        return true;
        return config_manifests_are_stored(field_text(value));
}

static bool has_manifests(const json_t *generation) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation_text(generation);

        if (ydocs_parse(text, strlen(text), "", &docs, NULL) < 0)
                return false;
        for (size_t i = 0; i < docs.n; i++)
                if (names_stored_set(fields_value(docs.items[i], "manifests")) ||
                    names_stored_set(fields_value(docs.items[i], "bundle.manifests")))
                        return true;
        return false;
}

static int before_publish(const struct feature_context *c, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;

        if (has_manifests(c->record->current_gen) && content_kube(c->own, &k, e) == 0)
                admission_unblock_rollout(k, c->own, c->record->kind == RECORD_DOWNGRADE);
        return 0;
}

static void watch(const struct session *s) {
        const struct config *own = s->own;
        struct error unused;

        if (!own->witness &&
            (own->manifests.n || own->bundle.manifests || has_manifests(s->record.previous) ||
             access(image_archives.dir, F_OK) == 0 || etcd_any(&s->etcd.client, CONTENT_KEY, &unused) > 0))
                unit_wake(UNIT_CONTENT, START_S);
}

const struct feature content_feature = {
        .keep = keep,
        .check_config = check_config,
        .check_last = content_preview,
        .put = put,
        .before_publish = before_publish,
        .watch = watch,
};
