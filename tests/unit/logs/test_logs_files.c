/* Reading a time window from the static pods' log files, and keeping a log at a rollback. */
#include "agent/base/common/paths.h"
#include "agent/diagnostics/logs/keep.h"
#include "agent/diagnostics/logs/local.h"
#include "agent/diagnostics/logs/pod_file.h"
#include "agent/diagnostics/logs/stamp.h"
#include "agent/diagnostics/logs/text.h"
#include "tests/unit/tree_file.h"
#include <zlib.h>

#define POD        "/var/log/pods/kube-system_etcd-n1_0123abcd/etcd/"
#define BEGIN_NS   (INT64_C(1700000000) * LOG_SECOND) /* 2023-11-14T22:13:20Z, before any file's mtime */
#define T(seconds) "2023-11-14T22:13:" seconds "Z"

/* Opens a log for writing. Its name says whether it is compressed. */
static gzFile create(void *root, const char *path) {
        char real[PATH_MAX];
        gzFile f;

        assert_int_equal(file_mkdir_p(dirname(tmp_path(root, path, real)), 0755), 0);
        f = gzopen(tmp_path(root, path, real), strstr(path, ".gz") ? "w1" : "wT");
        assert_non_null(f);
        return f;
}

static void put(void *root, const char *path, const char *text) {
        gzFile f = create(root, path);

        gzputs(f, text);
        gzclose(f);
}

/* Writes a line for each second in from..to-1. */
static void put_seconds(gzFile f, int from, int to) {
        char stamp[LOG_STAMP_SIZE];

        for (int i = from; i < to; i++)
                gzprintf(f, "%s stderr F %060d\n", log_stamp_utc(BEGIN_NS + i * LOG_SECOND, stamp), i);
}

static void put_file(void *root, const char *path, int from, int to) {
        gzFile f = create(root, path);

        put_seconds(f, from, to);
        gzclose(f);
}

static struct log_query window(int from, int to) {
        return (struct log_query){ .since_ns = BEGIN_NS + from * LOG_SECOND,
                                   .until_ns = BEGIN_NS + to * LOG_SECOND,
                                   .components = log_component_bit(log_component_find("etcd")) };
}

/* Returns the printed texts, each followed by "|", and then the notes. */
static char *printed(void *root, struct log_query q) {
        CLEANUP(log_local_done) struct log_local l;
        struct log_line line;
        char *text;
        size_t size;
        FILE *out = open_memstream(&text, &size);

        log_local_init(&l, root, &q);
        while (log_local_next(&l, &line) > 0) {
                log_text_print(out, line.text, line.size);
                fputc('|', out);
        }
        for (size_t i = 0; i < l.notes.n; i++)
                fprintf(out, "%s%s;", l.notes.failed ? "failed: " : "", l.notes.v[i]);
        fclose(out);
        return text;
}

#define assert_printed(root, q, expected)                                                                    \
        do {                                                                                                 \
                CLEANUP(freep) char *text_ = printed(root, q);                                               \
                assert_string_equal(text_, expected);                                                        \
        } while (0)

/* Counts the lines, and checks their order. */
static size_t count(void *root, struct log_query q, size_t batch_bytes) {
        CLEANUP(log_local_done) struct log_local l;
        int64_t last_ns = q.since_ns;
        struct log_line line;
        size_t n = 0;

        log_local_init(&l, root, &q);
        l.batch.limit = batch_bytes;
        for (; log_local_next(&l, &line) > 0; n++) {
                assert_true(line.time_ns >= last_ns && line.time_ns < q.until_ns);
                last_ns = line.time_ns;
        }
        assert_false(l.notes.failed);
        return n;
}

static void lines_are_joined_and_sorted_across_time_zones(void **state) {
        put(*state, POD "0.log",
            T("21") " stdout P one\n" T("21.1") " stderr F two\n" T("21.2") " stdout P:x -and\n" T(
                    "21.3") " stdout F -a-half\n"
                            "2023-11-15T06:13:23.5+08:00 stdout F five\n"
                            "not in the format\n" T("24") " stdout F \n" T("25") " stderr P cut off");
        put(*state, POD "1.log", "2023-11-14T17:13:22-05:00 stdout F three\n" T("23.45") " stdout F four\n");
        assert_printed(*state, window(1, 9),
                       "one-and-a-half|two|three|four|five|not in the format||cut off|");
        assert_printed(*state, window(2, 4), "three|four|five|not in the format|");
        assert_printed(*state, window(0, 1), "the log of etcd begins at 2023-11-14T22:13:21.000Z;");
}

static void binary_bytes_and_escapes_are_printed_as_text(void **state) {
        static const char log[] = "\0\0\0" T("20") " stdout F \033[2J\r\0\xff\xc2\x9b\t\xe4\xb8\xad\xe4\n" T(
                "21") " stdout F Error\n"
                      "\0\0\0\0" T("22") " stdout F after a power loss\n\0\0";
        struct log_query q = window(0, 9);
        gzFile f = create(*state, POD "0.log");

        gzwrite(f, log, sizeof log - 1);
        gzclose(f);
        put(*state, POD "1.log", T("20") " stdout F error\n");
        assert_printed(
                *state, q,
                "\\x1b[2J\\x0d\\x00\\xff\\xc2\\x9b\t\xe4\xb8\xad\\xe4|error|Error|after a power loss|");
        snprintf(q.grep, sizeof q.grep, "rror");
        assert_printed(*state, q, "error|Error|");
        snprintf(q.grep, sizeof q.grep, "error");
        assert_printed(*state, q, "error|Error|");
        snprintf(q.grep, sizeof q.grep, "Error");
        assert_printed(*state, q, "Error|");
}

static void huge_lines_are_shortened(void **state) {
        CLEANUP(freep) char *text = NULL, *part = malloc(LOG_TEXT_MAX);
        gzFile f = create(*state, POD "0.log");

        assert_non_null(part);
        memset(part, 'x', LOG_TEXT_MAX);
        for (int i = 0; i < 20; i++) { /* as containerd splits it */
                gzputs(f, T("20") " stdout P ");
                gzwrite(f, part, 16384);
                gzputs(f, "\n");
        }
        gzputs(f, T("20") " stdout F end\n" T("21") " stdout F ");
        for (int i = 0; i < 5; i++) /* one line of the file */
                gzwrite(f, part, LOG_TEXT_MAX);
        gzputs(f, "\n" T("29") " stdout F last\n");
        gzclose(f);
        text = printed(*state, window(0, 10));
        assert_int_equal(strspn(text, "x"), LOG_TEXT_MAX);
        assert_contains(text, "x [65539 more bytes]|x");
        assert_string_equal(strrchr(text, 'x'), "x [1048576 more bytes]|last|");
        assert_printed(*state, window(5, 10), "last|");
}

static void a_line_spans_rotations_but_not_restarts(void **state) {
        put(*state, POD "1.log.20231114-221321.gz", T("20") " stderr P lease \n");
        put(*state, POD "1.log.20231114-221324.gz", T("23") " stdout F other\n" T("23") " stderr P was l\n");
        put(*state, POD "1.log.20231114-221325", "");
        put(*state, POD "1.log", T("26") " stderr F ost\n" T("27") " stderr P killed\n");
        put(*state, POD "10.log", T("28") " stderr F started\n");
        assert_printed(*state, window(0, 9), "lease was lost|other|killed|started|");
        assert_printed(*state, window(0, 1), "lease was lost|");
        assert_printed(*state, window(3, 9), "other|killed|started|");
}

static void rotated_files_are_read_once(void **state) {
        put_file(*state, POD "9.log", 0, 100);
        put_file(*state, POD "10.log.20231114-221640.gz", 100, 200);
        put_file(*state, POD "10.log.20231114-221820.gz", 200, 300);
        put_file(*state, POD "10.log.20231114-222000", 300, 400);
        put_file(*state, POD "10.log.20231114-222000.gz", 300, 400); /* is being compressed */
        put_file(*state, POD "10.log.20231114-222000.tmp", 300, 350);
        put_file(*state, POD "10.log", 400, 500);
        put_file(*state, "/var/log/pods/kube-system_etcd-backup_0123-abcd/etcd/0.log", 0, 500);
        for (int from = 0; from < 450; from += 33)
                assert_int_equal(count(*state, window(from, from + 50), LOG_BATCH_BYTES), 50);
        assert_int_equal(count(*state, window(0, 1000), 4000), 500); /* in many batches */
}

static void a_damaged_file_matters_only_in_its_window(void **state) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];

        put_file(*state, POD "0.log.20231114-221640.gz", 0, 1000);
        put_file(*state, POD "0.log", 1000, 1100);
        assert_int_equal(truncate(tmp_path(*state, POD "0.log.20231114-221640.gz", path), 1000), 0);
        assert_int_equal(count(*state, window(1050, 1060), LOG_BATCH_BYTES), 10);
        text = printed(*state, window(0, 1000));
        assert_contains(text, "0000010|");
        assert_contains(text, "failed: failed to read");
        assert_contains(text, ".gz: the compressed data is damaged");
}

static int count_line(void *userdata, const struct log_line *line) {
        (void)line;
        ++*(size_t *)userdata;
        return 0;
}

static void a_window_does_not_read_what_lies_before_it(void **state) {
        CLEANUP(pod_file_close) struct pod_file f = POD_FILE_INIT;
        char path[PATH_MAX];

        put_file(*state, POD "0.log", 0, 20000);
        assert_int_equal(pod_file_open(tmp_path(*state, POD "0.log", path), &f), 0);
        for (int from = -1000; from < 22000; from += 997) {
                const struct log_query q = window(from, from + 60);
                size_t n = 0;
                CLEANUP(cri_parser_done) struct cri_parser p = { .on_line = count_line, .userdata = &n };

                assert_int_equal(pod_file_read_window(&f, q.since_ns, &q.until_ns, &p), 0);
                assert_true(n < 800); /* the window and its margins */
                assert_int_equal(count(*state, q, LOG_BATCH_BYTES), from >= 0 && from < 20000 ? 60
                                                                    : from == -3              ? 57
                                                                                              : 0);
        }
}

static size_t overlap(int from, int to, int other_from, int other_to) {
        int n = (to < other_to ? to : other_to) - (from > other_from ? from : other_from);

        return n > 0 ? (size_t)n : 0;
}

static void a_clock_that_was_set_back_hides_nothing(void **state) {
        static const int steps[] = { 30, 150, 300, 700, 2000, 9000 };

        for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
                const int again = 6000 - steps[i];
                gzFile f = create(*state, POD "0.log");

                put_seconds(f, 0, 6000);
                put_seconds(f, again, again + 4000);
                gzclose(f);
                for (int from = again - 100; from < 6100; from += steps[i] / 10 + 7)
                        assert_int_equal(count(*state, window(from, from + 20), LOG_BATCH_BYTES),
                                         overlap(from, from + 20, 0, 6000) +
                                                 overlap(from, from + 20, again, again + 4000));
        }
}

static void compressed_files_after_a_step_of_the_clock(void **state) {
        struct log_query q = window(5090, 5100);
        gzFile f = create(*state, POD "0.log.20231114-010000.gz");

        put_seconds(f, 5000, 5100);
        put_seconds(f, 0, 100);
        gzclose(f);
        put_file(*state, POD "0.log", 100, 200);
        assert_int_equal(count(*state, window(10, 20), LOG_BATCH_BYTES), 10);
        assert_int_equal(count(*state, q, LOG_BATCH_BYTES), 10);
        put_file(*state, POD "0.log", 5050, 5060); /* the first lines of the files no longer show a step */
        q.scan = true;
        assert_int_equal(count(*state, q, LOG_BATCH_BYTES), 10);
}

static void lines_with_one_timestamp_exceed_a_batch(void **state) {
        gzFile f = create(*state, POD "0.log");

        for (int i = 0; i < 300; i++)
                put_seconds(f, 5, 6);
        put_seconds(f, 0, 100);
        gzclose(f);
        assert_int_equal(count(*state, window(0, 100), 2000), 400);
}

static void the_kubelet_may_use_another_directory(void **state) {
        assert_printed(*state, window(0, 9), "etcd has no log;");
        tree_put(*state, "/var/lib/kubelet/config.yaml",
                 "kind: KubeletConfiguration\npodLogsDir: /data/[logs]\n");
        put(*state, "/data/[logs]/kube-system_etcd-n1_ab/etcd/0.log", T("20") " stdout F here\n");
        assert_printed(*state, window(0, 9), "here|");
}

static void a_rollback_keeps_the_failed_log(void **state) {
        const char *failed = "/var/log/pods/kube-system_etcd-n1_bad/etcd/0.log";
        char path[PATH_MAX];

        put(*state, POD "0.log", T("20") " stdout F old\n" T("26") " stdout F stopping\n");
        put(*state, failed, T("27") " stderr F unknown flag\n" T("27") " stderr F unknown flag\n");
        for (int i = 0; i < 2; i++)
                log_keep_failed(*state, "etcd", BEGIN_NS / 1000 + 5000000);
        assert_int_equal(tmp_count(tmp_path(*state, TRIARCH_FAILED_LOGS_DIR, path)), 1);
        assert_printed(*state, window(0, 9), "old|stopping|unknown flag|unknown flag|");
        assert_int_equal(unlink(tmp_path(*state, failed, path)), 0);
        assert_printed(*state, window(0, 9), "old|stopping|unknown flag|unknown flag|");
        for (int i = 10; i < 10 + LOG_KEEP_FILES; i++) {
                put_file(*state, failed, i, i + 1);
                log_keep_failed(*state, "etcd", BEGIN_NS / 1000 + 5000000);
        }
        assert_printed(*state, window(0, 9), "old|stopping|");
        assert_int_equal(count(*state, window(10, 100), LOG_BATCH_BYTES), LOG_KEEP_FILES);
        put_file(*state, failed, 100, 20100);
        log_keep_failed(*state, "etcd", BEGIN_NS / 1000 + 5000000);
        assert_int_equal(unlink(tmp_path(*state, failed, path)), 0);
        assert_int_equal(count(*state, window(100, 30000), LOG_BATCH_BYTES), LOG_KEEP_BYTES / 101);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(lines_are_joined_and_sorted_across_time_zones),
                tmp_test(binary_bytes_and_escapes_are_printed_as_text),
                tmp_test(huge_lines_are_shortened),
                tmp_test(a_line_spans_rotations_but_not_restarts),
                tmp_test(rotated_files_are_read_once),
                tmp_test(a_damaged_file_matters_only_in_its_window),
                tmp_test(a_window_does_not_read_what_lies_before_it),
                tmp_test(a_clock_that_was_set_back_hides_nothing),
                tmp_test(compressed_files_after_a_step_of_the_clock),
                tmp_test(lines_with_one_timestamp_exceed_a_batch),
                tmp_test(the_kubelet_may_use_another_directory),
                tmp_test(a_rollback_keeps_the_failed_log),
        };

        setenv("TZ", "UTC0", 1);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
