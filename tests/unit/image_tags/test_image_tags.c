/* The record of a cluster's image tags, through each way in which a configuration travels. */
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/node/spec.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/render/values.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CLUSTER                                                                                              \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\ncontrolPlaneEndpoint: "             \
        "api.example\nkubernetesVersion: v1.33.4\n"
#define TAGS "minor=33 patch=4 etcd=3.5.1-0 coredns=v1.0.2 pause=3.3 flannel=v0.0.4 flannel-cni-plugin=v0.0.5"
#define RECORDED CLUSTER CONFIG_TAGS_MARK TAGS "\n"

static struct config *parse(const char *text) {
        const struct config_flags flags = { .node_name = "n1", .advertise_address = "192.0.2.1" };
        struct config *c = NULL;
        struct error e;

        if (config_parse(text, strlen(text), "F", &flags, &c, &e) < 0)
                fail_msg("%s", e.message);
        return c;
}

static void assert_image(const struct config *c, enum tmpl_tag i, const char *tag) {
        struct static_pod_image image;

        assert_int_equal(
                render_image_named(&(struct phase_ctx){ .config = c, .root = "" }, tmpl_tag_name(i), &image),
                0);
        assert_string_equal(image.tag, tag);
}

static void assert_images(const struct config *c, struct tmpl_tags tags) {
        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++)
                assert_image(c, i, tags.of[i]);
}

static void test_syntax(void **state) {
        static const char *const invalid[] = {
                "", "minor=33 patch=4", "pause= " TAGS, "pause=a/b " TAGS, "pause=-1 " TAGS, "\n" TAGS
        };
        char text[TMPL_TAGS_TEXT];
        struct tmpl_tags tags;

        (void)state;
        assert_true(tmpl_tags_parse("later=1 " TAGS "\r\n", &tags));
        assert_string_equal(tmpl_tags_format(&tags, text), TAGS);
        for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
                assert_false(tmpl_tags_parse(invalid[i], &tags));
}

static void test_upgrade_and_rollback(void **state) {
        static const char *const texts[] = { RECORDED, CLUSTER };
        const struct tmpl_tags goal = tmpl_tags_default("v1.33.13");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                const struct tmpl_tags first =
                        i == 0 ? config_tags_recorded(RECORDED) : tmpl_tags_unrecorded("v1.33.4");
                CLEANUP(config_freep) struct config *own = parse(texts[i]);
                CLEANUP(rendered_done) struct rendered before = { 0 }, after = { 0 };
                CLEANUP(record_done) struct record rec = { 0 };
                CLEANUP(jread_decref) json_t *route = NULL;
                struct transition t;
                struct error e;

                assert_int_equal(record_assume(&rec, own, &e), 0);
                assert_int_equal(route_to_version(&rec, own, &goal, NULL, &route, NULL, &e), 0);
                t = (struct transition){ .own = own, .from = rec.current_gen, .to = route_goal(route) };
                assert_int_equal(rendered_after(&t, &after, &e), 0);
                assert_images(after.config, goal);
                t.own = after.config;
                assert_int_equal(rendered_before(&t, &before, &e), 0);
                assert_images(before.config, first);
        }
}

static void test_a_file_changes_no_tag(void **state) {
        static const char *const texts[] = { RECORDED, CLUSTER };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                CLEANUP(config_freep) struct config *own = parse(texts[i]);
                CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
                CLEANUP(record_done) struct record rec = { 0 };
                CLEANUP(jread_decref) json_t *route = NULL;
                struct error e;

                assert_int_equal(record_assume(&rec, own, &e), 0);
                assert_int_equal(
                        proposal_config_parse(texts[1 - i], "F", rec.current_gen, own, &pc, NULL, &e), 0);
                assert_int_equal(route_to_config(&rec, own, &pc, &route, NULL, &e), 0);
                assert_int_equal(json_array_size(route), 0);
        }
}

static void test_workers_get_the_tags(void **state) {
        CLEANUP(config_freep) struct config *own = parse(RECORDED), *joined = NULL;
        CLEANUP(node_spec_done) struct node_spec sent = { 0 }, received = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error e;
        size_t size;

        (void)state;
        assert_int_equal(config_render_worker(own, &text, &size), 0);
        joined = parse(text);
        assert_images(joined, config_tags_recorded(RECORDED));
        assert_int_equal(node_spec_make(own, &sent, &e), 0);
        o = node_spec_json(&sent);
        assert_int_equal(node_spec_read(o, &received, &e), 0);
        assert_image(received.config, TMPL_TAG_PAUSE, "3.3");
}

static void test_kubeadm_leaves_flannel_alone(void **state) {
        CLEANUP(config_freep) struct config *c = parse(RECORDED);

        (void)state;
        assert_int_equal(config_set_text(&c->kubernetes_version, "v1.34.3"), 0);
        assert_image(c, TMPL_TAG_COREDNS, tmpl_version_find("v1.34.3")->coredns);
        assert_image(c, TMPL_TAG_FLANNEL, "v0.0.4");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_syntax),
                cmocka_unit_test(test_upgrade_and_rollback),
                cmocka_unit_test(test_a_file_changes_no_tag),
                cmocka_unit_test(test_workers_get_the_tags),
                cmocka_unit_test(test_kubeadm_leaves_flannel_alone),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
