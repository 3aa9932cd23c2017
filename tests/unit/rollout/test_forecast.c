/* What the operator sees of a rollout: its steps and times, the preview, and the progress lines. */
#include "agent/base/common/progress.h"
#include "agent/cli/change/preview_text.h"
#include "agent/cli/common/reporter.h"
#include "agent/lifecycle/rollout/control/rollout_status.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/ioctl.h>

#include <cmocka.h>

#define PODS "'etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'"
#define RUNS                                                                                                 \
        "'runs': {'apiServer': 'v1.33.4', 'etcd': '3.5.21-0', 'kubelet': 'v1.33.4', 'runtime': 'containerd " \
        "2.1.4'}"
#define WORK    "'work': [['etcd'], ['drain', " PODS ", 'kubelet']]"
#define GATE    "{'level': 'error', 'text': 'a gate was removed'}"
#define IMAGE   "{'level': 'note', 'text': 'an image is not present yet'}"
#define DIFF(n) "/etc/etcd.yaml\\n    -  " #n ": old\\n    +  " #n ": new\\n"

#define ANSWER(node, findings, diff)                                                                         \
        json("{'node': '" node "', " RUNS ", " WORK ", 'findings': [" findings "], 'differences': '" diff    \
             "'}")

enum { TEXT = 4096 };

static json_t *json(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);
        json_t *o;

        for (char *s = copy; (s = strchr(s, '\''));)
                *s = '"';
        assert_non_null(o = json_loads(copy, 0, NULL));
        return o;
}

/* An upgrade of three masters through an intermediate etcd version. */
static struct preview preview(void) {
        struct preview p = { .request.kind = RECORD_UPGRADE,
                             .generations = { { .number = 1, .kubernetes = "v1.33.4", .etcd = "3.5.21-0" },
                                              { .number = 2, .kubernetes = "v1.33.4", .etcd = "3.5.32-0" },
                                              { .number = 3, .kubernetes = "v1.34.2", .etcd = "3.6.5-0" } },
                             .n_route = 2,
                             .n_masters = 3,
                             .workers = { .v = calloc(3, sizeof *p.workers.v), .n = 3 },
                             .addons = strdup("kube-proxy\n"),
                             .rollback = "undo" };

        p.answers = json_pack("[o, o, o]", ANSWER("b", IMAGE, DIFF(10) "/etc/flags\\n    +   1: b\\n"),
                              ANSWER("a", IMAGE ", " GATE, DIFF(12)), ANSWER("c", GATE ", " IMAGE, DIFF(10)));
        for (size_t i = 0; i < p.n_masters; i++)
                p.masters[i] = preview_master_of(json_array_get(p.answers, i));
        p.workers.v[0] = (struct preview_worker){ "w1", "v1.33.4", .action = strdup("x") };
        p.workers.v[1] = (struct preview_worker){ "w2", "v1.32.3", .action = strdup("x") };
        p.workers.v[2] = (struct preview_worker){ "w3", "v1.33.4", .action = strdup("x") };
        return p;
}

/* ---- the steps ---- */

struct world {
        struct record d;
        struct forecast_input input;
        json_t *listed;
};

static void world_done(struct world *w) {
        record_done(&w->d);
        forecast_input_done(&w->input);
        json_decref(w->listed);
}

static struct world world(void) {
        CLEANUP(preview_done) struct preview shown = preview();
        struct world w = { .d = { .kind = RECORD_UPGRADE,
                                  .current_gen = json("{'number': 1, 'config': 'x'}"),
                                  .route = json(
                                          "[{'number': 2, 'config': 'x'}, {'number': 3, 'config': 'x'}]"),
                                  .order = json("['b', 'a', 'c']"),
                                  .witnesses = json("[]"),
                                  .late = json("['c']") },
                           .listed = json("['a', 'b', 'c']") };

        preview_forecast_input(&shown, &w.input);
        progress_begin(&w.d, 1);
        return w;
}

static json_t *steps_left(const struct world *w) {
        CLEANUP(forecast_done) struct forecast f = { 0 };

        assert_int_equal(forecast_make(&w->d, w->listed, &w->input, &f), 0);
        return forecast_list(&f);
}

static int64_t seconds_left(const struct world *w) {
        CLEANUP(jread_decref) json_t *steps = steps_left(w);

        return step_list_seconds(steps);
}

static void assert_steps(const struct world *w, const char *want) {
        CLEANUP(jread_decref) json_t *steps = steps_left(w);
        char text[TEXT] = "";
        const json_t *step;
        size_t i, n = 0;

        json_array_foreach(steps, i, step) {
                n += (size_t)snprintf(text + n, sizeof text - n, "%d %s: %s\n",
                                      (int)json_integer_value(json_object_get(step, "step")),
                                      json_text(step, "node"), json_text(step, "task"));
        }
        assert_string_equal(text, want);
}

static struct step_progress progress_of(const struct world *w, const struct node_state *state,
                                        int64_t now_s) {
        CLEANUP(forecast_done) struct forecast f = { 0 };
        struct step_progress p;

        assert_int_equal(forecast_make(&w->d, w->listed, &w->input, &f), 0);
        forecast_progress(&f, &w->d, progress_next_master(&w->d, w->listed), state, now_s, &p);
        return p;
}

/* Lets the next master do its part. */
static void advance(struct world *w) {
        const char *node = progress_next_master(&w->d, w->listed);

        assert_non_null(node);
        if (w->d.stage == RECORD_MASTERS && !w->d.back)
                progress_touch(&w->d, node);
        progress_done(&w->d, w->listed, node);
}

static void advance_to(struct world *w, unsigned step) {
        w->input.steps = 12;
        while (progress_of(w, &(struct node_state){ 0 }, 0).step < step)
                advance(w);
}

static void test_steps_of_an_upgrade(void **state) {
        CLEANUP(world_done) struct world w = world();

        (void)state;
        assert_steps(&w, "1 : prepare files and pull images\n"
                         "2 b: take a snapshot\n"
                         "3 b: update etcd\n"
                         "4 a: update etcd\n"
                         "5 c: update etcd\n"
                         "6 b: update ConfigMaps\n"
                         "7 : prepare files and pull images\n"
                         "8 b: drain, then update etcd, kube-apiserver, kube-controller-manager, "
                         "kube-scheduler, kubelet\n"
                         "9 a: drain, then update etcd, kube-apiserver, kube-controller-manager, "
                         "kube-scheduler, kubelet\n"
                         "10 c: update etcd, kube-apiserver, kube-controller-manager, kube-scheduler\n"
                         "11 c: drain, then update kubelet\n"
                         "12 b: update ConfigMaps and add-ons\n");
}

static void test_every_step_is_reached_and_the_time_decreases(void **state) {
        CLEANUP(world_done) struct world w = world();
        struct step_progress last = { .left_s = INT64_MAX };

        (void)state;
        for (w.input.steps = 12; record_desired(&w.d); advance(&w)) {
                struct step_progress p = progress_of(&w, &(struct node_state){ 0 }, 0);

                assert_int_equal(p.steps, 12);
                assert_uint_in_range(p.step, last.step, last.step + 1);
                assert_true(p.left_s > 0 && p.left_s <= last.left_s);
                last = p;
        }
        assert_int_equal(last.step, 12);
        assert_steps(&w, "");
}

static void test_time_follows_the_settle_time_and_the_master(void **state) {
        CLEANUP(world_done) struct world w = world();
        struct node_state busy = { .change = "generation 2: etcd", .why = "healthy", .began_s = 1000 };
        int64_t usual_s = seconds_left(&w);

        (void)state;
        w.d.options.settle_us = 1000000;
        assert_true(seconds_left(&w) < usual_s - 240);
        w.d.options.settle_us = 0;
        advance_to(&w, 3);
        assert_int_equal(progress_of(&w, &busy, 1030).left_s, seconds_left(&w) - 30);
        assert_string_equal(progress_of(&w, &busy, 1030).waiting, "etcd: healthy");
        assert_int_equal(progress_of(&w, &busy, 9000).left_s, progress_of(&w, &busy, 99000).left_s);
        snprintf(busy.change, sizeof busy.change, "defragmentation");
        assert_int_equal(progress_of(&w, &busy, 1030).left_s, seconds_left(&w));
}

static void test_only_the_canary_waits_for_the_whole_settle_time(void **state) {
        CLEANUP(world_done) struct world w = world();
        CLEANUP(jread_decref) json_t *steps = steps_left(&w);
        json_int_t seconds[12];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(seconds); i++)
                seconds[i] = json_integer_value(json_object_get(json_array_get(steps, i), "seconds"));
        assert_int_equal(seconds[2] - seconds[3], 60);
        assert_int_equal(seconds[3], seconds[4]);
        assert_int_equal(seconds[7] - seconds[8], 60);
        assert_int_equal(seconds[11], 60); /* the last kubelet is still observed */
}

static void test_a_new_etcd_minor_version_waits_separately(void **state) {
        CLEANUP(world_done) struct world w = world();
        struct plan plan = { .drains = true, .etcd_minor = true };
        int64_t together_s = seconds_left(&w);

        (void)state;
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_KUBELET; p++)
                plan_part_add(&plan, p);
        json_object_set_new(json_object_get(w.input.work, "3"), "a", forecast_work_names(&plan, NULL));
        assert_true(seconds_left(&w) > together_s + 60);
}

static void test_rollback_lists_only_what_was_touched(void **state) {
        CLEANUP(world_done) struct world w = world();
        struct error e;

        (void)state;
        advance_to(&w, 10);
        progress_undo(&w.d, w.listed);
        assert_steps(&w, "1 a: drain, then roll back kubelet, kube-scheduler, kube-controller-manager, "
                         "kube-apiserver, etcd\n"
                         "2 b: drain, then roll back kubelet, kube-scheduler, kube-controller-manager, "
                         "kube-apiserver, etcd\n");
        advance(&w);
        advance(&w);
        assert_int_equal(rollout_verdict(&w.d, true, &e), 0);
        assert_true(rollout_verdict(&w.d, false, &e) < 0);
}

static void test_rollout_without_an_outline(void **state) {
        CLEANUP(world_done) struct world w = world();
        struct error e;

        (void)state;
        advance_to(&w, 11);
        json_decref(TAKE_PTR(w.input.work));
        w.input = (struct forecast_input){ 0 };
        assert_steps(&w, "5 c: update this master\n6 b: update ConfigMaps\n");
        advance(&w);
        advance(&w);
        assert_int_equal(rollout_verdict(&w.d, false, &e), 0);
        w.d.addons_failed = true;
        assert_true(rollout_verdict(&w.d, false, &e) < 0);
        assert_non_null(strstr(e.message, "an add-on did not become ready"));
}

static void test_undo_names_what_it_reverts(void **state) {
        CLEANUP(jread_decref)
        json_t *all = json(
                "[{'number': 1, 'config': 'kind: C\\nkubernetesVersion: v1.33.4\\na: {b: 1}'},"
                " {'number': 2, 'config': 'kind: C\\nkubernetesVersion: v1.33.4\\na: {b: 2}', 'patches': []},"
                " {'number': 3, 'config': 'kind: C\\nkubernetesVersion: v1.34.2\\na: {b: 2}'}]");
        char text[ROLLOUT_REVERTS];

        (void)state;
        assert_string_equal(
                rollout_reverts(json_array_get(all, 1), json_array_get(all, 0), text),
                "rolling back generation 2 to the configuration of generation 1: a.b, the patches");
        assert_non_null(strstr(rollout_reverts(json_array_get(all, 2), json_array_get(all, 1), text),
                               ": Kubernetes v1.34.2 -> v1.33.4"));
}

/* ---- the preview ---- */

static void test_json_has_the_released_fields(void **state) {
        CLEANUP(preview_done) struct preview p = preview();
        CLEANUP(jread_decref) json_t *findings = json_array(), *found = NULL, *expected = NULL;

        (void)state;
        p.findings = findings;
        p.steps = json_array();
        p.generations[2].key = "encryption";
        p.generations[2].value = "read";
        p.workers.v[2].syncs = true;
        expected = json(
                "{'kind': 'upgrade', 'generation': 1, 'kubernetesVersion': 'v1.33.4', 'etcd': '3.5.21-0',"
                " 'route': [{'generation': 2, 'kubernetesVersion': 'v1.33.4', 'etcd': '3.5.32-0'},"
                " {'generation': 3, 'kubernetesVersion': 'v1.34.2', 'etcd': '3.6.5-0', 'encryption': "
                "'read'}],"
                " 'workers': [{'name': 'w1', 'kubelet': 'v1.33.4', 'command': 'x', 'sync': false},"
                " {'name': 'w2', 'kubelet': 'v1.32.3', 'command': 'x', 'sync': false},"
                " {'name': 'w3', 'kubelet': 'v1.33.4', 'command': '', 'sync': true, 'changes': 'x',"
                " 'drains': false}], 'workerBatch': 0, 'steps': [],"
                " 'addons': 'kube-proxy\\n', 'findings': [], 'wayBack': 'undo'}");
        json_object_set(expected, "masters", p.answers);
        found = preview_json(&p);
        assert_true(json_equal(found, expected));
}

static void test_workers_with_the_same_changes_share_a_line(void **state) {
        CLEANUP(preview_done) struct preview p = preview();
        char text[TEXT] = "";
        FILE *f = fmemopen(text, sizeof text, "w");

        (void)state;
        p.workers.v[0].syncs = p.workers.v[2].syncs = p.workers.v[2].drains = true;
        p.workers.batch = 1;
        preview_print(&p, &(struct preview_style){ .brief = true }, f);
        fclose(f);
        assert_non_null(
                strstr(text, "\nworkers: w1, w3 will be drained and updated (x), one at a time\nrollback"));
}

static char *printed(const struct preview_style *style) {
        CLEANUP(preview_done) struct preview shown = preview();
        char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        preview_print(&shown, style, f);
        fclose(f);
        return text;
}

static void test_upgrade_plan_begins_with_the_verdict(void **state) {
        CLEANUP(freep) char *text = printed(&(struct preview_style){ .brief = true, .next = "COMMAND" });

        (void)state;
        assert_string_equal(text,
                            "the upgrade from v1.33.4 to v1.34.2 is blocked\n"
                            "error: a, c: a gate was removed\n"
                            "next: fix the errors, then run COMMAND\n"
                            "\n"
                            "NODE                API SERVER  ETCD      KUBELET  RUNTIME\n"
                            "b                   v1.33.4     3.5.21-0  v1.33.4  containerd 2.1.4\n"
                            "a                   v1.33.4     3.5.21-0  v1.33.4  containerd 2.1.4\n"
                            "c                   v1.33.4     3.5.21-0  v1.33.4  containerd 2.1.4\n"
                            "masters afterwards  v1.34.2     3.6.5-0   v1.34.2  -\n"
                            "2 workers           -           -         v1.33.4  -\n"
                            "w2 (worker)         -           -         v1.32.3  -\n"
                            "\n"
                            "generation 1 -> 2, etcd 3.5.21-0 -> 3.5.32-0: intermediate etcd version, one "
                            "member at a time\n"
                            "generation 2 -> 3, Kubernetes v1.33.4 -> v1.34.2, etcd 3.5.32-0 -> 3.6.5-0\n"
                            "rollback: undo\n");
}

static void test_shared_diff_and_note_are_printed_once(void **state) {
        CLEANUP(freep) char *text = printed(&(struct preview_style){ .diff = true });

        (void)state;
        assert_non_null(strstr(text, "3.6.5-0\nnote: all masters: an image is not present yet\nrollback: "));
        assert_string_equal(strstr(text, "\non "), "\non all masters:\n"
                                                   "  /etc/etcd.yaml\n"
                                                   "      -  10: old\n"
                                                   "      +  10: new\n"
                                                   "\non b:\n"
                                                   "  /etc/flags\n"
                                                   "      +   1: b\n"
                                                   "\nadd-ons, updated last:\n"
                                                   "  kube-proxy\n");
}

/* ---- the progress lines ---- */

#define LONG "install the package with this command, which is much too long to be cut off by a terminal"

static void report(FILE *out, bool as_json) {
        static const char *const reasons[] = { "", "waiting for etcd to restart", "",
                                               "waiting for etcd to restart", LONG };
        struct step_progress p = {
                .step = 7, .steps = 12, .node = "a", .task = "update etcd", .left_s = 200
        };
        struct reporter r = { .out = out, .json = as_json };

        for (size_t i = 0; i < ARRAY_SIZE(reasons); i++) {
                snprintf(p.waiting, sizeof p.waiting, "%s", reasons[i]);
                reporter_progress(&r, &p);
        }
        reporter_say(&r, "note", "done\033");
        fclose(out);
}

#define STEP "a: step 7 of 12, about 3 min left: "

static void test_lines_and_events(void **state) {
        CLEANUP(freep) char *lines = NULL, *events = NULL;
        CLEANUP(jread_decref) json_t *second = NULL;
        size_t size;

        (void)state;
        report(open_memstream(&lines, &size), false);
        assert_string_equal(lines,
                            STEP "update etcd\n" STEP "waiting for etcd to restart\n" STEP LONG "\ndone \n");
        report(open_memstream(&events, &size), true);
        second = json_loads(strchr(events, '\n') + 1, JSON_DISABLE_EOF_CHECK, NULL);
        assert_string_equal(json_text(second, "event"), "progress");
        assert_string_equal(json_text(second, "waitingFor"), "waiting for etcd to restart");
        assert_int_equal(json_integer_value(json_object_get(second, "secondsLeft")), 200);
}

static void test_terminal_is_updated_in_place(void **state) {
        CLEANUP(closep) int master = posix_openpt(O_RDWR | O_NOCTTY);
        char text[TEXT];
        size_t size = 0;
        ssize_t n;

        (void)state;
        assert_int_equal(unlockpt(master), 0);
        assert_int_equal(ioctl(master, TIOCSWINSZ, &(struct winsize){ .ws_col = 52 }), 0);
        setenv("TERM", "xterm", 1);
        report(fdopen(open(ptsname(master), O_WRONLY | O_NOCTTY), "w"), false);
        while ((n = read(master, text + size, sizeof text - 1 - size)) > 0)
                size += (size_t)n;
        text[size] = '\0';
        assert_string_equal(text, STEP "update etcd\r\n" PROGRESS_ERASE STEP
                                       "waiting for etcd" PROGRESS_ERASE STEP LONG "\r\n" PROGRESS_ERASE STEP
                                       "install the pack" PROGRESS_ERASE "done \r\n");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_json_has_the_released_fields),
                cmocka_unit_test(test_workers_with_the_same_changes_share_a_line),
                cmocka_unit_test(test_steps_of_an_upgrade),
                cmocka_unit_test(test_every_step_is_reached_and_the_time_decreases),
                cmocka_unit_test(test_time_follows_the_settle_time_and_the_master),
                cmocka_unit_test(test_only_the_canary_waits_for_the_whole_settle_time),
                cmocka_unit_test(test_a_new_etcd_minor_version_waits_separately),
                cmocka_unit_test(test_rollback_lists_only_what_was_touched),
                cmocka_unit_test(test_rollout_without_an_outline),
                cmocka_unit_test(test_undo_names_what_it_reverts),
                cmocka_unit_test(test_upgrade_plan_begins_with_the_verdict),
                cmocka_unit_test(test_shared_diff_and_note_are_printed_once),
                cmocka_unit_test(test_lines_and_events),
                cmocka_unit_test(test_terminal_is_updated_in_place),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
