/* The share of the loop's time that a TCP server gets, however fast its client asks. */
#include "agent/base/common/monotonic.h"
#include "agent/failover/status/control.h"
#include <netinet/in.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

#include <cmocka.h>
#include <net/if.h>
#include <sys/ioctl.h>

enum { PORT = 7645, PAGE_CPU_US = 10000, PAGES = 15, LIMIT_US = 60000000 };

static void get_costly_page(void *userdata, const struct control_request *q, struct control_page *ret) {
        const clock_t begun = clock();
        unsigned *pages = userdata;

        (void)q;
        while (clock() - begun < PAGE_CPU_US * (CLOCKS_PER_SEC / 1000000))
                continue;
        ++*pages;
        control_refuse(ret, 404, "no page");
}

static bool enter_private_network(void) {
        struct ifreq lo = { .ifr_name = "lo", .ifr_flags = IFF_UP };
        CLEANUP(closep) int fd = -1;

        if (unshare(CLONE_NEWNET) < 0)
                return false;
        fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        return fd >= 0 && ioctl(fd, SIOCSIFFLAGS, &lo) == 0;
}

/* The first 10 pages use up the burst. Each further one takes 20 times its CPU time. */
static void test_a_busy_local_client_is_slowed_down_but_served(void **state) {
        static const struct control_route routes[] = { { "GET", "/", false, get_costly_page }, { 0 } };
        static const char request[] = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";
        const struct sockaddr_in address = { .sin_family = AF_INET,
                                             .sin_port = htons(PORT),
                                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        const int64_t begun_us = monotonic_us();
        struct control *server = NULL;
        sd_event *loop = NULL;
        unsigned pages = 0;

        (void)state;
        if (!enter_private_network())
                skip();
        assert_int_equal(sd_event_new(&loop), 0);
        assert_int_equal(control_new_loopback(loop, PORT, routes, &pages, &server), 0);
        for (unsigned i = 0; i < PAGES; i++) {
                CLEANUP(closep) int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

                assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
                assert_int_equal(write(fd, request, strlen(request)), strlen(request));
                while (pages == i && monotonic_us() - begun_us < LIMIT_US)
                        assert_true(sd_event_run(loop, 100000) >= 0);
        }
        assert_int_equal(pages, PAGES);
        assert_uint_in_range(monotonic_us() - begun_us, 800000, LIMIT_US);
        control_free(server);
        sd_event_unref(loop);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(
                test_a_busy_local_client_is_slowed_down_but_served) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
