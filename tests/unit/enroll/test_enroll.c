/* Enrolment, server and joiner in one process: what is granted, and every reason to refuse. */
#include "agent/base/common/monotonic.h"
#include "tests/unit/enroll_pair.h"

static void expect_refusal(struct setup *s, enum enroll_code code, const char *words) {
        joining_expect_refusal(&s->j, &s->w, code, words);
        assert_non_null(strstr(s->w.audit, "refused"));
        assert_null(strstr(s->w.audit, s->token + PKI_TOKEN_ID + 1)); /* never the secret */
}

static void test_right_token_gets_the_payload(void **state) {
        struct setup *s = begin(state, 1);
        struct config *c;
        struct error e;

        joining_run(&s->j, &s->w);
        if (s->j.r < 0)
                fail_msg("%s", s->j.e.message);
        assert_int_equal(s->j.outcome, ENROLL_OUT_GRANTED);
        for (size_t i = 0; i < ENROLL_ENTRIES; i++) {
                char path[PATH_MAX], *text;
                size_t size;

                if (enroll_entry_place((enum enroll_entry)i)->etcd == ENROLL_EXTERNAL_ETCD ||
                    i == ENROLL_VRRP_PASSWORDS) {
                        assert_null(s->j.result.payload.entries[i]);
                        continue;
                }
                assert_int_equal(enroll_entry_path((enum enroll_entry)i, s->w.root, "/etc/kubernetes/pki",
                                                   s->w.server.external_etcd, path),
                                 0);
                assert_int_equal(file_read(path, 65536, &text, &size), 0);
                assert_string_equal(s->j.result.payload.entries[i], text);
                free(text);
        }
        assert_int_equal(s->j.result.payload.position, 1);
        assert_int_equal(s->j.result.payload.members.n, 1);
        assert_string_equal(s->j.result.cluster_id, s->w.server.cluster_id);
        assert_int_equal(world_uses_left(&s->w, s->token), 0);
        assert_non_null(strstr(s->w.audit, "granted: n2 at " JOINER_ADDRESS " as master"));
        /* what travels is a configuration, without the first master's own values */
        assert_int_equal(config_parse(s->j.result.payload.config, strlen(s->j.result.payload.config), "x",
                                      &(struct config_flags){ .node_name = "n2" }, &c, &e),
                         0);
        assert_string_equal(c->node_name, "n2");
        assert_null(c->advertise_address);
        config_free(c);
        end(s);
}

/* Beside an administrator's etcd: its client's files, as far as they are configured, and no CA of our own. */
static void test_external_etcd(void **state) {
        struct setup *s = begin(state, 1);
        char *endpoints[] = { (char *)"https://172.18.0.160:2379", NULL };
        struct external_etcd etcd = { .endpoints = { endpoints, 1 },
                                      .ca_file = (char *)"/etc/kubernetes/pki/front-proxy-ca.crt",
                                      .key_file = (char *)"/etc/kubernetes/pki/sa.key" };
        char *const *got = s->j.result.payload.entries;

        s->w.server.external_etcd = &etcd;
        joining_run(&s->j, &s->w);
        if (s->j.r < 0)
                fail_msg("%s", s->j.e.message);
        assert_null(got[ENROLL_ETCD_CA_CRT]);
        assert_null(got[ENROLL_ETCD_CA_KEY]);
        assert_null(got[ENROLL_EXTERNAL_ETCD_CRT]);
        assert_string_equal(got[ENROLL_EXTERNAL_ETCD_CA], got[ENROLL_FRONT_PROXY_CA_CRT]);
        assert_string_equal(got[ENROLL_EXTERNAL_ETCD_KEY], got[ENROLL_SA_KEY]);
        end(s);
}

static int upgraded_config(void *userdata, enum enroll_role role, char **ret, struct error *e) {
        (void)userdata;
        (void)e;
        return (*ret = strdup(role == ENROLL_MASTER ? "kubernetesVersion: v1.36.2\n" : "")) ? 0 : -ENOMEM;
}

static int unknown_config(void *userdata, enum enroll_role role, char **ret, struct error *e) {
        (void)userdata;
        (void)role;
        (void)ret;
        return error_at(e, "ConfigMap x", 3, 1, "v1.99.0 is not known");
}

/* What is in force goes before what init was given; where that is not known the joiner learns why, and keeps
 * his token. */
static void test_configuration_that_is_in_force(void **state) {
        struct setup *s = begin(state, 1);

        s->w.server.ops.config = unknown_config;
        expect_refusal(s, ENROLL_FAILED, "ConfigMap x: v1.99.0 is not known");
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        s->w.server.ops.config = upgraded_config;
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, 0);
        assert_string_equal(s->j.result.payload.config, "kubernetesVersion: v1.36.2\n");
        end(s);
}

static void test_wrong_secret_is_denied(void **state) {
        struct setup *s = begin(state, 1);
        char *last = &s->token[PKI_TOKEN_SIZE - 2];

        *last = *last == 'a' ? 'b' : 'a';
        expect_refusal(s, ENROLL_DENIED, "invalid token: it is mistyped");
        assert_int_equal(s->j.outcome, ENROLL_OUT_WRONG);
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

/* A rotation replaces the key with which the stored tokens are wrapped. */
static void test_token_of_another_ca_key_is_denied(void **state) {
        const struct token_terms terms = { .role = ENROLL_MASTER, .ttl_s = 600, .uses = 1 };
        struct setup *s = begin(state, 1);
        char other[PATH_MAX];
        struct error e;

        world_path(&s->w, "/etc/kubernetes/pki/front-proxy-ca.key", other);
        assert_int_equal(
                token_create(&(struct token_store){ .root = s->w.root }, other, &terms, s->token, &e), 0);
        expect_refusal(s, ENROLL_DENIED, "older than the last rotation");
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

static int64_t elapsed_ms(struct setup *s) {
        int64_t start = monotonic_us();

        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.outcome, ENROLL_OUT_WRONG);
        return (monotonic_us() - start) / 1000;
}

static void test_unknown_id_looks_like_a_wrong_secret(void **state) {
        struct setup *s = begin(state, 1);
        char wrong[sizeof s->j.e.message];

        s->token[PKI_TOKEN_SIZE - 2] ^= 1;
        if (pki_token_check(s->token) < 0)
                s->token[PKI_TOKEN_SIZE - 2] = 'q';
        assert_true(elapsed_ms(s) >= s->w.server.wrong_delay_ms);
        memcpy(wrong, s->j.e.message, sizeof wrong);
        memcpy(s->token, "zzzzzz", 6);
        assert_true(elapsed_ms(s) >= s->w.server.wrong_delay_ms);
        assert_string_equal(s->j.e.message, wrong);
        memcpy(s->token, ENROLL_DECOY_ID, 6);
        assert_true(elapsed_ms(s) >= s->w.server.wrong_delay_ms);
        end(s);
}

static void test_expired_token(void **state) {
        struct setup *s = begin(state, 1);

        world_edit_token(&s->w, s->token, "expires", json_integer(time(NULL) - 1));
        expect_refusal(s, ENROLL_EXPIRED, "has expired");
        assert_int_equal(s->j.outcome, ENROLL_OUT_REFUSED);
        end(s);
}

static void test_used_up_token_but_the_same_joiner_may_resume(void **state) {
        struct setup *s = begin(state, 1);
        struct joining again, other;

        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, 0);
        again = s->j;
        again.result = (struct enroll_result){ 0 };
        again.joiner.userdata = &again;
        /* meanwhile it has become a member: its own name is no obstacle to it */
        snprintf(s->w.members.v[1].name, sizeof s->w.members.v[1].name, "n2");
        s->w.members.n = 2;
        joining_run(&again, &s->w);
        assert_int_equal(again.r, 0);
        assert_int_equal(again.result.payload.position, 1);
        joining_done(&again);
        assert_int_equal(world_uses_left(&s->w, s->token), 0);

        s->w.members.n = 1;
        joining_done(&s->j);
        joining_init(&other, &s->w, s->token);
        s->j = other;
        s->j.joiner.userdata = &s->j;
        expect_refusal(s, ENROLL_USED_UP, "has no uses left");
        end(s);
}

static void test_token_bound_to_another_node(void **state) {
        struct setup *s = begin(state, 0);

        world_token(&s->w, 1, "n3", NULL, s->token);
        expect_refusal(s, ENROLL_BOUND, "for the node n3, not for n2");
        world_token(&s->w, 1, "n2", "172.18.0.156", s->token);
        expect_refusal(s, ENROLL_BOUND, "for the address 172.18.0.156");
        world_token(&s->w, 1, "n2", JOINER_ADDRESS, s->token);
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, 0);
        end(s);
}

static void test_address_must_be_the_peers(void **state) {
        struct setup *s = begin(state, 1);

        snprintf(s->j.peer, sizeof s->j.peer, "172.18.0.99");
        expect_refusal(s, ENROLL_ADDRESS, "172.18.0.99");
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

static void test_name_or_address_that_exists(void **state) {
        struct setup *s = begin(state, 1);
        struct etcd_member *m = &s->w.members.v[1];

        s->w.members.n = 2;
        *m = (struct etcd_member){ .name = "n2", .peer_url = "https://172.18.0.99:2380" };
        expect_refusal(s, ENROLL_NAME_EXISTS, "the name is in use: the cluster already has the member n2 at");
        *m = (struct etcd_member){ .name = "other", .peer_url = "https://" JOINER_ADDRESS ":2380" };
        expect_refusal(s, ENROLL_NAME_EXISTS,
                       "the address is in use: the cluster already has the member other at");
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        /* a learner that never started holds nothing: the machine at its address may take it over */
        *m = (struct etcd_member){ .peer_url = "https://" JOINER_ADDRESS ":2380", .learner = true };
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, 0);
        end(s);
}

static void test_clock_off_by_an_hour(void **state) {
        struct setup *s = begin(state, 1);

        s->j.clock_offset_ns = INT64_C(3600000000000);
        expect_refusal(s, ENROLL_CLOCK, "the clocks differ by 3");
        /* both times, an hour apart: 2026-11-23T11:..Z and 2026-11-23T10:..Z */
        char *joiner = strstr(s->j.e.message, "the joining node has 20"),
             *master = strstr(s->j.e.message, "the master has 20");
        assert_non_null(joiner);
        assert_non_null(master);
        assert_int_equal(joiner[strlen("the joining node has 2026-11-23T10:00:00.000")], 'Z');
        assert_int_equal(master[strlen("the master has 2026-11-23T10:00:00.000")], 'Z');
        assert_memory_not_equal(joiner + strlen("the joining node has "), master + strlen("the master has "),
                                13);
        assert_int_equal(world_uses_left(&s->w, s->token), 1);

        s->j.clock_offset_ns = 0;
        s->w.clock_offset_ns = -INT64_C(3600000000000);
        expect_refusal(s, ENROLL_CLOCK, "the clocks differ by 3");
        s->w.clock_offset_ns = INT64_C(50000000); /* half of the limit */
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, 0);
        end(s);
}

static void test_etcd_that_does_not_answer(void **state) {
        struct setup *s = begin(state, 1);

        s->w.members_result = -EAGAIN;
        expect_refusal(s, ENROLL_BUSY, "etcd does not answer");
        assert_true(s->j.result.refusal.retry_s > 0);
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

static void test_no_token_and_held_source_are_refused_unheard(void **state) {
        struct setup *s = begin(state, 0);

        snprintf(s->token, sizeof s->token, "abcdef.0123456789abcdef");
        expect_refusal(s, ENROLL_NO_TOKEN, "triarch token create");
        assert_false(s->j.result.sent);
        world_token(&s->w, 1, NULL, NULL, s->token);
        s->j.hold_s = 17;
        expect_refusal(s, ENROLL_SLOW_DOWN, "17 s");
        assert_int_equal(s->j.result.refusal.retry_s, 17);
        assert_false(s->j.result.sent);
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

static void test_missing_key_spends_no_use(void **state) {
        struct setup *s = begin(state, 1);
        char path[PATH_MAX];

        world_path(&s->w, "/etc/kubernetes/pki/sa.key", path);
        assert_int_equal(unlink(path), 0);
        expect_refusal(s, ENROLL_FAILED, "journalctl");
        assert_non_null(strstr(s->w.audit, "sa.key"));
        assert_null(strstr(s->j.e.message, "sa.key"));
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

static void test_wrong_pin_shows_both(void **state) {
        struct setup *s = begin(state, 1);
        char right[PKI_PIN_SIZE];

        memcpy(right, s->w.pins.v[0], sizeof right);
        s->w.pins.v[0][20] = s->w.pins.v[0][20] == 'a' ? 'b' : 'a';
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, -EIO);
        assert_false(s->j.result.sent);
        assert_non_null(strstr(s->j.e.message, right));
        assert_non_null(strstr(s->j.e.message, s->w.pins.v[0]));
        assert_int_equal(s->j.outcome, ENROLL_OUT_BROKEN);
        /* one of several pins is enough */
        memcpy(s->w.pins.v[1], right, sizeof right);
        s->w.pins.n = 2;
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, 0);
        end(s);
}

/* The API server's own certificate, of the same CA, for the same address. */
static void test_other_serving_certificate_of_the_cluster(void **state) {
        struct setup *s = begin(state, 1);
        char crt[PATH_MAX], key[PATH_MAX], ca[PATH_MAX];
        struct error e;

        world_path(&s->w, "/etc/kubernetes/pki/apiserver.crt", crt);
        world_path(&s->w, "/etc/kubernetes/pki/apiserver.key", key);
        world_path(&s->w, "/etc/kubernetes/pki/ca.crt", ca);
        SSL_CTX_free(s->w.server.ctx);
        assert_int_equal(tls_context_server(crt, key, ca, &s->w.server.ctx, &e), 0);
        joining_run(&s->j, &s->w);
        assert_int_equal(s->j.r, -EIO);
        assert_false(s->j.result.sent);
        assert_non_null(strstr(s->j.e.message, "triarch://"));
        assert_int_equal(world_uses_left(&s->w, s->token), 1);
        end(s);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_right_token_gets_the_payload),
                tmp_test(test_external_etcd),
                tmp_test(test_configuration_that_is_in_force),
                tmp_test(test_wrong_secret_is_denied),
                tmp_test(test_token_of_another_ca_key_is_denied),
                tmp_test(test_unknown_id_looks_like_a_wrong_secret),
                tmp_test(test_expired_token),
                tmp_test(test_used_up_token_but_the_same_joiner_may_resume),
                tmp_test(test_token_bound_to_another_node),
                tmp_test(test_address_must_be_the_peers),
                tmp_test(test_name_or_address_that_exists),
                tmp_test(test_clock_off_by_an_hour),
                tmp_test(test_etcd_that_does_not_answer),
                tmp_test(test_no_token_and_held_source_are_refused_unheard),
                tmp_test(test_missing_key_spends_no_use),
                tmp_test(test_wrong_pin_shows_both),
                tmp_test(test_other_serving_certificate_of_the_cluster),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
