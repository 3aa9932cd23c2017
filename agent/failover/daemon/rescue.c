#include "agent/failover/daemon/rescue.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>

enum {
        RESCUERS = 2,
        STACK = 64 * 1024,
        ABOVE_GUARD = 2, /* which spins on a CPU while it waits for the RTNL lock */
        BOUND_US = 5000000,
        PERIOD_MIN_US = 40000, /* a shorter period would mistake jitter for a stall */
        US = 1000000,
};

struct rescuer {
        struct rescue *rescue;
        struct vrrp_thread thread;
        size_t cpu;
};

struct rescue {
        sd_event_source *feeder;
        uint64_t period_us, fed_us, bound_us; /* bound_us: since when the loop knows that it is bound; or 0 */
        atomic_bool moved;
        pid_t loop;
        cpu_set_t allowed;
        int timer, stop, stat; /* a timerfd, an eventfd, and the loop's stat file in /proc */
        struct rescuer rescuers[RESCUERS];
        size_t n;
};

static void postpone(const struct rescue *r, uint64_t us) {
        const struct itimerspec t = { .it_value = { (time_t)(us / US), (long)(us % US) * 1000 } };

        (void)timerfd_settime(r->timer, 0, &t, NULL);
}

static void bind_to(pid_t thread, size_t cpu) {
        cpu_set_t set;

        CPU_ZERO(&set);
        CPU_SET(cpu, &set);
        (void)sched_setaffinity(thread, sizeof set, &set);
}

/* ---- in the threads ---- */

/* The state follows the thread's name, which is in parentheses (proc(5)). */
static bool loop_is_runnable(const struct rescue *r) {
        char text[64] = "";
        const char *end = pread(r->stat, text, sizeof text - 1, 0) > 0 ? strrchr(text, ')') : NULL;

        return end && !strncmp(end, ") R", 3);
}

static void run(void *arg) {
        struct rescuer *self = arg;
        struct rescue *r = self->rescue;
        struct pollfd fds[] = { { .fd = r->stop, .events = POLLIN }, { .fd = r->timer, .events = POLLIN } };

        bind_to(0, self->cpu);
        while (!fds[0].revents) {
                if (poll(fds, ARRAY_SIZE(fds), -1) <= 0 || !fds[1].revents)
                        continue;
                postpone(r, r->period_us / 2);
                if (!loop_is_runnable(r))
                        continue;
                bind_to(r->loop, self->cpu);
                r->moved = true;
        }
}

/* ---- in the loop ---- */

/* The loop stays bound for a while, or the scheduler would soon put it on the same CPU again. */
static void unbind_in_time(struct rescue *r, uint64_t now_us) {
        if (atomic_exchange(&r->moved, false))
                r->bound_us = now_us;
        if (r->bound_us == 0 || now_us - r->bound_us < BOUND_US)
                return;
        r->bound_us = 0;
        (void)sched_setaffinity(0, sizeof r->allowed, &r->allowed);
}

/* Runs after each iteration of the loop. */
static int feed(sd_event_source *s, void *userdata) {
        struct rescue *r = userdata;
        uint64_t now_us = 0;

        (void)sd_event_now(sd_event_source_get_event(s), CLOCK_MONOTONIC, &now_us);
        if (now_us - r->fed_us < r->period_us / 8)
                return 0;
        r->fed_us = now_us;
        postpone(r, r->period_us + r->period_us / 4);
        unbind_in_time(r, now_us);
        return 0;
}

static int on_stop(sd_event_source *s, int fd, uint32_t revents, void *userdata) {
        (void)fd;
        (void)revents;
        (void)userdata;
        return sd_event_source_set_enabled(s, SD_EVENT_OFF);
}

static int start_threads(struct rescue *r) {
        for (size_t cpu = 0; cpu < CPU_SETSIZE && r->n < RESCUERS; cpu++) {
                struct rescuer *one = &r->rescuers[r->n];
                int k;

                if (!CPU_ISSET(cpu, &r->allowed))
                        continue;
                *one = (struct rescuer){ .rescue = r, .cpu = cpu };
                one->thread = (struct vrrp_thread){
                        .name = "triarch-rescue", .stack = STACK, .boost = ABOVE_GUARD, .run = run, .arg = one
                };
                if ((k = vrrp_thread_start(&one->thread)) < 0)
                        return k;
                r->n++;
        }
        return 0;
}

DEFINE_CLEANUP(struct rescue *, rescue_free)

int rescue_new(sd_event *loop, uint64_t period_us, struct rescue **ret) {
        CLEANUP(rescue_freep) struct rescue *r = calloc(1, sizeof *r);
        int k;

        *ret = NULL;
        if (!r)
                return -ENOMEM;
        r->timer = r->stop = r->stat = -1;
        r->period_us = period_us > PERIOD_MIN_US ? period_us : PERIOD_MIN_US;
        r->loop = (pid_t)syscall(SYS_gettid);
        if (sched_getaffinity(0, sizeof r->allowed, &r->allowed) < 0)
                return -errno;
        if (CPU_COUNT(&r->allowed) < RESCUERS)
                return 0;
        if ((r->timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)) < 0 ||
            (r->stop = eventfd(0, EFD_CLOEXEC)) < 0 ||
            (r->stat = open("/proc/thread-self/stat", O_RDONLY | O_CLOEXEC)) < 0)
                return -errno;
        /* A prepare callback needs an enabled source, which may as well be one that never fires. */
        if ((k = sd_event_add_io(loop, &r->feeder, r->stop, EPOLLIN, on_stop, r)) < 0 ||
            (k = sd_event_source_set_prepare(r->feeder, feed)) < 0 || (k = start_threads(r)) < 0)
                return k;
        *ret = TAKE_PTR(r);
        return 0;
}

void rescue_free(struct rescue *r) {
        if (!r)
                return;
        sd_event_source_disable_unref(r->feeder);
        if (r->n > 0)
                (void)eventfd_write(r->stop, 1);
        for (size_t i = 0; i < r->n; i++)
                pthread_join(r->rescuers[i].thread.id, NULL);
        closep(&r->timer);
        closep(&r->stop);
        closep(&r->stat);
        free(r);
}
