#include "vrrp/link/thread.h"

#include <limits.h>
#include <signal.h>

/* The thread sets its own policy, because it does not inherit a reset-on-fork policy. */
static void *begin(void *arg) {
        struct vrrp_thread *t = arg;

        if (t->policy == SCHED_RR || t->policy == SCHED_FIFO)
                sched_setscheduler(0, SCHED_RR, &t->sched); /* if this is not permitted, keep the policy */
        t->run(t->arg);
        return NULL;
}

static void choose_policy(struct vrrp_thread *t) {
        int wanted;

        t->policy = sched_getscheduler(0) & ~SCHED_RESET_ON_FORK;
        if (sched_getparam(0, &t->sched) < 0)
                return;
        wanted = t->sched.sched_priority + t->boost;
        if (wanted >= sched_get_priority_min(SCHED_RR) && wanted <= sched_get_priority_max(SCHED_RR))
                t->sched.sched_priority = wanted;
}

int vrrp_thread_start(struct vrrp_thread *t) {
        const size_t least = (size_t)PTHREAD_STACK_MIN;
        sigset_t all, before;
        pthread_attr_t attr;
        int r;

        choose_policy(t);
        if ((r = pthread_attr_init(&attr)) != 0)
                return -r;
        sigfillset(&all);
        pthread_sigmask(SIG_SETMASK, &all, &before);
        if ((r = pthread_attr_setstacksize(&attr, t->stack > least ? t->stack : least)) == 0 &&
            (r = pthread_create(&t->id, &attr, begin, t)) == 0)
                pthread_setname_np(t->id, t->name);
        pthread_sigmask(SIG_SETMASK, &before, NULL);
        pthread_attr_destroy(&attr);
        return -r;
}

void vrrp_thread_init_lock(pthread_mutex_t *lock) {
        pthread_mutexattr_t attr;

        pthread_mutexattr_init(&attr);
        pthread_mutexattr_setprotocol(&attr, PTHREAD_PRIO_INHERIT);
        pthread_mutex_init(lock, &attr);
        pthread_mutexattr_destroy(&attr);
}
