/* The check for free space in etcd's data directory. On a full disk, etcd exits and cannot start again.
 * The earlier warning, which changes no decision, is preflight_etcd_space(). */
#include "agent/failover/daemon/priv.h"
#include <errno.h>
#include <sys/statvfs.h>

enum { EVERY_US = 10000000, ACCURACY_US = 1000000 };
/* etcd preallocates its WAL in files of 64 MB. */
constexpr uint64_t FREE_BYTES_MIN = UINT64_C(128) << 20;
enum { FILES_MIN = 16 }; /* WAL segments and snapshots need new inodes */

struct disk_usage {
        struct agent *a;
        char dir[PATH_MAX];
        uint64_t size, left, files;
};

void agent_disk_judge(const char *dir, uint64_t left, uint64_t files, char out[HEALTH_REASON]) {
        *out = '\0';
        if (files < FILES_MIN)
                snprintf(out, HEALTH_REASON, "%.150s has only %llu free inodes, but etcd needs %d", dir,
                         (unsigned long long)files, FILES_MIN);
        if (left < FREE_BYTES_MIN)
                snprintf(out, HEALTH_REASON, "%.150s has only %llu MiB free, but etcd needs %llu MiB", dir,
                         (unsigned long long)(left >> 20), (unsigned long long)(FREE_BYTES_MIN >> 20));
}

/* May block on a hung disk. Counts the reserved blocks too, because etcd runs as root. */
static int usage_work(void *arg) {
        struct disk_usage *u = arg;
        struct statvfs v;

        if (statvfs(u->dir, &v) < 0)
                return -errno;
        u->size = (uint64_t)v.f_blocks * v.f_frsize;
        u->left = (uint64_t)v.f_bfree * v.f_frsize;
        u->files = v.f_files ? v.f_ffree : UINT64_MAX; /* btrfs allocates inodes on demand */
        return 0;
}

static void usage_done(void *arg, int r) {
        CLEANUP(freep) struct disk_usage *u = arg;
        char text[HEALTH_REASON] = "";

        u->a->disk = (struct report_disk){ 0 };
        if (r == 0) {
                u->a->disk = (struct report_disk){ u->size, u->left, agent_now_us(u->a) };
                agent_disk_judge(u->dir, u->left, u->files, text);
        }
        if (u->a->etcd)
                etcd_probe_no_space(u->a->etcd, text);
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;
        struct disk_usage *u = calloc(1, sizeof *u);

        sd_event_source_set_time(s, usec + EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        if (!u)
                return 0;
        u->a = a;
        snprintf(u->dir, sizeof u->dir, "%s", a->config->etcd_data_dir);
        if (worker_run(a->worker, &(struct worker_job){ usage_work, usage_done, free, u }) < 0)
                free(u);
        return 0;
}

int agent_disk_init(struct agent *a) {
        const struct config *c = a->config;

        if (!c->cluster || !c->etcd_data_dir || c->etcd_external.endpoints.n || !c->health.etcd.enabled)
                return 0;
        return sd_event_add_time_relative(a->loop, &a->disk_timer, CLOCK_MONOTONIC, 0, ACCURACY_US, on_timer,
                                          a);
}

void agent_disk_done(struct agent *a) {
        a->disk_timer = sd_event_source_disable_unref(a->disk_timer);
}
