/* Which dead sandboxes and containers hide newer ones, and which of those may be removed. */
#include "agent/base/common/jread.h"
#include "agent/machine/host/kubelet_file.h"
#include "agent/machine/runtime/stale_rules.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { RUNS, DEAD };
#define SANDBOX(its_id, n, at, dead)                                                                         \
        { .id = { its_id },                                                                                  \
          .pod_uid = "u",                                                                                    \
          .is_sandbox = true,                                                                                \
          .attempt = (n),                                                                                    \
          .created_ns = (at),                                                                                \
          .is_dead = (dead) }
#define CONTAINER(its_id, in, its_name, n, at, dead)                                                         \
        { .id = { its_id },                                                                                  \
          .pod_uid = "u",                                                                                    \
          .sandbox = { in },                                                                                 \
          .name = { its_name },                                                                              \
          .attempt = (n),                                                                                    \
          .created_ns = (at),                                                                                \
          .is_dead = (dead) }

static void test_which_are_stale(void **state) {
        static struct {
                const char *stale; /* the IDs, which have one letter */
                struct cri_instance v[5];
        } cases[] = {
                { "", { SANDBOX("A", 0, 1, DEAD), SANDBOX("B", 1, 2, RUNS) } },
                { "", { SANDBOX("A", 0, 900, DEAD), CONTAINER("a", "A", "main", 0, 901, DEAD) } },
                { "A", { SANDBOX("A", 0, 900, DEAD), SANDBOX("B", 1, 2, DEAD) } },
                { "", { SANDBOX("A", 0, 900, RUNS), SANDBOX("B", 1, 2, DEAD) } },
                { "",
                  { SANDBOX("A", 0, 900, DEAD), SANDBOX("B", 1, 2, DEAD),
                    CONTAINER("a", "A", "main", 0, 901, RUNS) } },
                { "BC",
                  { SANDBOX("A", 0, 1, DEAD), SANDBOX("B", 1, 900, DEAD), SANDBOX("C", 2, 950, DEAD),
                    SANDBOX("D", 3, 2, RUNS) } },
                /* The finished init container must not run again beside the application. */
                { "a",
                  { SANDBOX("A", 0, 900, RUNS), CONTAINER("i", "A", "init", 0, 901, DEAD),
                    CONTAINER("a", "A", "main", 0, 902, DEAD), CONTAINER("b", "A", "main", 1, 2, RUNS) } },
                { "i",
                  { CONTAINER("i", "A", "init", 0, 901, DEAD), CONTAINER("j", "A", "init", 1, 2, DEAD) } },
                { "",
                  { SANDBOX("A", 0, 900, DEAD),
                    { .id = "B", .pod_uid = "v", .is_sandbox = true, .attempt = 1 } } },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct cri_instances all = { cases[i].v, 0 };

                while (*all.v[all.n].id)
                        all.n++;
                stale_sort(&all);
                for (const struct cri_instance *x = all.v; x < all.v + all.n; x++)
                        if (stale_hides_newer(&all, x) != (strstr(cases[i].stale, x->id) != NULL))
                                fail_msg("case %zu: %s", i, x->id);
        }
}

static void test_the_pod_decides(void **state) {
        static const struct {
                const char *uid, *phase, *spec;
                enum stale_policy sandbox, container;
        } cases[] = {
#define ALWAYS "{\"restartPolicy\": \"Always\""
                { "u", "Running", ALWAYS "}", STALE_RESTARTS, STALE_RESTARTS },
                { "u", "Running", "{\"restartPolicy\": \"OnFailure\"}", STALE_RUNS_ONCE, STALE_RUNS_ONCE },
                { "u", "Running", "{\"restartPolicy\": \"Never\"}", STALE_RUNS_ONCE, STALE_RUNS_ONCE },
                { "u", "Running", "{}", STALE_RUNS_ONCE, STALE_RUNS_ONCE },
                { "u", "Succeeded", "{\"restartPolicy\": \"Never\"}", STALE_POD_ENDED, STALE_POD_ENDED },
                { "v", "Running", ALWAYS "}", STALE_POD_ENDED, STALE_POD_ENDED },
                { "u", "Running", ALWAYS ", \"initContainers\": [{\"name\": \"other\"}]}", STALE_RESTARTS,
                  STALE_RESTARTS },
                { "u", "Running", ALWAYS ", \"ephemeralContainers\": [{\"name\": \"other\"}]}",
                  STALE_RUNS_ONCE, STALE_RESTARTS },
                { "u", "Running",
                  ALWAYS ", \"containers\": [{\"name\": \"other\", \"restartPolicy\": \"OnFailure\"}]}",
                  STALE_RUNS_ONCE, STALE_RESTARTS },
        };
        struct cri_instance v[] = { SANDBOX("A", 0, 900, DEAD), CONTAINER("a", "A", "main", 0, 901, DEAD),
                                    CONTAINER("o", "A", "other", 0, 901, DEAD) };
        const struct cri_instances all = { v, ARRAY_SIZE(v) };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *pod = json_pack("{s:{s:s}, s:{s:s}, s:o}", "metadata", "uid", cases[i].uid, "status",
                                        "phase", cases[i].phase, "spec", json_loads(cases[i].spec, 0, NULL));

                if (stale_policy_of_pod(&all, &v[0], pod) != cases[i].sandbox ||
                    stale_policy_of_pod(&all, &v[1], pod) != cases[i].container)
                        fail_msg("case %zu", i);
        }
        assert_int_equal(stale_policy_of_labels(&all, &v[1]), STALE_UNKNOWN);
        v[0].labels.replica = true;
        assert_int_equal(stale_policy_of_labels(&all, &v[1]), STALE_RESTARTS);
        v[0].labels.job = true;
        assert_int_equal(stale_policy_of_labels(&all, &v[1]), STALE_RUNS_ONCE);
}

static void test_a_manifest_decides(void **state) {
        static const struct {
                const char *metadata, *spec, *container;
                enum stale_policy policy;
        } cases[] = {
                { "name: db", "", "", STALE_RESTARTS },
                { "name: db, namespace: default", "restartPolicy: Always,", "", STALE_RESTARTS },
                { "name: db", "restartPolicy: Never,", "", STALE_RUNS_ONCE },
                { "name: db", "", ", restartPolicy: Never", STALE_RUNS_ONCE },
                { "name: d", "", "", STALE_UNKNOWN },
                { "name: db, namespace: other", "", "", STALE_UNKNOWN },
        };
        const struct cri_instance x = { .pod = "db-host1", .namespace = "default" };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(kubelet_file_done) struct kubelet_file f = { 0 };
                char text[256];

                snprintf(text, sizeof text,
                         "{apiVersion: v1, kind: Pod, metadata: {%s}, spec: {%s containers: [{name: a, "
                         "image: a%s}]}}",
                         cases[i].metadata, cases[i].spec, cases[i].container);
                kubelet_file_parse(text, KUBELET_KIND_POD, &f);
                assert_non_null(f.document);
                assert_int_equal(stale_policy_of_manifest(&x, f.document), cases[i].policy);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_which_are_stale),
                cmocka_unit_test(test_the_pod_decides),
                cmocka_unit_test(test_a_manifest_decides),
        };

        return cmocka_run_group_tests_name("stale containers", tests, NULL, NULL);
}
