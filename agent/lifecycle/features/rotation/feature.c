#include "agent/lifecycle/features/rotation/feature.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/wait.h"
#include "agent/failover/health/expiry.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/rotation/publish.h"
#include "agent/lifecycle/features/rotation/route.h"
#include "agent/state/generation/keys.h"
#include "agent/state/render/rotation_pods.h"
#include "agent/state/render/static_pod.h"
#include "pki/install.h"

enum { REPAIR_MS = 3000, REPAIR_DOUBLINGS = 8 };

struct pki_trust_set rotation_change_trust(const struct rotation_change *c, enum pki_kind kind,
                                           enum plan_direction w) {
        const struct rotation *from = &c->v[PLAN_OLD].v[kind], *to = &c->v[PLAN_NEW].v[kind];

        return w == PLAN_NEW ? rotation_trust(to) : rotation_trust_before(from, to);
}

int rotation_change_offline(const struct plan *plan, enum plan_direction w, struct rotation_change *ret,
                            struct config **ret_goal, struct error *e) {
        CLEANUP(config_freep) struct config *other = NULL;
        int r;

        *ret = (struct rotation_change){ 0 };
        if (!plan->config[PLAN_NEW] || !generation_names_rotation(plan->config[PLAN_NEW]))
                return ROTATION_KEYS_STAY;
        if ((r = plan_config(plan, w, ret_goal, e)) < 0 ||
            (r = plan_config(plan, plan_other_direction(w), &other, e)) < 0)
                return r;
        ret->v[w] = rotations_of(*ret_goal);
        ret->v[plan_other_direction(w)] = rotations_of(other);
        return rotations_same(&ret->v[PLAN_OLD], &ret->v[PLAN_NEW]) ? ROTATION_KEYS_STAY
                                                                    : ROTATION_KEYS_CHANGE;
}

int rotation_change_of(const struct plan *plan, enum plan_direction w, struct rotation_change *ret,
                       struct config **ret_goal, struct error *e) {
        int r = rotation_change_offline(plan, w, ret, ret_goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        if ((r = config_resolve(*ret_goal, e)) < 0)
                return r;
        return ROTATION_KEYS_CHANGE;
}

/* The agent reads the CA file again within a minute. Only without a cross certificate is that too late. */
static void add_restarts(const struct config *before, const struct config *after, struct plan *plan) {
        const struct rotations old = rotations_of(before), new = rotations_of(after);
        const struct rotation *from = &old.v[PKI_KIND_CLUSTER], *to = &new.v[PKI_KIND_CLUSTER];

        if (rotation_kubelet_restarts(from) != rotation_kubelet_restarts(to))
                plan_part_add(plan, PLAN_KUBELET);
        for (enum pki_kind k = PKI_KIND_CLUSTER; k <= PKI_KIND_ETCD; k++)
                if (new.v[k].stage == ROTATION_TRUST && !rotation_same(&old.v[k], &new.v[k]))
                        plan->parts[PLAN_AGENT].restarts = true;
}

/* ---- checks ---- */

/* The flags that must name the files that a rotation replaces. */
static const struct flag {
        enum pki_kind kind;
        const char *pod, *name, *file;
} flags[] = {
        { PKI_KIND_CLUSTER, "kube-apiserver", "client-ca-file", "ca.crt" },
        { PKI_KIND_CLUSTER, "kube-controller-manager", "root-ca-file", "ca.crt" },
        { PKI_KIND_CLUSTER, "kube-controller-manager", "cluster-signing-cert-file", "ca.crt" },
        { PKI_KIND_ETCD, "etcd", "trusted-ca-file", "etcd/ca.crt" },
        { PKI_KIND_ETCD, "etcd", "peer-trusted-ca-file", "etcd/ca.crt" },
        { PKI_KIND_ETCD, "kube-apiserver", "etcd-cafile", "etcd/ca.crt" },
        { PKI_KIND_FRONT_PROXY, "kube-apiserver", "requestheader-client-ca-file", "front-proxy-ca.crt" },
        { PKI_KIND_SERVICE_ACCOUNT, "kube-apiserver", "service-account-key-file", "sa.pub" },
        { PKI_KIND_SERVICE_ACCOUNT, "kube-apiserver", "service-account-signing-key-file", "sa.key" },
        { PKI_KIND_SERVICE_ACCOUNT, "kube-controller-manager", "service-account-private-key-file", "sa.key" },
};

static void check_flags(const struct transition *t, enum pki_kind kind) {
        for (const struct flag *f = flags; f < flags + ARRAY_SIZE(flags); f++) {
                CLEANUP(static_pod_done) struct static_pod pod = { 0 };
                char path[PATH_MAX];
                const char *value;

                if (f->kind != kind || static_pod_load("", f->pod, &pod, NULL) < 0 ||
                    !(value = static_pod_flag(&pod, f->name)) || !*value)
                        continue;
                snprintf(path, sizeof path, "%s/%s", t->own->cert_dir, f->file);
                if (strcmp(value, path) != 0 && !rotation_is_signing_file(value))
                        finding_add(t->findings, FINDING_ERROR,
                                    "%s has --%s=%s, but a rotation of the %s replaces only %s. Remove the "
                                    "argument, or leave this key out",
                                    f->pod, f->name, value, pki_kind_title(kind), path);
        }
        if (kind == PKI_KIND_CLUSTER &&
            (config_argument(&t->own->controller_manager.extra_args, "cluster-signing-cert-file") ||
             config_argument(&t->own->controller_manager.extra_args, "cluster-signing-key-file")))
                finding_add(t->findings, FINDING_ERROR,
                            "controllerManager.extraArgs sets the files with which CSRs are signed, but a "
                            "rotation must change them. Remove the arguments");
}

static void add_pki_error(json_t *findings, const struct pki_error *why) {
        struct error e;

        error_from_pki(&e, EXIT_FAILED, why);
        finding_add_error(findings, &e);
}

/* A master that already has the first stage is here again because a halted rollout is retried. */
static void check_first_stage(const struct transition *t, enum pki_kind kind, const struct rotation *to) {
        CLEANUP(pki_authority_done) struct pki_authority now = { 0 }, new = { 0 };
        const struct pki_params p = leaves_params("", t->own);
        const bool retried = pki_authority_load(&p, to->new, &new, NULL) == 0;
        struct pki_error why = { 0 };

        if (pki_authority_current(&p, kind, !retried, &now, &why) < 0)
                add_pki_error(t->findings, &why);
        else if (!pki_id_same(now.id, to->old) && !pki_id_same(now.id, to->new))
                finding_add(t->findings, FINDING_ERROR,
                            "this master has another %s (%s) than the master on which the command runs (%s). "
                            "Copy the files from that master",
                            pki_kind_title(kind), now.id.v, to->old.v);
        check_flags(t, kind);
}

/* Only the operator can replace a leaf of an external CA. */
static void check_leaves(const struct transition *t, enum pki_kind kind, const struct rotation *to) {
        const struct pki_params p = leaves_params("", t->own);
        CLEANUP(pki_authority_done) struct pki_authority issuer = { 0 };
        const struct pki_trust_set trust = rotation_trust(to);
        char name[PKI_TITLE_SIZE];

        if (pki_authority_load(&p, trust.issuer, &issuer, NULL) == 0 && !issuer.key &&
            pki_install_find_stale(&p, kind, &trust, name))
                finding_add(
                        t->findings, FINDING_ERROR,
                        "the certificate %s is signed by the %s that would be dropped. Run `triarch certs "
                        "renew all` on that master, and have the external CA sign the CSRs",
                        name, pki_kind_title(kind));
}

static void check_files(const struct transition *t, enum pki_kind kind, const struct rotation *to) {
        const struct pki_params p = leaves_params("", t->own);
        const struct pki_trust_set trust = rotation_trust(to);
        struct pki_error why = { 0 };

        if (pki_install_check(&p, kind, &trust, &why) < 0)
                add_pki_error(t->findings, &why);
}

static void check_kind(const struct transition *t, enum pki_kind kind, const struct rotation *from,
                       const struct rotation *to) {
        const struct rotations own = rotations_of(t->own);

        if (!rotation_may_begin(&own.v[kind], from, to))
                finding_add(t->findings, FINDING_ERROR,
                            "this master has missed a stage of the rotation of the %s, for example because "
                            "its disk was restored. Run `triarch reset` on it, then join it again",
                            pki_kind_title(kind));
        else if (rotation_same(from, to))
                return;
        else if (!rotation_is_open(from) && to->stage != ROTATION_REOPENED)
                check_first_stage(t, kind, to);
        else if (rotation_drops(from, to))
                check_leaves(t, kind, to);
        if (!rotation_same(from, to))
                check_files(t, kind, to);
}

static void check_plan(const struct transition *t, const json_t *next, const struct plan *plan) {
        struct rotations from, to;
        struct error e;

        (void)plan;
        if (generation_rotations(t->from, t->own, &from, &e) < 0 ||
            generation_rotations(next, t->own, &to, &e) < 0) {
                finding_add_error(t->findings, &e);
                return;
        }
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                check_kind(t, k, &from.v[k], &to.v[k]);
}

/* ---- the keys and files ---- */

/* Each master takes the key in use from its own files, so a key that it must not have is not added. */
static int store_current(const struct pki_params *p, enum pki_kind kind, struct error *e) {
        CLEANUP(pki_authority_done) struct pki_authority now = { 0 };
        struct pki_error why = { 0 };

        if (pki_install_repair(p, kind, NULL, NULL, &why) < 0 ||
            pki_authority_current(p, kind, false, &now, &why) < 0 || pki_authority_store(p, &now, &why) < 0)
                return error_from_pki(e, EXIT_FAILED, &why);
        return 0;
}

static int prepare(const struct feature_context *c, struct error *e) {
        CLEANUP(config_freep) struct config *after = NULL;
        struct rotation_change change;
        struct pki_params p;
        int r = rotation_change_of(c->plan, PLAN_NEW, &change, &after, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        if ((r = clock_allows_step(after, CLOCK_TRUSTED, e)) < 0)
                return r;
        p = leaves_params("", after);
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (rotation_changes(&change, k) && (r = store_current(&p, k, e)) < 0)
                        return r;
        return generation_signers_fetch(c->etcd, after, &change.v[PLAN_OLD], &change.v[PLAN_NEW], e);
}

int rotation_put(const struct plan *plan, enum plan_direction w, struct error *e) {
        CLEANUP(config_freep) struct config *goal = NULL;
        struct rotation_change change;
        struct pki_error why = { 0 };
        struct error unused;
        struct pki_params p;
        bool written = false;
        int r = rotation_change_offline(plan, w, &change, &goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        (void)config_resolve(goal, &unused); /* if the network is not up yet, the existing SANs suffice */
        p = leaves_params("", goal);
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const struct pki_trust_set trust = rotation_change_trust(&change, k, w);

                if (rotation_changes(&change, k) && (r = pki_install(&p, k, &trust, &why)) < 0) {
                        error_from_pki(e, EXIT_FAILED, &why);
                        return r;
                }
                written |= rotation_changes(&change, k) && r > 0;
        }
        if (written)
                (void)expiry_write(&p, &unused);
        return 0;
}

/* The kubelet counts as changed from now on, because it would load the new files at a boot. */
static int put_for_pods(struct plan *plan, enum plan_direction w, struct error *e) {
        CLEANUP(config_freep) struct config *goal = NULL;
        struct rotation_change change;
        int r = rotation_change_offline(plan, w, &change, &goal, e);

        if (r != ROTATION_KEYS_CHANGE)
                return r;
        if (!plan_is_at(plan, PLAN_KUBELET, w)) {
                if ((r = plan_mark(plan, PLAN_KUBELET, PLAN_AT_BETWEEN, e)) < 0)
                        return r;
        }
        if ((r = rotation_put(plan, w, e)) < 0)
                return r;
        return FEATURE_TOOK_TIME;
}

static int finish(const struct feature_context *c, struct error *e) {
        if (c->record->back)
                return rotation_note_rollback(c->etcd, c->plan, e);
        return rotation_verified(c->plan, e) ? 0 : -EAGAIN;
}

/* `kubeadm certs renew` and `kubeadm upgrade` remove the cross certificates, which old clients need. The
 * watcher cannot write them. It looks every second, because the API server loads a new file at once. */
static void repair_if_due(const struct config *own) {
        static struct waiting repair; /* until the certificates may be repaired again */
        static unsigned repairs;      /* attempts since the certificates last changed */
        static uint64_t attempted;    /* pki_install_stamp() at the last attempt */
        static uint64_t intact;       /* pki_install_stamp() when they last needed no repair */
        const struct pki_params params = leaves_params("", own);
        const uint64_t stamp = own->rotation.cluster_id ? pki_install_stamp(&params) : intact;

        if (stamp == intact || !wait_is_over(&repair))
                return;
        if (stamp != attempted) /* kubeadm writes its files over several seconds; do not back off then */
                repairs = 0;
        attempted = stamp;
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (pki_install_is_damaged(&params, k)) {
                        unit_wake(UNIT_CERTS, 0);
                        repair = wait_begin(REPAIR_MS * UINT64_C(1000) << repairs, 0);
                        repairs += repairs < REPAIR_DOUBLINGS;
                        return;
                }
        intact = stamp;
}

static int keep(struct config *c, const json_t *generation, const struct config *own, struct error *e) {
        struct rotations kept, given = rotations_of(c);
        int r = generation_rotations(generation, own, &kept, e);

        if (r < 0)
                return r;
        kept = rotation_kept(&kept, &given);
        return rotations_put(&kept, c) < 0 ? error_memory(e) : 0;
}

const struct feature rotation_feature = {
        .field = ROTATION_FIELD,
        .rollback = "run `triarch certs rotate-ca undo`, during or after the rollout. After --same-key, only "
                    "during it",
        .keep = keep,
        .describe = rotation_describe,
        .plan = add_restarts,
        .check_plan = check_plan,
        .prepare = prepare,
        .put = rotation_put,
        .put_for_pods = put_for_pods,
        .finish = finish,
        .publish = rotation_publish,
        .tick = repair_if_due,
};
