/* Which exported configuration files are out of date. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/rollout/propose/origin.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "tests/unit/tmpdir.h"
#include <sys/stat.h>

#define AGENT "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define FIRST PROPOSAL_GENERATION "1\n" AGENT

struct cluster {
        struct session session;
        char mine[PATH_MAX], theirs[PATH_MAX];
};

static void cluster_done(struct cluster *c) {
        config_free(c->session.own);
        record_done(&c->session.record);
}

static void cluster_init(struct cluster *c, void *dir) {
        const struct config_flags flags = {
                .node_name = "a", .advertise_address = "192.0.2.1", .vip = "192.0.2.100/24", .cluster = true
        };
        struct error e;

        assert_int_equal(config_parse("", 0, "", &flags, &c->session.own, &e), 0);
        assert_int_equal(record_assume(&c->session.record, c->session.own, &e), 0);
        assert_int_equal(file_write_text(tmp_path(dir, "mine", c->mine), 0600, ""), 0);
        assert_int_equal(file_write_text(tmp_path(dir, "theirs", c->theirs), 0600, ""), 0);
}

/* Makes the goal of the text current. Returns false if the text is out of date. */
static bool apply(struct cluster *c, const char *name, const char *text) {
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        CLEANUP(proposal_done) struct proposal p = { 0 };
        struct record *rec = &c->session.record;
        struct error e;

        if (proposal_config_parse(text, name, rec->current_gen, c->session.own, &pc, NULL, &e) < 0) {
                assert_non_null(strstr(e.message, "based on generation"));
                return false;
        }
        assert_int_equal(route_to_config(rec, c->session.own, &pc, &p.route, NULL, &e), 0);
        proposal_remember_file(&c->session, &(struct proposal_file){ name, (char *)text }, &p);
        json_decref(rec->previous);
        rec->previous = rec->current_gen;
        rec->current_gen = json_incref(route_goal(p.route));
        rec->last = generation_number(rec->current_gen);
        return true;
}

static void test_only_other_changes_outdate_a_file(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        cluster_init(&c, *state);
        assert_true(apply(&c, c.mine, FIRST "timeSync: {maxOffset: 3s}"));
        assert_true(apply(&c, c.mine, FIRST "timeSync: {maxOffset: 4s}"));
        assert_true(apply(&c, c.mine, FIRST "timeSync: {maxOffset: 5s}"));
        assert_false(apply(&c, c.theirs, FIRST));
        assert_true(origin_check(FIRST, c.mine, "b", c.session.record.current_gen, NULL) < 0);
        assert_false(apply(&c, c.mine, PROPOSAL_GENERATION "2\n" AGENT));
        assert_true(apply(&c, c.theirs, AGENT "timeSync: {maxOffset: 6s}"));
        assert_false(apply(&c, c.mine, FIRST));
}

static void test_a_pipe_has_no_identity(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };
        char path[PATH_MAX];

        cluster_init(&c, *state);
        assert_int_equal(mkfifo(tmp_path(*state, "pipe", path), 0600), 0);
        assert_true(apply(&c, path, FIRST "timeSync: {maxOffset: 3s}"));
        assert_false(apply(&c, path, FIRST));
}

static void test_a_second_run_must_not_drop_the_old_vip(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        cluster_init(&c, *state);
        assert_true(apply(&c, c.mine, FIRST "vip: {address: 192.0.2.101}"));
        assert_false(apply(&c, c.mine, FIRST "vip: {address: 192.0.2.101}"));
}

static void test_undo_restores_the_validity(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };
        CLEANUP(jread_decref) json_t *first = NULL;

        cluster_init(&c, *state);
        first = json_incref(c.session.record.current_gen);
        assert_true(apply(&c, c.mine, FIRST "timeSync: {maxOffset: 3s}"));
        origin_set_restored(c.session.record.current_gen, first); /* they differ */
        assert_false(apply(&c, c.theirs, FIRST));
        assert_true(apply(&c, c.mine, generation_text(first)));
        origin_set_restored(c.session.record.current_gen, first);
        assert_true(apply(&c, c.theirs, FIRST "timeSync: {maxOffset: 4s}"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_only_other_changes_outdate_a_file),
                tmp_test(test_a_pipe_has_no_identity),
                tmp_test(test_a_second_run_must_not_drop_the_old_vip),
                tmp_test(test_undo_restores_the_validity),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
