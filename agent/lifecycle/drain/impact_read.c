/* The requests. */
#include "agent/lifecycle/drain/impact.h"
#include <errno.h>

static const struct kube_query budgets = {
        .ref = { .api_version = "policy/v1", .kind = "PodDisruptionBudget" },
        .fields = "metadata{namespace name} spec{selector unhealthyPodEvictionPolicy} "
                  "status{disruptionsAllowed currentHealthy desiredHealthy}",
};

struct reading {
        struct impact *impact;
        const char *node;               /* the only one that is taken out, or NULL */
        struct survey_table namespaces; /* of the applications on that node */
};

static void reading_done(struct reading *x) {
        survey_table_done(&x->namespaces);
}

static int on_first_pod(void *userdata, const struct survey_pod *pod) {
        struct reading *x = userdata;

        impact_add_pod(x->impact, pod);
        if (x->node && pod->role == SURVEY_POD_REPLICA && pod->ready)
                survey_table_add_text(&x->namespaces, pod->ref.namespace);
        return x->namespaces.incomplete ? -ENOMEM : 0;
}

static int on_other_pod(void *userdata, const struct survey_pod *pod) {
        const struct reading *x = userdata;

        if (strcmp(pod->node, x->node) != 0)
                impact_add_pod(x->impact, pod);
        return 0;
}

static int read_pods(struct kube *k, struct impact *m, const struct waiting *limit, struct error *e) {
        CLEANUP(reading_done)
        struct reading x = { .impact = m, .node = m->nodes.n == 1 ? m->nodes.v[0] : NULL };
        struct survey_scope scope = { .node = x.node, .cached = x.node != NULL, .limit = limit };
        int r = survey_pods(k, scope, on_first_pod, &x, e);

        for (size_t i = 0; r == 0 && i < x.namespaces.n; i++) {
                scope = (struct survey_scope){ .namespace = x.namespaces.v[i], .limit = limit };
                r = survey_pods(k, scope, on_other_pod, &x, e);
        }
        return r;
}

int impact_read(struct kube *k, struct impact *m, unsigned limit_s, struct error *e) {
        const struct waiting limit = wait_begin(limit_s * UINT64_C(1000000), 0);
        int r;

        if (m->nodes.n == 0)
                return 0;
        if (m->outage != IMPACT_STOP) {
                if ((r = kube_query_each(k, &budgets, impact_add_budget, m, NULL, e)) < 0 ||
                    (r = local_claims_read(k, NULL, &m->claims, e)) < 0)
                        return r;
        }
        if ((r = read_pods(k, m, &limit, e)) < 0)
                return r;
        if (!impact_finish(m))
                return error_file(e, -EMSGSIZE, NULL,
                                  "the cluster has too many applications or disruption budgets");
        return 0;
}
