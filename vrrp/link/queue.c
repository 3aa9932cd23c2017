#include "vrrp/link/queue.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/thread.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

enum { STACK = 256 * 1024 }; /* only the pages that are used are locked in memory */
/* The kernel lets a thread spin while it waits for the RTNL lock, and the loop must be able to preempt that.
 */
enum { BELOW_LOOP = -1 };

struct list {
        struct vrrp_job *first, *last;
};

struct vrrp_queue {
        struct vrrp_thread thread;
        bool running;
        int wake; /* eventfd that wakes the loop */
        sd_event_source *io;
        void (*before_io)(void *userdata);
        void *userdata;
        size_t n_busy;
        pthread_mutex_t lock; /* never held while a job runs */
        pthread_cond_t more;
        /* protected by the lock */
        struct list waiting, finished;
        bool stop;
};

static void push(struct list *l, struct vrrp_job *job) {
        job->next = NULL;
        if (l->first)
                l->last->next = job;
        else
                l->first = job;
        l->last = job;
}

static struct vrrp_job *pop(struct list *l) {
        struct vrrp_job *job = l->first;

        if (job)
                l->first = job->next;
        return job;
}

/* Waits for a job. Returns NULL if the thread must stop. */
static struct vrrp_job *next_waiting(struct vrrp_queue *q) {
        struct vrrp_job *job;

        pthread_mutex_lock(&q->lock);
        while (!(job = pop(&q->waiting)) && !q->stop)
                pthread_cond_wait(&q->more, &q->lock);
        pthread_mutex_unlock(&q->lock);
        return job;
}

static void finish(struct vrrp_queue *q, struct vrrp_job *job) {
        bool was_empty;

        pthread_mutex_lock(&q->lock);
        was_empty = !q->finished.first;
        push(&q->finished, job);
        pthread_mutex_unlock(&q->lock);
        if (was_empty)
                (void)eventfd_write(q->wake, 1);
}

static void run(void *arg) {
        struct vrrp_queue *q = arg;
        struct vrrp_job *job;

        while ((job = next_waiting(q))) {
                job->work(job->arg);
                finish(q, job);
        }
}

/* Completes the jobs that have finished by now. Later ones wait for the loop's other events. */
static void complete(struct vrrp_queue *q) {
        struct list finished;
        struct vrrp_job *job;
        eventfd_t n;

        if (q->before_io)
                q->before_io(q->userdata);
        (void)eventfd_read(q->wake, &n);
        pthread_mutex_lock(&q->lock);
        finished = q->finished;
        q->finished.first = NULL;
        pthread_mutex_unlock(&q->lock);
        while ((job = pop(&finished))) {
                job->busy = false;
                q->n_busy--;
                job->done(job->arg);
        }
}

static int on_wake(sd_event_source *s, int fd, uint32_t revents, void *userdata) {
        (void)s;
        (void)fd;
        (void)revents;
        complete(userdata);
        return 0;
}

DEFINE_CLEANUP(struct vrrp_queue *, vrrp_queue_free)

int vrrp_queue_new(sd_event *loop, void (*before_io)(void *userdata), void *userdata,
                   struct vrrp_queue **ret) {
        CLEANUP(vrrp_queue_freep) struct vrrp_queue *q = calloc(1, sizeof *q);
        int r;

        if (!q)
                return -ENOMEM;
        q->before_io = before_io;
        q->userdata = userdata;
        q->thread = (struct vrrp_thread){
                .name = "triarch-kernel", .stack = STACK, .boost = BELOW_LOOP, .run = run, .arg = q
        };
        vrrp_thread_init_lock(&q->lock);
        pthread_cond_init(&q->more, NULL);
        if ((q->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) < 0)
                return -errno;
        if ((r = sd_event_add_io(loop, &q->io, q->wake, EPOLLIN, on_wake, q)) < 0 ||
            (r = sd_event_source_set_priority(q->io, SD_EVENT_PRIORITY_IMPORTANT)) < 0 ||
            (r = vrrp_thread_start(&q->thread)) < 0)
                return r;
        q->running = true;
        *ret = TAKE_PTR(q);
        return 0;
}

void vrrp_queue_free(struct vrrp_queue *q) {
        if (!q)
                return;
        vrrp_queue_settle(q);
        pthread_mutex_lock(&q->lock);
        q->stop = true;
        pthread_mutex_unlock(&q->lock);
        pthread_cond_signal(&q->more);
        if (q->running)
                pthread_join(q->thread.id, NULL);
        sd_event_source_disable_unref(q->io);
        closep(&q->wake);
        pthread_cond_destroy(&q->more);
        pthread_mutex_destroy(&q->lock);
        free(q);
}

void vrrp_queue_submit(struct vrrp_queue *q, struct vrrp_job *job) {
        assert(!job->busy);
        job->busy = true;
        q->n_busy++;
        pthread_mutex_lock(&q->lock);
        push(&q->waiting, job);
        pthread_mutex_unlock(&q->lock);
        pthread_cond_signal(&q->more);
}

struct posted {
        struct vrrp_job job;
        void (*work)(void *data);
        max_align_t data[];
};

static void run_posted(void *arg) {
        struct posted *p = arg;

        p->work(p->data);
}

void vrrp_queue_post(struct vrrp_queue *q, void (*work)(void *data), void *data, size_t size) {
        struct posted *p = malloc(sizeof *p + size);

        if (!p) {
                work(data);
                return;
        }
        p->job = (struct vrrp_job){ .work = run_posted, .done = free, .arg = p };
        p->work = work;
        memcpy(p->data, data, size);
        vrrp_queue_submit(q, &p->job);
}

static void close_fd(void *data) {
        closep(data);
}

void vrrp_queue_close(struct vrrp_queue *q, int fd) {
        if (fd >= 0)
                vrrp_queue_post(q, close_fd, &fd, sizeof fd);
}

void vrrp_queue_settle(struct vrrp_queue *q) {
        while (q->n_busy > 0)
                if (poll(&(struct pollfd){ .fd = q->wake, .events = POLLIN }, 1, -1) > 0)
                        complete(q);
}
