/* A stand-in for systemd that reports the states of units from a table. It starts nothing, and only
 * counts a restart. */
#ifndef TESTS_UNIT_STATES_H
#define TESTS_UNIT_STATES_H

#include "agent/base/util/macros.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <systemd/sd-bus.h>

struct unit_status {
        const char *name, *state; /* a NULL name ends the table, and stands for all other units */
        const char *job;          /* the type of its queued job, or NULL */
        const char *what;         /* of a mount unit */
        unsigned restarts;
        uint64_t active_since_us;
};

static int unit_states_property(sd_bus_message *m, const struct unit_status *units) {
        const char *path = sd_bus_message_get_path(m), *interface, *name;
        const struct unit_status *u = &units[strtoul(path + 1, NULL, 10)];

        if (sd_bus_message_read(m, "ss", &interface, &name) < 0)
                return -EINVAL;
        if (!strcmp(name, "Job"))
                return sd_bus_reply_method_return(m, "v", "(uo)", u->job ? 7 : 0, u->job ? path : "/");
        if (!strcmp(name, "JobType"))
                return sd_bus_reply_method_return(m, "v", "s", u->job);
        if (!strcmp(name, "What"))
                return sd_bus_reply_method_return(m, "v", "s", u->what);
        if (!strcmp(name, "NRestarts"))
                return sd_bus_reply_method_return(m, "v", "u", u->restarts);
        if (!strcmp(name, "ActiveEnterTimestamp"))
                return sd_bus_reply_method_return(m, "v", "t", u->active_since_us);
        if (!strcmp(name, "LoadState"))
                return sd_bus_reply_method_return(m, "v", "s", u->name ? "loaded" : "not-found");
        return sd_bus_reply_method_return(m, "v", "s", u->name ? u->state : "inactive");
}

static int unit_states_restart(sd_bus_message *m, struct unit_status *unit) {
        CLEANUP(sd_bus_message_unrefp) sd_bus_message *done = NULL;

        unit->restarts++;
        if (sd_bus_reply_method_return(m, "o", "/job") < 0 ||
            sd_bus_message_new_signal(sd_bus_message_get_bus(m), &done, "/org/freedesktop/systemd1",
                                      "org.freedesktop.systemd1.Manager", "JobRemoved") < 0 ||
            sd_bus_message_set_sender(done, "org.freedesktop.systemd1") < 0 ||
            sd_bus_message_append(done, "uoss", 7, "/job", unit->name, "done") < 0)
                return -EIO;
        return sd_bus_send(NULL, done, NULL);
}

/* A unit's object path is its index in the table. */
static int unit_states_answer(sd_bus_message *m, void *userdata, sd_bus_error *unused) {
        const bool restart = sd_bus_message_is_method_call(m, NULL, "RestartUnit");
        struct unit_status *units = userdata;
        const char *name;
        char path[32];
        size_t i = 0;

        (void)unused;
        if (sd_bus_message_is_method_call(m, NULL, "Hello"))
                return sd_bus_reply_method_return(m, "s", ":1.1");
        if (sd_bus_message_is_method_call(m, NULL, "Subscribe") ||
            sd_bus_message_is_method_call(m, NULL, "AddMatch"))
                return sd_bus_reply_method_return(m, "");
        if (sd_bus_message_is_method_call(m, NULL, "Get"))
                return unit_states_property(m, units);
        if (!(restart || sd_bus_message_is_method_call(m, NULL, "LoadUnit")) ||
            sd_bus_message_read(m, "s", &name) < 0)
                return 0;
        while (units[i].name && strcmp(units[i].name, name) != 0)
                i++;
        if (restart)
                return unit_states_restart(m, &units[i]);
        snprintf(path, sizeof path, "/%zu", i);
        return sd_bus_reply_method_return(m, "o", path);
}

static void unit_states_serve(int fd, sd_bus_message_handler_t answer, void *userdata) {
        const sd_id128_t id = { .bytes = { 1 } };
        sd_bus *bus = NULL;
        int r;

        if (sd_bus_new(&bus) < 0 || sd_bus_set_fd(bus, fd, fd) < 0 || sd_bus_set_server(bus, 1, id) < 0)
                _exit(1);
        if (sd_bus_add_filter(bus, NULL, answer, userdata) < 0 || sd_bus_start(bus) < 0)
                _exit(1);
        while ((r = sd_bus_process(bus, NULL)) >= 0)
                if (r == 0)
                        sd_bus_wait(bus, UINT64_MAX);
        sd_bus_close_unref(bus);
}

/* Serves one connection after the other, as this process's system bus. `dir` is a tmp_test's state. */
static inline pid_t unit_states_start(void *dir, const struct unit_status *units) {
        const int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_un at = { .sun_family = AF_UNIX };
        char path[PATH_MAX], address[PATH_MAX];
        pid_t pid;

        snprintf(at.sun_path, sizeof at.sun_path, "%.100s", tmp_path(dir, "bus", path));
        snprintf(address, sizeof address, "unix:path=%s", at.sun_path);
        (void)unlink(at.sun_path);
        assert_return_code(bind(listener, (struct sockaddr *)&at, sizeof at), errno);
        assert_return_code(listen(listener, 4), errno);
        assert_return_code(setenv("DBUS_SYSTEM_BUS_ADDRESS", address, 1), errno);
        assert_return_code(pid = fork(), errno);
        if (pid == 0) {
                (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* after a failed assertion */
                for (;;)
                        unit_states_serve(accept(listener, NULL, NULL), unit_states_answer, (void *)units);
        }
        close(listener);
        return pid;
}

static inline void unit_states_stop(pid_t pid) {
        kill(pid, SIGKILL);
        waitpid(pid, NULL, 0);
}

#endif
