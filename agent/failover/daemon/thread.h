/* A worker thread for jobs that may block, mostly on a disk. It runs them one at a time while the event
 * loop continues, so that an advertisement never waits for a disk. */
#ifndef AGENT_DAEMON_THREAD_H
#define AGENT_DAEMON_THREAD_H

#include "agent/base/util/macros.h"
#include <systemd/sd-event.h>

enum { WORKER_QUEUE = 64 };

struct worker;
struct worker_job {
        int (*work)(void *arg);         /* runs in the thread; shares only arg with the loop */
        void (*done)(void *arg, int r); /* runs in the loop with the result of work; takes ownership of arg */
        void (*drop)(void *arg);        /* replaces done if the worker is freed first */
        void *arg;
};

/* Creates a worker. Its thread starts with the first job. Returns 0 or a negative errno. */
int worker_new(sd_event *loop, struct worker **ret);
/* Queues a job. Returns 0, -EAGAIN if WORKER_QUEUE jobs are waiting, or another negative errno if the
 * thread cannot start. On failure, the caller still owns arg. */
int worker_run(struct worker *w, const struct worker_job *job);
/* Blocks until a queued job has run, and calls its `done`. For the time before the loop runs. */
void worker_wait(struct worker *w);
/* Waits for the running job and drops the others. Accepts NULL. */
void worker_free(struct worker *w);
DEFINE_CLEANUP(struct worker *, worker_free)

#endif
