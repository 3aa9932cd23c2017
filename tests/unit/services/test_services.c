/* The pure parts of serviceAddresses: the pool, the allocator's plan, the agent's table and the placement. */
#include "agent/base/common/jread.h"
#include "agent/failover/services/availability.h"
#include "agent/failover/services/objects.h"
#include "agent/failover/services/placement.h"
#include "agent/failover/services/plan.h"
#include "agent/lifecycle/features/pool/preview.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "tests/unit/config_text.h"
#include <errno.h>
#include <regex.h>

#define WITH_POOL(value) HAS_VIP "serviceAddresses: " value "\n---\n" CLUSTER
#define DUAL_STACK                                                                                           \
        "networking: {podSubnet: '10.244.0.0/16,fd44::/48', serviceSubnet: '10.96.0.0/12,fd96::/112'}\n"
#define IPV4              "'ipFamilies': ['IPv4']"
#define REQUESTS(address) IPV4 ", 'loadBalancerIP': '" address "'"

static struct vrrp_ip ip_of(const char *text) {
        struct vrrp_ip ip;

        assert_int_equal(vrrp_ip_parse(text, &ip), 0);
        return ip;
}

/* Parses JSON that has ' in place of ". */
static json_t *json_of(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);
        json_t *o;

        assert_non_null(copy);
        for (char *s = copy; (s = strchr(s, '\'')); s++)
                *s = '"';
        assert_non_null(o = json_loads(copy, 0, NULL));
        return o;
}

/* ---- the pool ---- */

static void test_pool_spellings(void **state) {
        CLEANUP(config_freep)
        struct config *c =
                parse(WITH_POOL("['FD00::FF - fd00::100', 10.0.0.40/30, ' 10.0.0.44, 10.0.0.42,', 10.0.0.7]")
                              DUAL_STACK,
                      NULL);
        CLEANUP(config_freep)
        struct config *flag = parse("", &(struct config_flags){ .cluster = true,
                                                                .vip = "10.0.0.9/22",
                                                                .service_addresses = "10.0.0.250-10.0.1.9" });
        CLEANUP(config_freep) struct config *none = parse(WITH_POOL("[]"), NULL);
        CLEANUP(freep) char *text = render(none, true), *worker = NULL;
        char range[POOL_RANGE_SIZE];
        size_t size;

        (void)state;
        assert_int_equal(c->pool.n, 8);
        assert_int_equal(pool_range(&c->pool, 1, range), 6);
        assert_string_equal(range, "10.0.0.40-10.0.0.44");
        assert_int_equal(pool_range(&c->pool, 6, range), 8);
        assert_string_equal(range, "fd00::ff-fd00::100");
        expect_round_trip(c);
        assert_int_equal(flag->pool.n, 16);
        /* Older releases reject the fields. */
        assert_null(strstr(text, "serviceAddresses"));
        assert_null(strstr(text, "serviceClassOnly"));
        assert_int_equal(config_render_worker(c, &worker, &size), 0);
        assert_null(strstr(worker, "serviceAddresses"));
}

static void test_pool_errors(void **state) {
        static const char *const cases[][2] = {
                { WITH_POOL("[10.0.0.20-10.0.0.36]"), "larger than 16 addresses" },
                { WITH_POOL("['fd00::/8']"), "larger than 16 addresses" },
                { WITH_POOL("[10.0.0.21-10.0.0.20]"), "must begin with the lower address" },
                { WITH_POOL("[10.0.0.20-27]"), "must be an IP address, a range" },
                { WITH_POOL("['10.0.0.20-fd00::1']"), "must be an IP address, a range" },
                { WITH_POOL("[10.0.0.20/24]"), "is not the first address of its CIDR" },
                { WITH_POOL("[127.0.0.2]"), "loopback" },
                { WITH_POOL("['fd00::1', 'fd01::1']"), "same last 28 bits" },
                { WITH_POOL("[10.0.0.8/30]"), "10.0.0.9 is a VIP" },
                { WITH_POOL("[10.0.0.252/30]"), "10.0.0.255 is the network's broadcast address" },
                { WITH_POOL("[10.96.0.20]"), "10.96.0.20 is in networking.serviceSubnet" },
                { WITH_POOL("[10.244.0.20]"), "10.244.0.20 is in networking.podSubnet" },
                { WITH_POOL("['fd00::1']"), "fd00::1 has an address family that" },
                { WITH_POOL("10.0.0.5") "---\n" INIT "localAPIEndpoint: {advertiseAddress: 10.0.0.5}\n",
                  "10.0.0.5 is the node IP" },
                { WITH_POOL("10.0.0.5") "kubernetesVersion: v1.29.4\n", "requires Kubernetes 1.30" },
                { WITH_POOL("10.0.0.5") "---\n{apiVersion: kubeproxy.config.k8s.io/v1alpha1, kind: "
                                        "KubeProxyConfiguration, mode: ipvs}\n",
                  "in ipvs mode" },
                { AGENT
                  "vip: {address: 10.0.0.9/24, transport: ip}\nserviceAddresses: 10.0.0.5\n---\n" CLUSTER,
                  "requires vip.election: majority" },
                { AGENT "cni: none\nserviceAddresses: 10.0.0.5\n---\n" CLUSTER
                        "controlPlaneEndpoint: lb.example\n",
                  "requires a VIP" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct config *c = NULL;
                struct error e;

                assert_int_equal(config_parse(cases[i][0], strlen(cases[i][0]), "test.yaml", NULL, &c, &e),
                                 -EINVAL);
                if (e.line != 5 || !strstr(e.message, cases[i][1]))
                        fail_msg("line %u: %s, expected line 5: %s", e.line, e.message, cases[i][1]);
        }
}

static void keep_finding(void *findings, bool error, const char *text) {
        finding_add(findings, error ? FINDING_ERROR : FINDING_WARNING, "%s", text);
}

static void test_an_address_does_not_move_between_vip_and_pool(void **state) {
        CLEANUP(config_freep) struct config *pool = parse(WITH_POOL("10.0.0.20"), NULL);
        CLEANUP(config_freep)
        struct config *vip = parse(AGENT "vip: {address: [10.0.0.9/24, 10.0.0.20/24]}\n---\n" CLUSTER, NULL);
        CLEANUP(jread_decref) json_t *there = json_array(), *back = json_array();

        (void)state;
        pool_check_vips(pool, pool, &(struct pool_findings){ keep_finding, there });
        assert_null(finding_first_error(there));
        pool_check_vips(pool, vip, &(struct pool_findings){ keep_finding, there });
        pool_check_vips(vip, pool, &(struct pool_findings){ keep_finding, back });
        assert_non_null(strstr(finding_first_error(there), "10.0.0.20 cannot move"));
        assert_true(json_equal(there, back));
}

static bool pattern_matches(const char *address, const char *spelling) {
        const struct vrrp_ip ip = ip_of(address);
        char pattern[256] = "";
        FILE *f = fmemopen(pattern, sizeof pattern, "w");
        regex_t regex;
        bool found;

        fputs("^(", f);
        service_address_pattern(f, &ip);
        fputs(")$", f);
        fclose(f);
        assert_int_equal(regcomp(&regex, pattern, REG_EXTENDED | REG_ICASE), 0);
        found = regexec(&regex, spelling, 0, NULL, 0) == 0;
        regfree(&regex);
        return found;
}

static void test_the_policy_knows_every_spelling(void **state) {
        (void)state;
        assert_true(pattern_matches("10.0.0.9", "010.00.0.009"));
        assert_true(pattern_matches("10.0.0.9", "::ffff:10.0.0.9"));
        assert_true(pattern_matches("10.0.0.9", "0:0:0:0:0:FFFF:0A00:0009"));
        assert_false(pattern_matches("10.0.0.9", "10.0.0.90"));
        assert_false(pattern_matches("10.0.0.9", "110.0.0.9"));
        assert_true(pattern_matches("fd00:18::192", "FD00:0018:0:0::0192"));
        assert_true(pattern_matches("fd00:18::192", "fd00:18::0.0.1.146"));
        assert_false(pattern_matches("fd00:18::192", "fd00:18::1920"));
        assert_false(pattern_matches("fd00:18::192", "10.0.0.9"));
}

/* ---- the allocator ---- */

struct cluster {
        struct pool pool;
        struct services all;
        struct claims claims;
};

static void cluster_done(struct cluster *c) {
        services_done(&c->all);
}

/* Creates or replaces a Service. All have the same age, so their names decide. A name that begins with x is
 * in another namespace. */
static void put(struct cluster *c, const char *name, const char *spec, const char *annotations,
                const char *ingress) {
        CLEANUP(jread_decref) json_t *o = NULL;
        char text[1024];

        snprintf(text, sizeof text,
                 "{'metadata': {'namespace': '%s', 'name': '%s', 'uid': '%s', 'resourceVersion': '1', "
                 "'annotations': {%s}},"
                 "'spec': {'type': 'LoadBalancer', %s}, 'status': {'loadBalancer': {'ingress': [%s]}}}",
                 *name == 'x' ? "other" : "ns", name, name, annotations, spec, ingress);
        o = json_of(text);
        assert_int_equal(services_update(&c->all, o, false), 1);
}

/* Plans, and compares the result with "NAME=ADDRESS+ADDRESS!REFUSAL ...". "*" marks a status that must
 * change. */
static void expect_plan(struct cluster *c, const char *expected) {
        char text[1024] = "";
        FILE *f = fmemopen(text, sizeof text, "w");

        plan_addresses(&c->pool, &c->all, &c->claims);
        for (const struct service *s = c->all.v; s < c->all.v + c->all.n; s++)
                fprintf(f, "%s%s=%s%s%s%s%s%s", s == c->all.v ? "" : " ", s->uid,
                        vrrp_ip_text(&s->assigned[0]).v, vrrp_ip_none(&s->assigned[1]) ? "" : "+",
                        vrrp_ip_text(&s->assigned[1]).v, s->needs_status ? "*" : "",
                        s->refusal.kind ? "!" : "", refusal_word(s->refusal.kind));
        fclose(f);
        assert_string_equal(text, expected);
}

static bool is_used(const struct cluster *c, const char *address) {
        const struct vrrp_ip ip = ip_of(address);

        assert_non_null(claims_find(&c->claims, &ip));
        return plan_uses_claim(&c->all, claims_find(&c->claims, &ip));
}

static void test_requests_come_first(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.2"));
        put(&c, "a", IPV4, "", "");
        put(&c, "b", IPV4, "", "");
        put(&c, "c", REQUESTS("10.0.0.1"), "'kube-vip.io/loadbalancerIPs': '10.0.0.1'", "");
        put(&c, "d", IPV4, "'lbipam.cilium.io/ips': '10.0.0.1'", "");
        put(&c, "e", REQUESTS("10.0.0.2"), "'metallb.io/loadBalancerIPs': '10.0.0.1'", "");
        put(&c, "f", REQUESTS("fd00::1"), "", "");
        put(&c, "g", REQUESTS("0.0.0.0"), "", "");
        put(&c, "h", REQUESTS("auto"), "", "");
        put(&c, "i", IPV4, "'kube-vip.io/ignore': 'true'", "");
        expect_plan(&c, "a=10.0.0.2* b=!pool-full c=10.0.0.1* d=!taken e=!ambiguous f=!family g=!outside "
                        "h=!malformed i=");
}

static void test_an_address_stays(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.3"));
        put(&c, "a", REQUESTS("10.0.0.3"), "", "");
        put(&c, "b", IPV4, "", "{'ip': '10.0.0.3'}"); /* its claim was lost */
        expect_plan(&c, "a=!taken b=10.0.0.3");
        put(&c, "b", REQUESTS("wrong"), "", "{'ip': '10.0.0.3'}");
        expect_plan(&c, "a=!taken b=10.0.0.3!malformed");
        put(&c, "b", IPV4, "", "");                   /* its status was cleared */
        put(&c, "a", IPV4, "", "{'ip': '10.0.0.3'}"); /* and another one forged */
        expect_plan(&c, "a=10.0.0.1* b=10.0.0.3*");
        put(&c, "a", IPV4, "", "{'ip': '10.0.0.1'}, {'ip': '10.0.0.9'}");
        put(&c, "b", IPV4, "", "{'ip': '10.0.0.3'}");
        c.pool.n = 2;
        expect_plan(&c, "a=10.0.0.1* b=10.0.0.3!removed");

        put(&c, "b", REQUESTS("10.0.0.2"), "", "{'ip': '10.0.0.3'}");
        expect_plan(&c, "a=10.0.0.1* b=10.0.0.2*");
        assert_true(is_used(&c, "10.0.0.3"));
        put(&c, "b", REQUESTS("10.0.0.2"), "", "{'ip': '10.0.0.2'}");
        expect_plan(&c, "a=10.0.0.1* b=10.0.0.2");
        assert_false(is_used(&c, "10.0.0.3"));
}

static void test_other_load_balancers(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.4"));
        put(&c, "a", IPV4, "", "{'ip': '10.1.0.1'}");
        put(&c, "b", REQUESTS("10.0.0.4"), "", "{'ip': '10.1.0.2'}");
        put(&c, "c", IPV4 ", 'loadBalancerClass': 'example.com/other'", "", "{'ip': '10.0.0.1'}");
        c.all.class_only = true;
        put(&c, "d", IPV4, "", "");
        put(&c, "e", IPV4 ", 'loadBalancerClass': '" SERVICE_CLASS "'", "", "{'hostname': 'lb.example'}");
        expect_plan(&c, "a=!foreign b=10.0.0.4* c=10.0.0.1 d= e=10.0.0.2*");
}

static void test_families(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };
        CLEANUP(jread_decref) json_t *config_map = json_object();
        struct claims stored;

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.2"));
        put(&c, "a", "'ipFamilies': ['IPv6', 'IPv4'], 'ipFamilyPolicy': 'PreferDualStack'", "", "");
        put(&c, "b", "'ipFamilies': ['IPv6', 'IPv4'], 'ipFamilyPolicy': 'RequireDualStack'", "", "");
        expect_plan(&c, "a=10.0.0.1* b=10.0.0.2*!pool-family");
        assert_null(pool_add(&c.pool, "fd00::1"));
        expect_plan(&c, "a=10.0.0.1+fd00::1* b=10.0.0.2*!pool-full");

        json_object_set_new(config_map, "data", claims_data(&c.claims));
        assert_string_equal(kube_string(config_map, "data", "fd00--1", NULL), "ns/a a");
        claims_parse(config_map, &stored);
        assert_int_equal(stored.n, 3);
        assert_true(plan_uses_claim(&c.all, &stored.v[2]));
}

#define KEY                    "'metallb.io/allow-shared-ip': 'dns'"
#define PORT(number, protocol) ", 'ports': [{'port': " #number ", 'protocol': '" #protocol "'}]"
#define LOCAL(app)                                                                                           \
        ", 'externalTrafficPolicy': 'Local', 'healthCheckNodePort': 31000, 'selector': {'app': '" app "'}"
#define FIRST "{'ip': '10.0.0.1'}"

static void test_conditions_of_sharing(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.3"));
        put(&c, "a", REQUESTS("10.0.0.1") PORT(53, TCP), KEY, "");
        put(&c, "b", REQUESTS("10.0.0.1") PORT(53, UDP), "'triarch.dev/sharing-key': 'dns'", "");
        put(&c, "c", REQUESTS("10.0.0.1") PORT(53, UDP), KEY, "");
        put(&c, "d", REQUESTS("10.0.0.1") PORT(80, TCP), "", "");
        put(&c, "e", REQUESTS("10.0.0.1") PORT(80, TCP), "'triarch.dev/sharing-key': 'web'", "");
        put(&c, "f", REQUESTS("10.0.0.1") PORT(80, TCP) LOCAL("web"), KEY, "");
        put(&c, "g", REQUESTS("10.0.0.2") PORT(80, TCP) LOCAL("web"), KEY, "");
        put(&c, "h", IPV4 PORT(81, TCP) LOCAL("web"), KEY, "");
        put(&c, "i", REQUESTS("10.0.0.2") PORT(82, TCP) LOCAL("mail"), KEY, "");
        put(&c, "x1", REQUESTS("10.0.0.1") PORT(80, TCP), KEY, "");
        put(&c, "x2", IPV4 PORT(80, TCP), KEY, "");
        expect_plan(&c, "a=10.0.0.1* b=10.0.0.1* c=!sharing-port d=!taken e=!taken f=!sharing-policy "
                        "g=10.0.0.2* h=10.0.0.2* i=!sharing-policy x1=!sharing-namespace x2=10.0.0.3*");
        assert_int_equal(services_find(&c.all, "x2")->not_shared.kind, REFUSAL_SHARING_NAMESPACE);
}

static void test_a_shared_address_stays(void **state) {
        CLEANUP(jread_decref) json_t *deleted = json_of("{'metadata': {'uid': 'b'}}");
        CLEANUP(cluster_done) struct cluster c = { 0 };
        CLEANUP(freep) char *text = NULL;
        struct service_table table;

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1"));
        put(&c, "a", IPV4, "", "");
        put(&c, "b", IPV4 PORT(53, TCP), KEY, FIRST);
        put(&c, "c", IPV4 PORT(53, UDP), KEY, FIRST);
        put(&c, "d", IPV4 PORT(80, TCP), KEY, FIRST);
        expect_plan(&c, "a=!pool-full b=10.0.0.1 c=10.0.0.1 d=10.0.0.1");
        plan_table(&c.pool, &c.all, &table);
        text = table_render(&table);
        assert_int_equal(table_parse(text, strlen(text), &table), 0);
        assert_int_equal(table.n_addresses, 1);
        assert_string_equal(table.shared[1].service, "ns/d");

        assert_int_equal(services_update(&c.all, deleted, true), 1);
        expect_plan(&c, "a=!pool-full c=10.0.0.1 d=10.0.0.1");
        assert_false(is_used(&c, "10.0.0.1"));
        claims_remove(&c.claims, &c.pool.v[0]);
        expect_plan(&c, "a=!pool-full c=10.0.0.1 d=10.0.0.1");
        assert_true(is_used(&c, "10.0.0.1"));
        put(&c, "d", REQUESTS("10.0.0.1") PORT(53, UDP), KEY, FIRST);
        expect_plan(&c, "a=!pool-full c=10.0.0.1 d=*!sharing-port");
}

static void test_the_first_service_leaves_a_shared_address(void **state) {
        CLEANUP(cluster_done) struct cluster c = { 0 };

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.3"));
        put(&c, "a", IPV4 PORT(53, TCP), KEY, FIRST);
        put(&c, "b", IPV4 PORT(53, UDP), KEY, FIRST);
        expect_plan(&c, "a=10.0.0.1 b=10.0.0.1");
        put(&c, "a", REQUESTS("10.0.0.2") PORT(53, TCP), "", FIRST);
        expect_plan(&c, "a=10.0.0.2* b=10.0.0.1");
        put(&c, "a", REQUESTS("10.0.0.2") PORT(53, TCP), "", "{'ip': '10.0.0.2'}");
        put(&c, "c", REQUESTS("10.0.0.3") PORT(53, TCP), KEY, "");
        expect_plan(&c, "a=10.0.0.2 b=10.0.0.1 c=10.0.0.3*");
        assert_int_equal(services_find(&c.all, "b")->not_shared.kind, REFUSAL_SHARING_LATE);
}

/* COMPAT(0.7.0) */
static void test_each_allocator_announces_sharing(void **state) {
        CLEANUP(jread_decref) json_t *before = json_of("{'data': {'sharing.n1': 'true', 'other': ''}}");
        CLEANUP(jread_decref) json_t *expected = json_of("{'sharing.n1': 'true', 'sharing.n2': 'true'}");
        CLEANUP(jread_decref) json_t *data = json_object();

        (void)state;
        assert_true(claims_announce_sharing(before, "n2", data));
        assert_true(json_equal(data, expected));
}

static void test_forecast_of_a_takeover(void **state) {
        static const char *const expected[] = {
                "ns/c will lose its address 10.0.0.1 and get 10.0.0.3",
                "ns/d: the Service already has an address from another load balancer",
                "ns/e is left to another load balancer",
                "other/x will lose its address 10.0.0.1 and get none: cannot share",
        };
        CLEANUP(jread_decref) json_t *findings = json_array();
        CLEANUP(cluster_done) struct cluster c = { 0 };

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1-10.0.0.3"));
        put(&c, "a", IPV4 PORT(53, TCP), KEY, FIRST);
        put(&c, "b", IPV4 PORT(53, UDP), KEY, FIRST);
        put(&c, "c", IPV4 PORT(80, TCP), "", FIRST);
        put(&c, "d", IPV4, "", "{'ip': '10.0.0.9'}");
        put(&c, "e", IPV4 ", 'loadBalancerClass': 'example.com/other'", "", "{'ip': '10.0.0.2'}");
        put(&c, "x", IPV4 PORT(81, TCP), KEY, FIRST);
        pool_preview_plan(&c.pool, &c.all, findings);
        assert_int_equal(json_array_size(findings), ARRAY_SIZE(expected));
        for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
                assert_non_null(strstr(json_text(json_array_get(findings, i), "text"), expected[i]));
}

static void test_table(void **state) {
        static const char *const invalid[] = {
                "{'addresses': [{'address': '10.0.0.1', 'service': 'ns/<b>', 'healthPort': 0}], ",
                "{'addresses': [{'address': '10.0.0.1', 'service': 'ns/a', 'healthPort': 65536}], ",
                "{'addresses': [{'address': 'host', 'service': 'ns/a', 'healthPort': 0}], ",
        };
        CLEANUP(cluster_done) struct cluster c = { 0 };
        struct service_table planned, read;
        CLEANUP(freep) char *text = NULL;
        char buffer[256];

        (void)state;
        assert_null(pool_add(&c.pool, "10.0.0.1"));
        put(&c, "a", IPV4 ", 'externalTrafficPolicy': 'Local', 'healthCheckNodePort': 31000", "", "");
        for (unsigned i = 0; i < 20; i++) {
                snprintf(buffer, sizeof buffer, "b%02u", i);
                put(&c, buffer, REQUESTS("10.0.0.1"), "", i ? "" : "{'ip': '10.0.0.1'}");
        }
        assert_true(claims_add(&c.claims, &c.pool.v[0], &c.all.v[0]));
        plan_addresses(&c.pool, &c.all, &c.claims);
        plan_table(&c.pool, &c.all, &planned);
        text = table_render(&planned);
        assert_int_equal(table_parse(text, strlen(text), &read), 0);
        assert_int_equal(read.n_addresses, 1);
        assert_string_equal(table_find(&read, &c.pool.v[0])->service, "ns/a");
        assert_int_equal(read.addresses[0].health_port, 31000);
        assert_int_equal(read.refused, 20);
        assert_int_equal(read.n_refusals, TABLE_REFUSALS);
        assert_true(
                refusal_equal(&read.refusals[0].refusal, &(struct refusal){ REFUSAL_TAKEN, c.pool.v[0] }));
        for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
                CLEANUP(jread_decref) json_t *o = NULL;

                snprintf(buffer, sizeof buffer, "%s'refusals': [], 'refused': 0, 'cordoned': false}",
                         invalid[i]);
                o = json_of(buffer);
                assert_int_equal(table_parse(buffer, json_dumpb(o, buffer, sizeof buffer, 0), &read),
                                 -EBADMSG);
        }
}

/* ---- the placement ---- */

static void test_health(void **state) {
        struct proxy_answers proxy = { 0 };
        struct placement_facts f = { .filtered = true, .has_table = true, .proxy = &proxy, .now_us = 1 };

        (void)state;
        assert_int_equal(placement_health(&f), PLACEMENT_NO_ANSWER_YET);
        assert_int_equal(placement_class(PLACEMENT_NO_ANSWER_YET), placement_class(PLACEMENT_NO_PROXY));
        assert_int_equal(placement_effective_priority(PLACEMENT_PREFERRED, PLACEMENT_NO_ANSWER_YET),
                         placement_effective_priority(PLACEMENT_PREFERRED, PLACEMENT_NO_PROXY));
        f.now_us += PLACEMENT_SILENT_US;
        assert_int_equal(placement_health(&f), PLACEMENT_NO_PROXY);
        proxy_answers_record(&proxy, true, 200, f.now_us);
        proxy_answers_record(&proxy, true, 503, f.now_us);
        f.now_us += PLACEMENT_SILENT_US;
        assert_int_equal(placement_health(&f), PLACEMENT_HEALTHY);
        f.now_us++;
        assert_int_equal(placement_health(&f), PLACEMENT_NO_PROXY);
        proxy_answers_record(&proxy, true, 503, f.now_us);
        proxy_answers_record(&proxy, true, 0, f.now_us);
        assert_int_equal(placement_health(&f), PLACEMENT_NO_POD);
        proxy_answers_record(&proxy, true, 200, f.now_us);
        f.leaving = true;
        assert_true(placement_class(placement_health(&f)) < placement_class(PLACEMENT_NO_POD));
        assert_true(placement_class(placement_health(&f)) > placement_class(PLACEMENT_HEALTHY));
        assert_true(placement_effective_priority(PLACEMENT_PREFERRED, PLACEMENT_NO_PROXY) <
                    placement_effective_priority(10, PLACEMENT_LEAVING));
        f.filtered = false;
        assert_int_equal(placement_health(&f), PLACEMENT_NO_FILTER);
}

static void test_health_without_kube_proxy(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(WITH_POOL("10.0.0.5") "proxy: {disabled: true}\n", NULL);
        struct placement_facts f = { .filtered = true, .has_table = true, .now_us = UINT32_MAX };
        const enum placement_health h = placement_health(&f);
        const uint8_t first = placement_effective_priority(PLACEMENT_PREFERRED, h);
        const struct vrrp_router_status holder = { .active_id = 1, .priority_configured = first };

        (void)state;
        assert_int_equal(c->pool.n, 1);
        assert_int_equal(placement_class(h), VRRP_HEALTHY);
        assert_true(first > placement_effective_priority(230, h));
        assert_int_equal(placement_reason(&holder, VRRP_HEALTHY, false), PLACED_ON_PREFERRED);
        /* Only a peer whose health port answers gets the address at once. */
        assert_true(placement_is_urgent(&(struct vrrp_peer){ .class = VRRP_HEALTHY, .priority = 10 }, h));
        assert_false(placement_is_urgent(&(struct vrrp_peer){ .class = VRRP_HEALTHY, .priority = first }, h));
        f.cordoned = true;
        assert_int_equal(placement_health(&f), PLACEMENT_CORDONED);
}

static struct proxy_sync sync_of(bool with_status, int synced_s, int now_s) {
        struct proxy_sync sync;
        char body[512];

        if (with_status)
                snprintf(body, sizeof body,
                         "{\"lastUpdated\":\"2026-01-01T00:00:%d.2Z\",\"currentTime\":\"2026-01-01T00:00:%d."
                         "1Z\","
                         "\"healthy\":true,\"status\":{\"IPv4\":{\"lastUpdated\":\"2026-01-01T00:00:10Z\"},"
                         "\"IPv6\":{\"lastUpdated\":\"2026-01-01T00:00:%dZ\"}}}",
                         now_s, now_s, synced_s);
        else
                snprintf(body, sizeof body,
                         "{\"lastUpdated\": \"2026-01-01 00:00:%d +0000 UTC\","
                         "\"currentTime\": \"2026-01-01 00:00:%d +0000 UTC\"}",
                         synced_s, now_s);
        assert_true(proxy_sync_parse(body, &sync));
        return sync;
}

static void test_syncs_of_kube_proxy(void **state) {
        struct proxy_sync sync;

        (void)state;
        for (int with_status = 0; with_status <= 1; with_status++) {
                const struct proxy_sync first = sync_of(with_status, 20, 30),
                                        same = sync_of(with_status, 20, 31),
                                        next = sync_of(with_status, 21, 31);

                assert_string_equal(first.v, same.v);
                assert_string_not_equal(first.v, next.v);
        }
        assert_false(proxy_sync_parse("{\"lastUpdated\":\"0001-01-01T00:00:00Z\"}", &sync));
        assert_true(proxy_sync_parse("ok", &sync));
        assert_string_equal(sync.v, "");
}

static void test_a_port_is_queried_when_its_answer_may_have_changed(void **state) {
        const uint64_t second = 1000000, sync = 100 * second;
        struct proxy_answers p = { 0 };

        (void)state;
        assert_false(proxy_answers_are_current(&p, 0, 1));
        proxy_answers_record(&p, true, 200, sync + 1000);
        assert_false(proxy_answers_are_current(&p, sync, sync + second)); /* the sync may not have finished */
        proxy_answers_record(&p, true, 200, sync + second);
        assert_true(proxy_answers_are_current(&p, sync, sync + 2 * second));
        assert_false(proxy_answers_are_current(&p, sync + 2 * second, sync + 2 * second));
        proxy_answers_confirm(&p, sync, sync + 2 * second);
        proxy_answers_confirm(&p, sync, sync + 11 * second);
        assert_false(proxy_answers_are_current(&p, sync, sync + 11 * second));
        assert_int_equal(p.last_us, sync + 2 * second);
        proxy_answers_record(&p, true, 503, sync + 2 * second);
        assert_false(proxy_answers_are_current(&p, sync, sync + 2 * second));
        proxy_answers_record(&p, true, 503, sync + 2 * second);
        assert_true(proxy_answers_are_current(&p, sync, sync + 3 * second));
        proxy_answers_record(&p, true, 0, sync + 3 * second);
        assert_false(proxy_answers_are_current(&p, sync, sync + 3 * second));
}

/* After a reboot, a master has no forwarding rules until kube-proxy has written them. */
static void test_a_master_without_rules_hands_over_at_once(void **state) {
        struct vrrp_peer peer = { .class = VRRP_DEGRADED,
                                  .priority = placement_effective_priority(10, PLACEMENT_CORDONED) };

        (void)state;
        assert_true(placement_is_urgent(&peer, PLACEMENT_NO_PROXY));
        assert_true(placement_is_urgent(&peer, PLACEMENT_NO_POD));
        assert_false(placement_is_urgent(&peer, PLACEMENT_LEAVING));
        peer.priority = placement_effective_priority(PLACEMENT_PREFERRED, PLACEMENT_NO_PROXY);
        assert_false(placement_is_urgent(&peer, PLACEMENT_NO_PROXY));
}

static void test_a_master_that_does_not_forward_is_the_last_choice(void **state) {
        const struct placement_facts f = { .filtered = true, .has_table = true, .no_forwarding = true };
        const enum placement_health own = placement_health(&f);
        /* The rules of a kube-proxy that has stopped still work. */
        const struct vrrp_peer peer = { .class = placement_class(PLACEMENT_NO_PROXY),
                                        .priority = placement_effective_priority(170, PLACEMENT_NO_PROXY) };

        (void)state;
        assert_int_equal(placement_class(own), peer.class);
        assert_true(placement_effective_priority(PLACEMENT_PREFERRED, own) < peer.priority);
        assert_true(placement_is_urgent(&peer, own));
}

static void test_the_address_of_a_service_returns_only_with_failback(void **state) {
        const uint64_t second = 1000000;

        (void)state;
        assert_false(placement_returns(true, false, UINT64_MAX));
        assert_false(placement_returns(true, true, 29 * second));
        assert_true(placement_returns(true, true, 30 * second));
        assert_false(placement_returns(false, false, 0));
        assert_true(placement_returns(false, false, second));
}

/* Member 2 is a witness. */
static const struct vrrp_list members = {
        .gen = 1, .n = 4, .v = { { .id = 3 }, { .id = 1 }, { .id = 2, .witness = true }, { .id = 4 } }
};

static void expect_spread(uint64_t lost, const char *expected) {
        unsigned held[5] = { 0 };
        char text[32];

        for (size_t position = 0; position < POOL_MAX; position++) {
                uint64_t best = 0;

                for (uint64_t id = 1; id <= 4; id++)
                        if (id != 2 && id != lost &&
                            (!best || placement_priority(&members, id, position) >
                                              placement_priority(&members, best, position)))
                                best = id;
                held[best]++;
        }
        snprintf(text, sizeof text, "%u %u %u", held[1], held[3], held[4]);
        assert_string_equal(text, expected);
}

static void test_addresses_are_spread(void **state) {
        (void)state;
        expect_spread(0, "6 5 5");
        expect_spread(1, "0 8 8");
        expect_spread(3, "8 0 8");
        expect_spread(4, "9 7 0");
}

static void test_better_peer(void **state) {
        struct vrrp_router_status s = {
                .priority_configured = 230,
                .interval_us = 100000,
                .gen = 1,
                .n_peers = 3,
                .peers = { { .id = 2, .priority = 254, .gen = 1, .last_us = 1 },
                           { .id = 3, .priority = 210, .gen = 1, .last_us = 1 },
                           { .id = 4, .priority = 250, .gen = 1, .last_us = 1, .class = VRRP_FAILED } },
        };

        (void)state;
        assert_null(placement_better_peer(&s, &members, VRRP_HEALTHY, 2));
        assert_ptr_equal(placement_better_peer(&s, &members, VRRP_DEGRADED, 2), &s.peers[1]);
        assert_null(placement_better_peer(&s, &members, VRRP_DEGRADED, 1000000));
        s.peers[1].class = VRRP_FAILED;
        assert_null(placement_better_peer(&s, &members, VRRP_FAILED, 2));
        s.peers[2].class = VRRP_HEALTHY;
        assert_ptr_equal(placement_better_peer(&s, &members, VRRP_HEALTHY, 2), &s.peers[2]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_pool_spellings),
                cmocka_unit_test(test_pool_errors),
                cmocka_unit_test(test_an_address_does_not_move_between_vip_and_pool),
                cmocka_unit_test(test_the_policy_knows_every_spelling),
                cmocka_unit_test(test_requests_come_first),
                cmocka_unit_test(test_an_address_stays),
                cmocka_unit_test(test_other_load_balancers),
                cmocka_unit_test(test_families),
                cmocka_unit_test(test_conditions_of_sharing),
                cmocka_unit_test(test_a_shared_address_stays),
                cmocka_unit_test(test_the_first_service_leaves_a_shared_address),
                cmocka_unit_test(test_each_allocator_announces_sharing),
                cmocka_unit_test(test_forecast_of_a_takeover),
                cmocka_unit_test(test_table),
                cmocka_unit_test(test_health),
                cmocka_unit_test(test_health_without_kube_proxy),
                cmocka_unit_test(test_syncs_of_kube_proxy),
                cmocka_unit_test(test_a_port_is_queried_when_its_answer_may_have_changed),
                cmocka_unit_test(test_a_master_without_rules_hands_over_at_once),
                cmocka_unit_test(test_a_master_that_does_not_forward_is_the_last_choice),
                cmocka_unit_test(test_the_address_of_a_service_returns_only_with_failback),
                cmocka_unit_test(test_addresses_are_spread),
                cmocka_unit_test(test_better_peer),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
