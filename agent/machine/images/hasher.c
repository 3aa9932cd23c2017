#include "agent/machine/images/hasher.h"
#include <errno.h>
#include <pthread.h>

enum { BUFFERS = 16 };

struct hasher {
        struct oci_hash *hash;
        pthread_t thread;
        pthread_mutex_t lock; /* for the counters and `stopping` */
        pthread_cond_t changed;
        size_t submitted, hashed;
        bool stopping;
        size_t sizes[BUFFERS];
        char buffers[BUFFERS][HASHER_BLOCK];
};

static void *run(void *userdata) {
        struct hasher *h = userdata;

        pthread_mutex_lock(&h->lock);
        while (!h->stopping) {
                size_t i = h->hashed % BUFFERS;

                if (h->hashed == h->submitted) {
                        pthread_cond_wait(&h->changed, &h->lock);
                        continue;
                }
                pthread_mutex_unlock(&h->lock);
                oci_hash_feed(h->hash, h->buffers[i], h->sizes[i]);
                pthread_mutex_lock(&h->lock);
                h->hashed++;
                pthread_cond_signal(&h->changed);
        }
        pthread_mutex_unlock(&h->lock);
        return NULL;
}

int hasher_new(struct hasher **ret) {
        CLEANUP(freep) struct hasher *h = calloc(1, sizeof *h);
        int r;

        if (!h || oci_hash_new(&h->hash) < 0)
                return -ENOMEM;
        pthread_mutex_init(&h->lock, NULL);
        pthread_cond_init(&h->changed, NULL);
        if ((r = -pthread_create(&h->thread, NULL, run, h)) < 0) {
                oci_hash_free(h->hash);
                return r;
        }
        *ret = TAKE_PTR(h);
        return 0;
}

void hasher_free(struct hasher *h) {
        if (!h)
                return;
        pthread_mutex_lock(&h->lock);
        h->stopping = true;
        pthread_cond_signal(&h->changed);
        pthread_mutex_unlock(&h->lock);
        pthread_join(h->thread, NULL);
        oci_hash_free(h->hash);
        free(h);
}

static void await_backlog(struct hasher *h, size_t at_most) {
        pthread_mutex_lock(&h->lock);
        while (h->submitted - h->hashed > at_most)
                pthread_cond_wait(&h->changed, &h->lock);
        pthread_mutex_unlock(&h->lock);
}

char *hasher_buffer(struct hasher *h) {
        await_backlog(h, BUFFERS - 1);
        return h->buffers[h->submitted % BUFFERS];
}

void hasher_submit(struct hasher *h, size_t size) {
        pthread_mutex_lock(&h->lock);
        h->sizes[h->submitted++ % BUFFERS] = size;
        pthread_cond_signal(&h->changed);
        pthread_mutex_unlock(&h->lock);
}

struct oci_hash *hasher_drain(struct hasher *h) {
        await_backlog(h, 0);
        return h->hash;
}
