/* The signs of damage in etcd's log, and the temporary flags in its manifest. */
#include "tests/unit/tree_file.h"

#include "agent/base/common/paths.h"
#include "agent/lifecycle/repair/damage.h"
#include "agent/lifecycle/repair/manifest.h"
#include <utime.h>

#define LINE(text) "2026-01-01T00:00:00.0Z stderr F " text "\n"
#define ZAP(level, message, error)                                                                           \
        LINE("{\"level\":\"" level "\",\"msg\":\"" message "\",\"error\":\"" error "\"}")
#define TORN             ZAP("fatal", "discovery failed", "walpb: crc mismatch")
#define SIGBUS_IN(frame) LINE("fatal error: fault") LINE("[signal SIGBUS: bus error code=0x2]") LINE(frame)

#define CRASH(message, frame, caller) LINE(message) LINE("goroutine 7 [running]:") LINE(frame) LINE(caller)
#define BOUNDS     "panic: runtime error: slice bounds out of range [::6703517582] with length 2147483647"
#define BBOLT      "go.etcd.io/bbolt.unsafeByteSlice(...)"
#define OPEN       "go.etcd.io/bbolt.Open({0xc0000, 0x1c}, 0x180)"
#define NEW_SERVER "go.etcd.io/etcd/server/v3/etcdserver.NewServer({0x1})"
#define APPLY      "go.etcd.io/etcd/server/v3/etcdserver.(*EtcdServer).apply(0x1)"

static void expect_all(const char *const *logs, size_t n, bool damaged) {
        char line[LOG_TAIL_SIZE];

        for (size_t i = 0; i < n; i++)
                if (damage_in_log(logs[i], strlen(logs[i]), line) != damaged)
                        fail_msg("wrong verdict for: %s", logs[i]);
}

/* What etcd 3.5.16 printed after its files were overwritten, truncated or deleted. */
static void test_damage_is_recognized(void **state) {
        static const char *const logs[] = {
                TORN,
                ZAP("fatal", "discovery failed", "proto: illegal wireType 6"),
                LINE("panic: cannot use none as id") LINE("goroutine 1 [running]:"),
                ZAP("panic", "failed to open database", "invalid database")
                        LINE("panic: failed to open database"),
                ZAP("panic", "failed to open database", "file size too small"),
                LINE("panic: assertion failed: Page expected to be: 23, but self identifies as 0"),
                CRASH(BOUNDS, BBOLT, OPEN),
                CRASH(BOUNDS, "go.etcd.io/bbolt/internal/common.UnsafeByteSlice(...)", NEW_SERVER),
                CRASH("panic: runtime error: index out of range [968419171995648]", BBOLT, OPEN),
                CRASH("fatal error: fault", "bytes.Compare(...)", OPEN),
                LINE("panic: failed to Unmarshal lease proto item; lease ID=694da2c34261393e"),
                /* Newer protobuf libraries vary the space. */
                ZAP("fatal", "discovery failed", "proto:\u00a0cannot parse invalid wire-format data"),
                SIGBUS_IN("go.etcd.io/bbolt.(*page).fastCheck(0x7fa6a4017000, 0x17)"),
                ZAP("panic", "failed to recover v3 backend from snapshot",
                    "failed to find database snapshot file (snap: snapshot file doesn't exist)"),
        };

        (void)state;
        expect_all(logs, ARRAY_SIZE(logs), true);
}

static void test_other_failures_are_not_damage(void **state) {
        static const char *const logs[] = {
                "",
                ZAP("fatal", "discovery failed", "cannot access data directory: no space left on device"),
                ZAP("fatal", "failed to read WAL, cannot be repaired", "no space left on device"),
                ZAP("fatal", "failed to read WAL, cannot be repaired", "input/output error"),
                ZAP("panic", "failed to open database", "open db: permission denied"),
                ZAP("fatal", "discovery failed", "listen tcp: bind: address already in use"),
                ZAP("warn", "failed to copy", "no space left on device")
                        ZAP("fatal", "failed to repair WAL",
                            "unexpected EOF: [wal] max entry size limit exceeded"),
                LINE("flag provided but not defined: -x"),
                ZAP("warn", "server error", "the member has been permanently removed from the cluster"),
                ZAP("warn", "failed to read a snap file", "snap: crc mismatch"),
                SIGBUS_IN("runtime.memmove()"),
                LINE(BOUNDS),
                CRASH(BOUNDS, BBOLT, APPLY),
                CRASH(BOUNDS, BBOLT, APPLY) LINE("goroutine 1 [select]:") LINE(NEW_SERVER),
                CRASH(BOUNDS, APPLY, BBOLT) LINE(NEW_SERVER),
                CRASH("panic: runtime error: invalid memory address or nil pointer dereference", BBOLT, OPEN),
                CRASH("fatal error: runtime: out of memory", BBOLT, OPEN),
        };

        (void)state;
        expect_all(logs, ARRAY_SIZE(logs), false);
}

static void put_aged(void *root, const char *path, const char *text, time_t age_s) {
        const struct utimbuf times = { .modtime = time(NULL) - age_s };
        char real[PATH_MAX];

        tree_put(root, path, text);
        assert_int_equal(utime(tmp_path(root, path, real), &times), 0);
}

#define LOGS "/var/log/pods/kube-system_etcd-n1_1/etcd/"

static void test_only_a_current_log_counts(void **state) {
        char line[LOG_TAIL_SIZE];

        put_aged(*state, KUBE_ETCD_MANIFEST, "", 7200);
        put_aged(*state, LOGS "0.log", TORN, 3600);
        assert_false(damage_find(*state, line));
        put_aged(*state, LOGS "0.log", TORN, -3600); /* the clock was set back */
        assert_false(damage_find(*state, line));
        put_aged(*state, LOGS "1.log", TORN, 5);
        assert_true(damage_find(*state, line));
        assert_string_equal(line, "discovery failed: walpb: crc mismatch");
        put_aged(*state, KUBE_ETCD_MANIFEST, "", 0);
        assert_false(damage_find(*state, line));
        put_aged(*state, KUBE_ETCD_MANIFEST, "", -3600);
        assert_true(damage_find(*state, line));
        put_aged(*state, LOGS "2.log", LINE("ready to serve client requests"), 0);
        assert_false(damage_find(*state, line));
}

#define POD "kind: Pod\nspec:\n  containers:\n  - name: etcd\n    command:"

static void test_join_flags_leave_no_trace(void **state) {
        static const char *const manifests[] = {
                POD "\n    - etcd\n    - --initial-cluster=a=x # a comment\n    - --name=a\n",
                POD "\r\n      - etcd\r\n      - \"--initial-cluster=a=x\"\r\n      - "
                    "--initial-cluster-state=new\r\n",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(manifests); i++) {
                CLEANUP(freep) char *first = repair_manifest_edit(manifests[i], "a=x,b=y");
                CLEANUP(freep) char *second = repair_manifest_edit(first, "a=https://[fd00::1]:2380");
                CLEANUP(freep) char *restored = repair_manifest_edit(second, NULL);

                assert_contains(second, "--initial-cluster=a=https://[fd00::1]:2380");
                assert_contains(second, "--initial-cluster-state=existing");
                assert_null(strstr(second, "b=y"));
                assert_string_equal(restored, manifests[i]);
        }
        assert_null(repair_manifest_edit(POD " [etcd, --initial-cluster=a=x]\n", "a=x,b=y"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_damage_is_recognized),
                cmocka_unit_test(test_other_failures_are_not_damage),
                tmp_test(test_only_a_current_log_counts),
                cmocka_unit_test(test_join_flags_leave_no_trace),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
