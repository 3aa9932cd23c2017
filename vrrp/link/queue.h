/* The kernel queue: a thread for the calls that can wait for the kernel's RTNL lock. The removal of pods'
 * interfaces holds that lock for seconds, and the event loop must renew leases and vote meanwhile.
 *
 * These calls belong here: every rtnetlink request and dump, including getifaddrs(); writes to
 * /proc/sys/net; joining a multicast group; and closing a socket that has joined one. So does closing a
 * packet or nftables socket, which waits for an RCU grace period. Nothing that waits for a disk belongs here,
 * because a failover waits for this thread. Its priority is just below that of the loop.
 *
 * Jobs run one at a time in the order of their submission, and complete in the same order. A completion
 * therefore sees the effects of all jobs that completed before it. All functions must be called from the
 * loop's thread. */
#ifndef VRRP_LINK_QUEUE_H
#define VRRP_LINK_QUEUE_H

#include <systemd/sd-event.h>

struct vrrp_queue;
/* A job is part of its owner, so that submitting it cannot fail. */
struct vrrp_job {
        void (*work)(void *arg); /* runs in the thread */
        void (*done)(void *arg); /* runs in the loop; may submit the job again, or free it */
        void *arg;
        bool busy; /* read-only: submitted, and `done` has not been called yet */
        struct vrrp_job *next;
};

/* Starts the thread. before_io, which may be NULL, is called before completions (lease rule 14). Returns 0 or
 * a negative errno. */
int vrrp_queue_new(sd_event *loop, void (*before_io)(void *userdata), void *userdata,
                   struct vrrp_queue **ret);
/* Settles the queue, and stops the thread. Accepts NULL. */
void vrrp_queue_free(struct vrrp_queue *q);
/* Queues a job that is not busy. Never blocks. */
void vrrp_queue_submit(struct vrrp_queue *q, struct vrrp_job *job);
/* Queues a call whose result nobody needs. It gets a copy of `data`. Without memory, the call is made now. */
void vrrp_queue_post(struct vrrp_queue *q, void (*work)(void *data), void *data, size_t size);
/* Closes a socket after the jobs that are queued now, which may therefore still use it. Accepts -1. */
void vrrp_queue_close(struct vrrp_queue *q, int fd);
/* Blocks until all jobs have completed, including those that completions submit. For startup and shutdown. */
void vrrp_queue_settle(struct vrrp_queue *q);

#endif
