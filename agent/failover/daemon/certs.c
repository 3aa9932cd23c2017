/* The expiry dates of this machine's certificates, from the file that root writes
 * (agent/failover/health/expiry.h). */
#include "agent/failover/daemon/priv.h"
#include <errno.h>

enum { EVERY_US = 5000000, URGENT_DAYS = 7 };

/* Logs an upcoming expiry once for each remaining day. */
static void log_expiry(struct agent *a) {
        char text[EXPIRY_TEXT];
        struct timespec now;
        long days;

        clock_gettime(CLOCK_REALTIME, &now);
        if (!expiry_soon(&a->expiry, now.tv_sec, expiry_notice_s(a->config->certificate_validity_s), &days,
                         text)) {
                a->told_days = LONG_MAX;
                return;
        }
        if (days != a->told_days)
                agent_note(a, days < URGENT_DAYS ? LOG_ERR : LOG_WARNING, "notice", text);
        a->told_days = days;
}

/* Reads the file in the loop: it is 2 KB on a tmpfs, so a worker job would cost more. After any error, the
 * dates are unknown. */
static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;

        if (expiry_read(EXPIRY_FILE, &a->expiry) == -ENOENT)
                (void)expiry_read(EXPIRY_FIRST_FILE, &a->expiry);
        log_expiry(a);
        sd_event_source_set_time(s, usec + EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        return 0;
}

int agent_certs_init(struct agent *a) {
        a->told_days = LONG_MAX;
        return !a->config->cluster ? 0
                                   : sd_event_add_time_relative(a->loop, &a->certs_timer, CLOCK_MONOTONIC, 0,
                                                                AGENT_ACCURACY_US, on_timer, a);
}

void agent_certs_done(struct agent *a) {
        a->certs_timer = sd_event_source_disable_unref(a->certs_timer);
}
