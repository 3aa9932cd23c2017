/* A stand-in for systemd on the socket DIR/bus, for commands that restart the kubelet in a test without one.
 *
 * units DIR
 *
 * The kubelet is active unless DIR/stopped exists. The agent is active if DIR/agent exists, and no other unit
 * is installed. Each job is printed, waits while the test holds an flock on DIR, and then succeeds without
 * any effect. The system is shutting down if DIR/stopping exists. */
#include "agent/base/clients/unit.h"
#include "tests/unit/unit_states.h"
#include <sys/file.h>

#define MANAGER "/org/freedesktop/systemd1"
#define JOB     MANAGER "/job/1"

static int await_test(void) {
        CLEANUP(closep) int dir = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        return dir < 0 || flock(dir, LOCK_SH) < 0 ? -errno : 0;
}

static int run_job(sd_bus_message *call) {
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *done = NULL;
        const char *unit;
        int r;

        if ((r = sd_bus_message_read(call, "s", &unit)) < 0)
                return r;
        dprintf(STDOUT_FILENO, "%s %s\n", sd_bus_message_get_member(call), unit);
        if ((r = await_test()) < 0)
                return r;
        if ((r = sd_bus_reply_method_return(call, "o", JOB)) < 0)
                return r;
        if ((r = sd_bus_message_new_signal(sd_bus_message_get_bus(call), &done, MANAGER,
                                           "org.freedesktop.systemd1.Manager", "JobRemoved")) < 0 ||
            (r = sd_bus_message_set_sender(done, ":1.0")) < 0 ||
            (r = sd_bus_message_append(done, "uoss", 1, JOB, unit, "done")) < 0)
                return r;
        return sd_bus_send(NULL, done, NULL);
}

static int answer(sd_bus_message *m, void *userdata, sd_bus_error *error) {
        struct unit_status units[] = {
                { .name = UNIT_KUBELET, .state = access("stopped", F_OK) == 0 ? "inactive" : "active" },
                { .name = access("agent", F_OK) == 0 ? UNIT_AGENT : NULL, .state = "active" },
                { 0 }
        };

        (void)userdata;
        if (sd_bus_message_is_method_call(m, NULL, "AddMatch") ||
            sd_bus_message_is_method_call(m, NULL, "Reload"))
                return sd_bus_reply_method_return(m, "");
        if (sd_bus_message_is_method_call(m, NULL, "GetUnitFileState"))
                return sd_bus_reply_method_return(m, "s", "disabled");
        if (sd_bus_message_is_method_call(m, NULL, "Get") && !strcmp(sd_bus_message_get_path(m), MANAGER))
                return sd_bus_reply_method_return(m, "v", "s",
                                                  access("stopping", F_OK) == 0 ? "stopping" : "running");
        if (sd_bus_message_is_method_call(m, NULL, "StartUnit") ||
            sd_bus_message_is_method_call(m, NULL, "RestartUnit") ||
            sd_bus_message_is_method_call(m, NULL, "StopUnit"))
                return run_job(m);
        return unit_states_answer(m, units, error);
}

int main(int argc, char **argv) {
        const struct sockaddr_un at = { .sun_family = AF_UNIX, .sun_path = "bus" };
        CLEANUP(closep) int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (argc != 2 || listener < 0 || chdir(argv[1]) < 0 ||
            bind(listener, (const struct sockaddr *)&at, sizeof at) < 0 || listen(listener, 4) < 0) {
                perror("units DIR");
                return 1;
        }
        signal(SIGCHLD, SIG_IGN);
        for (;;) {
                CLEANUP(closep) int fd = accept(listener, NULL, NULL);

                if (fd >= 0 && fork() == 0) {
                        unit_states_serve(fd, answer, NULL);
                        _exit(0);
                }
        }
}
