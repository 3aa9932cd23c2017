/* join from the master's answer up to the point where it needs etcd: what the machine has then, what the
 * journal keeps, how a killed run is taken up. The tree is under a root; the enrolment service is real. */
#include "agent/setup/join/etcd_add.h"
#include "tests/unit/join_fixture.h"

static void expect_same_file(const struct fixture *f, const char *file, mode_t mode) {
        char here[PATH_MAX], there[PATH_MAX], *a, *b;
        struct stat st;
        size_t n;

        file_under(f, file, here);
        world_path(&f->service->w, file, there);
        assert_int_equal(file_read(here, 65536, &a, &n), 0);
        assert_int_equal(file_read(there, 65536, &b, &n), 0);
        assert_string_equal(a, b);
        assert_int_equal(stat(here, &st), 0);
        assert_int_equal(st.st_mode & 07777, mode);
        free(a);
        free(b);
}

static void test_enrolled_machine_has_the_keys_and_its_own_certificates(void **state) {
        struct fixture *f = fixture_begin(state);
        char path[PATH_MAX], *text;
        struct join_state s;
        struct config *c;
        struct error e;
        struct stat st;
        size_t size;

        run_until(f, STEP_ETCD);
        expect_same_file(f, "/etc/kubernetes/pki/ca.key", 0600);
        expect_same_file(f, "/etc/kubernetes/pki/ca.crt", 0644);
        expect_same_file(f, "/etc/kubernetes/pki/etcd/ca.key", 0600);
        expect_same_file(f, "/etc/kubernetes/pki/front-proxy-ca.key", 0600);
        expect_same_file(f, "/etc/kubernetes/pki/sa.key", 0600);
        expect_same_file(f, "/etc/triarch/vip.key", 0640);
        file_under(f, "/etc/kubernetes/pki/apiserver.key", path);
        assert_int_equal(access(path, F_OK), 0);
        file_under(f, "/etc/kubernetes/super-admin.conf", path);
        assert_int_equal(access(path, F_OK), -1);
        file_under(f, "/var/lib/triarch/join/bundle.json", path);
        assert_int_equal(access(path, F_OK), -1);
        file_under(f, "/var/lib/triarch/join", path);
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(st.st_mode & 07777, 0700);
        file_under(f, "/var/lib/triarch/join/state.json", path);
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(st.st_mode & 07777, 0600);

        assert_int_equal(join_state_load(f->root, &s, NULL), 0);
        assert_string_equal(s.node_name, "n2");
        assert_string_equal(s.address, JOINER_ADDRESS);
        assert_int_equal(s.position, 1);
        assert_int_equal(s.n_endpoints, 1);
        assert_string_equal(s.endpoints[0], "https://" SERVER_ADDRESS ":2379");
        file_under(f, "/var/lib/triarch/join/config.yaml", path);
        assert_int_equal(file_read(path, 65536, &text, &size), 0);
        assert_int_equal(config_parse(text, size, "x", NULL, &c, &e), 0);
        assert_int_equal(c->vips.items[0].priority, 230);
        assert_string_equal(c->node_name, "n2");
        assert_string_equal(c->advertise_address, JOINER_ADDRESS);
        config_free(c);
        free(text);
        fixture_end(f);
}

static void test_initial_cluster_names_every_member(void **state) {
        struct etcd_members m = { .n = 3 };
        char out[512];

        (void)state;
        m.v[0] = (struct etcd_member){ .id = 1, .name = "n1", .peer_url = "https://172.18.0.154:2380" };
        m.v[1] = (struct etcd_member){ .id = 2, .peer_url = "https://172.18.0.155:2380", .learner = true };
        m.v[2] = (struct etcd_member){ .id = 0xabc, .peer_url = "https://172.18.0.156:2380" };
        assert_int_equal(join_initial_cluster(&m, "n2", "https://172.18.0.155:2380", out, sizeof out), 0);
        assert_string_equal(out, "n1=https://172.18.0.154:2380,n2=https://172.18.0.155:2380,"
                                 "abc=https://172.18.0.156:2380");
        assert_int_equal(join_initial_cluster(&m, "n2", "https://172.18.0.155:2380", out, 40), -E2BIG);
}

/* The master does not even answer: what the token may be spent on is on disk before anything is sent. */
static void test_key_is_kept_before_the_request(void **state) {
        struct fixture *f = fixture_begin(state);
        static const uint8_t none[PKI_X25519_SIZE];
        struct join_state s;

        kill(f->service->pid, SIGSTOP);
        run_until(f, 0);
        assert_int_equal(join_state_load(f->root, &s, NULL), 0);
        assert_int_equal(s.n_done, 0);
        assert_memory_not_equal(s.key, none, sizeof none);
        kill(f->service->pid, SIGCONT);
        run_until(f, STEP_ETCD);
        fixture_end(f);
}

/* The token was consumed, the machine lost power before it had the bundle: the key in its journal opens the
 * door again, though the token is used up. */
static void test_lost_answer_is_asked_for_again(void **state) {
        struct fixture *f = fixture_begin(state);
        struct join_state s, again;
        char path[PATH_MAX];

        world_edit_token(&f->service->w, f->service->token, "uses", json_integer(1));
        run_until(f, 1);
        assert_int_equal(join_state_load(f->root, &s, NULL), 0);
        s.n_done = 0;
        memset(s.cluster_id, 0, sizeof s.cluster_id);
        assert_int_equal(join_state_save(f->root, &s, NULL), 0);
        assert_int_equal(join_file_remove(f->root, JOIN_PAYLOAD, NULL), 0);
        run_until(f, STEP_ETCD);
        assert_int_equal(join_state_load(f->root, &again, NULL), 0);
        assert_memory_equal(again.key, s.key, sizeof s.key);
        /* another key is another joiner */
        file_under(f, "", path);
        join_journal_remove(f->root, false);
        assert_int_equal(join_run(&f->join, NULL), -EACCES);
        fixture_end(f);
}

/* Once the bundle is here neither master nor token is needed. */
static void test_killed_join_goes_on_without_the_master(void **state) {
        struct fixture *f = fixture_begin(state);

        run_until(f, 1);
        kill(f->service->pid, SIGSTOP);
        f->join.host = NULL;
        f->join.token = NULL;
        f->join.pins.n = 0;
        run_until(f, STEP_ETCD);
        expect_same_file(f, "/etc/kubernetes/pki/ca.key", 0600);
        kill(f->service->pid, SIGCONT);
        fixture_end(f);
}

static void test_journal_stands_for_one_node_of_one_cluster(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        run_until(f, STEP_ETCD);
        f->join.flags.node_name = "n9";
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_non_null(strstr(e.message, "as n2, not as n9"));
        f->join.flags.node_name = "n2";
        f->join.pins.v[0][10] = f->join.pins.v[0][10] == '0' ? '1' : '0';
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_non_null(strstr(e.message, "another cluster"));
        fixture_end(f);
}

static void identity_of(const struct fixture *f, const char *file, struct stat *st) {
        char path[PATH_MAX];

        file_under(f, file, path);
        assert_int_equal(stat(path, st), 0);
}

/* A finished join: what has the agent's configuration is the journal's file of it. */
static void finish(struct fixture *f) {
        char path[PATH_MAX], *text;
        struct join_state s = { 0 };
        size_t size;

        run_until(f, STEP_ETCD);
        assert_int_equal(join_file_get(f->root, JOIN_CONFIG, &text, &size, NULL), 0);
        file_under(f, TRIARCH_CONFIG_FILE, path);
        assert_int_equal(file_write(path, 0640, (gid_t)-1, text, size, 0), 0);
        free(text);
        assert_int_equal(join_state_load(f->root, &s, NULL), 0);
        s.finished = true;
        assert_int_equal(join_state_save(f->root, &s, NULL), 0);
}

/* What a finished join is repeated for: a certificate that is gone comes back, everything else stays. */
static void test_finished_join_makes_only_what_is_gone(void **state) {
        struct fixture *f = fixture_begin(state);
        struct stat journal, server, after;
        char path[PATH_MAX];
        int n;

        finish(f);
        assert_int_equal(join_run(&f->join, NULL), 0);
        join_done(&f->join);
        n = entries_under(f->root);
        identity_of(f, "/var/lib/triarch/join/state.json", &journal);
        identity_of(f, "/etc/kubernetes/pki/etcd/server.crt", &server);

        file_under(f, "/etc/triarch/pki/healthcheck-client.crt", path);
        assert_int_equal(unlink(path), 0);
        assert_int_equal(join_run(&f->join, NULL), 0);
        assert_int_equal(access(path, F_OK), 0);
        assert_int_equal(entries_under(f->root), n);
        identity_of(f, "/var/lib/triarch/join/state.json", &after);
        assert_true(journal.st_ino == after.st_ino);
        identity_of(f, "/etc/kubernetes/pki/etcd/server.crt", &after);
        assert_true(server.st_ino == after.st_ino);
        fixture_end(f);
}

static void test_unknown_word_is_refused(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        run_until(f, STEP_ETCD);
        assert_int_equal(join_file_put(f->root, "done", "enrol\nfuture\n", 13, NULL), 0);
        assert_true(join_run(&f->join, &e) < 0);
        assert_non_null(strstr(e.message, "newer triarch"));
        assert_non_null(strstr(e.message, "step \"future\" is unknown"));
        fixture_end(f);
}

/* Release 0.1.0 has no words: it sees the steps up to the first gap in its own order, and leaves no more. */
static void test_number_stands_beside_the_words(void **state) {
        struct join_state s = { .cluster_id = "c", .done = { "enrol", "certs", "host" }, .n_done = 3 };
        char root[PATH_MAX];

        tmp_path(*state, "joiner", root);
        assert_int_equal(join_state_save(root, &s, NULL), 0);
        assert_int_equal(join_state_load(root, &s, NULL), 0);
        assert_int_equal(s.n_done, 3);
        assert_int_equal(join_file_remove(root, "done", NULL), 0);
        assert_int_equal(join_state_load(root, &s, NULL), 0);
        assert_int_equal(s.n_done, 2);
        assert_true(join_state_has(&s, "enrol") && join_state_has(&s, "host"));
}

/* No etcd has answered, so none is needed to take it back. */
static void test_undo_keeps_what_was_there(void **state) {
        struct fixture *f = fixture_begin(state);
        char path[PATH_MAX], key[PATH_MAX], old_key[PATH_MAX];

        file_under(f, "/etc/kubernetes/pki/ring", path);
        assert_int_equal(file_mkdir_p(path, 0700), 0);
        file_under(f, "/etc/kubernetes/pki/ring/encryption-0123abcd.key", old_key);
        assert_int_equal(file_write_text(old_key, 0600, "of an earlier cluster"), 0);
        file_under(f, "/var/lib/etcd/lost+found", path);
        assert_int_equal(file_mkdir_p(path, 0700), 0);
        run_until(f, STEP_ETCD);
        file_under(f, "/etc/kubernetes/pki/ca.key", key);
        assert_int_equal(access(key, F_OK), 0);
        assert_int_equal(join_undo(&f->join, NULL), 0);
        assert_int_equal(access(key, F_OK), -1);
        assert_int_equal(access(path, F_OK), 0);
        assert_int_equal(access(old_key, F_OK), 0);
        assert_false(join_has(f->root, ""));
        fixture_end(f);
}

static void test_undo_keeps_the_keys_while_a_member_may_be_left(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };
        int n;

        run_until(f, STEP_ETCD);
        assert_int_equal(join_mark(f->root, JOIN_MEMBER, NULL), 0);
        n = entries_under(f->root);
        assert_true(join_undo(&f->join, &e) < 0);
        assert_non_null(strstr(e.message, "nothing was changed"));
        assert_int_equal(entries_under(f->root), n);
        fixture_end(f);
}

static void test_damaged_journal_is_named(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        assert_int_equal(join_file_put(f->root, "state.json", "{", 1, NULL), 0);
        assert_true(join_run(&f->join, &e) < 0);
        assert_non_null(strstr(e.file, "state.json"));
        assert_non_null(strstr(e.message, "triarch reset"));
        fixture_end(f);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_enrolled_machine_has_the_keys_and_its_own_certificates),
                tmp_test(test_lost_answer_is_asked_for_again),
                tmp_test(test_key_is_kept_before_the_request),
                tmp_test(test_killed_join_goes_on_without_the_master),
                tmp_test(test_journal_stands_for_one_node_of_one_cluster),
                tmp_test(test_finished_join_makes_only_what_is_gone),
                tmp_test(test_initial_cluster_names_every_member),
                tmp_test(test_undo_keeps_what_was_there),
                tmp_test(test_undo_keeps_the_keys_while_a_member_may_be_left),
                tmp_test(test_damaged_journal_is_named),
                tmp_test(test_unknown_word_is_refused),
                tmp_test(test_number_stands_beside_the_words),
        };

        if (lacks_network())
                return 77;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
