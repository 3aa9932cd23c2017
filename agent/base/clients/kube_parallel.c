#include "agent/base/clients/kube_parallel.h"
#include "agent/base/clients/kube_priv.h"
#include <assert.h>

struct queue {
        pthread_mutex_t lock;
        pthread_cond_t changed;
        size_t next, n;
        size_t active, window; /* the items in progress, and their limit */
        kube_item_fn fn;
        void *userdata;
};

struct sender {
        struct queue *queue;
        struct kube *kube;
        pthread_t thread;
};

/* The window can double before the responses show it, so it stops growing well below the timeout. */
static void adapt(struct queue *q, const struct kube *k) {
        const int64_t timeout_us = k->timeout_ms * INT64_C(1000);

        if (k->call_us > timeout_us / 2 && q->window > KUBE_PARALLEL_MIN)
                q->window--;
        else if (k->call_us < timeout_us / 3 && q->window < KUBE_PARALLEL_MAX) {
                q->window++;
                pthread_cond_signal(&q->changed);
        }
}

static void process_next(struct queue *q, struct kube *k) {
        k->call_us = 0;
        q->active++;
        if (!q->fn(k, q->next++, q->userdata))
                q->next = q->n;
        q->active--;
        if (k->call_us > 0)
                adapt(q, k);
}

static void *run(void *userdata) {
        const struct sender *s = userdata;
        struct queue *q = s->queue;

        pthread_mutex_lock(&q->lock);
        s->kube->held = &q->lock;
        while (q->next < q->n) {
                if (q->active < q->window)
                        process_next(q, s->kube);
                else
                        pthread_cond_wait(&q->changed, &q->lock);
        }
        pthread_cond_broadcast(&q->changed);
        s->kube->held = NULL;
        pthread_mutex_unlock(&q->lock);
        return NULL;
}

static bool start(struct sender *s, struct queue *q, const struct kube *k) {
        *s = (struct sender){ .queue = q, .kube = kube_copy(k) };
        if (s->kube && pthread_create(&s->thread, NULL, run, s) == 0)
                return true;
        kube_free(s->kube);
        return false;
}

void kube_parallel(struct kube *k, size_t n, kube_item_fn fn, void *userdata) {
        struct queue q = { .lock = PTHREAD_MUTEX_INITIALIZER,
                           .changed = PTHREAD_COND_INITIALIZER,
                           .n = n,
                           .window = KUBE_PARALLEL_MIN,
                           .fn = fn,
                           .userdata = userdata };
        struct sender own = { .queue = &q, .kube = k }, others[KUBE_PARALLEL_MAX - 1];
        size_t started = 0;

        assert(!k->held);
        while (started < ARRAY_SIZE(others) && started + 1 < n && start(&others[started], &q, k))
                started++;
        run(&own);
        for (size_t i = 0; i < started; i++) {
                pthread_join(others[i].thread, NULL);
                kube_free(others[i].kube);
        }
        pthread_cond_destroy(&q.changed);
        pthread_mutex_destroy(&q.lock);
}
