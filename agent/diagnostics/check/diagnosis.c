#include "agent/base/common/clean.h"
#include "agent/base/util/text.h"
#include "agent/diagnostics/check/symptoms.h"
#include <errno.h>

static const struct {
        const char *name, *success;
        bool masters_only;
} tests[CHECK_TESTS] = {
        [CHECK_TEST_PODS] = { "pods", "the nodes are Ready and start pods", false },
        [CHECK_TEST_NETWORK] = { "pod-network", "pods on different nodes reach each other", false },
        [CHECK_TEST_MTU] = { "mtu", "full-size packets get through", false },
        [CHECK_TEST_SERVICE] = { "service", "pods and masters reach a new Service", false },
        [CHECK_TEST_DNS] = { "dns", "pods resolve the name of that Service", false },
        [CHECK_TEST_API] = { "api", "pods reach the API with their token", false },
        [CHECK_TEST_LOGS] = { "logs", "kubectl logs works", false },
        [CHECK_TEST_PORTS] = { "ports", "the masters reach each other and the kubelets", true },
        [CHECK_TEST_DISK] = { "etcd-disk", "99% of fsync calls took up to", true },
        [CHECK_TEST_POLICY] = { "network-policy", "a connection that a NetworkPolicy denies fails", false },
};

static void append_names(char out[CHECK_TEXT_SIZE], const char *before, const struct check_survey *s,
                         check_node_set nodes) {
        for (size_t i = 0; i < s->n_nodes; i++)
                if (nodes & CHECK_NODE(i)) {
                        text_append(out, CHECK_TEXT_SIZE, "%s%s", before, s->nodes[i].name);
                        before = ", ";
                }
}

/* Adds the finding "LEFT and RIGHT: TEXT (DETAIL)". `right` may be empty. */
static void add_finding(const struct check_survey *s, const struct check_symptom *symptom,
                        check_node_set left, check_node_set right, struct check_diagnosis *d) {
        static const char *const words[][2] = {
                [CHECK_ON] = { "on ", "" },
                [CHECK_BETWEEN] = { "between ", " and " },
                [CHECK_TOWARD] = { "on ", " from " },
        };
        const struct check_problem *p = symptom->problem;
        struct check_verdict *v = &d->tests[p->test];
        struct check_finding *f = &v->findings[v->n_findings];

        if (p->result > v->result) {
                v->result = p->result;
                snprintf(v->summary, sizeof v->summary, "%s", p->text);
        }
        if (v->n_findings == CHECK_FINDINGS)
                return;
        v->n_findings++;
        *f = (struct check_finding){ .result = p->result, .nodes = left | right, .cause = p->cause };
        append_names(f->message, words[p->scope][0], s, left);
        append_names(f->message, words[p->scope][1], s, right);
        text_append(f->message, sizeof f->message, ": %s", p->text);
        if (*symptom->detail)
                text_append(f->message, sizeof f->message, " (%s)", symptom->detail);
        clean_blank(f->message);
}

/* The occurrences of one symptom, as a graph. */
struct pattern {
        check_node_set nodes, peers[CHECK_NODES];
};

/* Collects the symptoms that equal `model`, and clears them. */
static struct pattern take_pattern(struct check_symptoms *all, const struct check_symptom *model) {
        struct pattern p = { 0 };

        for (struct check_symptom *x = all->v; x < all->v + all->n; x++)
                if (x->problem == model->problem && !strcmp(x->detail, model->detail)) {
                        p.nodes |= CHECK_NODE(x->from) | CHECK_NODE(x->to);
                        p.peers[x->to] |= CHECK_NODE(x->from);
                        if (model->problem->scope == CHECK_BETWEEN)
                                p.peers[x->from] |= CHECK_NODE(x->to);
                        x->problem = NULL;
                }
        return p;
}

static bool affects_all_pairs(const struct pattern *p) {
        for (size_t i = 0; i < CHECK_NODES; i++)
                if (p->peers[i] && (p->peers[i] | CHECK_NODE(i)) != p->nodes)
                        return false;
        return __builtin_popcountll(p->nodes) > 2;
}

/* Returns the peers of the node that has most of them, which is the likely culprit. */
static check_node_set most_peers(const struct pattern *p) {
        check_node_set most = 0;

        for (size_t i = 0; i < CHECK_NODES; i++)
                if (__builtin_popcountll(p->peers[i]) > __builtin_popcountll(most))
                        most = p->peers[i];
        return most;
}

static void add_findings(const struct check_survey *s, const struct check_symptom *symptom, struct pattern p,
                         struct check_diagnosis *d) {
        enum check_scope scope = symptom->problem->scope;

        if (scope == CHECK_ON || (scope == CHECK_BETWEEN && affects_all_pairs(&p))) {
                add_finding(s, symptom, p.nodes, 0, d);
                return;
        }
        for (check_node_set peers; (peers = most_peers(&p));) {
                check_node_set culprits = 0;

                for (size_t i = 0; i < CHECK_NODES; i++)
                        if (p.peers[i] == peers) {
                                culprits |= CHECK_NODE(i);
                                p.peers[i] = 0;
                        }
                for (size_t i = 0; scope == CHECK_BETWEEN && i < CHECK_NODES; i++)
                        p.peers[i] &= ~culprits;
                add_finding(s, symptom, culprits, peers, d);
        }
}

/* Returns why a test does not apply to this cluster, or NULL. */
static const char *exemption(const struct check_survey *s, const struct check_symptoms *all,
                             enum check_test test) {
        if ((test == CHECK_TEST_NETWORK || test == CHECK_TEST_MTU) && s->cluster_nodes == 1 &&
            !all->affected[test])
                return "the cluster has only one node";
        if (test == CHECK_TEST_DISK && s->config->etcd_external.endpoints.n > 0)
                return "etcd is external";
        if (test == CHECK_TEST_POLICY && s->policies == CHECK_POLICIES_NONE)
                return "the cluster has no NetworkPolicy";
        if (test == CHECK_TEST_POLICY && s->policies == CHECK_POLICIES_OVERLAP)
                return "a NetworkPolicy for all pods of kube-system may admit the test's connection";
        return test == CHECK_TEST_DNS && s->no_dns ? "the cluster's DNS is disabled" : NULL;
}

static void conclude(const struct check_survey *s, const struct check_symptoms *all, enum check_test test,
                     struct check_verdict *v) {
        for (size_t i = 0; i < s->n_nodes; i++)
                if (s->nodes[i].master || !tests[test].masters_only)
                        v->untested |= CHECK_NODE(i) & ~all->tested[test];
        if (v->untested || !all->tested[test]) {
                v->result = v->result == CHECK_FAILED ? CHECK_FAILED : CHECK_SKIPPED;
                text_append(v->summary, sizeof v->summary, "%snot tested", *v->summary ? "; " : "");
                append_names(v->summary, " on ", s, v->untested);
                if (v->n_findings == 0 && all->tested[test])
                        text_append(v->summary, sizeof v->summary, "; no problem on the other nodes");
        }
        if (v->result != CHECK_PASSED)
                return;
        snprintf(v->summary, sizeof v->summary, "%s", tests[test].success);
        if (test == CHECK_TEST_MTU)
                text_append(v->summary, sizeof v->summary, " (%d bytes)", all->smallest_mtu);
        if (test == CHECK_TEST_DISK)
                text_append(v->summary, sizeof v->summary, " %d ms", all->slowest_p99_us / 1000);
}

int check_diagnose(const struct check_survey *s, struct check_diagnosis *ret) {
        struct check_symptoms all = check_symptoms_find(s);

        memset(ret, 0, sizeof *ret);
        for (size_t i = 0; i < all.n; i++) {
                const struct check_symptom model = all.v[i];

                if (model.problem)
                        add_findings(s, &model, take_pattern(&all, &model), ret);
        }
        for (enum check_test test = 0; test < CHECK_TESTS; test++) {
                const char *reason = exemption(s, &all, test);
                struct check_verdict *v = &ret->tests[test];

                v->name = tests[test].name;
                v->applies = !reason;
                if (reason) {
                        v->result = CHECK_SKIPPED;
                        snprintf(v->summary, sizeof v->summary, "%s", reason);
                        continue;
                }
                conclude(s, &all, test, v);
                if (v->result > ret->result)
                        ret->result = v->result;
        }
        free(all.v);
        return all.out_of_memory ? -ENOMEM : 0;
}
