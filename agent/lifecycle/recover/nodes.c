/* triarch's records on the restored Nodes. */
#include "agent/base/clients/kube_query.h"
#include "agent/failover/nodes/cache.h"
#include "agent/lifecycle/drain/evict.h"
#include "agent/lifecycle/drain/local_claims.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/recheck/recovery.h"
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/machine/images/archives.h"

static struct kube_ref node_ref(const char *name) {
        return (struct kube_ref){ "v1", "Node", NULL, name };
}

static int patch_node(struct kube *k, const char *name, json_t *patch, struct error *e) {
        CLEANUP(jread_decref) json_t *owned = patch;
        const struct kube_ref ref = node_ref(name);
        const int r = owned ? kube_patch(k, &ref, KUBE_PATCH_MERGE, owned, NULL, e) : error_memory(e);

        return r == -ENOENT ? 0 : r;
}

void recover_keep_marks(const struct recover *x, struct kube *k, const char *name) {
        const struct kube_ref ref = node_ref(name);
        CLEANUP(jread_decref) json_t *node = NULL;
        struct error e;
        int r = kube_get(k, &ref, &node, &e);

        if (r == 0)
                r = recovery_list_node(k, node, config_taints(x->config, false), &e);
        if (r < 0 && r != -ENOENT)
                recover_log("warning: %s. Add your labels and taints to %s when it has joined", e.message,
                            name);
}

void recover_list_volumes(struct kube *k, const char *name) {
        CLEANUP(local_claims_done) struct local_claims claims = { 0 };
        const struct local_claim *c;
        struct error e;
        int r = local_claims_read(k, name, &claims, &e);

        for (size_t at = 0; r == 0 && (c = local_claims_next(&claims, name, &at));)
                r = c->released ? 0 : recovery_list_volume(k, name, c, &e);
        if (r < 0)
                recover_log(
                        "warning: %s. Check whether %s had local volumes, because no snapshot has their data",
                        e.message, name);
}

/* ---- this master's Node ---- */

static bool lacks_archives(const struct image_list *list) {
        for (size_t i = 0; i < list->n; i++)
                if (image_archives_lack(list, i))
                        return true;
        return false;
}

/* The restored report matches the restored list, so it would count until triarch-content.service has run. */
static int reset_image_report(const struct recover *x, struct kube *k, struct error *e) {
        static const struct image_report lost = { IMAGES_FAILED, "the recovery did not restore all archives. "
                                                                 "Add them again" };
        CLEANUP(image_list_done) struct image_list list = { 0 };
        int r = image_list_load(k, &list, e);

        if (r < 0 || !list.n)
                return r;
        if (lacks_archives(&list))
                r = image_report_write(k, x->config->node_name, &list, &lost, e);
        else if (x->bare)
                r = image_report_write(k, x->config->node_name, &list, &(struct image_report){ 0 }, e);
        return r == -ENOENT ? 0 : r;
}

/* The marks of a lost node stay, because the masters need them to restore its pods (nodes/restore.h). */
static int remove_reports(const struct recover *x, struct kube *k, struct error *e) {
        const char *name = x->config->node_name;
        int r = patch_node(k, name, json_pack("{s:{s:{s:n}}}", "metadata", "annotations", LOSS_DEPARTURE), e);

        if (r < 0 || !x->bare)
                return r;
        return patch_node(k, name, node_findings_patch(NULL), e);
}

/* ---- the workers ---- */

static bool is_of_rollout(const json_t *node) {
        const json_t *notes = json_at(node, "metadata", "annotations");

        /* The operator's `node remove` has the only other drain of a worker. */
        return json_object_get(notes, NODE_SIGNAL) ||
               (json_object_get(notes, DRAIN_SINCE) && strcmp(json_text(notes, DRAIN_MARK), "removal") != 0);
}

/* Only the omitted record of the workers' rollout knows its batch, so no coordinator would release these. */
static int release_worker(void *kube, const json_t *node, bool deleted) {
        const char *name = kube_string(node, "metadata", "name", NULL);
        struct error e;

        if (deleted || !name || !is_of_rollout(node))
                return 0;
        if (patch_node(kube, name, node_signal_patch(NULL, 0), &e) < 0 || drain_end(kube, name, &e) < 0)
                recover_leave_to_operator(&e, "kubectl uncordon", name);
        else
                recover_log("released %s from the unfinished rollout", name);
        return 0;
}

void recover_clean_nodes(const struct recover *x, struct kube *k) {
        static const struct kube_query nodes = {
                .ref = { "v1", "Node", NULL, NULL },
                .fields = "metadata{name annotations{" NODE_SIGNAL " " DRAIN_MARK " " DRAIN_SINCE "}}",
        };
        struct error e;

        if (reset_image_report(x, k, &e) < 0 || remove_reports(x, k, &e) < 0)
                recover_log("warning: %s. The Node %s may have outdated reports for a few minutes", e.message,
                            x->config->node_name);
        if (x->bare)
                recover_list_volumes(k, x->config->node_name);
        if (kube_query_each(k, &nodes, release_worker, k, NULL, &e) < 0)
                recover_log("warning: %s. Check for cordoned workers with `kubectl get nodes`", e.message);
}
