#include "agent/base/clients/shutdown.h"
#include <errno.h>
#include <fcntl.h>
#include <systemd/sd-bus.h>

#define PRIVATE_SOCKET "unix:path=/run/systemd/private"
#define SCHEDULED      "/run/systemd/shutdown/scheduled" /* logind keeps it while a shutdown is scheduled */

/* Tests whether logind is preparing a shutdown. Its inhibitors can delay a requested shutdown by several
 * seconds, during which systemd does not know about it yet. Without logind there is no such delay. */
static bool is_preparing(void) {
        CLEANUP(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
        int is_preparing = 0;

        if (sd_bus_open_system(&bus) < 0)
                return false;
        sd_bus_get_property_trivial(bus, "org.freedesktop.login1", "/org/freedesktop/login1",
                                    "org.freedesktop.login1.Manager", "PreparingForShutdown", NULL, 'b',
                                    &is_preparing);
        return is_preparing;
}

static int open_private(sd_bus **ret) {
        CLEANUP(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
        int r;

        if ((r = sd_bus_new(&bus)) < 0 || (r = sd_bus_set_address(bus, PRIVATE_SOCKET)) < 0 ||
            (r = sd_bus_start(bus)) < 0)
                return r;
        *ret = TAKE_PTR(bus);
        return 0;
}

int shutdown_in_progress(struct error *e) {
        CLEANUP(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
        CLEANUP(freep) char *state = NULL;
        int r = open_private(&bus);

        if (r == 0)
                r = sd_bus_get_property_string(bus, "org.freedesktop.systemd1", "/org/freedesktop/systemd1",
                                               "org.freedesktop.systemd1.Manager", "SystemState", NULL,
                                               &state);
        if (r < 0)
                return error_errno(e, r, NULL, "failed to ask systemd whether this node is shutting down");
        return !strcmp(state, "stopping");
}

int shutdown_pending(struct error *e) {
        int r;

        if (access(SCHEDULED, F_OK) == 0)
                return 1;
        r = shutdown_in_progress(e);
        return r == 0 ? is_preparing() : r;
}

int boot_id(char out[BOOT_ID_SIZE]) {
        int fd = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC);
        ssize_t n;

        if (fd < 0)
                return -errno;
        n = read(fd, out, BOOT_ID_SIZE - 1);
        close(fd);
        if (n != BOOT_ID_SIZE - 1)
                return -EIO;
        out[n] = '\0';
        return 0;
}
