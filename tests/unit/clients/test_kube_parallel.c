/* The concurrency of kube_parallel(), with a server that refuses connections at once, or never responds. */
#include "agent/base/clients/kube_parallel.h"
#include "agent/base/common/wait.h"
#include "tests/unit/kube_server.h"

enum { ITEMS = 3 * KUBE_PARALLEL_MAX };

struct history {
        size_t last; /* the item that ends the run */
        size_t begun, out_of_order, waiting, peak;
        struct waiting limit;
};

/* Once the window can have grown, repeats its request until all connections are in use, so that the load of
 * the machine does not matter. */
static bool request(struct kube *k, size_t index, void *userdata) {
        struct history *h = userdata;
        struct error e;

        h->out_of_order += index != h->begun++;
        if (index == h->last)
                return false;
        if (++h->waiting > h->peak)
                h->peak = h->waiting;
        do
                (void)kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, "a" }, NULL, &e);
        while (index >= KUBE_PARALLEL_MAX && h->peak < KUBE_PARALLEL_MAX && !wait_is_over(&h->limit));
        h->waiting--;
        return true;
}

static struct history run(void *root, size_t last, bool slow) {
        struct history h = { .last = last, .limit = wait_begin(60000000, 0) };
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct kube_server server;

        server_listen(&server, root, NULL);
        assert_int_equal(kube_new(&(struct kube_identity){ .server = server.url }, &k, NULL), 0);
        kube_limits(k, slow ? 50 : 60000, 0);
        if (!slow)
                shutdown(server.listen_fd, SHUT_RDWR);
        kube_parallel(k, ITEMS, request, &h);
        close(server.listen_fd);
        SSL_CTX_free(server.tls);
        return h;
}

static void test_items_begin_in_order_within_the_bound(void **state) {
        struct history h;

        server_make_pki(*state);
        h = run(*state, ITEMS, false);
        assert_int_equal(h.begun, ITEMS);
        assert_int_equal(h.out_of_order, 0);
        assert_int_equal(h.peak, KUBE_PARALLEL_MAX);

        h = run(*state, KUBE_PARALLEL_MAX, true);
        assert_uint_in_range(h.peak, 1, KUBE_PARALLEL_MIN);
        assert_int_equal(h.begun, KUBE_PARALLEL_MAX + 1);
        assert_int_equal(h.waiting, 0);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_items_begin_in_order_within_the_bound) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
