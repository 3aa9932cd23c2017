#include "agent/failover/daemon/heartbeat.h"

#include <errno.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>

/* A beat may come up to a period late, so that it shares a wake-up with other work. */
enum { LONGEST_PERIOD_US = CLEANER_FEED_US / 2, PERIODS_PER_WATCHDOG = 4 };

struct heartbeat {
        const struct cleaner *cleaner;
        sd_event_source *timer;
        uint64_t period_us;
        bool watchdog;
        int fd; /* -1: not started by systemd */
        struct sockaddr_un to;
        socklen_t to_size;
};

void heartbeat_notify(const struct heartbeat *h, const char *fmt, ...) {
        char text[512];
        va_list ap;

        if (!h || h->fd < 0)
                return;
        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        (void)sendto(h->fd, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)&h->to,
                     h->to_size);
}

uint64_t heartbeat_gap_us(const struct heartbeat *h) {
        return 2 * h->period_us;
}

static int on_beat(sd_event_source *s, uint64_t usec, void *userdata) {
        struct heartbeat *h = userdata;

        (void)usec;
        cleaner_feed(h->cleaner);
        if (h->watchdog)
                heartbeat_notify(h, "WATCHDOG=1");
        sd_event_source_set_time_relative(s, h->period_us);
        return 0;
}

/* A name that starts with @ is in the abstract namespace (sd_notify(3)). */
static int open_socket(struct heartbeat *h) {
        const char *path = getenv("NOTIFY_SOCKET");
        const size_t n = path ? strlen(path) : 0;

        if (n == 0 || n >= sizeof h->to.sun_path)
                return 0;
        h->to.sun_family = AF_UNIX;
        memcpy(h->to.sun_path, path, n);
        if (*path == '@')
                h->to.sun_path[0] = '\0';
        h->to_size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + n);
        h->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        return h->fd < 0 ? -errno : 0;
}

DEFINE_CLEANUP(struct heartbeat *, heartbeat_free)

int heartbeat_new(sd_event *loop, const struct cleaner *cleaner, struct heartbeat **ret) {
        CLEANUP(heartbeat_freep) struct heartbeat *h = calloc(1, sizeof *h);
        uint64_t watchdog_us = 0;
        int r;

        if (!h)
                return -ENOMEM;
        *h = (struct heartbeat){ .cleaner = cleaner, .period_us = LONGEST_PERIOD_US, .fd = -1 };
        h->watchdog = sd_watchdog_enabled(false, &watchdog_us) > 0;
        if (h->watchdog && watchdog_us / PERIODS_PER_WATCHDOG < h->period_us)
                h->period_us = watchdog_us / PERIODS_PER_WATCHDOG;
        /* A flood of datagrams must not starve the timer, so it comes before them. */
        if ((r = open_socket(h)) < 0 ||
            (r = sd_event_add_time_relative(loop, &h->timer, CLOCK_MONOTONIC, 0, h->period_us, on_beat, h)) <
                    0 ||
            (r = sd_event_source_set_priority(h->timer, SD_EVENT_PRIORITY_IMPORTANT - 1)) < 0 ||
            (r = sd_event_source_set_enabled(h->timer, SD_EVENT_ON)) < 0)
                return r;
        *ret = TAKE_PTR(h);
        return 0;
}

void heartbeat_free(struct heartbeat *h) {
        if (!h)
                return;
        sd_event_source_disable_unref(h->timer);
        closep(&h->fd);
        free(h);
}
