#include "agent/lifecycle/remove/losses.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/destroy.h"
#include "agent/failover/nodes/out_of_service.h"
#include "agent/lifecycle/drain/local_claims.h"
#include <errno.h>

enum { LINE_SIZE = 64 };

struct lost_pod {
        enum destroy_loss loss;
        char line[LINE_SIZE]; /* in a consent */
        char name[SURVEY_NAMESPACE_SIZE + SURVEY_NAME_SIZE];
};

void losses_done(struct losses *l) {
        survey_table_done(&l->pods);
}

/* ---- the facts ---- */

struct search {
        struct losses *losses;
        const struct local_claims *claims; /* NULL if a drain stops the pods */
};

/* A Deployment's pod counts too, because many a database is one, with a single replica and a claim. */
static bool has_state(const struct survey_pod *pod) {
        char claim[SURVEY_NAME_SIZE];

        return survey_pod_is_stateful(pod) || survey_pod_next_claim(pod, &(size_t){ 0 }, claim);
}

static void add(struct losses *l, const struct survey_pod *pod, enum destroy_loss loss) {
        struct lost_pod lost = { .loss = loss };
        struct lost_pod *record;

        snprintf(lost.line, sizeof lost.line, "%s %.48s\n", loss == DESTROY_POD ? "pod" : "volume", pod->uid);
        snprintf(lost.name, sizeof lost.name, "%.63s/%.253s", pod->ref.namespace, pod->ref.name);
        if ((record = survey_table_ensure(&l->pods, lost.line, sizeof lost)))
                *record = lost;
}

/* A terminating pod still writes if its node is cut off. One with a local volume cannot start elsewhere. */
static int note_pod(void *userdata, const struct survey_pod *pod) {
        const struct search *s = userdata;

        if (!survey_pod_is_drained(pod))
                return 0;
        if (pod->role == SURVEY_POD_BARE && !pod->terminating)
                add(s->losses, pod, DESTROY_POD);
        if (s->claims && has_state(pod) && !local_claims_pin(s->claims, pod))
                add(s->losses, pod, DESTROY_VOLUME);
        return 0;
}

int losses_read(struct kube *k, const char *node, enum evacuation_need need, struct losses *ret,
                struct error *e) {
        CLEANUP(local_claims_done) struct local_claims claims = { 0 };
        struct search s = { .losses = ret };
        int r;

        if (need != EVACUATION_SILENT && need != EVACUATION_DRAIN)
                return 0;
        if (need == EVACUATION_SILENT) {
                /* If the volumes are unknown, no pod is known to be pinned. */
                if (local_claims_read(k, node, &claims, e) < 0) {
                        local_claims_done(&claims);
                        claims = (struct local_claims){ 0 };
                }
                s.claims = &claims;
        }
        if ((r = survey_pods(k, (struct survey_scope){ .node = node }, note_pod, &s, e)) < 0)
                return r;
        return ret->pods.incomplete ? error_memory(e) : 0;
}

/* ---- the question ---- */

static unsigned at_risk(const struct losses *l) {
        unsigned all = l->unknown ? DESTROY_VOLUME | DESTROY_POD : 0;

        for (size_t i = 0; i < l->pods.n; i++)
                all |= ((const struct lost_pod *)l->pods.v[i])->loss;
        return all;
}

static void print_pods(const struct losses *l, enum destroy_loss loss) {
        for (size_t i = 0; i < l->pods.n; i++) {
                const struct lost_pod *pod = l->pods.v[i];

                if (pod->loss == loss)
                        clean_line(stderr, "  %s", pod->name);
        }
}

bool losses_warn(const struct losses *l, const char *node) {
        const struct destroy_decision d = destroy_decide((struct destroy_facts){ .at_risk = at_risk(l) });

        fflush(stdout);
        if (l->unknown) {
                clean_line(
                        stderr,
                        "warning: %s is not drained. If it has pods without a controller, they are lost. If "
                        "it still runs stateful pods, two pods may write to one volume.",
                        node);
                return d.action == DESTROY_ASK;
        }
        if (d.lose & DESTROY_VOLUME) {
                out_of_service_warn(node, stderr);
                clean_line(stderr, "warning: the removal frees these stateful pods for other nodes:");
                print_pods(l, DESTROY_VOLUME);
        }
        if (d.lose & DESTROY_POD) {
                clean_line(stderr,
                           "warning: the removal deletes these pods of %s, and no controller recreates them:",
                           node);
                print_pods(l, DESTROY_POD);
        }
        return d.action == DESTROY_ASK;
}

/* ---- the consent ---- */

char *losses_consent(const struct losses *l, bool yes) {
        char *text, *end;

        if (yes || l->unknown)
                return strdup(LOSSES_ANY);
        if (!(end = text = calloc(l->pods.n + 1, LINE_SIZE)))
                return NULL;
        for (size_t i = 0; i < l->pods.n; i++)
                end = stpcpy(end, ((const struct lost_pod *)l->pods.v[i])->line);
        return text;
}

int losses_check(const struct losses *l, const char *consent, const char *node, struct error *e) {
        if (!strcmp(consent, LOSSES_ANY))
                return 0;
        if (l->unknown)
                return error_file(e, -EAGAIN, NULL, "failed to list the pods that would be lost with %s",
                                  node);
        for (size_t i = 0; i < l->pods.n; i++) {
                const struct lost_pod *pod = l->pods.v[i];

                if (!strstr(consent, pod->line))
                        return error_file(
                                e, -ECANCELED, NULL,
                                "the removal of %s would now %s %s, which you have not confirmed", node,
                                pod->loss == DESTROY_POD ? "delete the pod" : "free the stateful pod",
                                pod->name);
        }
        return 0;
}

int losses_check_drain(struct kube *k, const char *consent, const char *node, struct error *e) {
        CLEANUP(losses_done) struct losses l = { 0 };
        int r;

        if (!strcmp(consent, LOSSES_ANY))
                return 0;
        if ((r = losses_read(k, node, EVACUATION_DRAIN, &l, e)) < 0)
                return r;
        return losses_check(&l, consent, node, e);
}
