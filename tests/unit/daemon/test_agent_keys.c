/* A key file is read again, off the loop. */
#include "agent/failover/daemon/priv.h"
#include "agent/state/members/vip_key.h"
#include "tests/unit/tmpdir.h"
#include <semaphore.h>

struct fixture {
        struct agent agent;
        struct agent_keys in_use;
        struct agent_transport exchange;
        struct vrrp_keys written;
        char path[PATH_MAX];
};

static void write_a_key_more(struct fixture *f) {
        struct error e;
        uint16_t id;

        assert_int_equal(vip_key_add(&f->written, &id, &e), 0);
        unlink(f->path);
        assert_int_equal(vip_key_create(f->path, getegid(), &f->written, &e), 0);
}

static struct fixture *fixture_new(void *dir) {
        struct fixture *f = test_calloc(1, sizeof *f);

        f->in_use.path = tmp_path(dir, "vip.key", f->path);
        f->agent.journal.fd = -1;
        f->agent.keys = &f->in_use;
        f->agent.n_keys = 1;
        f->agent.exchange = &f->exchange;
        assert_true(sd_event_new(&f->agent.loop) >= 0);
        assert_int_equal(worker_new(f->agent.loop, &f->agent.worker), 0);
        write_a_key_more(f);
        return f;
}

static void fixture_free(struct fixture *f) {
        worker_free(f->agent.worker);
        sd_event_unref(f->agent.loop);
        test_free(f);
}

static void run_until_read(struct agent *a) {
        while (agent_keys_reading(a))
                assert_true(sd_event_run(a->loop, UINT64_MAX) >= 0);
}

static int post(void *arg) {
        return sem_post(arg);
}

static void posted(void *arg, int r) {
        (void)r;
        free(arg);
}

/* The thread has done its jobs, and the loop has not heard of it. */
static void wait_for_thread(struct agent *a) {
        sem_t *s = malloc(sizeof *s);

        assert_int_equal(sem_init(s, 0, 0), 0);
        assert_int_equal(worker_run(a->worker, &(struct worker_job){ post, posted, free, s }), 0);
        assert_int_equal(sem_wait(s), 0);
}

/* The timer of the next report is not enough: a message that comes at that moment puts it off, each time. */
static void test_others_are_told_at_once(void **state) {
        struct fixture *f = fixture_new(*state);

        agent_keys_reload(&f->agent);
        run_until_read(&f->agent);
        assert_int_equal(f->in_use.keys.n, 1);
        assert_true(f->agent.role_changed);
        fixture_free(f);
}

static void test_file_changes_while_it_is_read(void **state) {
        struct fixture *f = fixture_new(*state);

        agent_keys_reload(&f->agent);
        wait_for_thread(&f->agent);
        write_a_key_more(f);
        agent_keys_reload(&f->agent);
        agent_keys_reload(&f->agent);
        run_until_read(&f->agent);
        assert_int_equal(f->in_use.keys.n, 2);
        assert_int_equal(f->in_use.loads, 2);
        fixture_free(f);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_others_are_told_at_once),
                                            tmp_test(test_file_changes_while_it_is_read) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
