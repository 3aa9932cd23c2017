/* The confirmation that a removed master has stopped, after which the cluster forgets it.
 * tests/net/test_gone.sh has a real etcd. */
#include "agent/base/common/program.h"
#include "agent/setup/reset/retire.h"
#include "agent/state/members/retired.h"
#include "tests/unit/private_master.h"
#include "tests/unit/unit_states.h"
#include "tests/unit/virtual_clock.h"
#include <errno.h>

/* Replaces the function of the C library, so that the wait for ARP replies ends on the virtual clock too. */
int poll(struct pollfd *fds, nfds_t n, int timeout_ms) {
        const struct timespec timeout = { timeout_ms / 1000, timeout_ms % 1000 * 1000000L };
        const int r = ppoll(fds, n, timeout_ms < 0 ? NULL : &timeout, NULL);

        if (r == 0)
                nanosleep(&timeout, NULL);
        return r;
}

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

/* Gives the node IP to a second host on the link of add_interface(). Returns the process that keeps it. */
static pid_t start_twin(void) {
        static const char script[] = "ip link set eth1 up && ip address add 192.0.2.1/24 dev eth1";
        char pid[16], output[256];
        int status;
        const pid_t twin = fork();

        assert_return_code(twin, errno);
        if (twin == 0) {
                if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && unshare(CLONE_NEWNET) == 0)
                        raise(SIGSTOP);
                _exit(1);
        }
        assert_int_equal(waitpid(twin, &status, WUNTRACED), twin);
        assert_true(WIFSTOPPED(status));
        snprintf(pid, sizeof pid, "%d", twin);
        assert_int_equal(
                program_all_output((const char *[]){ "ip", "link", "set", "eth1", "netns", pid, NULL }, 60000,
                                   output, sizeof output),
                0);
        assert_string_equal(output, "");
        assert_int_equal(
                program_all_output((const char *[]){ "nsenter", "-n", "-t", pid, "sh", "-c", script, NULL },
                                   60000, output, sizeof output),
                0);
        assert_string_equal(output, "");
        return twin;
}

static unsigned stops;

static void count_stop(const struct config *) {
        stops++;
}

/* No etcd runs, so the original gets only as far as its first request. */
static void test_only_the_original_confirms(void **state) {
        const struct retired note = { .reason = "it was removed", .told_by = "https://127.0.0.1:2479" };
        CLEANUP(config_freep) struct config *parsed = parse((struct settings){ 0 });
        struct config c = *parsed;
        struct reconcile x;
        struct error e;
        pid_t twin;

        c.cri_socket = (char[]){ "/run/absent.sock" };
        assert_int_equal(file_mkdir_p("/etc/triarch", 0700), 0);
        assert_int_equal(retired_store("", &note, &e), 0);
        assert_int_equal(reconcile_init(&x, "", &c, NULL, &e), 0);
        assert_true(retire_run(&x, count_stop, &e) < 0);
        assert_contains(e.message, "no longer has its node IP 192.0.2.1");
        assert_int_equal(stops, 1);

        assert_int_equal(add_interface(state), 0);
        assert_true(retire_run(&x, count_stop, &e) < 0);
        assert_contains(e.message, note.told_by);

        twin = start_twin();
        assert_true(retire_run(&x, count_stop, &e) < 0);
        kill(twin, SIGKILL);
        waitpid(twin, NULL, 0);
        assert_contains(e.message, "another machine also has the node IP 192.0.2.1");
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_the_original_confirms) };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
