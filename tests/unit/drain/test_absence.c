/* The record of the absences. tests/sim/leave_sim.c checks its use. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/drain/absence.h"
#include "tests/unit/kube_objects.h"
#include <errno.h>

static struct absent_application *add(struct absences *all, const char *name, int64_t slots) {
        struct absent_application *app = survey_table_ensure(&all->applications, name, sizeof *app);

        assert_non_null(app);
        *app = (struct absent_application){ .family = UINT32_MAX, .slots = slots, .ready_before = INT32_MAX };
        memset(app->id.namespace, 'n', sizeof app->id.namespace - 1);
        memset(app->id.kind, 'k', sizeof app->id.kind - 1);
        snprintf(app->id.name, sizeof app->id.name, "%253s", name);
        return app;
}

static json_t *rendered(const struct absences *all) {
        CLEANUP(freep) char *text = absences_render(all);

        assert_true(strlen(text) < ETCD_VALUE_MAX);
        return jread_parse(text, strlen(text));
}

static void test_record_of_0_6_0(void **state) {
        static const char stored[] =
                "{\"format\":1,\"node\":\"n1\",\"batch\":7,\"out\":true,\"sinceS\":100,\"staleBeforeS\":90,"
                "\"applications\":[{\"namespace\":\"a\",\"kind\":\"Database\",\"name\":\"db\",\"ready\":3,"
                "\"byPods\":true}]}";
        CLEANUP(absences_done) struct absences all = { 0 };
        CLEANUP(jread_decref) json_t *after = NULL;
        OBJECT(expected,
               "{'format': 1, 'absences': [{'node': 'n1', 'batch': 7, 'out': true, 'sinceS': 100,"
               " 'staleBeforeS': 90, 'removal': false, 'ticket': 0}], 'applications': [{'namespace': 'a',"
               " 'kind': 'Database', 'name': 'db', 'ready': 3, 'byPods': true, 'family': 0, 'slots': 1,"
               " 'standbys': false}]}");

        (void)state;
        assert_int_equal(absences_parse(stored, strlen(stored), &all), 0);
        after = rendered(&all);
        assert_true(json_equal(after, expected));
}

static void test_full_record(void **state) {
        CLEANUP(absences_done) struct absences all = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        const struct absent_application *last;
        const json_t *list;
        char name[16];

        (void)state;
        for (int i = 0; i < ABSENCE_SLOTS; i++) {
                struct absence a = { .out = i == 0, .since_s = INT32_MAX + (int64_t)i };

                snprintf(a.node, sizeof a.node, "%0253d", i);
                assert_int_equal(absences_enter(&all, &a), INT64_C(1) << i);
        }
        for (int i = 0; i < ABSENCE_APPLICATIONS; i++) {
                snprintf(name, sizeof name, "%d", i);
                add(&all, name, UINT32_MAX - 1);
        }
        last = add(&all, "back", UINT32_MAX - 1);
        add(&all, "out", 1);
        o = rendered(&all);
        list = json_object_get(o, "applications");
        assert_int_equal(json_array_size(list), ABSENCE_APPLICATIONS);
        assert_int_equal(json_int(json_array_get(list, 0), "slots"), 1);

        /* A ticket displaces nothing, and a node that leaves displaces the one that returned first. */
        assert_int_equal(absences_enter(&all, &(struct absence){ .node = "new", .ticket = 1 }), 0);
        assert_int_equal(absences_enter(&all, &(struct absence){ .node = "new", .out = true }), 2);
        assert_int_equal(last->slots & 2, 0);
}

static void test_invalid_records(void **state) {
        static const struct {
                const char *patch;
                int result;
        } rows[] = {
                { "{'later': 1}", 0 },
                { "{'format': 2}", -EPROTO },
                { "{'sinceS': -1}", -EBADMSG },
                { "{'out': 1}", -EBADMSG },
                { "{'absences': [{'node': 'n1'}]}", -EBADMSG },
                { "{'applications': [{'kind': 'Pod'}]}", -EBADMSG },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(absences_done) struct absences a = { 0 };
                CLEANUP(freep) char *text = NULL;
                OBJECT(o, "{'node': 'n1', 'batch': 0, 'out': true, 'sinceS': 1, 'staleBeforeS': 0, "
                          "'applications': []}");
                OBJECT(patch, "%s", rows[i].patch);

                assert_int_equal(json_object_update(o, patch), 0);
                text = json_dumps(o, 0);
                assert_int_equal(absences_parse(text, strlen(text), &a), rows[i].result);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_record_of_0_6_0),
                cmocka_unit_test(test_full_record),
                cmocka_unit_test(test_invalid_records),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
