#include "agent/failover/daemon/cleaner.h"
#include "agent/failover/daemon/realtime.h"
#include "vrrp/link/address.h"

#include <errno.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Errors are left to ExecStopPost=, which repeats the removal and reports them. */
static void remove_addresses(const struct config *c) {
        unsigned removed;

        for (size_t i = 0; i < c->vips.n; i++)
                for (size_t j = 0; j < c->vips.items[i].n_addresses; j++)
                        if (c->vips.items[i].election == VIP_ELECTION_MAJORITY)
                                (void)vrrp_address_flush(&c->vips.items[i].addresses[j].ip, NULL, &removed);
        for (size_t i = 0; i < c->pool.n; i++)
                (void)vrrp_address_flush(&c->pool.v[i], NULL, &removed);
}

/* The parent-death signal arrives when the agent's main thread exits. A pipe would stay open until its last
 * thread has exited, which may be waiting for the disk. Other signals are meant for the agent. */
static _Noreturn void run(const struct config *c, pid_t agent, const sigset_t *all) {
        bool armed = false;
        int number;

        (void)prctl(PR_SET_NAME, "triarch-cleaner");
        (void)realtime_policy();
        (void)mlockall(MCL_CURRENT | MCL_ONFAULT);
        if (prctl(PR_SET_PDEATHSIG, SIGRTMIN) < 0 || getppid() != agent)
                _exit(1);
        while ((number = sigwaitinfo(all, NULL)) != SIGRTMIN)
                armed |= number == SIGUSR1;
        if (armed)
                remove_addresses(c);
        _exit(0);
}

pid_t cleaner_start(const struct config *c) {
        pid_t agent = getpid(), pid;
        sigset_t all, before;

        sigfillset(&all);
        sigprocmask(SIG_SETMASK, &all, &before);
        if ((pid = fork()) == 0)
                run(c, agent, &all);
        if (pid < 0)
                pid = -errno;
        sigprocmask(SIG_SETMASK, &before, NULL);
        return pid;
}

void cleaner_arm(pid_t cleaner) {
        kill(cleaner, SIGUSR1);
}

void cleaner_stop(pid_t cleaner) {
        if (cleaner > 0 && kill(cleaner, SIGKILL) == 0)
                waitpid(cleaner, NULL, 0);
}
