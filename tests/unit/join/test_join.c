/* How join gets to a master, and in: what it must be told, by words or in a file, how long it tries, and what
 * a refusal leaves. The tree is under a root; the enrolment service is real. */
#include "agent/setup/join/options.h"
#include "tests/unit/join_fixture.h"

#include "agent/cli/command.h"
#include "agent/setup/join/config.h"
#include "agent/setup/join/generation.h"
#include "agent/state/members/lost.h"
#include <fcntl.h>
#include <utime.h>

static void test_missing_words_are_asked_for(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        f->join.pins.n = 0;
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_non_null(strstr(e.message, "--discovery-token-ca-cert-hash"));
        f->join.token = NULL;
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_non_null(strstr(e.message, "--token"));
        f->join.host = NULL;
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_int_equal(e.status, EXIT_INPUT);
        assert_int_equal(entries_under(f->root), EMPTY);
        fixture_end(f);
}

static void test_token_leaves_the_command_line(void **state) {
        char token[] = "abcdef.0123456789abcdef", joined[] = "--token=abcdef.0123456789abcdef";
        char join[] = "join", host[] = "n1", surplus[] = "n2", option[] = "--token";
        char *apart[] = { join, host, surplus, option, token, NULL };
        char *together[] = { join, host, surplus, joined, NULL };

        (void)state;
        assert_int_equal(cmd_join(5, apart), EXIT_INPUT);
        assert_string_equal(token, "xxxxxxxxxxxxxxxxxxxxxxx");
        assert_int_equal(cmd_join(4, together), EXIT_INPUT);
        assert_string_equal(joined, "--token=xxxxxxxxxxxxxxxxxxxxxxx");
}

static void test_refused_join_leaves_nothing(void **state) {
        struct fixture *f = fixture_begin(state);
        char wrong[PKI_TOKEN_SIZE];
        struct error e = { 0 };

        memcpy(wrong, f->service->token, sizeof wrong);
        wrong[PKI_TOKEN_SIZE - 2] = wrong[PKI_TOKEN_SIZE - 2] == 'a' ? 'b' : 'a';
        f->join.token = wrong;
        assert_int_equal(join_run(&f->join, &e), -EACCES);
        assert_int_equal(e.status, EXIT_FAILED);
        assert_int_equal(entries_under(f->root), EMPTY);

        f->join.token = f->service->token;
        f->join.pins.v[0][10] = f->join.pins.v[0][10] == '0' ? '1' : '0';
        assert_int_equal(join_run(&f->join, &e), -EIO);
        assert_int_equal(entries_under(f->root), EMPTY);

        f->join.pins = f->service->w.pins;
        f->join.port = PORT + 1; /* nobody listens */
        assert_true(join_run(&f->join, &e) < 0);
        assert_non_null(strstr(e.message, "failed to connect"));
        assert_int_equal(entries_under(f->root), EMPTY);
        fixture_end(f);
}

static void test_foreign_ca_is_found_before_the_token_is_used(void **state) {
        struct fixture *f = fixture_begin(state);
        char here[PATH_MAX], there[PATH_MAX], id[PKI_TOKEN_ID + 1], *text;
        struct error e = { 0 };
        struct token t;
        size_t size;

        world_path(&f->service->w, "/etc/kubernetes/pki/etcd/ca.crt", there);
        assert_int_equal(file_read(there, 65536, &text, &size), 0);
        file_under(f, "/etc/kubernetes/pki", here);
        assert_int_equal(file_mkdir_p(here, 0755), 0);
        file_under(f, "/etc/kubernetes/pki/ca.crt", here);
        assert_int_equal(file_write(here, 0644, (gid_t)-1, text, size, 0), 0);
        free(text);
        assert_true(join_run(&f->join, &e) < 0);
        assert_non_null(strstr(e.message, "another cluster"));
        snprintf(id, sizeof id, "%.6s", f->service->token);
        assert_int_equal(token_file_get(f->service->w.root, id, &t, NULL), 0);
        assert_int_equal(t.uses_left, 3);
        fixture_end(f);
}

#define JOIN_FILE "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\n"

/* A service at the port beside, which cuts the first callers off. */
static pid_t serve_after_cuts(struct service *s, unsigned cuts) {
        struct sockaddr_in6 sa = { .sin6_family = AF_INET6, .sin6_port = htons(PORT + 1) };
        int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
        pid_t pid;

        assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int)), 0);
        assert_int_equal(bind(fd, (void *)&sa, sizeof sa), 0);
        assert_int_equal(listen(fd, 64), 0);
        if ((pid = fork()) == 0) {
                prctl(PR_SET_PDEATHSIG, SIGKILL);
                while (cuts-- > 0)
                        close(accept(fd, NULL, NULL));
                fcntl(fd, F_SETFL, O_NONBLOCK);
                _exit(enroll_listen(&s->w.server, &fd, 1, NEVER_IDLE_S, NULL) < 0);
        }
        close(fd);
        return pid;
}

/* Where many call at once, a full master cuts who was silent for longest. */
static void test_is_cut_and_calls_again(void **state) {
        struct fixture *f = fixture_begin(state);
        pid_t pid = serve_after_cuts(f->service, 7);
        struct error e = { 0 };

        f->join.port = PORT + 1;
        f->join.overlay = JOIN_FILE "timeouts: {discovery: 1s}\n";
        assert_int_equal(join_run(&f->join, &e), -ECONNRESET); /* 3 or 4 of them in this time */
        f->join.overlay = NULL;
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
        pid = serve_after_cuts(f->service, 7);
        run_until(f, 1);
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
        fixture_end(f);
}

/* Wrong tries until the master holds this source back for some seconds. */
static void make_the_master_slow(struct fixture *f) {
        char wrong[PKI_TOKEN_SIZE];
        struct error e = { 0 };

        memcpy(wrong, f->service->token, sizeof wrong);
        for (unsigned i = 0; i < 500 && !strstr(e.message, "in 4 s"); i++) {
                wrong[PKI_TOKEN_SIZE - 2] = (char)('a' + i % 26);
                if (!strcmp(wrong, f->service->token))
                        continue;
                f->join.token = wrong;
                assert_true(join_run(&f->join, &e) < 0); /* or turned away: those before are not over */
        }
        assert_non_null(strstr(e.message, "Try again in 4 s"));
        f->join.token = f->service->token;
}

/* timeouts.discovery: as long as that a busy master is waited for, and not longer. */
static void test_discovery_has_its_time(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        f->join.overlay = JOIN_FILE "timeouts: {discovery: 1s}\n";
        make_the_master_slow(f);
        assert_int_equal(join_run(&f->join, &e), -EACCES);
        assert_int_equal(entries_under(f->root), EMPTY);
        f->join.overlay = JOIN_FILE "timeouts: {discovery: 1h}\n";
        run_until(f, STEP_ETCD);
        fixture_end(f);
}

/* ---- triarch join --config FILE ---- */

/* The bootstrapToken of the file's discovery. */
struct way_in {
        const char *token, *endpoint, *hash;
};

/* On a machine that is f->root; what it says there is in /said. */
static pid_t join_with_file(const struct fixture *f, const struct way_in *w) {
        char join[] = "join", option[] = "--config", file[] = "/join.yaml", path[PATH_MAX], text[1024];
        char *argv[] = { join, option, file, NULL };
        int n = snprintf(text, sizeof text,
                         JOIN_FILE "discovery:\n  bootstrapToken:\n    token: %s\n    apiServerEndpoint: %s\n"
                                   "    caCertHashes: ['%s']\nnodeRegistration: {name: n2}\n"
                                   "controlPlane: {localAPIEndpoint: {advertiseAddress: " JOINER_ADDRESS
                                   "}}\n"
                                   "skipPhases: [preflight]\n",
                         w->token, w->endpoint, w->hash);
        pid_t pid;
        int said;

        file_under(f, "/run", path);
        assert_int_equal(file_mkdir_p(path, 0755), 0);
        file_under(f, file, path);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, text, (size_t)n, 0), 0);
        file_under(f, "/said", path);
        assert_true((said = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)) >= 0);
        fflush(NULL);
        if ((pid = fork()) == 0) {
                prctl(PR_SET_PDEATHSIG, SIGKILL);
                dup2(said, 1);
                dup2(said, 2);
                _exit(chroot(f->root) < 0 || chdir("/") < 0 ? 127 : cmd_join(3, argv));
        }
        close(said);
        return pid;
}

static void expect_no_way_in(const struct fixture *f, const struct way_in *w, const char *words) {
        char path[PATH_MAX], *said;
        size_t size;
        int status;

        assert_true(waitpid(join_with_file(f, w), &status, 0) > 0);
        file_under(f, "/said", path);
        assert_int_equal(file_read(path, 65536, &said, &size), 0);
        if (!WIFEXITED(status) || WEXITSTATUS(status) != EXIT_FAILED || !strstr(said, words))
                fail_msg("status %d, wanted \"%s\" in: %s", status, words, said);
        free(said);
        file_under(f, "/var/lib/triarch", path);
        assert_int_equal(access(path, F_OK), -1);
        assert_int_equal(world_uses_left(&f->service->w, f->token), 3);
}

/* Nothing else tells this machine where to go, with which token, and whom to believe. The master that answers
 * at the API server's address enrols on a port of its own. */
static void test_file_is_the_way_in(void **state) {
        static const char endpoint[] = SERVER_ADDRESS ":6443";
        struct fixture *f = fixture_begin(state);
        const char *hash = f->join.pins.v[0];
        char wrong_token[PKI_TOKEN_SIZE], wrong_hash[PKI_PIN_SIZE];
        struct join_state s;

        memcpy(wrong_token, f->token, sizeof wrong_token);
        wrong_token[PKI_TOKEN_SIZE - 2] = wrong_token[PKI_TOKEN_SIZE - 2] == 'a' ? 'b' : 'a';
        memcpy(wrong_hash, hash, sizeof wrong_hash);
        wrong_hash[10] = wrong_hash[10] == '0' ? '1' : '0';
        expect_no_way_in(f, &(struct way_in){ f->token, "192.0.2.1:6443", hash },
                         "failed to connect to 192.0.2.1:7644");
        expect_no_way_in(f, &(struct way_in){ wrong_token, endpoint, hash }, "the master refused");
        expect_no_way_in(f, &(struct way_in){ f->token, endpoint, wrong_hash }, wrong_hash);
        kill_at(f, join_with_file(f, &(struct way_in){ f->token, endpoint, hash }), 1);
        assert_int_equal(world_uses_left(&f->service->w, f->token), 2);
        assert_int_equal(join_state_load(f->root, &s, NULL), 0);
        assert_string_equal(s.node_name, "n2");
        assert_memory_equal(s.cluster_id, hash + strlen("sha256:"), PKI_CLUSTER_ID_SIZE - 1);
        fixture_end(f);
}

#define NODE_SETTINGS(level) "nodeRegistration: {kubeletExtraArgs: [{name: v, value: '" level "'}]}\n"

static void test_resumed_join_takes_new_run_options(void **state) {
        struct fixture *f = fixture_begin(state);
        struct error e = { 0 };

        f->join.flags.skip_phases = "certs";
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        assert_non_null(strstr(e.message, "join cannot skip \"certs\""));
        assert_int_equal(entries_under(f->root), EMPTY);
        f->join.flags.skip_phases = NULL;
        f->join.overlay = JOIN_FILE NODE_SETTINGS("2");
        run_until(f, 1);
        assert_int_equal(join_state_load(f->root, &f->join.state, &e), 0);

        f->join.flags.skip_phases = "host/tiem";
        assert_int_equal(join_run(&f->join, &e), -EINVAL);
        f->join.flags.skip_phases = "host/time";
        assert_int_equal(join_options_update(&f->join, &e), 0);
        f->join.flags.skip_phases = NULL;
        f->join.overlay = JOIN_FILE NODE_SETTINGS("4") "timeouts: {etcdAPICall: 9s}\n";
        assert_int_equal(join_options_update(&f->join, &e), 0);
        assert_int_equal(join_load_config(&f->join, &e), 0);
        assert_int_equal(f->join.config->timeouts.etcd_call_us, 9000000);
        assert_int_equal(f->join.config->skip_phases.n, 1);
        assert_string_equal(f->join.config->skip_phases.items[0], "host/time");
        assert_string_equal(config_argument(&f->join.config->kubelet_extra_args, "v"), "2");
        fixture_end(f);
}

static bool at_generation(void *userdata, int64_t *ret_generation, struct error *e) {
        (void)userdata;
        (void)e;
        *ret_generation = 4;
        return false;
}

static bool is_outdated_by(const struct fixture *f, int number, time_t at) {
        json_t *generation = json_pack("{s:i, s:I}", "number", number, "at", (json_int_t)at);
        bool outdated = join_is_outdated_by(&f->join, generation);

        json_decref(generation);
        return outdated;
}

static time_t enrolled_at(const struct fixture *f) {
        char path[PATH_MAX];
        struct stat st;

        file_under(f, JOIN_DIR "/" JOIN_CONFIG, path);
        assert_int_equal(stat(path, &st), 0);
        return st.st_mtime;
}

static void test_any_other_generation_outdates_a_join(void **state) {
        struct fixture *f = fixture_begin(state);
        pid_t server;

        f->service->w.server.ops.changes = at_generation;
        server = serve_after_cuts(f->service, 0);
        f->join.port = PORT + 1;
        run_until(f, STEP_ETCD);
        for (int offset_s = -3600; offset_s <= 3600; offset_s += 3600) {
                assert_false(is_outdated_by(f, 4, enrolled_at(f) + offset_s));
                assert_true(is_outdated_by(f, 5, enrolled_at(f) + offset_s));
                assert_true(is_outdated_by(f, 3, enrolled_at(f) + offset_s));
        }
        kill(server, SIGKILL);
        waitpid(server, NULL, 0);
        fixture_end(f);
}

static void test_time_decides_if_the_master_sends_no_generation(void **state) {
        struct fixture *f = fixture_begin(state);

        run_until(f, STEP_ETCD);
        assert_false(is_outdated_by(f, 5, enrolled_at(f) - 1));
        assert_true(is_outdated_by(f, 5, enrolled_at(f)));
        assert_false(is_outdated_by(f, 5, enrolled_at(f) + 3600));
        assert_false(is_outdated_by(f, 1, enrolled_at(f)));
        fixture_end(f);
}

static bool predates_recovery_at(const struct fixture *f, time_t at) {
        struct vrrp_list_member self = { .id = 1, .name = "host1" };
        struct lost lost = { 0 };
        struct vrrp_list list;

        assert_int_equal(vrrp_ip_parse("192.0.2.1", &self.address), 0);
        assert_int_equal(lost_plan(&lost, &(struct vrrp_list){ 0 }, &self, (uint64_t)at, &list), 0);
        return join_predates_recovery(&f->join, &lost);
}

static void test_a_later_recovery_outdates_a_join(void **state) {
        struct fixture *f = fixture_begin(state);
        const time_t now = time(NULL), enrolled = now - 86400;
        char path[PATH_MAX];

        run_until(f, STEP_ETCD);
        file_under(f, JOIN_DIR "/" JOIN_CONFIG, path);
        assert_int_equal(utime(path, &(struct utimbuf){ enrolled, enrolled }), 0);
        assert_false(join_predates_recovery(&f->join, &(struct lost){ 0 }));
        assert_false(predates_recovery_at(f, enrolled - 1));
        assert_false(predates_recovery_at(f, enrolled + 60)); /* this machine's clock may be behind */
        assert_true(predates_recovery_at(f, enrolled + 3600));
        assert_false(predates_recovery_at(f, now + 3600));
        fixture_end(f);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_refused_join_leaves_nothing),
                tmp_test(test_resumed_join_takes_new_run_options),
                tmp_test(test_any_other_generation_outdates_a_join),
                tmp_test(test_time_decides_if_the_master_sends_no_generation),
                tmp_test(test_a_later_recovery_outdates_a_join),
                tmp_test(test_missing_words_are_asked_for),
                tmp_test(test_is_cut_and_calls_again),
                tmp_test(test_discovery_has_its_time),
                tmp_test(test_file_is_the_way_in),
                tmp_test(test_foreign_ca_is_found_before_the_token_is_used),
                tmp_test(test_token_leaves_the_command_line),
        };

        if (lacks_network())
                return 77;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
