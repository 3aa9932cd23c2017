/* The start of a thread whose work is as urgent as that of the event loop. */
#ifndef VRRP_LINK_THREAD_H
#define VRRP_LINK_THREAD_H

#include <pthread.h>
#include <sched.h>

struct vrrp_thread {
        const char *name;
        size_t stack; /* bytes; raised to the architecture's minimum */
        int boost;    /* added to the caller's real-time priority */
        void (*run)(void *arg);
        void *arg;
        /* set by vrrp_thread_start() */
        pthread_t id;
        struct sched_param sched;
        int policy;
};

/* Starts the thread with all signals blocked. It uses SCHED_RR if the caller has a real-time policy. *t must
 * outlive the thread. Returns 0 or a negative errno. */
int vrrp_thread_start(struct vrrp_thread *t);
/* Initializes a lock with priority inheritance, so that the real-time event loop never waits for a thread
 * that is not being scheduled. */
void vrrp_thread_init_lock(pthread_mutex_t *lock);

#endif
