/* The confirmation that a removed master has stopped, after which the cluster forgets it.
 * tests/net/test_gone.sh has a real etcd. */
#include "agent/setup/reset/retire.h"
#include "agent/state/members/retired.h"
#include "tests/unit/private_master.h"
#include "tests/unit/unit_states.h"
#include "tests/unit/virtual_clock.h"
#include <errno.h>

/* Answers as a systemd without any unit file, in which each job is done at once. */
static int answer(sd_bus_message *m, void *userdata, sd_bus_error *error) {
        static const struct unit_status units[] = { { 0 } };
        const char *method = sd_bus_message_get_member(m);
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *removed = NULL;
        sd_bus *bus = sd_bus_message_get_bus(m);

        (void)userdata;
        if (!strcmp(method, "DisableUnitFiles"))
                return sd_bus_reply_method_return(m, "a(sss)", 0);
        if (strcmp(method, "StopUnit") != 0 && strcmp(method, "RestartUnit") != 0)
                return unit_states_answer(m, (void *)units, error);
        (void)sd_bus_reply_method_return(m, "o", "/job");
        (void)sd_bus_message_new_signal(bus, &removed, "/org/freedesktop/systemd1",
                                        "org.freedesktop.systemd1.Manager", "JobRemoved");
        (void)sd_bus_message_set_sender(removed, "org.freedesktop.systemd1");
        (void)sd_bus_message_append(removed, "uoss", 1, "/job", "", "done");
        return sd_bus_send(bus, removed, NULL);
}

/* Replaces the function of libsystemd. Each connection gets its own server, because several are open at once.
 */
int sd_bus_open_system(sd_bus **ret) {
        int fds[2];
        pid_t child;

        assert_return_code(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), errno);
        assert_return_code(child = fork(), errno);
        if (child == 0) {
                close(fds[0]);
                unit_states_serve(fds[1], answer, NULL);
                _exit(0);
        }
        close(fds[1]);
        assert_true(sd_bus_new(ret) >= 0);
        assert_true(sd_bus_set_fd(*ret, fds[0], fds[0]) >= 0);
        return sd_bus_start(*ret);
}

/* No etcd runs, so the original gets only as far as its first request. */
static void test_only_the_original_confirms(void **state) {
        const struct retired note = { .reason = "it was removed", .told_by = "https://127.0.0.1:2479" };
        CLEANUP(config_freep) struct config *parsed = parse((struct settings){ 0 });
        struct config c = *parsed;
        struct reconcile x;
        struct error e;

        c.cri_socket = (char[]){ "/run/absent.sock" };
        assert_int_equal(file_mkdir_p("/etc/triarch", 0700), 0);
        assert_int_equal(retired_store("", &note, &e), 0);
        assert_int_equal(reconcile_init(&x, "", &c, NULL, &e), 0);
        assert_true(retire_run(&x, &e) < 0);
        assert_contains(e.message, "no longer has its node IP 192.0.2.1");

        assert_int_equal(add_interface(state), 0);
        assert_true(retire_run(&x, &e) < 0);
        assert_contains(e.message, note.told_by);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_the_original_confirms) };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
