#include "agent/state/manifests/apply.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/state/manifests/object.h"
#include "agent/state/manifests/stored.h"
#include <errno.h>
#include <time.h>

/* The lock only saves work. The compare-and-set stops a run whose lock another one has taken. */
enum { LOCK_S = 90, RENEW_S = 10, ESTABLISHED_S = 15, POLL_MS = 250 };

struct run {
        struct kube_any api;
        struct inventory *inventory;
        struct manifest_set set;
        json_t *uids;   /* of the objects that the set names */
        bool prune;     /* on request */
        bool unknown;   /* the UID of some object is unknown */
        bool new_kinds; /* a CustomResourceDefinition has changed */
        struct waiting established;
};

static void run_done(struct run *x) {
        kube_any_done(&x->api);
        manifest_set_done(&x->set);
        json_decref(x->uids);
}

static int hold(struct run *x, struct error *e) {
        x->inventory->held_s = time(NULL);
        return inventory_store(x->api.kube, x->inventory, e);
}

static int renew(struct run *x, struct error *e) {
        return llabs(time(NULL) - x->inventory->held_s) < RENEW_S ? 0 : hold(x, e);
}

static void print_change(const char *verb, const struct kube_ref *ref, const char *rest) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(ref, subject);
        progress_print("[manifests] %s %s%s", verb, subject, rest);
}

static void set_state(struct inventory_item *item, enum inventory_state state, const struct error *why) {
        char text[sizeof why->message], at[16] = "";

        free(TAKE_PTR(item->why));
        item->state = state;
        if (!why)
                return;
        if (why->line)
                snprintf(at, sizeof at, ":%u", why->line);
        snprintf(text, sizeof text, "%.300s%s%s%.700s", why->file, at, *why->file ? ": " : "", why->message);
        clean_blank(text);
        item->why = strdup(text);
}

/* ---- applying ---- */

/* The API server serves a new kind some moments after its definition. */
static int apply_when_served(struct run *x, const struct manifest *m, char uid[MANIFEST_UID],
                             struct error *e) {
        int r;

        while ((r = manifest_apply(&x->api, m, false, uid, e)) == -EOPNOTSUPP && x->new_kinds &&
               wait_more(&x->established))
                kube_any_done(&x->api);
        return r;
}

static int apply_one(struct run *x, const struct manifest *m, struct error *e) {
        struct inventory_item *item = inventory_put(x->inventory, &m->ref);
        char uid[MANIFEST_UID];
        struct error why;
        int r;

        if (!item)
                return error_memory(e);
        if (item->state == INVENTORY_APPLIED)
                return 0;
        r = apply_when_served(x, m, uid, &why);
        set_state(item, r < 0 ? INVENTORY_FAILED : INVENTORY_APPLIED, r < 0 ? &why : NULL);
        if (*uid && json_object_set_new(x->uids, uid, json_true()) < 0)
                return error_memory(e);
        x->unknown |= !*uid && r != -EINVAL;
        if (r > 0)
                print_change(r == MANIFEST_CREATED ? "created" : "updated", &m->ref, "");
        if (r > 0 && manifest_ref_is(&m->ref, "apiextensions.k8s.io", "CustomResourceDefinition")) {
                x->new_kinds = true;
                x->established = wait_begin(ESTABLISHED_S * UINT64_C(1000000), POLL_MS);
        }
        return renew(x, e);
}

/* Applies the objects that are not applied yet. */
static int apply_all(struct run *x, struct error *e) {
        int r = 0;

        x->unknown = false;
        for (unsigned rank = 0; rank < MANIFEST_RANKS; rank++)
                for (size_t i = 0; r == 0 && i < x->set.n; i++)
                        if (manifest_rank(&x->set.v[i].ref) == rank)
                                r = apply_one(x, &x->set.v[i], e);
        return r;
}

/* ---- pruning ---- */

/* The version in which the object was applied may no longer be served. `ref` then borrows from `version`. */
static int get_live(struct run *x, struct kube_ref *ref, char version[KUBE_SUBJECT_SIZE], json_t **ret,
                    struct error *e) {
        int r = kube_any_get(&x->api, ref, ret, e);

        if (r == -EOPNOTSUPP && (r = kube_any_preferred(&x->api, ref->api_version, version, e)) == 0) {
                ref->api_version = version;
                r = kube_any_get(&x->api, ref, ret, e);
        }
        return r == -EOPNOTSUPP || r == -EINVAL ? -ENOENT : r;
}

/* Returns 1 if the object stays in the inventory. Its UID shows whether the set has it under another
 * spelling, such as a cluster-scoped object with a namespace. */
static int prune_one(struct run *x, struct inventory_item *item, struct error *e) {
        CLEANUP(jread_decref) json_t *live = NULL;
        struct kube_ref ref = item->ref;
        char version[KUBE_SUBJECT_SIZE];
        int r = get_live(x, &ref, version, &live, e);
        const char *uid = json_text(json_object_get(live, "metadata"), "uid");

        if (r < 0 || json_object_get(x->uids, uid))
                return r == -ENOENT ? 0 : r;
        if (!manifest_is_ours(live)) {
                print_change("left", &ref, " in place, because triarch did not create it");
                return 0;
        }
        if (manifest_is_protected(&ref, live) && !x->prune) {
                if (item->state != INVENTORY_KEPT)
                        print_change("kept", &ref,
                                     ". To delete it with its data, run `triarch manifests apply --prune`");
                set_state(item, INVENTORY_KEPT, NULL);
                return 1;
        }
        if ((r = kube_any_delete(&x->api, &ref, uid, e)) == 0)
                print_change("pruned", &ref, "");
        return r == -ENOENT ? 0 : r;
}

static int prune_all(struct run *x, struct error *e) {
        struct inventory *all = x->inventory;
        struct error why;
        int r = 0, k;

        for (unsigned rank = MANIFEST_RANKS; rank-- > 0;)
                for (size_t i = all->n; r == 0 && i-- > 0;) {
                        if (manifest_rank(&all->v[i].ref) != rank ||
                            manifest_set_find(&x->set, &all->v[i].ref))
                                continue;
                        if ((k = prune_one(x, &all->v[i], &why)) == 0)
                                inventory_remove(all, i);
                        else if (k < 0)
                                set_state(&all->v[i], INVENTORY_FAILED, &why);
                        r = renew(x, e);
                }
        return r;
}

/* ---- the run ---- */

static int list_objects(struct run *x, struct error *e) {
        struct inventory *all = x->inventory;

        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].state != INVENTORY_KEPT)
                        set_state(&all->v[i], INVENTORY_PENDING, NULL);
        for (size_t i = 0; i < x->set.n; i++) {
                struct inventory_item *item = inventory_put(all, &x->set.v[i].ref);

                if (!item)
                        return error_memory(e);
                item->state = INVENTORY_PENDING;
        }
        return 0;
}

/* The second pass applies objects that depend on later ones of the same rank. */
static int converge(struct run *x, struct error *e) {
        int r;

        if ((r = list_objects(x, e)) < 0 || (r = hold(x, e)) < 0 || (r = apply_all(x, e)) < 0 ||
            (inventory_count(x->inventory, INVENTORY_FAILED) && (r = apply_all(x, e)) < 0))
                return r;
        if (inventory_count(x->inventory, INVENTORY_FAILED) && (!x->prune || x->unknown))
                return 0;
        return (r = hold(x, e)) < 0 ? r : prune_all(x, e);
}

int manifests_apply(struct kube *k, struct inventory *x, const struct config *c, bool prune,
                    struct error *e) {
        CLEANUP(run_done)
        struct run run = {
                .api = { k, MANIFESTS_MANAGER, NULL }, .inventory = x, .uids = json_object(), .prune = prune
        };
        struct error why;
        int r;

        if (*x->holder && llabs(time(NULL) - x->held_s) < LOCK_S)
                return error_file(e, -EBUSY, NULL, "%s is applying the manifests", x->holder);
        free(x->sets);
        if (!(x->sets = inventory_sets(c)))
                return error_memory(e);
        *x->problem = '\0';
        snprintf(x->holder, sizeof x->holder, "%s", c->node_name);
        if (manifests_gather(k, c, NULL, &run.set, &why) < 0)
                snprintf(x->problem, sizeof x->problem, "%s", why.message);
        else if ((r = converge(&run, e)) < 0)
                return r;
        *x->holder = '\0';
        x->held_s = 0;
        return inventory_store(k, x, e);
}

bool manifests_failure(const struct inventory *x, struct error *ret) {
        const size_t failed = inventory_count(x, INVENTORY_FAILED);
        const char *why = "";

        for (size_t i = x->n; i-- > 0;)
                why = x->v[i].why ? x->v[i].why : why;
        if (*x->problem)
                error_set(ret, EXIT_FAILED, "%s", x->problem);
        else if (failed)
                error_set(ret, EXIT_FAILED,
                          "%zu of %zu objects failed, and triarch tries again every minute. `triarch "
                          "manifests status` lists them. The first: %.800s",
                          failed, x->n, why);
        return *x->problem || failed;
}
