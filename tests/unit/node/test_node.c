/* What a worker reads, writes and edits, and the rules of the rollout over the workers. */
#include "agent/base/common/text_file.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/lifecycle/node/workers/api.h"
#include "agent/lifecycle/node/workers/preview.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define AGENT   "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define CLUSTER "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
#define KUBELET "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define BASE    AGENT "vip: {address: 192.0.2.100/24}\n" CLUSTER "kubernetesVersion: v1.34.3\n"
#define assert_has(text, part)                                                                               \
        do {                                                                                                 \
                if (!strstr(text, part))                                                                     \
                        fail_msg("no \"%s\" in: %s", part, text);                                            \
        } while (0)

static struct config *config_of(const char *text) {
        const struct config_flags flags = { .node_name = "m", .advertise_address = "192.0.2.1" };
        struct config *c = NULL;
        struct error e;

        if (config_parse(text, strlen(text), "test", &flags, &c, &e) < 0)
                fail_msg("%s", e.message);
        return c;
}

static struct node_spec spec_of(const char *text) {
        CLEANUP(config_freep) struct config *c = config_of(text);
        struct node_spec spec;
        struct error e;

        if (node_spec_make(c, &spec, &e) < 0)
                fail_msg("%s", e.message);
        return spec;
}

/* ---- the spec ---- */

static unsigned changes_to(const char *text) {
        CLEANUP(node_spec_done) struct node_spec from = spec_of(BASE), to = spec_of(text);
        unsigned changes = node_spec_changes(&from, &to);

        assert_int_equal(changes == 0, !strcmp(from.id, to.id));
        return changes;
}

static void test_spec_has_only_what_concerns_workers(void **state) {
        (void)state;
        assert_int_equal(changes_to(BASE "apiServer: {extraArgs: [{name: v, value: '2'}]}\n"), 0);
        assert_int_equal(changes_to(BASE KUBELET "eventRecordQPS: 0\n"), NODE_CHANGE_KUBELET);
        assert_int_equal(changes_to(BASE "controlPlaneEndpoint: api.example\n"),
                         NODE_CHANGE_ENDPOINT | NODE_CHANGE_VIP);
        assert_int_equal(
                changes_to(AGENT "vip: {address: 192.0.2.101/24}\ntimeSync: {servers: [ntp.example]}\n"
                                 "registryMirrors: {docker.io: ['https://m.example']}\n" CLUSTER
                                 "kubernetesVersion: v1.34.4\n"),
                NODE_CHANGE_VERSION | NODE_CHANGE_ENDPOINT | NODE_CHANGE_TIME | NODE_CHANGE_REGISTRIES);
}

static void test_spec_has_no_secret(void **state) {
        CLEANUP(node_desired_done) struct node_desired d = { .timeout_s = 1 }, again = { 0 };
        CLEANUP(freep) char *text = NULL;
        struct error e;

        (void)state;
        d.spec = spec_of(BASE "apiServer: {extraEnvs: [{name: PASSWORD, value: hunter2}]}\n");
        text = node_desired_render(&d);
        assert_null(strstr(text, "hunter2"));
        assert_null(strstr(text, "kube-apiserver"));
        assert_int_equal(node_desired_parse(text, strlen(text), &again, &e), 0);
        assert_int_equal(node_spec_changes(&d.spec, &again.spec), 0);
        assert_has(node_spec_sandbox(&again.spec), "/pause:");
}

static int read_with(const char *key, json_t *value, struct node_spec *ret) {
        CLEANUP(node_spec_done) struct node_spec good = spec_of(BASE);
        CLEANUP(jread_decref) json_t *o = node_spec_json(&good);
        struct error e;

        json_object_set_new(o, key, value);
        node_spec_done(ret);
        return node_spec_read(o, ret, &e);
}

static void test_spec_is_validated_by_its_reader(void **state) {
        CLEANUP(node_spec_done) struct node_spec s = { 0 };

        (void)state;
        assert_true(read_with("vip", json_string("1.2.3.4 evil"), &s) < 0);
        assert_true(read_with("images", json_pack("[s]", "a b"), &s) < 0);
        assert_true(read_with("settings", json_string(CLUSTER), &s) < 0);
        assert_true(read_with("settings",
                              json_string(AGENT "timeSync: {servers: [\"a\\ninclude /x\"]}\n" CLUSTER
                                                "kubernetesVersion: v1.34.3\ncontrolPlaneEndpoint: a:1\n"),
                              &s) < 0);
        assert_int_equal(read_with("settings",
                                   json_string(AGENT "fieldOfANewRelease: 1\n" CLUSTER
                                                     "kubernetesVersion: v1.34.3\ncontrolPlaneEndpoint: "
                                                     "a:1\ncertificatesDir: /x\n"),
                                   &s),
                         0);
        assert_string_equal(s.config->cert_dir, KUBE_PKI_DIR);
}

/* ---- the kubelet's files ---- */

static void expect_merge(const char *old, const char *new, const char *live, const char *result,
                         const char *kept) {
        struct kubelet_merge m = { .old = old, .new = new, .live = live };
        CLEANUP(freep) char *text = NULL;
        struct error e;

        assert_int_equal(kubelet_config_merge(&m, &text, &e), 0);
        assert_string_equal(text ? text : "", result);
        assert_string_equal(m.kept, kept);
}

static void test_kubelet_files(void **state) {
        CLEANUP(freep) char *flags = NULL, *none = NULL;
        char socket[KUBELET_SOCKET];

        (void)state;
        expect_merge("{a: 1, b: 1}", "{a: 2, c: 1}", "{a: 1, b: 1, own: 1}", "a: 2\nc: 1\nown: 1\n", "");
        expect_merge("{}", "{a: 0, t: 0s}", "{}", "a: 0\n", "");
        expect_merge("{a: 1}", "{a: 2}", "{a: 7}", "", "a");
        expect_merge("{}", "{readOnlyPort: 10255}", "{readOnlyPort: 0}", "", "readOnlyPort");
        expect_merge("{}", "{logging: {verbosity: 2}}", "{logging: {verbosity: 0}}",
                     "logging:\n  verbosity: 2\n", "");
        expect_merge("{t: 1m}", "{t: 2m, u: 5s}", "{t: 1m0s, u: 0s}", "t: 2m\nu: 5s\n", "");
        expect_merge("{m: {a: 1}}", "{}", "{m: {a: 1, own: 1}}", "m:\n  own: 1\n", "");
        expect_merge(NULL, "{a: 2, b: true}", "{a: 1}", "a: 1\nb: true\n", "a");
        assert_int_equal(
                kubelet_flags_upgrade("A=\"--v=2 --pod-infra-container-image=p:1\"\n", "v1.35.0", &flags), 0);
        assert_string_equal(flags, "A=\"--v=2\"\n");
        assert_int_equal(kubelet_flags_upgrade("A=\"--pod-infra-container-image=p:1\"\n", "v1.34.0", &none),
                         0);
        assert_null(none);
        assert_string_equal(kubelet_cri_socket("containerRuntimeEndpoint: unix:///a",
                                               "A=\"--container-runtime-endpoint=unix:///b\"", socket),
                            "unix:///b");
        assert_string_equal(kubelet_cri_socket("containerRuntimeEndpoint: unix:///a", NULL, socket),
                            "unix:///a");
}

/* The kubelet's files are created for root. Call this first, because a skip runs no cleanup. */
static void skip_without_root(void) {
        if (geteuid() != 0)
                skip();
}

/* A worker that kubeadm joined is enabled just before a change, and must still get that change. */
static void test_first_contact_during_a_rollout(void **state) {
        skip_without_root();
        CLEANUP(rendered_done)
        struct rendered tree = { .scratch = "/tmp/triarch-test_node-XXXXXX" }; /* removes it */
        CLEANUP(sync_done)
        struct sync s = { .root = mkdtemp(tree.scratch), .lock = -1, .node.kubelet = "v1.34.1" };
        CLEANUP(sync_journal_done) struct sync_journal stored = { 0 };
        CLEANUP(sync_plan_done) struct sync_plan p = { 0 };
        char path[PATH_MAX];
        struct error e;

        (void)state;
        s.desired.previous = spec_of(BASE KUBELET "maxPods: 9\n");
        s.desired.spec = spec_of(BASE KUBELET "maxPods: 10\n");
        assert_int_equal(file_mkdir_p(sync_path(&s, SYNC_DIR, path), 0700), 0);
        assert_int_equal(file_mkdir_p(sync_path(&s, "/var/lib/kubelet", path), 0700), 0);
        assert_int_equal(
                text_file_replace(sync_path(&s, KUBELET_CONFIG_FILE, path), 0600, "maxPods: 9\n", &e), 0);
        assert_int_equal(sync_assume(&s, &e), 0);
        assert_int_equal(sync_plan_make(&s, &p, &e), 0);
        assert_int_equal(p.changes, NODE_CHANGE_KUBELET);
        assert_string_equal(p.new_config, "maxPods: 10\n");
        assert_int_equal(sync_journal_load(s.root, &stored, &e), 0);
        assert_int_equal(node_spec_changes(&stored.applied, &s.journal.applied), 0);
}

static void make_worker(struct sync *s, const char *desired) {
        char path[PATH_MAX];
        struct error e;

        s->journal.applied = spec_of(BASE);
        s->desired.spec = spec_of(desired);
        assert_int_equal(file_mkdir_p(sync_path(s, SYNC_DIR, path), 0700), 0);
        assert_int_equal(file_mkdir_p(sync_path(s, "/var/lib/kubelet", path), 0700), 0);
        assert_int_equal(sync_put_file(s, KUBELET_CONFIG_FILE, s->journal.applied.kubelet, &e), 0);
}

static void test_failed_package_upgrade(void **state) {
        skip_without_root();
        CLEANUP(rendered_done) struct rendered tree = { .scratch = "/tmp/triarch-test_node-XXXXXX" };
        CLEANUP(sync_done)
        struct sync s = { .root = mkdtemp(tree.scratch), .lock = -1, .node.kubelet = "v1.35.1" };
        CLEANUP(sync_plan_done) struct sync_plan p = { 0 }, retry = { 0 };
        CLEANUP(freep) char *flags = NULL;
        char path[PATH_MAX];
        struct error e;

        (void)state;
        make_worker(&s, AGENT "vip: {address: 192.0.2.100/24}\n" CLUSTER "kubernetesVersion: v1.35.1\n");
        assert_int_equal(sync_put_file(&s, KUBELET_FLAGS_FILE, "A=\"--pod-infra-container-image=p:1\"\n", &e),
                         0);
        assert_int_equal(sync_plan_make(&s, &p, &e), 0);
        assert_false(p.changes & NODE_CHANGE_VERSION);
        assert_true(p.upgraded);
        memcpy(s.journal.failure.spec, s.desired.spec.id, NODE_SPEC_ID);
        assert_int_equal(sync_plan_make(&s, &retry, &e), 0);
        assert_true(retry.changes & NODE_CHANGE_VERSION); /* so it needs a signal and a verification */
        assert_true(sync_prepare(&s, &retry, &e) >= 0);
        assert_int_equal(text_file_read(sync_path(&s, KUBELET_FLAGS_FILE, path), &flags, &e), 0);
        assert_string_equal(flags, "A=\"\"\n");
}

static void test_missing_chrony(void **state) {
        skip_without_root();
        static const char timed[] =
                AGENT "vip: {address: 192.0.2.100/24}\ntimeSync: {servers: [ntp.example]}\n" CLUSTER
                      "kubernetesVersion: v1.34.3\n";
        CLEANUP(rendered_done) struct rendered tree = { .scratch = "/tmp/triarch-test_node-XXXXXX" };
        CLEANUP(sync_done) struct sync s = { .root = mkdtemp(tree.scratch), .lock = -1 };
        struct sync_plan p = { .changes = NODE_CHANGE_TIME };
        char path[PATH_MAX];
        struct error e;

        (void)state;
        make_worker(&s, timed);
        assert_int_equal(sync_prepare(&s, &p, &e), -ENOENT);
        assert_has(e.message, "Install chrony on the worker");

        /* A rollback that needs chrony reports that it is incomplete. */
        node_spec_done(&s.journal.applied);
        s.journal.applied = spec_of(timed);
        s.journal.undo = (struct sync_undo){ .spec = spec_of(BASE), .changes = NODE_CHANGE_TIME };
        memcpy(s.journal.failure.spec, s.journal.undo.spec.id, NODE_SPEC_ID);
        assert_int_equal(sync_roll_back(&s, &e), 0);
        assert_has(s.journal.failure.why, "The rollback is incomplete: ");

        assert_int_equal(file_mkdir_p(sync_path(&s, "/etc", path), 0755), 0);
        assert_int_equal(sync_put_file(&s, "/etc/chrony.conf", "\n", &e), 0);
        assert_int_equal(sync_prepare(&s, &p, &e), SYNC_PREPARED);
}

/* ---- the report ---- */

static json_t *node_with(const char *name, const char *kubelet, const struct node_report *report) {
        json_t *node = node_report_patch(report);

        json_object_set_new(json_object_get(node, "metadata"), "name", json_string(name));
        json_object_set_new(node, "status",
                            json_pack("{s:{s:s}, s:[{s:s, s:s}]}", "nodeInfo", "kubeletVersion", kubelet,
                                      "conditions", "type", "Ready", "status", "True"));
        return node;
}

static void test_report_is_not_trusted(void **state) {
        CLEANUP(jread_decref) json_t *node = node_with("w", "v1.34.3; curl x | sh", NULL);
        json_t *marks = json_object_get(json_object_get(node, "metadata"), "annotations");
        struct node_info n;

        (void)state;
        json_object_set_new(marks, NODE_REPORT,
                            json_string("{\"state\": \"x\", \"generation\": -1, \"packaging\": \"rm\", "
                                        "\"why\": \"a\\u001b[2J\\nb\"}"));
        json_object_set_new(marks, NODE_SIGNAL, json_string("0123456789abcdef0/1"));
        node_info_read(node, &n);
        assert_true(n.syncs);
        assert_int_equal(n.report.state, SYNC_IDLE);
        assert_int_equal(n.report.generation, 0);
        assert_string_equal(n.report.why, "a [2J b");
        assert_string_equal(n.kubelet, "v1.34.3");
        assert_string_equal(n.signal_spec, "");
}

static void test_cgroup_v1(void **state) {
        skip_without_root();
        CLEANUP(rendered_done) struct rendered tree = { .scratch = "/tmp/triarch-test_node-XXXXXX" };
        CLEANUP(sync_done) struct sync s = { .root = mkdtemp(tree.scratch), .lock = -1 };
        CLEANUP(jread_decref) json_t *findings = json_array(), *nodes = NULL;
        struct sync_plan p = { .changes = NODE_CHANGE_VERSION };
        struct node_report v1 = { 0 }, v2 = { 0 };
        char path[PATH_MAX];
        struct error e;

        (void)state;
        make_worker(&s, AGENT "vip: {address: 192.0.2.100/24}\n" CLUSTER "kubernetesVersion: v1.35.1\n");
        assert_int_equal(file_mkdir_p(sync_path(&s, "/sys/fs/cgroup/memory", path), 0700), 0);
        assert_true(sync_prepare(&s, &p, &e) < 0);
        assert_has(e.message, "cgroup v1");
        assert_int_equal(sync_cgroups(&s, "failCgroupV1: false\n"), CGROUPS_V1_ALLOWED);
        v1.cgroups = sync_cgroups(&s, NULL);
        assert_int_equal(sync_put_file(&s, "/sys/fs/cgroup/cgroup.controllers", "cpu\n", &e), 0);
        assert_true(sync_prepare(&s, &p, &e) >= 0);
        v2.cgroups = sync_cgroups(&s, NULL);

        nodes = json_pack("[o, o, o, o]", node_with("a", "v1.34.3", &v1), node_with("b", "v1.34.3", &v2),
                          node_with("c", "v1.34.3", NULL), node_with("d", "v1.35.0", NULL));
        workers_preview_cgroups(NULL, nodes, s.journal.applied.config, findings);
        assert_int_equal(json_array_size(findings), 0);
        workers_preview_cgroups(NULL, nodes, s.desired.spec.config, findings);
        assert_has(json_text(json_array_get(findings, 0), "text"), "cannot be upgraded: a. ");
        assert_has(json_text(json_array_get(findings, 1), "text"), "could not be checked: c. ");
}

static void test_containerd_1(void **state) {
        skip_without_root();
        CLEANUP(rendered_done) struct rendered tree = { .scratch = "/tmp/triarch-test_node-XXXXXX" };
        CLEANUP(sync_done) struct sync s = { .root = mkdtemp(tree.scratch), .lock = -1 };
        json_t *old = node_with("a", "v1.35.0", NULL);
        CLEANUP(jread_decref) json_t *nodes = json_pack("[o, o]", old, node_with("b", "v1.35.0", NULL));
        CLEANUP(jread_decref) json_t *findings = json_array();
        struct sync_plan p = { .changes = NODE_CHANGE_VERSION };
        struct error e;

        (void)state;
        make_worker(&s, AGENT "vip: {address: 192.0.2.100/24}\n" CLUSTER "kubernetesVersion: v1.99.0\n");
        snprintf(s.node.runtime, sizeof s.node.runtime, "containerd://v1.7.2");
        assert_true(sync_prepare(&s, &p, &e) < 0);
        assert_has(e.message, "does not work with containerd 1.x");
        snprintf(s.node.runtime, sizeof s.node.runtime, "containerd://2.1.4");
        assert_true(sync_prepare(&s, &p, &e) >= 0);
        snprintf(s.node.runtime, sizeof s.node.runtime, "cri-o://1.33.4");
        assert_true(sync_prepare(&s, &p, &e) >= 0);

        json_object_set_new(json_object_get(json_object_get(old, "status"), "nodeInfo"),
                            "containerRuntimeVersion", json_string("containerd://1.6.20~ds1"));
        workers_preview_runtimes(nodes, "v1.35.1", findings);
        assert_int_equal(json_array_size(findings), 0);
        workers_preview_runtimes(nodes, "v1.36.0", findings);
        assert_string_equal(strrchr(json_text(json_array_get(findings, 0), "text"), ':'), ": a");
}

static void test_preview(void **state) {
        CLEANUP(config_freep)
        struct config *old = config_of(BASE),
                      *new = config_of(AGENT "vip: {address: 192.0.2.100/24}\n" CLUSTER
                                             "kubernetesVersion: v1.35.1\n");
        CLEANUP(jread_decref)
        json_t *nodes = json_pack("[o, o]", node_with("a", "v1.35.1", &(struct node_report){ 0 }),
                                  node_with("b", "v1.35.1", NULL));
        CLEANUP(jread_decref)
        json_t *findings = json_array();
        CLEANUP(preview_workers_done)
        struct preview_workers workers = workers_preview_list(nodes, new, old, findings);

        (void)state;
        assert_int_equal(workers.synced, 1);
        assert_string_equal(workers.v[0].action, "kubelet version");
        assert_true(workers.v[0].drains);
        assert_int_equal(json_array_size(findings), 1); /* only the manual worker blocks a downgrade */
        assert_has(finding_first_error(findings), "on node b");
}

static void test_preview_of_a_downgrade_after_a_failed_worker(void **state) {
        CLEANUP(config_freep) struct config *old = config_of(BASE);
        CLEANUP(config_freep)
        struct config *new =
                config_of(AGENT "vip: {address: 192.0.2.100/24}\n" CLUSTER "kubernetesVersion: v1.35.1\n");
        CLEANUP(node_spec_done) struct node_spec spec = spec_of(BASE);
        CLEANUP(jread_decref) json_t *findings = json_array(), *nodes = NULL;
        CLEANUP(preview_workers_done) struct preview_workers workers = { 0 };
        struct node_report restored = { .state = SYNC_FAILED };

        (void)state;
        memcpy(restored.applied, spec.id, sizeof restored.applied);
        nodes = json_pack("[o]", node_with("a", "v1.35.1", &restored));
        workers = workers_preview_list(nodes, new, old, findings);
        assert_int_equal(json_array_size(findings), 1);
        assert_has(finding_first_error(findings), "on node a");
}

/* ---- the rules ---- */

enum { WORKERS = 21 };
struct world {
        struct workers_record r;
        struct workers_goal goal;
        struct node_desired desired;
        struct node_info nodes[WORKERS];
        int64_t now_s;
};

static void world_done(struct world *w) {
        workers_record_done(&w->r);
        node_desired_done(&w->desired);
}

static void report(struct world *w, size_t i, enum sync_state state) {
        struct node_report *r = &w->nodes[i].report;

        *r = (struct node_report){ .state = state, .attempt = w->r.attempt, .why = "reason" };
        memcpy(r->spec, w->desired.spec.id, sizeof r->spec);
        if (state == SYNC_DONE)
                memcpy(r->applied, w->desired.spec.id, sizeof r->applied);
}

static void world_begin(struct world *w) {
        *w = (struct world){ .goal = { .number = 2, .applies = true, .options = WORKERS_DEFAULTS },
                             .desired = { .timeout_s = 240, .spec = spec_of(BASE) },
                             .now_s = 1000000 };
        assert_int_equal(workers_record_parse(NULL, 0, &w->r), 0);
        for (size_t i = 0; i < WORKERS; i++) {
                w->nodes[i] = (struct node_info){ .ready = true, .syncs = true, .kubelet = "v1.33.4" };
                snprintf(w->nodes[i].name, sizeof w->nodes[i].name, "w%02zu", i);
                report(w, i, SYNC_PREPARED);
        }
}

/* Each round passes through the stored form, as after a change of the coordinator. */
static void decide(struct world *w, int64_t seconds) {
        const struct workers_facts f = {
                &w->goal, &w->desired, NULL, w->nodes, WORKERS, w->now_s += seconds
        };
        CLEANUP(freep) char *text = NULL;

        workers_decide(&w->r, &f);
        text = workers_record_render(&w->r);
        assert_int_equal(workers_record_parse(text, strlen(text), &w->r), 0);
}

/* Performs the members' steps as the coordinator would, and decides again. */
static void act(struct world *w) {
        for (size_t i = w->r.n_members; i-- > 0;)
                if (w->r.members[i].step == WORKERS_RELEASE)
                        workers_released(&w->r, &w->r.members[i], w->now_s);
                else if (w->r.members[i].step < WORKERS_WAIT)
                        workers_enter(&w->r.members[i], WORKERS_WAIT, w->now_s);
        decide(w, 1);
}

/* Lets the batch report that state, and returns its size. */
static size_t finish_batch(struct world *w, enum sync_state state) {
        size_t n = 0;

        act(w);
        for (size_t i = 0; i < WORKERS; i++)
                if (workers_status_of(&w->r, &w->nodes[i]) == WORKER_IN_BATCH) {
                        report(w, i, state);
                        n++;
                }
        decide(w, 1);
        act(w);
        return n;
}

static void test_one_alone_then_batches(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        report(&w, 5, SYNC_PREPARING);
        w.nodes[20].ready = false;
        decide(&w, 0);
        decide(&w, WORKERS_DOWNLOAD_S);
        assert_int_equal(w.r.phase, WORKERS_PREPARING);
        assert_int_equal(w.r.n_members, 0);
        report(&w, 5, SYNC_PREPARED);
        decide(&w, 1);
        assert_true(w.r.members[0].drains);
        assert_int_equal(finish_batch(&w, SYNC_DONE), 1);
        for (size_t i = 0; i < 9; i++)
                assert_int_equal(finish_batch(&w, SYNC_DONE), 2);
        assert_int_equal(finish_batch(&w, SYNC_DONE), 1);
        assert_int_equal(w.r.phase, WORKERS_DONE);
        assert_false(w.r.active || w.r.stuck);
        assert_has(w.r.off, "w20 is not Ready");
        w.nodes[20].ready = true;
        decide(&w, 86400);
        assert_int_equal(finish_batch(&w, SYNC_DONE), 1);
        assert_int_equal(w.r.updated, WORKERS);
}

static void test_failure_halts_until_a_retry(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        decide(&w, 0);
        assert_int_equal(finish_batch(&w, SYNC_FAILED), 1);
        decide(&w, 86400);
        assert_int_equal(w.r.phase, WORKERS_HALTED);
        assert_int_equal(w.r.n_members, 0);
        assert_string_equal(w.r.failed_on, "w00");
        w.goal.options.round++;
        decide(&w, 1);
        act(&w); /* the old report is about the old attempt */
        assert_int_equal(w.r.members[0].step, WORKERS_WAIT);
        assert_int_equal(finish_batch(&w, SYNC_DONE), 1);
        act(&w);
        report(&w, 1, SYNC_APPLYING);
        report(&w, 2, SYNC_FAILED);
        decide(&w, 1);
        act(&w);
        assert_int_equal(w.r.n_members, 1); /* w01 may finish */
        decide(&w, 240 + WORKERS_ROLLBACK_S);
        act(&w);
        assert_int_equal(w.r.phase, WORKERS_HALTED);
        assert_string_equal(w.r.failed_on, "w02");
}

static void test_worker_cannot_hold_up_others(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        report(&w, 19, SYNC_PACKAGE);
        report(&w, 20, SYNC_BLOCKED);
        decide(&w, 0);
        decide(&w, WORKERS_ANSWER_S + 1);
        report(&w, 10, SYNC_FAILED); /* outside the batch */
        workers_enter(&w.r.members[0], WORKERS_DRAIN, w.now_s);
        w.r.members[0].deadline_s = w.now_s + WORKERS_DRAIN_S + 60; /* a pod is within its grace period */
        decide(&w, WORKERS_DRAIN_S + 1);
        assert_int_equal(w.r.members[0].step, WORKERS_DRAIN);
        decide(&w, 60);
        act(&w);
        assert_int_equal(workers_status_of(&w.r, &w.nodes[0]), WORKER_DEFERRED);
        act(&w);
        decide(&w, WORKERS_ANSWER_S + 1); /* w01 ignores its signal */
        act(&w);
        assert_int_equal(finish_batch(&w, SYNC_DONE), 1);
        while (finish_batch(&w, SYNC_DONE) > 0)
                ;
        assert_int_equal(w.r.updated, WORKERS - 4);
        assert_has(w.r.package, "w19: waiting for kubelet package v1.34.3");
        w.nodes[19].syncs = false;
        decide(&w, 1);
        assert_int_equal(w.r.stuck, 3);
        assert_has(w.r.text, "w20 cannot prepare: reason");
}

static void test_ends_although_no_drain_succeeds(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        decide(&w, 0);
        for (size_t i = 0; i < WORKERS; i++) {
                assert_false(w.r.ended);
                decide(&w, WORKERS_DRAIN_S + 1);
                act(&w);
        }
        decide(&w, WORKERS_DEFER_S - 1);
        assert_int_equal(w.r.phase, WORKERS_DONE);
        assert_int_equal(w.r.stuck, WORKERS);
        decide(&w, 1);
        assert_int_equal(workers_status_of(&w.r, &w.nodes[0]), WORKER_IN_BATCH);
        assert_true(w.r.ended);
        w.goal.options.round++;
        decide(&w, 1);
        assert_false(w.r.ended);
}

static void test_worker_cannot_starve_others(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        decide(&w, 0);
        w.nodes[0].ready = false;
        decide(&w, 1);
        w.nodes[0].ready = true;
        act(&w);
        assert_string_equal(w.r.members[0].name, "w01");
        while (finish_batch(&w, SYNC_DONE) > 0)
                ;
        assert_int_equal(w.r.updated, WORKERS);
}

static void test_downgrade_waits_for_newer_kubelets(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        for (size_t i = 3; i < WORKERS; i++)
                report(&w, i, SYNC_DONE);
        w.nodes[0].ready = w.nodes[1].ready = w.nodes[2].ready = false;
        snprintf(w.nodes[1].kubelet, sizeof w.nodes[1].kubelet, "v1.35.1");
        snprintf(w.nodes[3].kubelet, sizeof w.nodes[3].kubelet, "v1.35.1");
        decide(&w, 0);
        assert_int_equal(w.r.stuck, 0);
        w.goal.soon = true;
        decide(&w, 1);
        assert_int_equal(w.r.stuck, 2);
        assert_has(w.r.text, "w01 still has kubelet v1.35.1");
}

static void test_batch_of_a_lost_record_is_released(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        for (size_t i = 0; i < WORKERS; i++)
                report(&w, i, SYNC_DONE);
        w.nodes[7].cordoned = true;
        decide(&w, 0);
        assert_string_equal(w.r.members[0].name, "w07");
        assert_int_equal(w.r.members[0].step, WORKERS_RELEASE);
        act(&w);
        assert_int_equal(w.r.phase, WORKERS_DONE);
}

static void test_nothing_changes_unasked(void **state) {
        CLEANUP(world_done) struct world w;

        (void)state;
        world_begin(&w);
        w.goal.applies = false;
        decide(&w, 0);
        assert_int_equal(w.r.phase, WORKERS_PREPARED);
        w.goal.applies = w.goal.skipped = true;
        decide(&w, 1);
        assert_int_equal(w.r.phase, WORKERS_SKIPPED);
        w.goal.skipped = false;
        decide(&w, 1);
        act(&w);
        w.goal.applies = false; /* the masters begin another change */
        decide(&w, 1);
        assert_int_equal(w.r.members[0].step, WORKERS_RELEASE);
}

static void test_goal_and_options(void **state) {
        CLEANUP(record_done)
        struct record d = { .current_gen = json_pack("{s:i}", "number", 3),
                            .route = json_pack("[{s:i}, {s:i}]", "number", 4, "number", 5) };
        struct workers_options o = { .skip_from = 3, .skip_to = 3 };
        struct error e;

        (void)state;
        assert_int_equal(workers_goal_of(&d, &o).number, 5);
        assert_false(workers_goal_of(&d, &o).applies || workers_goal_of(&d, &o).skipped);
        d.kind = RECORD_DOWNGRADE;
        d.stage = RECORD_PUBLISH;
        assert_true(workers_goal_of(&d, &o).applies);
        d.back = true;
        assert_true(!workers_goal_of(&d, &o).applies && workers_goal_of(&d, &o).skipped);
        assert_int_equal(workers_parse_max_unavailable(" 25 %", &o, &e), 0);
        assert_int_equal(workers_batch_size(&o, 3), 1);
        assert_int_equal(workers_batch_size(&o, 100), 25);
        assert_int_equal(workers_parse_max_unavailable("7", &o, &e), 0);
        assert_int_equal(workers_batch_size(&o, 100), 7);
        for (const char *const *bad = (const char *const[]){ "", "0", "101%", "-1", "1.5", "2x", NULL }; *bad;
             bad++)
                assert_int_equal(workers_parse_max_unavailable(*bad, &o, &e), -EINVAL);
}

static void test_preview_of_the_batch(void **state) {
        struct preview p = { .options.max_unavailable = "25%", .workers.synced = 20 };
        const struct preview_check c = { .preview = &p };

        (void)state;
        workers_preview_finish(&c);
        assert_int_equal(p.workers.batch, 5);
        p.options = (struct preview_options){ .masters_only = true, .skip_workers = true };
        workers_preview_finish(&c);
        assert_int_equal(p.workers.batch, 0);
        assert_int_equal(p.workers.synced, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_preview_of_the_batch),
                cmocka_unit_test(test_spec_has_only_what_concerns_workers),
                cmocka_unit_test(test_spec_has_no_secret),
                cmocka_unit_test(test_spec_is_validated_by_its_reader),
                cmocka_unit_test(test_kubelet_files),
                cmocka_unit_test(test_first_contact_during_a_rollout),
                cmocka_unit_test(test_failed_package_upgrade),
                cmocka_unit_test(test_missing_chrony),
                cmocka_unit_test(test_report_is_not_trusted),
                cmocka_unit_test(test_cgroup_v1),
                cmocka_unit_test(test_containerd_1),
                cmocka_unit_test(test_preview),
                cmocka_unit_test(test_preview_of_a_downgrade_after_a_failed_worker),
                cmocka_unit_test(test_one_alone_then_batches),
                cmocka_unit_test(test_failure_halts_until_a_retry),
                cmocka_unit_test(test_worker_cannot_hold_up_others),
                cmocka_unit_test(test_ends_although_no_drain_succeeds),
                cmocka_unit_test(test_worker_cannot_starve_others),
                cmocka_unit_test(test_downgrade_waits_for_newer_kubelets),
                cmocka_unit_test(test_batch_of_a_lost_record_is_released),
                cmocka_unit_test(test_nothing_changes_unasked),
                cmocka_unit_test(test_goal_and_options),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
