#include "agent/lifecycle/rollout/apply/publish.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/rollout/apply/addons_wait.h"
#include "agent/setup/init/phase.h"
#include "agent/state/generation/progress.h"

#define WAIT_FILE "addons.json"

enum { STEADY_S = 5 };

/* The stage after the objects were written. */
struct published {
        struct addons_wait wait;
        json_t *findings;
};

static void published_done(struct published *p) {
        json_decref(p->findings);
}

/* Identifies one attempt at one generation. */
static json_t *attempt_of(const struct record *rec) {
        return json_pack("[I, I, I]", (json_int_t)rec->id, (json_int_t)generation_number(record_desired(rec)),
                         (json_int_t)rec->round);
}

static bool load(const struct record *rec, int64_t now_s, struct published *ret) {
        CLEANUP(jread_decref) json_t *o = state_file_load("", WAIT_FILE), *attempt = attempt_of(rec);
        json_int_t progress, pods, ready;
        json_t *findings;
        int addons;

        if (!json_equal(json_object_get(o, "attempt"), attempt) ||
            json_unpack(o, "{s:i, s:I, s:I, s:I, s:o}", "addons", &addons, "progressS", &progress, "pods",
                        &pods, "readyS", &ready, "findings", &findings) < 0)
                return false;
        json_array_extend(ret->findings, findings);
        ret->wait.addons = (unsigned)addons;
        ret->wait.pods = pods;
        if (progress <= now_s && ready <= now_s) { /* otherwise the machine has rebooted */
                ret->wait.progress_s = progress;
                ret->wait.ready_s = ready;
        }
        return true;
}

static int store(const struct record *rec, const struct published *p, struct error *e) {
        const struct addons_wait *w = &p->wait;
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:o, s:i, s:I, s:I, s:I, s:O}", "attempt", attempt_of(rec), "addons",
                              (int)w->addons, "progressS", (json_int_t)w->progress_s, "pods",
                              (json_int_t)w->pods, "readyS", (json_int_t)w->ready_s, "findings", p->findings);
        CLEANUP(jread_decref) json_t *stored = state_file_load("", WAIT_FILE);
        int r = json_equal(o, stored) ? 0 : state_file_store("", WAIT_FILE, o);

        return r < 0 ? error_errno(e, r, UPKEEP_DIR "/" WAIT_FILE, "failed to write") : 0;
}

/* Returns the add-ons that were updated. */
static int put_objects(struct kube *k, const struct config *from, const struct config *to, json_t *findings,
                       struct error *e) {
        struct phase_ctx ctx = { .config = to, .root = "" };
        char old[CONFIG_URL_SIZE], new[CONFIG_URL_SIZE];
        int r = phase_run(&ctx, "upload-config", e);

        if (r == 0 && strcmp(config_endpoint_url(from, old), config_endpoint_url(to, new)) != 0)
                r = phase_run(&ctx, "bootstrap-token", e); /* cluster-info */
        return r < 0 ? r : addons_change(k, from, to, NULL, findings, e);
}

static int begin(struct kube *k, const struct plan *plan, const struct record *rec, const struct config *goal,
                 struct published *ret, struct error *e) {
        CLEANUP(rendered_done) struct rendered other = { 0 };
        CLEANUP(jread_decref) json_t *unchecked = json_array();
        int in_service, changed, r;

        if ((r = plan_rendered(plan, rec->back ? PLAN_NEW : PLAN_OLD, &other, e)) < 0)
                return r;
        /* Before the update replaces the pods. A rollback waits for none. */
        in_service = rec->back ? 0 : addons_in_service(k, unchecked, e);
        if (in_service < 0)
                return in_service;
        if ((changed = put_objects(k, other.config, goal, ret->findings, e)) < 0)
                return changed;
        if (plan->kubelet[PLAN_NEW]) /* the drains and the new kubelets have restarted its pods */
                changed |= (int)ADDON_BIT(ADDON_COREDNS);
        if (changed & ~in_service)
                json_array_extend(ret->findings, unchecked);
        ret->wait.addons = (unsigned)(changed & in_service);
        return 0;
}

static int64_t now_seconds(void) {
        return (int64_t)(facts_now_us() / 1000000);
}

bool publish_step(const struct plan *plan, struct record *rec, int64_t stall_s, struct error *e) {
        CLEANUP(published_done) struct published p = { .findings = json_array() };
        CLEANUP(rendered_done) struct rendered goal = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int64_t settle_s = rec->options.settle_us / 1000000;
        enum addons_verdict verdict;

        p.wait = (struct addons_wait){ .stall_s = stall_s,
                                       .steady_s = settle_s > 0 && settle_s < STEADY_S ? settle_s : STEADY_S,
                                       .progress_s = now_seconds() };
        if (plan_rendered(plan, rec->back ? PLAN_OLD : PLAN_NEW, &goal, e) < 0 ||
            kube_open_local(goal.config, &k, e) < 0)
                return false;
        if (!load(rec, now_seconds(), &p)) {
                if (begin(k, plan, rec, goal.config, &p, e) < 0)
                        return false;
                p.wait.progress_s = now_seconds();
        }
        verdict = addons_check(k, &p.wait, now_seconds(), p.findings, e);
        if (verdict == ADDONS_WAITING) {
                (void)store(rec, &p, e);
                return false;
        }
        for (size_t i = 0; i < json_array_size(p.findings); i++)
                progress_note(rec, json_text(json_array_get(p.findings, i), "text"));
        rec->addons_failed = verdict == ADDONS_STALLED;
        return true;
}
