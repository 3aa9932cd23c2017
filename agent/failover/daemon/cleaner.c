#include "agent/failover/daemon/cleaner.h"
#include "agent/failover/daemon/realtime.h"
#include "vrrp/link/address.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { FROZEN_S = 2 };

/* Errors are left to ExecStopPost=, which repeats the removal and reports them. */
static void remove_addresses(const struct config *c) {
        unsigned removed;

        for (size_t i = 0; i < c->vips.n; i++)
                for (size_t j = 0; j < c->vips.items[i].n_addresses; j++)
                        (void)vrrp_address_flush(&c->vips.items[i].addresses[j].ip, NULL, &removed);
        for (size_t i = 0; i < c->pool.n; i++)
                (void)vrrp_address_flush(&c->pool.v[i], NULL, &removed);
}

/* Waits for a signal, and returns its number. Returns 0 if the timer has expired instead. */
static int next_event(int signals, int timer) {
        struct pollfd fds[] = { { .fd = signals, .events = POLLIN }, { .fd = timer, .events = POLLIN } };
        struct signalfd_siginfo si;
        uint64_t expirations;

        for (;;) {
                (void)poll(fds, ARRAY_SIZE(fds), -1);
                if (read(signals, &si, sizeof si) == sizeof si)
                        return (int)si.ssi_signo;
                if (read(timer, &expirations, sizeof expirations) == sizeof expirations)
                        return 0;
        }
}

/* A SIGSTOP for all of the agent's processes must not keep the cleaner from its work. Without this timer, the
 * addresses' lifetime still applies. The wrappers of these calls would need librt before glibc 2.34. */
static void continue_periodically(void) {
        const struct itimerspec every = { .it_value.tv_sec = 1, .it_interval.tv_sec = 1 };
        struct sigevent event = { .sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT };
        int timer;

        if (syscall(SYS_timer_create, CLOCK_MONOTONIC, &event, &timer) == 0)
                (void)syscall(SYS_timer_settime, timer, 0, &every, NULL);
}

/* The parent-death signal arrives when the agent's main thread exits. A pipe would stay open until its last
 * thread has exited, which may be waiting for the disk. Other signals are meant for the agent. */
[[noreturn]] static void run(const struct config *c, pid_t agent, const sigset_t *all, int timer) {
        const int signals = signalfd(-1, all, SFD_NONBLOCK);
        bool armed = false;
        int number;

        (void)prctl(PR_SET_NAME, "triarch-cleaner");
        (void)realtime_policy();
        (void)mlockall(MCL_CURRENT | MCL_ONFAULT);
        if (signals < 0 || prctl(PR_SET_PDEATHSIG, SIGRTMIN) < 0 || getppid() != agent)
                _exit(1);
        continue_periodically();
        do {
                number = next_event(signals, timer);
                armed |= number == SIGUSR1;
                if (armed && (number == 0 || number == SIGRTMIN))
                        remove_addresses(c);
        } while (number != SIGRTMIN);
        _exit(0);
}

int cleaner_start(const struct config *c, struct cleaner *ret) {
        CLEANUP(closep) int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
        pid_t agent = getpid(), pid;
        sigset_t all, before;
        int r;

        if (timer < 0)
                return -errno;
        sigfillset(&all);
        sigprocmask(SIG_SETMASK, &all, &before);
        if ((pid = fork()) == 0)
                run(c, agent, &all, timer);
        r = pid < 0 ? -errno : 0;
        sigprocmask(SIG_SETMASK, &before, NULL);
        if (r == 0)
                *ret = (struct cleaner){ pid, TAKE_FD(timer) };
        return r;
}

void cleaner_arm(const struct cleaner *cleaner) {
        kill(cleaner->pid, SIGUSR1);
}

void cleaner_feed(const struct cleaner *cleaner) {
        (void)timerfd_settime(cleaner->timer, 0, &(struct itimerspec){ .it_value.tv_sec = FROZEN_S }, NULL);
}

void cleaner_stop(struct cleaner *cleaner) {
        if (cleaner->pid == 0)
                return;
        if (kill(cleaner->pid, SIGKILL) == 0)
                waitpid(cleaner->pid, NULL, 0);
        close(cleaner->timer);
        cleaner->pid = 0;
}
