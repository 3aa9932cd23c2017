#include "agent/base/clients/kube_parallel.h"
#include "agent/base/clients/kube_priv.h"
#include <assert.h>

struct queue {
        pthread_mutex_t lock;
        size_t next, n;
        kube_item_fn fn;
        void *userdata;
};

struct sender {
        struct queue *queue;
        struct kube *kube;
        pthread_t thread;
};

static void *run(void *userdata) {
        const struct sender *s = userdata;
        struct queue *q = s->queue;

        pthread_mutex_lock(&q->lock);
        s->kube->held = &q->lock;
        while (q->next < q->n)
                if (!q->fn(s->kube, q->next++, q->userdata))
                        q->next = q->n;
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
        struct queue q = { .lock = PTHREAD_MUTEX_INITIALIZER, .n = n, .fn = fn, .userdata = userdata };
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
        pthread_mutex_destroy(&q.lock);
}
