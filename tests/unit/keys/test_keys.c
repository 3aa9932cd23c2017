/* The key ring, the stages of a change, the transfer of keys, and what `init` and `recover` do with them. */
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/features/encryption/feature.h"
#include "agent/lifecycle/node/spec.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/census.h"
#include "agent/state/render/encryption.h"
#include "tests/unit/program.h"
#include "tests/unit/tree_file.h"

#define A        "kaaaaaaaaaaaaaaaa"
#define B        "kbbbbbbbbbbbbbbbb"
#define C        "kcccccccccccccccc"
#define PKI      "/etc/kubernetes/pki"
#define MANIFEST "/root" KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"
#define OWN_FLAG "apiServer: {extraArgs: [{name: " KEY_FLAG ", value: " PKI "/own.yaml}]}\n"
#define EXTERNAL "etcd: {external: {endpoints: ['http://127.0.0.1:1']}}\n"
#define CONFIG(agent, cluster)                                                                               \
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: n1\n"                         \
        "vip: {address: 192.0.2.100/24, interface: eth0}\n" agent                                            \
        "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"                                 \
        "localAPIEndpoint: {advertiseAddress: 192.0.2.11}\n---\n"                                            \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n" cluster
#define KEYS(fields) "keys: {encryption: {" fields "}}\n"

static char out[1 << 18];

static struct config *parse(const char *text) {
        struct config *c = NULL;
        struct error e;

        if (config_parse(text, strlen(text), "file", NULL, &c, &e) < 0)
                snprintf(out, sizeof out, "%u: %s", e.line, e.message);
        return c;
}

/* Formats a state as the third letter of each ID, so "e" is identity. "+" marks the next provider. */
static char *letters(const struct key_state *s, char *at) {
        for (size_t i = 0; i < s->n; i++) {
                at = stpcpy(at, s->has_next && i == s->n - 1 ? "+" : "");
                *at++ = s->v[i].v[2];
        }
        *at = '\0';
        return at;
}

static void test_state_in_configuration(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(CONFIG(KEYS("active: " A ", next: " B ", previous: [identity]"), ""));
        CLEANUP(freep) char *cluster = NULL, *worker = NULL, *off = NULL;
        struct key_state s = key_state_of(c);
        size_t size;

        (void)state;
        letters(&s, out);
        assert_string_equal(out, "ae+b");
        assert_int_equal(key_state_put(&s, c), 0);
        assert_string_equal(c->encryption_keys.active, A);
        assert_string_equal(c->encryption_keys.next, B);
        assert_string_equal(c->encryption_keys.previous.items[0], KEY_IDENTITY);
        assert_int_equal(config_render_cluster(c, &cluster, &size), 0);
        assert_contains(cluster, PKI "/ring/encryption-" A "-identity-" B ".yaml");
        assert_int_equal(config_render_worker(c, &worker, &size), 0);
        assert_null(strstr(worker, A));
        assert_int_equal(key_state_put(&KEY_STATE_OFF, c), 0);
        assert_int_equal(config_render(c, false, &off, &size), 0);
        assert_null(strstr(off, "keys:"));

        assert_null(parse(CONFIG(KEYS("active: ../key"), "")));
        assert_contains(out, "must be a key ID");
        assert_null(parse(CONFIG(KEYS("active: " A), OWN_FLAG)));
        assert_contains(out, "cannot be set while triarch encrypts");
        assert_null(parse(CONFIG(KEYS("previous: [" A "," A "," A "," A "," A "," A "," A "," A "]"), "")));
        assert_contains(out, "more than 8 keys");
}

static void test_only_our_paths_are_states(void **state) {
        static const char *const others[] = {
                "",
                "/keys.yaml",
                "/ring/encryption.yaml",
                "/pki/encryption-" A ".yaml",
                "/pki/ring/encryption-" A ".key",
                "/pki/ring/encryption-mine.yaml",
                "/pki/string/encryption-" A ".yaml",
                "/ring/encryption-" A "-" A ".yaml",
        };
        struct key_state s;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                assert_false(key_state_from_path(others[i], &s));
        assert_true(key_state_from_path("/ring/encryption-identity-" B ".yaml", &s));
        letters(&s, out);
        assert_string_equal(out, "eb");
}

static void test_stages(void **state) {
        static const struct {
                struct key_state now;
                enum key_request request;
                const char *stages; /* "c" is the new key */
        } cases[] = {
                { { { { KEY_IDENTITY } }, 1, false }, KEY_ENABLE, "e+c ce c " },
                { { { { KEY_IDENTITY } }, 1, false }, KEY_DISABLE, "" },
                { { { { A } }, 1, false }, KEY_ENABLE, "" },
                { { { { A } }, 1, false }, KEY_ROTATE, "a+c ca c " },
                { { { { A } }, 1, false }, KEY_DISABLE, "a+e ea e " },
                { { { { A }, { B } }, 2, true }, KEY_ROTATE, "ba b " },
                { { { { A }, { B } }, 2, true }, KEY_ENABLE, "a " },
                { { { { A }, { B } }, 2, true }, KEY_DISABLE, "ab+e eab e " },
                { { { { A }, { B } }, 2, false }, KEY_ROTATE, "ab+c cab c " },
                { { { { A }, { KEY_IDENTITY } }, 2, true }, KEY_ROTATE, "ae+c cae c " },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct key_state stages[KEY_STAGES];
                struct key_id goal = { C };
                char *end = stpcpy(out, "");
                int n;

                (void)key_goal(&cases[i].now, cases[i].request, &goal);
                n = key_stages(&cases[i].now, goal, stages);
                for (int k = 0; k < n; k++)
                        end = stpcpy(letters(&stages[k], end), " ");
                assert_string_equal(out, cases[i].stages);
        }
}

static void test_no_master_joins_during_a_stage(void **state) {
        const struct key_state old = { .v = { { A } }, .n = 1 };
        const struct key_state both = { .v = { { A }, { B } }, .n = 2, .has_next = true };

        (void)state;
        assert_true(key_may_join(&old, &old, &old));
        assert_false(key_may_join(&old, &old, &both));
        assert_false(key_may_join(&old, &both, &both));
        assert_true(key_may_join(&both, &both, &both)); /* a held change */
}

static void test_only_a_rotation_fulfills_rotate(void **state) {
        static const struct {
                struct key_state now;
                struct key_id goal;
                const char *requests; /* enable, rotate, disable */
        } cases[] = {
                { { { { KEY_IDENTITY } }, 1, false }, { A }, "e" },
                { { { { KEY_IDENTITY }, { A } }, 2, true }, { A }, "e" },
                { { { { A }, { KEY_IDENTITY } }, 2, false }, { A }, "e" },
                { { { { A }, { B } }, 2, true }, { A }, "e" },
                { { { { A } }, 1, false }, { B }, "er" },
                { { { { A }, { B } }, 2, true }, { B }, "er" },
                { { { { B }, { A } }, 2, false }, { B }, "er" },
                { { { { A } }, 1, false }, { KEY_IDENTITY }, "d" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                for (enum key_request r = KEY_ENABLE; r <= KEY_DISABLE; r++)
                        assert_int_equal(key_continues(&cases[i].now, cases[i].goal, r),
                                         strchr(cases[i].requests, "erd"[r]) != NULL);
}

static void test_keys_do_not_change_the_workers(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(CONFIG("", "controlPlaneEndpoint: 192.0.2.100:6443\n"));
        CLEANUP(node_spec_done) struct node_spec before = { 0 }, after = { 0 };
        struct error e;

        (void)state;
        assert_int_equal(node_spec_make(c, &before, &e), 0);
        assert_int_equal(key_state_put(&(struct key_state){ { { A }, { B } }, 2, true }, c), 0);
        assert_int_equal(node_spec_make(c, &after, &e), 0);
        assert_string_equal(before.id, after.id);
}

static void test_a_damaged_key_counts_as_missing(void **state) {
        struct key_state s = KEY_STATE_OFF;
        struct keyring ring = { 0 };
        char path[PATH_MAX];
        struct error e;

        assert_int_equal(keyring_generate(&ring, &s.v[0], &e), 0);
        assert_int_equal(keyring_install(*state, PKI, &s, &e), -ENOKEY);
        assert_int_equal(keyring_store(*state, PKI, &ring, &e), 0);
        assert_int_equal(keyring_install(*state, PKI, &s, &e), 1);
        assert_int_equal(keyring_install(*state, PKI, &s, &e), 0);
        assert_true(keyring_key_path(PKI, s.v[0], path));
        snprintf(out, sizeof out, "%064d\n", 1);
        tree_put(*state, path, out);
        assert_int_equal(keyring_install(*state, PKI, &s, &e), -ENOKEY);
        assert_string_equal(e.file, path);
        assert_int_equal(keyring_store(*state, PKI, &ring, &e), 0);
        assert_int_equal(keyring_install(*state, PKI, &s, &e), 0);
}

static void test_only_the_asking_master_gets_the_keys(void **state) {
        const uint8_t shared[PKI_AEAD_KEY] = { 1 }, foreign[PKI_AEAD_KEY] = { 2 };
        struct keyring sent = { 0 }, got = { 0 };
        struct vip_envelope_pair pair, other;
        CLEANUP(freep) char *answer = NULL;
        char request[KEYS_REQUEST_SIZE];
        uint8_t public[PKI_X25519_SIZE];
        struct key_id id;
        struct error e;

        (void)state;
        assert_int_equal(keyring_generate(&sent, &id, &e), 0);
        assert_int_equal(keys_request_make(foreign, &other, request), 0);
        assert_int_equal(keys_request_open(shared, request, public), -EBADMSG);
        assert_int_equal(keys_request_make(shared, &pair, request), 0);
        assert_int_equal(keys_request_open(shared, request, public), 0);
        assert_int_equal(keys_answer_make(public, &sent, &answer), 0);
        assert_int_equal(keys_answer_open(&other, answer, &got), -EACCES);
        assert_int_equal(keys_answer_open(&pair, answer, &got), 0);
        assert_memory_equal(got.v[0].secret, sent.v[0].secret, RING_KEY_SIZE);
}

static void test_providers_of_stored_values(void **state) {
        static const char *const cases[][2] = {
                { "k8s", KEY_IDENTITY },
                { "k8s:enc:secretbox:v1:" A ":a:b", A },
                { "k8s:enc:secretbox:v1:identity:x", "secretbox:v1:identity" },
                { "k8s:enc:aescbc:v1:" A ":x", "aescbc:v1:" A },
                { "k8s:enc:kms:v2:\033[2J:x", "kms:v2:?[2J" },
                { "k8s:enc:" A, "?" },
        };
        char provider[SECRETS_PROVIDER], prefix[SECRETS_PREFIX];
        struct census census;

        (void)state;
        census_init(&census, &KEY_STATE_OFF);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                secrets_provider((const uint8_t *)cases[i][0], strlen(cases[i][0]), provider);
                assert_string_equal(provider, cases[i][1]);
                census_add(&census, provider);
        }
        for (int i = 0; i < 100; i++) {
                snprintf(provider, sizeof provider, "kms:v2:%d", i);
                census_add(&census, provider);
        }
        assert_int_equal(census_count(&census, CENSUS_ACTIVE), 1);
        assert_int_equal(census_count(&census, CENSUS_UNKNOWN), 105);
        secrets_prefix("/a//b/", prefix);
        assert_string_equal(prefix, "/a/b/secrets/");
}

/* Returns the state of the manifest. `option` may be NULL. */
static struct key_state init(void *dir, const char *text, const char *option) {
        CLEANUP(config_freep) struct config *c = parse(CONFIG("", ""));
        char root[PATH_MAX], file[PATH_MAX];
        const char *words[] = { "triarch",  "init",
                                "--root",   tmp_path(dir, "/root", root),
                                "--config", tmp_path(dir, "/cluster.yaml", file),
                                option,     NULL };
        struct key_state s;

        tree_put(dir, "/cluster.yaml", text);
        tree_put(dir, "/root/etc/hostname", "n1\n");
        assert_int_equal(program_run(words, out, sizeof out), 0);
        assert_true(encryption_running(root, c, &s));
        return s;
}

static void test_init_encrypts_from_the_first_write(void **state) {
        char root[PATH_MAX], path[PATH_MAX];
        const char *reset[] = {
                "triarch", "reset", "--force", "--root", tmp_path(*state, "/root", root), NULL
        };
        struct key_state s, again;

        init(*state, CONFIG(KEYS("active: " A), ""), "--dry-run");
        assert_false(root_has(root, PKI "/" KEY_RING_DIR));
        s = init(*state, CONFIG(KEYS("active: " A), ""), NULL);
        assert_false(key_state_is_off(&s));
        assert_string_not_equal(s.v[0].v, A);
        assert_true(key_state_path(&s, PKI, path) && root_has(root, path));
        again = init(*state, CONFIG("", ""), NULL);
        assert_contains(out, "nothing was changed");
        assert_true(key_state_same(&s, &again));
        assert_int_equal(file_remove(tmp_path(*state, MANIFEST, path)), 0);
        again = init(*state, CONFIG("", ""), NULL);
        assert_true(key_state_same(&s, &again));
        assert_int_equal(program_run(reset, out, sizeof out), 0);
        assert_false(root_has(root, PKI "/" KEY_RING_DIR));
}

static void test_reset_keeps_the_keys_of_an_external_etcd(void **state) {
        char root[PATH_MAX], path[PATH_MAX];
        const char *reset[] = {
                "triarch", "reset", "--force", "--root", tmp_path(*state, "/root", root), NULL
        };
        const struct key_state s = init(*state, CONFIG(KEYS("active: " A), EXTERNAL), NULL);
        struct key_state again;
        char config[1024];

        assert_true(keyring_key_path(PKI, s.v[0], path));
        for (int run = 0; run < 2; run++) {
                assert_int_equal(program_run(reset, out, sizeof out), 0);
                assert_contains(out, "The encryption keys were kept");
                assert_true(root_has(root, path));
                assert_false(root_has(root, PKI "/ca.key"));
        }
        snprintf(config, sizeof config, CONFIG(KEYS("active: %s"), EXTERNAL), s.v[0].v);
        again = init(*state, config, NULL);
        assert_true(key_state_same(&s, &again));
}

static void test_init_leaves_own_configuration(void **state) {
        CLEANUP(config_freep)
        struct config *own = parse(CONFIG("", OWN_FLAG)), *plain = parse(CONFIG("", ""));
        struct keyring ring = { 0 };
        struct error e;

        assert_int_equal(encryption_at_init(*state, own, true, &ring, &e), 0);
        assert_int_equal(encryption_at_init(*state, plain, false, &ring, &e), 0);
        assert_int_equal(ring.n, 0);
        assert_int_equal(encryption_at_init(*state, plain, true, &ring, &e), 0);
        assert_string_equal(plain->encryption_keys.active, ring.v[0].id.v);
}

/* The snapshot is from before `secrets-encrypt disable`. */
static void test_recover_adds_the_flag(void **state) {
        CLEANUP(recover_done) struct recover x = { .config = parse(CONFIG("", "")), .keys = KEY_STATE_OFF };
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        CLEANUP(freep) char *manifest = NULL, *config = NULL;
        char root[PATH_MAX];
        struct key_state s;
        struct key_id id;
        struct error e;

        init(*state, CONFIG("", ""), NULL);
        x.root = tmp_path(*state, "/root", root);
        x.keys_change = true;
        assert_int_equal(keyring_generate(&x.ring, &id, &e), 0);
        assert_true(key_state_accept(&x.keys, id));
        assert_int_equal(recover_pods_stop(&x, &e), 0);
        assert_int_equal(recover_ring_store(&x, &e), 0);
        for (int run = 0; run < 2; run++)
                assert_int_equal(recover_ring_apply(&x, &e), 0);
        manifest = tree_get(*state, "/root" RECOVER_DIR KUBE_MANIFESTS_DIR "/kube-apiserver.yaml");
        assert_int_equal(static_pod_parse(manifest, strlen(manifest), "", &api, &e), 0);
        assert_true(encryption_of_pod(&api, &s) && key_state_same(&s, &x.keys));
        assert_non_null(static_pod_flag(&api, "etcd-servers"));
        config = tree_get(*state, "/root" TRIARCH_CONFIG_FILE);
        assert_contains(config, id.v);
}

#define IN_DIRECTORY(test) cmocka_unit_test_setup_teardown(test, tmp_setup, tmp_teardown)

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_state_in_configuration),
                cmocka_unit_test(test_only_our_paths_are_states),
                cmocka_unit_test(test_stages),
                cmocka_unit_test(test_no_master_joins_during_a_stage),
                cmocka_unit_test(test_only_a_rotation_fulfills_rotate),
                cmocka_unit_test(test_keys_do_not_change_the_workers),
                IN_DIRECTORY(test_a_damaged_key_counts_as_missing),
                cmocka_unit_test(test_only_the_asking_master_gets_the_keys),
                cmocka_unit_test(test_providers_of_stored_values),
                IN_DIRECTORY(test_init_encrypts_from_the_first_write),
                IN_DIRECTORY(test_reset_keeps_the_keys_of_an_external_etcd),
                IN_DIRECTORY(test_init_leaves_own_configuration),
                IN_DIRECTORY(test_recover_adds_the_flag),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
