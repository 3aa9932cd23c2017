/* How long init waits for the add-ons, on a virtual clock. */
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/setup/init/addon_health.h"
#include "agent/setup/init/phase.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/private_master.h"
#include "tests/unit/virtual_clock.h"
#include <signal.h>

enum { NEVER_S = 1000 };

static const struct example {
        bool flannel;
        enum addon_state network;
        int age_s, dns_ready_s, waits_s;
} examples[] = {
        { true, ADDON_READY, 0, 45, 46 },        /* a normal start */
        { true, ADDON_READY, 0, NEVER_S, 90 },   /* CoreDNS cannot be scheduled */
        { true, ADDON_FAILING, 0, NEVER_S, 20 }, /* flannel crashes */
        { true, ADDON_READY, 100, NEVER_S, 0 },  /* a repeated init */
        { false, ADDON_READY, 0, NEVER_S, 20 },  /* another pod network */
};
static const struct example *example;
static struct waiting begun;

/* Replaces addon_health.c. */
int addon_health_read(const struct addon_query *q, struct addon_healths *ret, struct error *e) {
        const int elapsed_s = (int)wait_seconds(&begun);
        const time_t created = q->now - example->age_s - elapsed_s;

        (void)e;
        *ret = (struct addon_healths){ .n = 2 };
        ret->v[0] = (struct addon_health){ .name = "network", .state = example->network, .created = created };
        ret->v[1] = (struct addon_health){ .name = "CoreDNS", .state = ADDON_STARTING, .created = created };
        if (elapsed_s >= example->dns_ready_s)
                ret->v[1].state = ADDON_READY;
        return 0;
}

static void test_examples(void **state) {
        static const char *const replies[] = { "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n{}",
                                               NULL };

        server_make_pki(*state);
        for (example = examples; example < examples + ARRAY_SIZE(examples); example++) {
                char address[] = "127.0.0.1";
                struct config c = { .advertise_address = address,
                                    .cni = example->flannel ? CNI_FLANNEL : CNI_NONE };
                struct phase_ctx ctx = { .config = &c, .root = "", .one_phase = true };
                CLEANUP(freep) char *admin = tree_get(*state, KUBE_ADMIN_CONF);
                struct kube_server server;
                struct error e;

                private_machine_put(KUBE_ADMIN_CONF, admin);
                server_start(&server, *state, replies);
                c.bind_port = server.port;
                begun = wait_begin(0, 0);
                assert_int_equal(phase_wait_addons(&ctx, NULL, &e), 0);
                server_stop(&server);
                assert_int_equal((int)wait_seconds(&begun), example->waits_s);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_examples) };

        signal(SIGPIPE, SIG_IGN);
        return private_machine_enter() ? cmocka_run_group_tests(tests, add_interface, NULL) : 77;
}
