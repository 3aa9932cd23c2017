#include "agent/base/clients/shutdown.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <fcntl.h>
#include <systemd/sd-bus.h>
#include <time.h>

#define PRIVATE_SOCKET "unix:path=/run/systemd/private"
#define SCHEDULED      "/run/systemd/shutdown/scheduled" /* logind keeps it while a shutdown is scheduled */

enum { SCHEDULED_MAX = 64 * 1024 }; /* it includes the wall message */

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

bool shutdown_scheduled(struct shutdown_schedule *ret) {
        CLEANUP(freep) char *text = NULL;
        char mode[24] = "shutdown", when[48];
        time_t at_s = 0;
        struct tm tm;

        if (access(SCHEDULED, F_OK) < 0)
                return false;
        (void)file_read(SCHEDULED, SCHEDULED_MAX, &text, NULL); /* only for the description */
        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                if (!strncmp(line, "USEC=", strlen("USEC=")))
                        at_s = (time_t)(strtoull(line + strlen("USEC="), NULL, 10) / 1000000);
                (void)sscanf(line, "MODE=%23[a-z-]", mode);
        }
        snprintf(ret->text, sizeof ret->text, "%s", mode);
        /* In local time, like the argument of shutdown(8). */
        if (at_s > 0 && localtime_r(&at_s, &tm) && strftime(when, sizeof when, "%F %R %Z", &tm) > 0)
                text_append(ret->text, sizeof ret->text, " at %s", when);
        return true;
}

int shutdown_pending(struct error *e) {
        struct shutdown_schedule unused;
        int r;

        if (shutdown_scheduled(&unused))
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
