/* The findings Snapshot and SnapshotCopy. */
#include "agent/base/common/paths.h"
#include "agent/lifecycle/recheck/checks.h"
#include "agent/lifecycle/snapshot/outcome.h"
#include "agent/lifecycle/snapshot/verdicts.h"
#include "tests/unit/tree_file.h"
#include <utime.h>

#define RESTART "systemctl restart triarch-snapshot.timer triarch-snapshot.service"

static time_t hours_ago(time_t hours) {
        return time(NULL) - hours * 3600;
}

static void become_master(void *root, time_t when) {
        char path[PATH_MAX];

        tree_put(root, TRIARCH_STATE_DIR "/images.lock", "");
        tree_put(root, TRIARCH_MEMBERS_FILE, "{}");
        assert_int_equal(utime(tmp_path(root, TRIARCH_MEMBERS_FILE, path), &(struct utimbuf){ when, when }),
                         0);
}

static void add_snapshot(void *root, time_t when) {
        const struct snapshot_store store = { .dir = TRIARCH_SNAPSHOT_DIR, .prefix = "host1" };
        char path[PATH_MAX];

        assert_int_equal(snapshot_store_name(&store, when, path), 0);
        tree_put(root, path, "data");
}

/* Expects one finding, or none if `text` is NULL. */
static void expect_finding(void *root, const char *text, const char *command) {
        CLEANUP(node_findings_done) struct node_findings found = { .node = "host1", .check = "Snapshot" };
        char share[] = "/share";
        struct config config = { .snapshot_copies = share };
        const struct phase_ctx ctx = { .root = root, .config = &config };

        recheck_snapshot(&ctx, &found);
        recheck_snapshot_copy(&ctx, &found);
        assert_int_equal(found.n, text ? 1 : 0);
        if (!text)
                return;
        assert_non_null(strstr(found.v[0].message, text));
        assert_string_equal(found.v[0].command, command);
}

static void test_only_a_recent_snapshot_counts(void **state) {
        become_master(*state, hours_ago(47));
        expect_finding(*state, NULL, NULL);
        become_master(*state, hours_ago(100));
        expect_finding(*state, "two days", RESTART);
        add_snapshot(*state, hours_ago(49));
        expect_finding(*state, "two days", RESTART);
        add_snapshot(*state, hours_ago(-49));
        expect_finding(*state, "two days", RESTART);
        add_snapshot(*state, hours_ago(47));
        expect_finding(*state, NULL, NULL);
}

static void test_lost_state_directory(void **state) {
        char path[PATH_MAX];

        become_master(*state, hours_ago(1));
        expect_finding(*state, NULL, NULL);
        assert_int_equal(unlink(tmp_path(*state, TRIARCH_STATE_DIR "/images.lock", path)), 0);
        assert_int_equal(rmdir(tmp_path(*state, TRIARCH_STATE_DIR, path)), 0);
        expect_finding(*state, "the snapshots in " TRIARCH_SNAPSHOT_DIR " are missing", RESTART);
}

static void test_masked_units(void **state) {
        static const char *const units[] = { "/etc/systemd/system/triarch-snapshot.timer",
                                             "/run/systemd/system/triarch-snapshot.service" };
        char path[PATH_MAX];

        become_master(*state, hours_ago(100));
        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                snapshot_outcome_store(*state, &(struct snapshot_outcome){ 0 });
                tree_put(*state, units[i], "[Unit]\n");
                expect_finding(*state, "two days", RESTART);
                assert_int_equal(unlink(tmp_path(*state, units[i], path)), 0);
                assert_int_equal(symlink("/dev/null", path), 0);
                expect_finding(*state, NULL, NULL);
                snapshot_outcome_store(
                        *state, &(struct snapshot_outcome){ .directory = "/share", .copy_error = "full" });
                expect_finding(*state, "no copy", "triarch snapshot save --daily");
                assert_int_equal(unlink(path), 0);
        }
}

static void test_failed_snapshot(void **state) {
        static const struct snapshot_verdict good,
                unusable = { SNAPSHOT_UNUSABLE, .missing = { { "no key" }, 1 } };
        char path[PATH_MAX];

        tree_put(*state, "/snapshot", "data");
        snapshot_verdicts_add(*state, tmp_path(*state, "snapshot", path), &unusable);
        expect_finding(*state, "is unusable: no key", RESTART);
        snapshot_verdicts_add(*state, path, &good);
        expect_finding(*state, "the snapshots in " TRIARCH_SNAPSHOT_DIR " are missing", RESTART);
        add_snapshot(*state, hours_ago(1));
        expect_finding(*state, NULL, NULL);
}

static void test_share(void **state) {
        struct snapshot_outcome o = { .directory = "/share", .mount = "/proc", .mount_is_listed = true };

        snapshot_outcome_store(*state, &o);
        expect_finding(*state, NULL, NULL);
        o.displaced = 2;
        snapshot_outcome_store(*state, &o);
        expect_finding(*state, "/share is nearly full", RESTART);
        snprintf(o.mount, sizeof o.mount, "/share");
        snapshot_outcome_store(*state, &o);
        expect_finding(*state, "/share is no longer mounted", RESTART);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_only_a_recent_snapshot_counts),
                tmp_test(test_lost_state_directory),
                tmp_test(test_masked_units),
                tmp_test(test_failed_snapshot),
                tmp_test(test_share),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
