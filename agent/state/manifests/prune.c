#include "agent/state/manifests/prune.h"
#include "agent/base/common/destroy.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/state/manifests/needs.h"
#include <errno.h>

/* With --prune, only the volumes that the files still need can keep their owners. */
struct pruner pruner_begin(struct kube_any *api, const struct manifest_set *set, bool discard) {
        return (struct pruner){ set, discard, { .api = api, .needed_by = discard ? set : NULL } };
}

void pruner_done(struct pruner *p) {
        owners_done(&p->owners);
}

bool prune_is_kept(const struct prune_result *result) {
        return result->outcome == PRUNE_PROTECTED || result->outcome == PRUNE_IN_USE;
}

/* ---- the decision ---- */

/* Its claims may not name it as their owner yet, because the controller adds that later. */
static bool deletes_its_claims(const struct kube_ref *ref, const json_t *live) {
        const json_t *policy = json_at(live, "spec", "persistentVolumeClaimRetentionPolicy");

        return manifest_ref_is(ref, "apps", "StatefulSet") &&
               !strcmp(json_text(policy, "whenDeleted"), "Delete") &&
               json_array_size(json_at(live, "spec", "volumeClaimTemplates")) > 0;
}

static bool keeps(const struct pruner *p, bool volume_at_risk) {
        const struct destroy_facts facts = { .at_risk = volume_at_risk ? DESTROY_VOLUME : 0,
                                             .keepable = DESTROY_VOLUME,
                                             .discard = p->discard };

        /* DESTROY_ASK needs no question here: `manifests apply --prune` has asked before the run. */
        return destroy_decide(facts).keep != 0;
}

static void keep_for(const struct manifest *user, const char *what, struct prune_result *ret) {
        ret->outcome = PRUNE_IN_USE;
        kube_subject(&user->ref, ret->reason);
        text_append(ret->reason, sizeof ret->reason, " still needs %s", what);
}

static int fail_unknown(const struct pruner *p, const struct kube_ref *ref, const struct error *why,
                        struct error *e) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(ref, subject);
        return error_file(e, -EAGAIN, NULL,
                          "%s is kept until triarch can tell whether it owns a volume: %.500s%s", subject,
                          why->message, p->discard ? "" : ". To delete it with any data, run " PRUNE_COMMAND);
}

int prune_decide(struct pruner *p, const struct kube_ref *ref, const json_t *live, struct prune_result *ret,
                 struct error *e) {
        const struct manifest *user = needs_find_user(p->owners.api, p->set, ref, live);
        struct owned_volume volume;
        struct error why;

        *ret = (struct prune_result){ .outcome = PRUNE_PROTECTED };
        if (user) {
                keep_for(user, "it", ret);
                return 0;
        }
        if (keeps(p, manifest_is_protected(ref, live)))
                return 0;
        if (owners_find_volume(&p->owners, live, &volume, &why) < 0)
                return fail_unknown(p, ref, &why, e);

        if (volume.user)
                keep_for(volume.user, volume.subject, ret);
        else if (keeps(p, *volume.subject != '\0'))
                snprintf(ret->reason, sizeof ret->reason, "it owns volumes, such as %s", volume.subject);
        else if (keeps(p, deletes_its_claims(ref, live)))
                snprintf(ret->reason, sizeof ret->reason, "it has whenDeleted: Delete for its claims");
        else
                ret->outcome = PRUNE_DELETED;
        return 0;
}

/* ---- the deletion ---- */

static int get_live(struct kube_any *api, struct kube_ref *ref, char version[KUBE_SUBJECT_SIZE], json_t **ret,
                    struct error *e) {
        const int r = kube_any_find(api, ref, version, NULL, ret, e);

        return r == -EOPNOTSUPP || r == -EINVAL ? -ENOENT : r;
}

/* Finds the object in the set under another spelling, such as a cluster-scoped object with a namespace. */
static int find_alias(struct kube_any *api, const struct manifest_set *set, const json_t *live,
                      bool *ret_found, struct error *e) {
        *ret_found = false;
        for (const struct manifest *m = set->v; m && m < set->v + set->n; m++) {
                CLEANUP(jread_decref) json_t *other = NULL;
                char version[KUBE_SUBJECT_SIZE];
                struct kube_ref ref = m->ref;
                int r;

                if (strcmp(ref.kind, json_text(live, "kind")) != 0 ||
                    strcmp(ref.name, manifest_metadata(live, "name")) != 0)
                        continue;
                r = get_live(api, &ref, version, &other, e);
                if (r < 0 && r != -ENOENT)
                        return r;
                *ret_found =
                        r == 0 && !strcmp(manifest_metadata(other, "uid"), manifest_metadata(live, "uid"));
                if (*ret_found)
                        break;
        }
        return 0;
}

int prune_object(struct pruner *p, const struct kube_ref *ref, bool dry_run, struct prune_result *ret,
                 struct error *e) {
        struct kube_any *api = p->owners.api;
        CLEANUP(jread_decref) json_t *live = NULL;
        char version[KUBE_SUBJECT_SIZE];
        struct kube_ref served = *ref;
        bool in_set;
        int r = get_live(api, &served, version, &live, e);

        *ret = (struct prune_result){ .outcome = PRUNE_NOTHING };
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if ((r = find_alias(api, p->set, live, &in_set, e)) < 0)
                return r;
        if (in_set)
                return 0;
        if (!manifest_is_ours(live)) {
                ret->outcome = PRUNE_NOT_OURS;
                return 0;
        }
        if ((r = prune_decide(p, ref, live, ret, e)) < 0)
                return r;
        if (ret->outcome != PRUNE_DELETED || dry_run)
                return 0;
        /* The UID protects an object of that name that was created after the checks. */
        r = kube_any_delete(api, &served, manifest_metadata(live, "uid"), e);
        return r == -ENOENT ? 0 : r;
}
