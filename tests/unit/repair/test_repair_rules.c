/* When a member may be repaired, by command and automatically. */
#include "tests/unit/tree_file.h"

#include "agent/lifecycle/repair/rules.h"

enum { OLD = 1, NEW = 77, CLUSTER = 99, DAY_S = 86400, NOW_S = 1000 * DAY_S };

/* One letter for each other member: up or down. The damaged member comes last. */
static struct repair_facts damaged_beside(const char *others) {
        struct repair_facts f = { .node = "own",
                                  .id = OLD,
                                  .enabled = true,
                                  .damaged = true,
                                  .free_bytes = 1 << 30,
                                  .now_s = NOW_S,
                                  .knows_masters = true,
                                  .cluster = CLUSTER };
        struct membership *m = &f.members;

        for (; others[m->n]; m->n++)
                m->v[m->n] = (struct membership_master){ .who = { .id = 10 + m->n, .name = "other" },
                                                         .up = others[m->n] == 'u' };
        m->v[m->n++] = (struct membership_master){ .who = { .id = OLD, .name = "own" }, .self = true };
        m->agreed = membership_count(m, NULL).up > m->n / 2;
        return f;
}

/* A repair that was interrupted after it had added the learner. */
static struct repair_facts interrupted(void) {
        struct repair_facts f = damaged_beside("uu");

        f.journal = (struct repair_journal){ .open = true,
                                             .cluster = CLUSTER,
                                             .damaged = OLD,
                                             .member = NEW,
                                             .began_s = NOW_S,
                                             .attempts = 1 };
        f.id = f.members.v[2].who.id = NEW;
        f.members.v[2].learner = true;
        f.damaged = false;
        return f;
}

static void expect(const struct repair_facts *f, enum repair_mode mode, enum repair_verdict verdict,
                   const char *words) {
        struct error why = { 0 };

        assert_int_equal(repair_decide(f, mode, &why), verdict);
        assert_contains(why.message, words);
}

static void expect_always(const struct repair_facts *f, enum repair_verdict verdict, const char *words) {
        for (enum repair_mode mode = REPAIR_BY_COMMAND; mode <= REPAIR_AUTOMATIC; mode++)
                expect(f, mode, verdict, words);
}

static void expect_only_by_command(const struct repair_facts *f, const char *words) {
        expect(f, REPAIR_AUTOMATIC, REPAIR_NEEDS_COMMAND, words);
        expect(f, REPAIR_BY_COMMAND, REPAIR_ALLOWED, "");
}

static void test_the_others_must_be_healthy(void **state) {
        static const char *const minorities[] = { "", "u", "ud", "uudd" };
        struct repair_facts f = damaged_beside("uu");

        (void)state;
        expect_always(&f, REPAIR_ALLOWED, "");
        f = damaged_beside("uuud");
        expect_always(&f, REPAIR_BLOCKED, "triarch master remove other");
        for (size_t i = 0; i < ARRAY_SIZE(minorities); i++) {
                f = damaged_beside(minorities[i]);
                expect_always(&f, REPAIR_NO_MAJORITY, "triarch recover");
        }
}

static void test_the_member_must_be_damaged(void **state) {
        struct repair_facts f = damaged_beside("uu");

        (void)state;
        f.members.v[2].up = true;
        expect_always(&f, REPAIR_HEALTHY, "");
        f.members.v[2].up = f.damaged = false;
        expect(&f, REPAIR_AUTOMATIC, REPAIR_NO_SIGN, "");
        expect(&f, REPAIR_BY_COMMAND, REPAIR_NO_SIGN, "--force");
        expect(&f, REPAIR_FORCED, REPAIR_ALLOWED, "");
}

static void test_a_former_master_stays_out(void **state) {
        static struct repair_facts f[7];

        (void)state;
        f[0] = f[1] = f[2] = f[3] = damaged_beside("uu");
        f[0].members.n--;               /* removed with etcdctl, or by a recovery */
        f[1].members.v[2].who.id = NEW; /* a successor has its name */
        f[2].marked = true;
        f[3].lock = (struct lock_record){ .node = "own", .step = "remove" };
        f[4] = f[5] = f[6] = interrupted();
        f[4].members.n = f[5].members.n = 2;
        f[4].cluster++; /* recovered in the meantime */
        f[5].marked = true;
        f[6].members.v[2].who.id++;
        for (size_t i = 0; i < ARRAY_SIZE(f); i++)
                expect_always(&f[i], REPAIR_NOT_A_MEMBER, "triarch reset");
}

static void test_obstacles(void **state) {
        struct repair_facts f = damaged_beside("uu");

        (void)state;
        f.lock = (struct lock_record){ .node = "other", .step = "etcd" };
        expect_always(&f, REPAIR_BLOCKED, "other holds the maintenance lock");
        f.lock = (struct lock_record){ .node = "own", .step = "command" };
        expect_always(&f, REPAIR_ALLOWED, "");
        f.minor = 5;
        f.others_minor = 6;
        expect_always(&f, REPAIR_BLOCKED, "run etcd 3.6");
        f.database_bytes = f.free_bytes;
        expect_always(&f, REPAIR_BLOCKED, "1024 MiB free, but the repair needs 1280 MiB");
        f.missing_directory = "/data/my etcd";
        expect_always(&f, REPAIR_BLOCKED, "`mkdir -pm 700 '/data/my etcd' && triarch master repair`");
}

static void test_limits_of_the_automatic_repair(void **state) {
        struct repair_facts f = damaged_beside("uu");

        (void)state;
        f.journal = (struct repair_journal){ .began_s = NOW_S - DAY_S + 1, .attempts = 1 };
        expect_only_by_command(&f, "24 hours");
        f.now_s++;
        expect_always(&f, REPAIR_ALLOWED, "");
        f.now_s = 0; /* a clock without a battery */
        expect_only_by_command(&f, "24 hours");
        f.uptime_s = DAY_S;
        expect_always(&f, REPAIR_ALLOWED, "");
        f.paused = true;
        expect_only_by_command(&f, "paused");
        f.enabled = false;
        expect_only_by_command(&f, "etcdAutoRepair");
}

static void test_an_interrupted_repair_continues(void **state) {
        struct repair_facts f = interrupted();

        (void)state;
        expect_always(&f, REPAIR_ALLOWED, "");
        assert_false(repair_has_new_member(&f));
        f.members.v[2].answers = true;
        assert_true(repair_has_new_member(&f));
        f.members.n--;
        expect_only_by_command(&f, "removed from etcd during the repair");
        f.id = OLD;
        f.journal.member = 0; /* between the removal and the addition */
        expect_always(&f, REPAIR_ALLOWED, "");
        f.members.n++; /* added, but not recorded */
        expect_always(&f, REPAIR_ALLOWED, "");
        f.journal.attempts = 3;
        expect_only_by_command(&f, "three attempts");
}

static void test_a_member_that_has_healed_is_not_rebuilt(void **state) {
        struct repair_facts f = damaged_beside("uuud");

        (void)state;
        f.journal =
                (struct repair_journal){ .open = true, .cluster = CLUSTER, .damaged = OLD, .attempts = 1 };
        assert_false(repair_has_healed(&f));
        expect_always(&f, REPAIR_BLOCKED, "triarch master remove other");
        f.members.v[4].up = true;
        assert_true(repair_has_healed(&f));
        expect_always(&f, REPAIR_ALLOWED, ""); /* nothing stops, so the member that is down is no obstacle */
        f.other_cluster = true;
        assert_false(repair_has_healed(&f));
        f = interrupted();
        f.members.v[2].up = true;
        assert_false(repair_has_healed(&f));
}

static void test_missing_data_waits_for_its_disk(void **state) {
        struct repair_facts f = damaged_beside("uu");

        (void)state;
        f.missing = true;
        expect_always(&f, REPAIR_ALLOWED, "");
        f.disk = (struct disk){ "/dev/b", "/data", .unmounted = true };
        expect(&f, REPAIR_AUTOMATIC, REPAIR_BLOCKED, "mount /data");
        expect(&f, REPAIR_BY_COMMAND, REPAIR_BLOCKED, "mount /data");
        expect(&f, REPAIR_FORCED, REPAIR_ALLOWED, "");
        f.missing = false; /* etcd has already written to the directory below the mount point */
        expect_only_by_command(&f, "not mounted");
}

static void test_a_stopped_kubelet_blocks_only_the_automatic_repair(void **state) {
        struct repair_facts f[] = { damaged_beside("uu"), interrupted(), damaged_beside("") };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(f); i++) {
                f[i].stopped = "kubelet.service";
                expect(&f[i], REPAIR_AUTOMATIC, REPAIR_BLOCKED, "kubelet.service is stopped");
        }
        expect(&f[0], REPAIR_BY_COMMAND, REPAIR_ALLOWED, "");
        f[0].members.v[2].up = true;
        expect_always(&f[0], REPAIR_HEALTHY, "");
}

static void test_data_of_another_cluster_needs_the_command(void **state) {
        struct repair_facts f = damaged_beside("uu");

        (void)state;
        f.other_cluster = f.members.v[2].up = true;
        f.id = NEW;
        expect_only_by_command(&f, "may have restored");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_others_must_be_healthy),
                cmocka_unit_test(test_the_member_must_be_damaged),
                cmocka_unit_test(test_a_former_master_stays_out),
                cmocka_unit_test(test_obstacles),
                cmocka_unit_test(test_a_stopped_kubelet_blocks_only_the_automatic_repair),
                cmocka_unit_test(test_missing_data_waits_for_its_disk),
                cmocka_unit_test(test_data_of_another_cluster_needs_the_command),
                cmocka_unit_test(test_limits_of_the_automatic_repair),
                cmocka_unit_test(test_an_interrupted_repair_continues),
                cmocka_unit_test(test_a_member_that_has_healed_is_not_rebuilt),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
