#include "agent/lifecycle/features/rotation/resume.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/rotation/feature.h"
#include "pki/install.h"

static int revert_keys(const struct plan *plan, enum plan_direction w, struct error *e) {
        CLEANUP(config_freep) struct config *goal = NULL;
        struct rotation_change change;
        struct pki_params p;
        int r = rotation_change_offline(plan, w, &change, &goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        p = leaves_params("", goal);
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const struct pki_trust_set ahead = rotation_change_trust(&change, k, plan_other_direction(w));
                struct pki_trust_set files;

                if (rotation_changes(&change, k) && pki_install_trust(&p, k, &files) &&
                    rotation_trust_same(&files, &ahead))
                        return rotation_put(plan, w, e);
        }
        return 0;
}

/* The first pod decides, as it does for the other manifests of an interrupted step. */
int rotation_match_manifests(struct error *e) {
        CLEANUP(plan_freep) struct plan *plan = plan_load();
        enum plan_part p = PLAN_ETCD;

        while (plan_part_is_pod(p) && !plan_part(plan, p))
                p++;
        for (enum plan_direction w = PLAN_OLD; w <= PLAN_NEW && plan_part_is_pod(p); w++)
                if (plan_is_at(plan, p, w))
                        return revert_keys(plan, w, e);
        return 0;
}

int rotation_match_configuration(const struct config *own, struct error *e) {
        CLEANUP(plan_freep) struct plan *plan = plan_load();
        CLEANUP(config_freep) struct config *after = NULL;
        const struct rotations configured = rotations_of(own);
        struct rotation_change change;
        int r = plan ? rotation_change_offline(plan, PLAN_NEW, &change, &after, e) : ROTATION_KEYS_STAY;
        enum plan_direction w;

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        w = rotations_same(&configured, &change.v[PLAN_NEW]) ? PLAN_NEW : PLAN_OLD;
        if (!rotations_same(&configured, &change.v[w]))
                return 0;
        r = revert_keys(plan, w, e);
        for (enum plan_part p = PLAN_ETCD; plan_part_is_pod(p) && r == 0; p++)
                if (plan_is_at(plan, p, plan_other_direction(w)))
                        r = plan_put_files(plan, p, w, e);
        return r;
}
