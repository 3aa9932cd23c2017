/* `triarch status --clock-step`, which the remedy for a wrong clock passes to date(1). */
#include "agent/base/clients/agent.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/common/time_text.h"
#include "agent/cli/needs.h"
#include "agent/cli/status/priv.h"
#include <curl/curl.h>
#include <unistd.h>

static int no_error(struct error *e) {
        return error_set(e, EXIT_FAILED,
                         "no other clock shows that this machine's clock is wrong, so there is no step to "
                         "apply");
}

/* Debian and Ubuntu have moved hwclock into a package that they do not always install. */
static void warn_without_hwclock(void) {
        if (access(CLOCK_RTC_DEVICE, F_OK) < 0 || access("/usr/sbin/hwclock", X_OK) == 0 ||
            access("/sbin/hwclock", X_OK) == 0)
                return;
        fputs("warning: hwclock is not installed, so the error can return at the next boot. Install the "
              "package "
              "util-linux-extra, and then run `hwclock -w`\n",
              stderr);
}

/* Only RFC 3339 means the same to GNU's date and to all versions of uutils'. Those reject or misread negative
 * steps, and "@SECONDS.FRACTION". */
static int print_step(const struct clock_finding *f, struct error *e) {
        char text[TIME_TEXT_SIZE];
        struct timespec now;
        double right_s;

        if (f->doubt != CLOCK_DOUBT_NONE)
                return error_set(e, EXIT_FAILED, "there is no step to apply. This machine's clock is %s. %s",
                                 clock_error_text(f).v, clock_doubt_text(f).v);
        warn_without_hwclock();
        clock_gettime(CLOCK_REALTIME, &now);
        right_s = (double)now.tv_sec + (double)now.tv_nsec / 1e9 - f->ahead_s;
        now.tv_sec = (time_t)right_s;
        now.tv_nsec = (long)((right_s - (double)now.tv_sec) * 1e9);
        puts(time_text(now, text));
        return 0;
}

static int print_worker_step(struct error *e) {
        struct clock_check check;

        curl_global_init(CURL_GLOBAL_DEFAULT);
        clock_check_worker("this worker", &check);
        return check.trust == CLOCK_TRUSTED ? no_error(e) : print_step(&check.finding, e);
}

int status_clock_step(const char *socket_path, struct error *e) {
        CLEANUP(jread_decref) json_t *report = NULL;
        const struct clock_finding *own;
        struct clock_findings all;
        int r;

        if (needs_machine_role() == MACHINE_WORKER)
                return print_worker_step(e);
        if ((r = agent_status(socket_path, &report, e)) < 0)
                return r;
        clock_findings_read(json_object_get(report, "clockFindings"), &all);
        own = clock_findings_about(&all, json_text(report, "node"));
        return own ? print_step(own, e) : no_error(e);
}
