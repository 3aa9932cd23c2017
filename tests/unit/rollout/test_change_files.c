/* Shared files on their way from the operator's directory through a generation to another master's disk. The
 * two masters are the trees /a and /b. */
#include "agent/lifecycle/rollout/core/change_files.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/generation/files.h"
#include "agent/state/render/values.h"
#include "tests/unit/tree_file.h"
#include <errno.h>

#define AGENT  "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define KEYS   "kind: EncryptionConfiguration\nname: "
#define POLICY "kind: Policy\nrules:\n- level: "

struct cluster {
        char a[PATH_MAX], b[PATH_MAX];
        struct config *own;
        struct record d;
        struct error e;
};

static void cluster_done(struct cluster *c) {
        config_free(c->own);
        record_done(&c->d);
}

static void make_key(struct cluster *c, const char *root) {
        struct pki_error why;
        struct pki_params p;

        assert_int_equal(file_mkdir_p(root, 0755), 0);
        assert_int_equal(render_pki_params(&(struct phase_ctx){ .config = c->own, .root = root }, &p, &c->e),
                         0);
        assert_int_equal(pki_certs_ensure(&p, "sa", NULL, NULL, &why), 0);
}

static void cluster_begin(void *dir, struct cluster *c) {
        const struct config_flags flags = {
                .cluster = true, .node_name = "n1", .vip = "192.0.2.100/24", .advertise_address = "192.0.2.1"
        };
        CLEANUP(freep) char *key = NULL;

        assert_int_equal(config_load(NULL, &flags, &c->own, &c->e), 0);
        assert_int_equal(record_assume(&c->d, c->own, &c->e), 0);
        make_key(c, tmp_path(dir, "/a", c->a));
        key = tree_get(c->a, KUBE_PKI_DIR "/sa.key");
        tree_put(tmp_path(dir, "/b", c->b), KUBE_PKI_DIR "/sa.key", key);
        tree_put(dir, "/in/keys.yaml", KEYS "first-secret\n");
        tree_put(dir, "/in/audit.yaml", POLICY "Metadata\n");
}

/* Applies the text on master a. Returns false if nothing changes. */
static bool apply(struct cluster *c, const char *text) {
        CLEANUP(jread_decref) json_t *route = NULL;
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        json_t *g;

        assert_int_equal(proposal_config_parse(text, "F", c->d.current_gen, c->own, &pc, NULL, &c->e), 0);
        assert_int_equal(route_to_config(&c->d, c->own, &pc, &route, NULL, &c->e), 0);
        if (!(g = json_array_get(route, 0)))
                return false;
        assert_int_equal(generation_files_attach(g, &pc.files, &c->d, c->a, c->own, &c->e), 0);
        json_decref(c->d.previous);
        c->d.previous = c->d.current_gen;
        c->d.current_gen = json_incref(g);
        c->d.last++;
        return true;
}

static bool apply_directory(void *dir, struct cluster *c, const char *name) {
        char text[2 * PATH_MAX];

        snprintf(text, sizeof text, AGENT "files: {directory: %s/%s}\n", (char *)dir, name);
        return apply(c, text);
}

static struct transition last_transition(const struct cluster *c) {
        return (struct transition){ .own = c->own, .from = c->d.previous, .to = c->d.current_gen };
}

static void expect_stored(struct cluster *c, const json_t *g, const char *keys) {
        CLEANUP(file_set_done) struct file_set s = { 0 };

        assert_int_equal(file_set_load(c->b, json_text(json_object_get(g, "files"), "directory"), &s, &c->e),
                         0);
        assert_string_equal(file_set_text(&s, "keys.yaml"), keys);
}

static void test_both_generations_reach_another_master(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };
        CLEANUP(freep) char *record = NULL, *diff = NULL;
        struct transition t;
        size_t size;
        FILE *f;

        cluster_begin(*state, &c);
        assert_true(apply_directory(*state, &c, "in"));
        assert_false(apply_directory(*state, &c, "in"));
        tree_put(*state, "/in/keys.yaml", KEYS "second-secret\n");
        tree_put(*state, "/in/audit.yaml", POLICY "Request\n");
        tree_put(*state, "/in/tokens.csv", "third-secret,admin,1\n");
        assert_true(apply_directory(*state, &c, "in"));
        record = record_render(&c.d);
        assert_null(strstr(record, "-secret"));
        t = last_transition(&c);
        f = open_memstream(&diff, &size);
        change_files_print(c.b, &t, f);
        assert_int_equal(fclose(f), 0);
        assert_string_equal(diff, FILE_SET_MOUNT
                            "/audit.yaml: changed\n"
                            "    -   3: - level: Metadata\n    +   3: - level: Request\n" FILE_SET_MOUNT
                            "/keys.yaml: changed (content not shown)\n" FILE_SET_MOUNT
                            "/tokens.csv: added (content not shown)\n");
        assert_int_equal(change_files_prepare(c.b, &t, &c.e), 0);
        expect_stored(&c, c.d.previous, KEYS "first-secret\n");
        expect_stored(&c, c.d.current_gen, KEYS "second-secret\n");
}

static void test_files_stay_until_they_are_removed(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };
        struct transition t;

        cluster_begin(*state, &c);
        assert_true(apply_directory(*state, &c, "in"));
        assert_false(apply(&c, generation_text(c.d.current_gen)));
        assert_true(apply(&c, AGENT "timeSync: {maxOffset: 1s}\n"));
        t = last_transition(&c);
        t.from = t.to;
        assert_int_equal(change_files_prepare(c.b, &t, &c.e), 0);
        expect_stored(&c, c.d.current_gen, KEYS "first-secret\n");
        tree_put(*state, "/empty/.keep", "");
        assert_true(apply_directory(*state, &c, "empty"));
        assert_null(json_object_get(c.d.current_gen, "files"));
        assert_null(strstr(generation_text(c.d.current_gen), "files"));
}

static void test_another_key_cannot_decrypt(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };
        char other[PATH_MAX];
        struct transition t;

        cluster_begin(*state, &c);
        assert_true(apply_directory(*state, &c, "in"));
        make_key(&c, tmp_path(*state, "/other", other));
        t = last_transition(&c);
        assert_int_equal(change_files_prepare(other, &t, &c.e), -EBADMSG);
        assert_contains(c.e.message, "sa.key is the same on all masters");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_both_generations_reach_another_master),
                tmp_test(test_files_stay_until_they_are_removed),
                tmp_test(test_another_key_cannot_decrypt),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
