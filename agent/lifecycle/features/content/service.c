#include "agent/lifecycle/features/content/service.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/clean.h"
#include "agent/lifecycle/node/report.h"
#include "agent/machine/images/sync.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/stored.h"
#include <errno.h>

enum { CALL_MS = 40000 }; /* a webhook may take 30 s to time out, and only the response names it */

int content_kube(const struct config *own, struct kube **ret, struct error *e) {
        int r = kube_open_local(own, ret, e);

        if (r == 0)
                kube_limits(*ret, CALL_MS, 0);
        return r;
}

/* ---- manifests ---- */

static int add_refs(const struct session *s, const json_t *generation, struct str_list *list,
                    struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        int r = generation ? generation_config(generation, s->own, &c, e) : 0;

        return r < 0 || !c ? r : manifests_refs(c, list, e);
}

static int collect(const struct session *s, struct kube *k, struct error *e) {
        CLEANUP(str_list_done) struct str_list used = { 0 };
        const struct record *rec = &s->record;
        int r;

        if (record_desired(rec))
                return 0;
        if ((r = add_refs(s, rec->current_gen, &used, e)) < 0 ||
            (r = add_refs(s, rec->previous, &used, e)) < 0)
                return r;
        return manifests_collect(k, &used, e);
}

static enum manifests_mode mode_of(enum content_mode mode, const struct record *rec) {
        if (mode != CONTENT_IF_DUE)
                return mode == CONTENT_PRUNE ? MANIFESTS_PRUNE : MANIFESTS_ALL;
        return rec->result == RECORD_VERIFIED && (rec->options.undoes || rec->kind == RECORD_DOWNGRADE)
                       ? MANIFESTS_UNDO
                       : MANIFESTS_CHANGES;
}

int content_apply(struct session *s, struct kube *k, enum content_mode mode, struct inventory *ret,
                  struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(str_list_done) struct str_list refs = { 0 };
        struct error unused;
        int r;

        if ((r = inventory_load(k, ret, e)) < 0 || (r = session_refresh(s, e)) < 0 ||
            (r = generation_config(s->record.current_gen, s->own, &c, e)) < 0 ||
            (r = manifests_refs(c, &refs, e)) < 0)
                return r;
        if (mode == CONTENT_IF_DUE && inventory_is_complete(ret, c))
                return 0;
        /* Without a record, as after a recovery, no operator has asked for the removal of all manifests. */
        if (!refs.n && (!*ret->version || (mode == CONTENT_IF_DUE && s->record.revision == 0)))
                return 0;
        r = manifests_apply(k, ret, c, mode_of(mode, &s->record), e);
        if (r == 0 && !*ret->problem) /* otherwise the next run needs older sets */
                (void)collect(s, k, &unused);
        return r;
}

static int apply_manifests(struct session *s, struct kube *k, struct error *e) {
        CLEANUP(inventory_done) struct inventory x = { 0 };
        int r = content_apply(s, k, CONTENT_IF_DUE, &x, e);

        if (r < 0)
                return r == -EBUSY ? 0 : r;
        return manifests_failure(&x, e) ? -EIO : 0;
}

/* ---- images ---- */

int content_announce(const struct session *s, const struct image_list *list, struct error *e) {
        return etcd_put_own(&s->etcd.client, CONTENT_KEY, list->id, e);
}

static int other_masters(const struct config *own, struct kube *k, struct str_list *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        int r = kube_list_cached(k, &(struct kube_ref){ "v1", "Node", NULL, NULL },
                                 "node-role.kubernetes.io/control-plane", NULL, &nodes, e);

        for (size_t i = 0; r == 0 && i < json_array_size(nodes); i++) {
                struct node_info n;

                node_info_read(json_array_get(nodes, i), &n);
                if (*n.address && strcmp(n.name, own->node_name) != 0 && str_list_add(ret, n.address) < 0)
                        r = error_memory(e);
        }
        return r;
}

/* A change of the list does not start the service again while it runs. */
static int sync_images(const struct session *s, struct kube *k, struct error *e) {
        char done[IMAGE_LIST_ID] = "";

        for (int result = 0;;) {
                CLEANUP(image_list_done) struct image_list list = { 0 };
                CLEANUP(str_list_done) struct str_list hosts = { 0 };
                const struct node_sources from = { s->own->cert_dir, NULL, &hosts };
                struct error why;
                int r = image_list_load(k, &list, &why);

                if (r == 0 && (!*list.id || !strcmp(list.id, done)))
                        return result;
                if (r < 0 || (r = content_announce(s, &list, &why)) < 0 ||
                    (r = other_masters(s->own, k, &hosts, &why)) < 0) {
                        *e = why;
                        return r;
                }
                memcpy(done, list.id, sizeof done);
                result = image_sync(&(struct image_node){ k, s->own, &from, true }, e);
        }
}

int content_run(struct session *s, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = content_kube(s->own, &k, e);

        if (r < 0)
                return r;
        /* A webhook may fail after the rollout's own check. */
        if (record_desired(&s->record) && s->record.stage == RECORD_PUBLISH)
                admission_unblock_rollout(k, s->own, s->record.kind == RECORD_DOWNGRADE);
        if (apply_manifests(s, k, e) < 0)
                clean_line(stderr, "[manifests] %s", e->message);
        return sync_images(s, k, e);
}
