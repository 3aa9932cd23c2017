#include "agent/state/manifests/apply.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/base/util/file.h"
#include "agent/state/manifests/admission.h"
#include "agent/state/manifests/needs.h"
#include "agent/state/manifests/stored.h"
#include "agent/state/manifests/write.h"
#include <assert.h>
#include <errno.h>
#include <openssl/evp.h>
#include <time.h>

/* The lock only saves work. The compare-and-set stops a run whose lock another one has taken. */
enum { LOCK_S = 90, RENEW_S = 10, ESTABLISHED_S = 15, RELOADED_S = 5, POLL_MS = 250 };

struct run {
        struct kube_any api;
        struct inventory *inventory;
        struct manifest_set set;
        struct pruner pruner;
        enum manifests_mode mode;
        bool unknown; /* an object that may be valid could not be created */
        bool second_pass;
        /* The time that the API server gets to notice a changed definition, and a changed gate. */
        struct waiting established, reloaded;
};

static void run_done(struct run *x) {
        pruner_done(&x->pruner);
        kube_any_done(&x->api);
        manifest_set_done(&x->set);
}

static int hold(struct run *x, struct error *e) {
        x->inventory->held_s = time(NULL);
        return inventory_store(x->api.kube, x->inventory, e);
}

static int renew(struct run *x, struct error *e) {
        return llabs(time(NULL) - x->inventory->held_s) < RENEW_S ? 0 : hold(x, e);
}

static int renew_in_search(void *userdata, struct error *e) {
        struct run *x = userdata;
        const int r = renew(x, e);

        /* The search fails only one object. The next renewal must not wait, and stops the run. */
        if (r < 0)
                x->inventory->held_s = 0;
        return r;
}

/* Each pass searches for owners again, because operators react to the objects that were applied before. */
static void begin_pass(struct run *x) {
        pruner_done(&x->pruner);
        x->pruner = pruner_begin(&x->api, &x->set, x->mode == MANIFESTS_PRUNE);
        x->pruner.owners.tick = renew_in_search;
        x->pruner.owners.userdata = x;
}

static void print_change(const char *verb, const struct kube_ref *ref, const char *rest) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(ref, subject);
        progress_print("[manifests] %s %s%s", verb, subject, rest);
}

static void set_state(struct inventory_item *item, enum inventory_state state, const struct error *why) {
        char text[sizeof why->message], at[16] = "";

        free(TAKE_PTR(item->why));
        free(TAKE_PTR(item->note));
        item->state = state;
        item->collides = false;
        if (!why)
                return;
        if (why->line)
                snprintf(at, sizeof at, ":%u", why->line);
        snprintf(text, sizeof text, "%.300s%s%s%.700s", why->file, at, *why->file ? ": " : "", why->message);
        clean_blank(text);
        item->why = strdup(text);
}

static void set_note(struct inventory_item *item, const char *text) {
        item->note = *text ? strdup(text) : NULL;
        if (item->note)
                clean_blank(item->note);
}

static void note_change(struct run *x, const char *verb, const struct kube_ref *ref) {
        print_change(verb, ref, "");
        if (manifest_ref_is(ref, "apiextensions.k8s.io", "CustomResourceDefinition"))
                x->established = wait_begin(ESTABLISHED_S * UINT64_C(1000000), POLL_MS);
        if (admission_is_gate(ref))
                x->reloaded = wait_begin(RELOADED_S * UINT64_C(1000000), POLL_MS);
}

static void keep(struct inventory_item *item, const struct prune_result *why, const char *verb) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(&item->ref, subject);
        if (item->state != INVENTORY_KEPT && why->outcome == PRUNE_IN_USE)
                progress_print("[manifests] kept %s. %s", subject, why->reason);
        else if (item->state != INVENTORY_KEPT)
                progress_print("[manifests] kept %s%s%s. To %s, run " PRUNE_COMMAND, subject,
                               *why->reason ? ", because " : "", why->reason, verb);
        set_state(item, INVENTORY_KEPT, NULL);
        set_note(item, why->reason);
}

/* ---- applying ---- */

/* Tests for the kinds that a webhook's pods may need. All others can wait until the webhook is back. */
static bool may_restore_webhook(const struct kube_ref *ref) {
        return !strchr(ref->api_version, '.') ||
               manifest_ref_is(ref, "rbac.authorization.k8s.io", ref->kind) ||
               manifest_ref_is(ref, "networking.k8s.io", "NetworkPolicy");
}

static bool should_retry(struct run *x, const struct manifest *m, int r, const struct error *why,
                         unsigned *tries) {
        if (r == -EOPNOTSUPP && wait_more(&x->established)) {
                kube_any_done(&x->api);
                return true;
        }
        if (!x->second_pass)
                return false;
        if ((r == -EPERM || admission_has_blocked(why)) && wait_more(&x->reloaded))
                return true;
        if (x->mode != MANIFESTS_UNDO || !admission_webhook_is_down(why) || !may_restore_webhook(&m->ref))
                return false;
        return admission_retry(x->api.kube, ADMISSION_UNDO, why, tries);
}

static void report_write(struct run *x, const struct kube_ref *ref, const struct write_result *result) {
        static const char *const verbs[] = { [WRITE_CREATED] = "created",
                                             [WRITE_UPDATED] = "updated",
                                             [WRITE_REPLACED] = "replaced" };

        if (result->outcome == WRITE_SKIPPED)
                print_change("left", ref, " unchanged, because this hook is only for the installation");
        else if (result->outcome == WRITE_OMITTED)
                print_change("skipped", ref, ", because a rollback does not run this hook");
        else if (result->outcome != WRITE_UNCHANGED)
                note_change(x, verbs[result->outcome], ref);
        if (*result->remarks.conflicts)
                progress_print("[manifests]   overwrote %s", result->remarks.conflicts);
}

static int apply_one(struct run *x, const struct manifest *m, struct error *e) {
        struct inventory_item *item = inventory_find_object(x->inventory, &m->ref);
        const struct write_options options = { .undo = x->mode == MANIFESTS_UNDO, .pruner = &x->pruner };
        struct write_result result;
        unsigned tries = 0;
        struct error why;
        int r;

        assert(item); /* list_objects() has added it */
        if (item->state == INVENTORY_APPLIED || item->state == INVENTORY_KEPT)
                return 0;
        do
                r = manifest_write(&x->api, m, options, &result, &why);
        while (r < 0 && should_retry(x, m, r, &why, &tries));
        if (r < 0) {
                set_state(item, INVENTORY_FAILED, &why);
                item->collides = result.collides;
                x->unknown |= !result.existed && r != -EINVAL;
        } else if (result.outcome == WRITE_KEPT) {
                keep(item, &result.kept, "delete this hook with its data, and apply the new one");
        } else {
                set_state(item, INVENTORY_APPLIED, NULL);
                set_note(item, result.remarks.warnings);
                report_write(x, &m->ref, &result);
        }
        return renew(x, e);
}

/* Applies the objects that are not applied yet. */
static int apply_all(struct run *x, struct error *e) {
        int r = 0;

        x->unknown = false;
        begin_pass(x);
        for (unsigned rank = 0; rank < MANIFEST_RANKS; rank++)
                for (size_t i = 0; r == 0 && i < x->set.n; i++)
                        if (manifest_rank(&x->set.v[i].ref) == rank)
                                r = apply_one(x, &x->set.v[i], e);
        return r;
}

/* ---- pruning ---- */

static void prune_one(struct run *x, size_t i) {
        struct inventory_item *item = &x->inventory->v[i];
        struct prune_result result;
        struct error why;
        int r;

        do
                r = prune_object(&x->pruner, &item->ref, false, &result, &why);
        while (r < 0 && admission_has_blocked(&why) && wait_more(&x->reloaded));
        if (r < 0) {
                set_state(item, INVENTORY_FAILED, &why);
                return;
        }
        if (prune_is_kept(&result)) {
                keep(item, &result, "delete it with its data");
                return;
        }
        if (result.outcome == PRUNE_NOT_OURS)
                print_change("left", &item->ref, " in place, because triarch did not create it");
        if (result.outcome == PRUNE_DELETED)
                note_change(x, "pruned", &item->ref);
        inventory_remove(x->inventory, i);
}

/* Tests whether an object that has left the files may be what makes others fail. A gate stays if its possible
 * successor has failed, so that a failed renaming does not turn a policy off. */
static bool is_in_the_way(struct run *x, const struct kube_ref *ref) {
        const struct inventory *all = x->inventory;
        CLEANUP(jread_decref) json_t *live = NULL;
        struct error unused;

        for (const struct inventory_item *i = all->v; i && i < all->v + all->n; i++) {
                const struct manifest *failed = i->why && !strcmp(i->ref.kind, ref->kind)
                                                        ? manifest_set_find(&x->set, &i->ref)
                                                        : NULL;

                if (!failed)
                        continue;
                if (admission_is_gate(ref))
                        return false;
                if (!live && kube_any_get(&x->api, ref, &live, &unused) < 0)
                        return false;
                if (i->collides && needs_collide(live, failed->object))
                        return true;
        }
        return admission_is_gate(ref);
}

/* Prunes the objects that have left the files. `filter` may be NULL. */
static int prune_all(struct run *x, bool (*filter)(struct run *x, const struct kube_ref *ref),
                     struct error *e) {
        struct inventory *all = x->inventory;
        int r = hold(x, e);

        begin_pass(x);
        for (unsigned rank = MANIFEST_RANKS; rank-- > 0;)
                for (size_t i = all->n; r == 0 && i-- > 0;) {
                        const struct kube_ref *ref = &all->v[i].ref;

                        if (manifest_rank(ref) != rank || manifest_set_find(&x->set, ref))
                                continue;
                        if (filter && !filter(x, ref))
                                continue;
                        prune_one(x, i);
                        r = renew(x, e);
                }
        return r;
}

/* ---- what has changed ---- */

static int digest_of(const struct manifest *m, uint8_t ret[INVENTORY_DIGEST], struct error *e) {
        CLEANUP(secret_freep) char *text = json_dumps(m->object, JSON_COMPACT | JSON_SORT_KEYS);

        if (!text || EVP_Digest(text, strlen(text), ret, NULL, EVP_sha256(), NULL) != 1)
                return error_memory(e);
        return 0;
}

/* Notes what the applied objects were applied from. If those sets are lost, all objects count as changed. */
static int digest_basis(struct run *x, struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set basis = { 0 };
        int r = manifests_load(x->api.kube, x->inventory->basis, NULL, &basis, e);

        if (r == -ENOENT)
                return 0;
        for (size_t i = 0; r >= 0 && i < basis.n; i++) {
                struct inventory_item *item = inventory_find_object(x->inventory, &basis.v[i].ref);

                if (item)
                        r = digest_of(&basis.v[i], item->digest, e);
        }
        return r;
}

static bool has_new_sets(const struct inventory *x) {
        return !x->basis || strcmp(x->basis, x->sets) != 0;
}

static int list_object(struct run *x, const struct manifest *m, struct error *e) {
        const bool applies_all = x->mode == MANIFESTS_ALL || x->mode == MANIFESTS_PRUNE;
        struct inventory_item *item = inventory_put(x->inventory, &m->ref);
        uint8_t digest[INVENTORY_DIGEST] = { 0 };
        int r;

        if (!item)
                return error_memory(e);
        /* With the same sets, both digests stay zero. */
        if (has_new_sets(x->inventory)) {
                if ((r = digest_of(m, digest, e)) < 0)
                        return r;
        }
        if (applies_all || item->state != INVENTORY_APPLIED ||
            memcmp(digest, item->digest, sizeof digest) != 0)
                set_state(item, INVENTORY_PENDING, NULL);
        return 0;
}

/* Marks the objects to apply or prune as pending. */
static int list_objects(struct run *x, struct error *e) {
        struct inventory *all = x->inventory;
        int r;

        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].state != INVENTORY_KEPT && !manifest_set_find(&x->set, &all->v[i].ref))
                        set_state(&all->v[i], INVENTORY_PENDING, NULL);
        for (size_t i = 0; i < x->set.n; i++)
                if ((r = list_object(x, &x->set.v[i], e)) < 0)
                        return r;
        free(all->basis);
        all->basis = strdup(all->sets);
        return all->basis ? 0 : error_memory(e);
}

/* ---- the run ---- */

/* A failed object may be the successor of one that has left the files. */
static bool may_prune(const struct run *x) {
        if (inventory_count(x->inventory, INVENTORY_FAILED) == 0)
                return true;
        return x->mode == MANIFESTS_PRUNE && !x->unknown;
}

static int converge(struct run *x, struct error *e) {
        int r;

        assert(!x->second_pass);
        if ((r = list_objects(x, e)) < 0)
                return r;
        /* Stores the list first, so that a later run finds every object that this one creates. */
        if ((r = hold(x, e)) < 0)
                return r;
        if ((r = apply_all(x, e)) < 0)
                return r;
        /* Only the failures of that pass show which old objects are in the way. */
        if ((r = prune_all(x, is_in_the_way, e)) < 0)
                return r;

        /* The second pass applies objects that depend on later ones, or that a pruned one has blocked. */
        x->second_pass = true;
        if ((r = apply_all(x, e)) < 0)
                return r;
        /* In every mode, because an interrupted rollback may have left an exemption. */
        if ((r = admission_end_undo(x->api.kube, e)) < 0)
                return r;
        return may_prune(x) ? prune_all(x, NULL, e) : 0;
}

/* Reads one version of the manifests at a time, because the service has a memory limit. */
static int load_sets(struct run *x, struct error *e) {
        struct inventory *all = x->inventory;
        int r = has_new_sets(all) ? digest_basis(x, e) : 0;

        if (r < 0)
                return r;
        return manifests_load(x->api.kube, all->sets, NULL, &x->set, e);
}

int manifests_apply(struct kube *k, struct inventory *x, const struct config *c, enum manifests_mode mode,
                    struct error *e) {
        CLEANUP(run_done)
        struct run run = { .api = { k, MANIFESTS_MANAGER, NULL }, .inventory = x, .mode = mode };
        struct error why;
        int r;

        if (*x->holder && llabs(time(NULL) - x->held_s) < LOCK_S)
                return error_file(e, -EBUSY, NULL, "%s is applying the manifests", x->holder);
        free(x->sets);
        if (!(x->sets = inventory_sets(c)))
                return error_memory(e);
        *x->problem = '\0';
        snprintf(x->holder, sizeof x->holder, "%s", c->node_name);
        if (load_sets(&run, &why) < 0)
                snprintf(x->problem, sizeof x->problem, "%s", why.message);
        else if ((r = converge(&run, e)) < 0)
                return r;
        *x->holder = '\0';
        x->held_s = 0;
        return inventory_store(k, x, e);
}

void manifests_print_warnings(const struct inventory *x) {
        char subject[KUBE_SUBJECT_SIZE];

        for (const struct inventory_item *i = x->v; i && i < x->v + x->n; i++)
                if (i->note && i->state == INVENTORY_APPLIED) {
                        kube_subject(&i->ref, subject);
                        progress_print("[manifests] warning: %s: %s", subject, i->note);
                }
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
