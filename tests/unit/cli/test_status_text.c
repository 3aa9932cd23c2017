/* What `triarch status` prints of an agent's report, and of one that is hostile or broken. */
#include "agent/cli/status_text.h"
#include "tests/unit/report_world.h"

/* Literals of several parts, which inside a list would look like a forgotten comma. */
#define NODE  "node     n2 (10.0.0.2), agent " TRIARCH_VERSION " up 10.0 s"
#define CLOCK "clock    " BOTH_TIMES

/* In the text that `triarch status` prints. */
static void has_lines(const struct report *r, const char *const *want, size_t n_want) {
        CLEANUP(freep) char *text = NULL;
        json_t *o = json_of(r);
        size_t n;
        FILE *f = open_memstream(&text, &n);

        assert_non_null(f);
        status_text(f, o, NULL);
        fclose(f);
        json_decref(o);
        for (size_t i = 0; i < n_want; i++)
                has_line(text, want[i]);
}

static void test_text(void **state) {
        static const char *const want[] = {
                NODE,
                "vip      10.0.0.9 on eth0, router 9: backup for 6.0 s, priority 115 of 230",
                "owner    n1 (10.0.0.1)",
                "  n1         10.0.0.1        priority 125  degraded  40 ms ago",
                "  apiServer  healthy   answers 200",
                CLOCK,
                "etcd     has a leader; this member is a follower",
                "  2026-11-23T04:38:42.005Z  state  backup -> active: no advertisement from an active router",
        };
        struct world w;

        (void)state;
        snapshot(&w);
        health_tick(&w.health, SEC(3));
        has_lines(&w.report, want, ARRAY_SIZE(want));
}

static void test_members_text(void **state) {
        static const char *const want[] = {
                "owner    n2 (10.0.0.2)",
                "lease    2 of 3 members are a majority, list generation 5, 239 ms left",
                "members",
                "  n1         10.0.0.1        backup  priority 250  degraded  30 ms ago, standing by, clock "
                "-0.250 s, key 2, "
                "list 5: etcd: no leader",
                "warning  etcd's file is near its quota, where writes end: `triarch upkeep defragment` on "
                "each master shrinks it now",
                "  n3         10.0.0.3        witness priority   0  unknown   never heard",
                "keys     /k: is gone (the keys from before stay in use)",
                "refused  3 datagrams on eth0 that none of our keys opens: forged, or a member has other "
                "keys in "
                "/k",
        };
        struct world w;

        (void)state;
        snapshot_sealed(&w);
        has_lines(&w.report, want, ARRAY_SIZE(want));
}

/* Returns the text of a report in which two of three members are unreachable. */
static char *text_of_lone_master(const char *etcd) {
        CLEANUP(freep) char *input = NULL;
        char *text = NULL;
        size_t n;
        FILE *f = open_memstream(&text, &n);
        json_t *o;

        assert_true(
                asprintf(&input,
                         "{\"etcd\": %s, \"vip\": {\"state\": \"backup\", \"election\": \"majority\", "
                         "\"majority\": 2, "
                         "\"members\": 3, \"generation\": 5}, \"members\": [{\"name\": \"n1\", \"self\": "
                         "true}, "
                         "{\"name\": \"n2\", \"session\": false}, {\"name\": \"n3\", \"session\": false}]}",
                         etcd) > 0);
        o = json_loads(input, 0, NULL);
        status_text(f, o, NULL);
        fclose(f);
        json_decref(o);
        return text;
}

static void test_lost_quorum(void **state) {
        CLEANUP(freep) char *lost = text_of_lone_master("{\"hasLeader\": false}");
        CLEANUP(freep) char *agents_only = text_of_lone_master("{\"hasLeader\": true}");
        CLEANUP(freep) char *external = text_of_lone_master("null");

        (void)state;
        has_line(lost, "quorum   lost: 1 of 3 members reachable, 2 needed. Start or reconnect: n2,n3");
        has_line(lost, "         If they are permanently lost, run: triarch recover --lost n2,n3");
        has_line(lost, "lease    no majority: 1 of 3 members reachable, 2 needed, list generation 5");
        assert_null(strstr(agents_only, "quorum"));
        assert_non_null(strstr(external, "quorum   lost"));
        assert_null(strstr(external, "recover"));
}

/* What other machines call themselves makes no line and moves no cursor. */
static void test_text_of_hostile_names(void **state) {
        static const char input[] = "{\"peers\": [{\"name\": \"x\\nclass    healthy\\u001b[A\\u202e\"}],"
                                    " \"vip\": {\"state\": \"backup\"}}";
        CLEANUP(freep) char *text = NULL;
        json_t *o = json_loads(input, 0, NULL);
        size_t n;
        FILE *f = open_memstream(&text, &n);

        (void)state;
        assert_non_null(o);
        assert_non_null(f);
        status_text(f, o, NULL);
        fclose(f);
        json_decref(o);
        assert_non_null(strstr(text, "  x\\x0aclass    healthy\\x1b[A\\xe2\\x80\\xae "));
        assert_null(strstr(text, "\nclass    healthy"));
}

static void test_text_of_anything(void **state) {
        static const char *const inputs[] = {
                "{}", "{\"vip\":{}, \"peers\":[1], \"history\":[null]}",
                "{\"vip\":[], \"checks\":{\"a\":1}, \"etcd\":{}}",
                "{\"vips\":[1,{}], \"members\":[null,{\"ageMs\":\"x\"}], \"transports\":{}}",
                "{\"vips\":[{}], \"transports\":[1,{\"refused\":{\"tag\":\"x\",\"key\":2}}]}"
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(inputs); i++) {
                json_t *o = json_loads(inputs[i], 0, NULL);
                FILE *f = fopen("/dev/null", "w");

                assert_non_null(o);
                assert_non_null(f);
                status_text(f, o, o);
                fclose(f);
                json_decref(o);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_text),
                cmocka_unit_test(test_members_text),
                cmocka_unit_test(test_lost_quorum),
                cmocka_unit_test(test_text_of_hostile_names),
                cmocka_unit_test(test_text_of_anything),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
