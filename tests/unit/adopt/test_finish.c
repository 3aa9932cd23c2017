/* The switch from VRRP to the lease: its rules, its record, the converted configuration and the port test. */
#include "agent/base/common/wait.h"
#include "agent/lifecycle/adopt/finish.h"
#include "agent/lifecycle/adopt/finish_probe.h"
#include "agent/lifecycle/adopt/finish_record.h"
#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/setup/init/phase.h"
#include "tests/unit/tmpdir.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

static struct finish_record record_of(size_t n) {
        struct finish_record f = { .id = 7, .phase = FINISH_SWITCH, .list = { .gen = 1, .n = n } };

        for (size_t i = 0; i < n; i++) {
                char address[16];

                snprintf(address, sizeof address, "127.0.0.%u", (uint8_t)(i + 1));
                assert_int_equal(vrrp_ip_parse(address, &f.list.v[i].address), 0);
                snprintf(f.list.v[i].name, sizeof f.list.v[i].name, "n%zu", i + 1);
                f.list.v[i].id = i + 1;
                f.masters[i].state = FINISH_READY;
        }
        return f;
}

/* ---- the rules ---- */

enum { MASTERS = 5, RUNS = 2000, STEPS = 20000 };
enum protocol { VRRP, STANDBY, LEASE };

struct model {
        struct finish_record stored, read[MASTERS]; /* each master acts on a record that may be stale */
        enum protocol runs[MASTERS];
};

static size_t count_running(const struct model *m, enum protocol p) {
        size_t n = 0;

        for (size_t i = 0; i < m->stored.list.n; i++)
                n += m->runs[i] == p;
        return n;
}

/* Performs the master's next action, and returns true if it has something to store. */
static bool act(struct model *m, size_t i) {
        static const struct {
                enum protocol runs;
                enum finish_state state;
        } results[] = {
                [FINISH_DO_LIST] = { VRRP, FINISH_LISTED },
                [FINISH_DO_STANDBY] = { STANDBY, FINISH_SWITCHED },
                [FINISH_DO_RELEASE] = { LEASE, FINISH_SWITCHED },
                [FINISH_DO_RESUME] = { LEASE, FINISH_DONE },
                [FINISH_DO_ROLLBACK] = { VRRP, FINISH_DONE },
        };
        struct finish_record *f = &m->read[i];
        enum finish_action action = finish_record_next(f, i);

        if (action == FINISH_DO_COMMIT)
                f->phase = FINISH_COMMIT;
        else if (action > FINISH_DO_PROBE && action != FINISH_DO_KEY) {
                m->runs[i] = results[action].runs;
                f->masters[i].state = results[action].state;
        } else
                return false;
        return true;
}

static enum finish_phase run_model(unsigned seed) {
        struct model m = { .stored = record_of(1 + seed % MASTERS) };
        size_t n = m.stored.list.n;

        m.stored.last = (size_t)rand_r(&seed) % n;
        for (size_t i = 0; i < n; i++)
                m.read[i] = m.stored;
        for (unsigned step = 0; step < STEPS && finish_record_behind(&m.stored, FINISH_DONE) > 0; step++) {
                size_t i = (size_t)rand_r(&seed) % n;
                int chance = rand_r(&seed) % 100;
                bool aborts = chance == 0 && m.read[i].phase == FINISH_SWITCH, crashes = chance > 80;

                if (aborts)
                        m.read[i].phase = FINISH_ABORT;
                if ((aborts || act(&m, i)) && !crashes && m.read[i].revision == m.stored.revision) {
                        m.stored = m.read[i];
                        m.stored.revision++;
                }
                m.read[i] = m.stored;
                assert_false(count_running(&m, VRRP) > 0 && count_running(&m, LEASE) > 0);
        }
        assert_int_equal(finish_record_behind(&m.stored, FINISH_DONE), 0);
        assert_int_equal(count_running(&m, m.stored.phase == FINISH_COMMIT ? LEASE : VRRP), n);
        return m.stored.phase;
}

static void vrrp_and_the_lease_never_compete(void **state) {
        unsigned committed = 0;

        (void)state;
        for (unsigned seed = 0; seed < RUNS; seed++)
                committed += run_model(seed) == FINISH_COMMIT;
        assert_uint_in_range(committed, RUNS / 10, RUNS - RUNS / 10); /* both outcomes were exercised */
}

/* ---- the record ---- */

static void the_record_survives_a_round_trip(void **state) {
        struct finish_record f = record_of(3), again;
        CLEANUP(freep) char *text = NULL, *invalid = NULL;

        (void)state;
        f.last = 2;
        snprintf(f.masters[1].problem, FINISH_PROBLEM, "two\nlines");
        snprintf(f.masters[2].problem, FINISH_PROBLEM, "cut \xc3");
        assert_non_null(text = finish_record_render(&f));
        assert_int_equal(finish_record_parse(text, strlen(text), &again), 0);
        assert_int_equal(again.id, 7);
        assert_int_equal(again.phase, FINISH_SWITCH);
        assert_int_equal(again.last, 2);
        assert_string_equal(again.list.v[2].name, "n3");
        assert_int_equal(again.masters[2].state, FINISH_READY);
        assert_string_equal(again.masters[1].problem, "two\nlines");
        assert_non_null(strstr(again.masters[2].problem, "journalctl"));

        f.last = 3;
        assert_non_null(invalid = finish_record_render(&f));
        assert_int_equal(finish_record_parse(invalid, strlen(invalid), &again), -EBADMSG);
        assert_int_equal(finish_record_parse("{\"format\": 2}", 13, &again), -EPROTO);
}

/* ---- the configuration ---- */

#define CLUSTER                                                                                              \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n---\n"                              \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration: {name: n1}\n"        \
        "localAPIEndpoint: {advertiseAddress: 10.0.0.1}\n---\n"                                              \
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"                                       \
        "vip:\n  address: 10.0.0.9/24\n  interface: eth0\n  virtualRouterID: 51\n  virtualMAC: true\n"

static void a_converted_configuration_equals_that_of_init(void **state) {
        static const char adopted[] = CLUSTER
                "  transport: ip\n  election: priority\n  version: 2\n  priority: 101\n"
                "  advertisementInterval: 1s\n  preempt: always\n  preemptDelay: 3s\n  unicast: true\n"
                "  members: [{name: n1, address: 10.0.0.1}, {name: p, address: 10.0.0.2}]\n";
        CLEANUP(config_freep) struct config *c = NULL, *fresh = NULL;
        CLEANUP(freep) char *got = NULL, *want = NULL, *standby = NULL;
        struct error e;
        size_t size;

        (void)state;
        if (config_parse(adopted, strlen(adopted), "a", NULL, &c, &e) < 0 ||
            config_parse(CLUSTER, strlen(CLUSTER), "b", NULL, &fresh, &e) < 0)
                fail_msg("%s", e.message);
        assert_int_equal(finish_convert(c, true), 0);
        assert_int_equal(config_render(c, false, &standby, &size), 0);
        assert_non_null(strstr(standby, "standby: true"));
        assert_int_equal(finish_convert(c, false), 0);
        assert_int_equal(config_render(c, false, &got, &size), 0);
        assert_int_equal(config_render(fresh, false, &want, &size), 0);
        assert_string_equal(got, want);
}

/* ---- the port test ---- */

static void only_members_of_the_same_attempt_are_reached(void **state) {
        struct finish_probe p[3] = { { .fd = -1 }, { .fd = -1 }, { .fd = -1 } }, twice = { .fd = -1 };
        struct waiting w = wait_begin(10000000, 1);
        struct finish_record f = record_of(3);
        struct sockaddr_in bound = { 0 };
        socklen_t size = sizeof bound;
        struct error e;
        uint16_t port;

        (void)state;
        assert_int_equal(finish_probe_exchange(&p[0], &f.list, 0, 0, 7, &e), 0); /* a free port */
        assert_int_equal(getsockname(p[0].fd, (struct sockaddr *)&bound, &size), 0);
        port = ntohs(bound.sin_port);
        do
                for (size_t i = 3; i-- > 0;)
                        assert_int_equal(finish_probe_exchange(&p[i], &f.list, i, port, i == 2 ? 8 : 7, &e),
                                         0);
        while ((p[0].reached != 3 || p[1].reached != 3) && wait_more(&w));
        assert_int_equal(p[0].reached, 3);
        assert_int_equal(p[1].reached, 3);
        assert_int_equal(p[2].reached, 4);
        assert_int_equal(finish_probe_exchange(&twice, &f.list, 0, port, 7, &e), -EADDRINUSE);
        for (size_t i = 0; i < 3; i++)
                finish_probe_done(&p[i]);
}

static void test_only_health_is_waited_for(void **state) {
        struct finish_record f = { .list.n = 2,
                                   .masters = { { .state = FINISH_READY }, { .state = FINISH_READY } } };

        (void)state;
        assert_false(finish_record_only_unhealthy(&f));
        f.masters[0] = (struct finish_master){ FINISH_READY, "it is unhealthy: timeout" };
        assert_true(finish_record_only_unhealthy(&f));
        f.masters[1] = (struct finish_master){ FINISH_READY, "it is in standby" };
        assert_false(finish_record_only_unhealthy(&f));
        f.masters[1] = (struct finish_master){ FINISH_ASKED, "" };
        assert_false(finish_record_only_unhealthy(&f));
}

/* A plan needs an interface with the node IP. */
static void enter_own_network(const char *node_ip) {
        const struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = inet_addr(node_ip) };
        struct ifreq q = { .ifr_name = "br0", .ifr_flags = IFF_UP };
        CLEANUP(closep) int fd = -1;

        if (unshare(CLONE_NEWNET) < 0)
                skip();
        fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &(struct ifreq){ .ifr_name = "lo", .ifr_flags = IFF_UP }),
                         0);
        assert_int_equal(ioctl(fd, SIOCBRADDBR, q.ifr_name), 0);
        assert_int_equal(ioctl(fd, SIOCSIFFLAGS, &q), 0);
        memcpy(&q.ifr_addr, &address, sizeof address);
        assert_int_equal(ioctl(fd, SIOCSIFADDR, &q), 0);
}

static bool election_is_refused(struct transition t) {
        CLEANUP(jread_decref) json_t *findings = json_array();
        CLEANUP(plan_freep) struct plan *plan = NULL;
        CLEANUP(freep) char *text = NULL;
        struct error e;

        t.findings = findings;
        if (plan_make(&t, &plan, &e) < 0)
                fail_msg("%s", e.message);
        text = json_dumps(findings, 0);
        return strstr(text, "two holders") != NULL;
}

static void test_no_rollout_returns_to_vrrp(void **state) {
        static const char text[] =
                "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                "vip: {address: 192.0.2.100/24, interface: br0, transport: ip, election: priority}\n"
                "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
                "encryptionAlgorithm: ECDSA-P256\n";
        const struct config_flags flags = { .node_name = "m",
                                            .advertise_address = "192.0.2.1",
                                            .cert_dir = *state };
        CLEANUP(jread_decref) json_t *vrrp = NULL, *lease = NULL;
        CLEANUP(config_freep) struct config *c = NULL;
        struct error e;
        struct pki_params params;

        enter_own_network(flags.advertise_address);
        assert_int_equal(config_parse(text, strlen(text), "test", &flags, &c, &e), 0);
        assert_int_equal(render_pki_params(&(struct phase_ctx){ .config = c, .root = "" }, &params, &e), 0);
        assert_int_equal(pki_certs_ensure(&params, "all", NULL, NULL, &(struct pki_error){ 0 }), 0);
        assert_int_equal(generation_new(1, c, NULL, &vrrp, &e), 0);
        assert_int_equal(finish_convert(c, false), 0);
        assert_int_equal(generation_new(2, c, NULL, &lease, &e), 0);
        assert_true(election_is_refused((struct transition){ .own = c, .from = lease, .to = vrrp }));
        assert_false(election_is_refused(
                (struct transition){ .own = c, .from = vrrp, .to = vrrp, .overwrite = true }));
        assert_false(election_is_refused((struct transition){ .own = c, .from = vrrp, .to = vrrp }));
        assert_false(election_is_refused(
                (struct transition){ .own = c, .from = vrrp, .to = lease, .kind = RECORD_ADOPT }));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_health_is_waited_for),
                cmocka_unit_test(vrrp_and_the_lease_never_compete),
                cmocka_unit_test(the_record_survives_a_round_trip),
                cmocka_unit_test(a_converted_configuration_equals_that_of_init),
                cmocka_unit_test(only_members_of_the_same_attempt_are_reached),
                /* This one is last, because it changes the network. */
                cmocka_unit_test_setup_teardown(test_no_rollout_returns_to_vrrp, tmp_setup, tmp_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
