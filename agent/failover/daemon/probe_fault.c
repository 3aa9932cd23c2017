/* The reader of KUBELET_PROBE_FILE. While that file exists, the API server check fails with its text. */
#include "agent/base/util/file.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/health/kubelet_probe.h"

enum { EVERY_US = 5000000 };

struct reading {
        struct agent *a;
        char text[HEALTH_REASON];
};

static int read_work(void *arg) {
        CLEANUP(freep) char *text = NULL;
        struct reading *x = arg;

        if (file_read(KUBELET_PROBE_FILE, sizeof x->text, &text, NULL) == 0)
                snprintf(x->text, sizeof x->text, "%s", text);
        return 0;
}

static void read_done(void *arg, int r) {
        CLEANUP(freep) struct reading *x = arg;

        (void)r;
        memcpy(x->a->probe_fault, x->text, sizeof x->text);
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct reading *x = calloc(1, sizeof *x);
        struct agent *a = userdata;

        sd_event_source_set_time(s, usec + EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        if (!x)
                return 0;
        x->a = a;
        if (worker_run(a->worker, &(struct worker_job){ read_work, read_done, free, x }) < 0)
                free(x);
        return 0;
}

int agent_probe_fault_init(struct agent *a) {
        if (!a->config->cluster)
                return 0;
        return sd_event_add_time_relative(a->loop, &a->probe_fault_timer, CLOCK_MONOTONIC, EVERY_US, 0,
                                          on_timer, a);
}
