/* What holds where nothing is said: of a cluster, of an agent alone, and as print-defaults shows it. */
#include "agent/base/config/fields.h"
#include "templates/releases.h"
#include "tests/unit/config_cases.h"
#include "tests/unit/config_text.h"
#include <arpa/inet.h>

static void test_defaults_of_a_cluster(void **state) {
        const struct config_flags flags = {
                .vip = "172.18.0.192/22",
                .node_name = "host1",
                .advertise_address = "172.18.0.154",
                .cluster = true,
        };
        CLEANUP(config_freep) struct config *c = parse("", &flags);

        (void)state;
        assert_true(c->cluster);
        assert_string_equal(c->kubernetes_version, TMPL_DEFAULT_VERSION);
        assert_string_equal(c->cluster_name, "kubernetes");
        assert_string_equal(c->image_repository, "registry.k8s.io");
        assert_string_equal(c->endpoint_host, "172.18.0.192");
        assert_int_equal(c->endpoint_port, 6443);
        assert_string_equal(c->service_ip, "10.96.0.1");
        assert_string_equal(c->cluster_dns, "10.96.0.10");
        assert_string_equal(c->dns_domain, "cluster.local");
        assert_string_equal(c->pod_subnet, "10.244.0.0/16");
        assert_string_equal(c->cert_dir, "/etc/kubernetes/pki");
        assert_string_equal(c->etcd_data_dir, "/var/lib/etcd");
        assert_null(c->etcd_image_tag);
        assert_int_equal(c->alg, ALG_ECDSA_P256);
        assert_string_equal(c->cri_socket, "unix:///var/run/containerd/containerd.sock");
        assert_int_equal(c->token_ttl_s, 7200);
        assert_int_equal(c->vips.items[0].vrid, 192);
        assert_int_equal(c->vips.items[0].priority, 250);
        assert_int_equal(c->vips.items[0].interval_us, 100000);
        assert_int_equal(c->vips.items[0].preempt, VIP_PREEMPT_HEALTH);
        assert_int_equal(c->vips.items[0].transport, VIP_TRANSPORT_SEALED);
        assert_int_equal(c->vips.items[0].election, VIP_ELECTION_MAJORITY);
        assert_string_equal(c->vips.items[0].key_file, "/etc/triarch/vip.key");
        assert_int_equal(c->vips.items[0].port, 7644);
        assert_true(c->health.api_server.enabled && c->health.etcd.enabled && c->health.kubelet.enabled &&
                    c->health.clock.enabled);
        assert_string_equal(c->health.api_server.endpoint, "https://172.18.0.154:6443/livez?exclude=etcd");
        assert_string_equal(c->health.api_server.ca_file, "/etc/kubernetes/pki/ca.crt");
        assert_string_equal(c->health.api_server.cert_file, "/etc/triarch/pki/healthcheck-client.crt");
        assert_string_equal(c->health.api_server.key_file, "/etc/triarch/pki/healthcheck-client.key");
        assert_int_equal(c->health.api_server.interval_us, 250000);
        assert_int_equal(c->health.api_server.timeout_us, 500000);
        assert_int_equal(c->health.api_server.fall, 2);
        assert_string_equal(c->health.etcd.endpoint, "http://127.0.0.1:2381");
        assert_string_equal(c->health.kubelet.endpoint, "http://127.0.0.1:10248/healthz");
        assert_int_equal(c->health.clock.port, 323);
        assert_true(c->time_max_offset_s > 0.0999 && c->time_max_offset_s < 0.1001);
        assert_int_equal(c->enroll_port, 7644);
        assert_int_equal(c->metrics_port, 7645);
        assert_string_equal(c->socket_path, "/run/triarch/agent.sock");
        expect_round_trip(c);
}

static void test_agent_alone(void **state) {
        CLEANUP(config_freep) struct config *c = parse(alone, NULL);

        (void)state;
        assert_false(c->cluster);
        assert_null(c->kubernetes_version);
        assert_null(c->service_ip);
        assert_int_equal(c->vips.items[0].priority, 230);
        assert_string_equal(c->advertise_address, "172.18.0.155");
        assert_int_equal(c->vips.items[0].n_members, 3);
        assert_string_equal(c->vips.items[0].members[2].name, "n3");
        assert_int_equal(vrrp_ip_in(&c->vips.items[0].members[2].address).s_addr, inet_addr("172.18.0.156"));
        assert_true(c->health.api_server.enabled);
        assert_int_equal(c->health.api_server.timeout_us, 1500000);
        assert_int_equal(c->health.api_server.rise, 4);
        assert_true(c->health.clock.enabled);
        assert_false(c->health.etcd.enabled);
        assert_false(c->health.kubelet.enabled);
        expect_round_trip(c);
}

/* ---- print-defaults ---- */

static bool is_example(const char *line) {
        return line[0] == '#' && line[1] != '\n' && (line[1] != ' ' || line[2] == ' ');
}

/* Take the comment signs off the examples: "#key", "#- item" and "#  more", but not "# text". An empty
 * list that is followed by an example of its items gives way. */
static char *uncomment(const char *text) {
        char *out = strdup(text), *w = out;

        assert_non_null(out);
        for (const char *p = text; *p;) {
                size_t indent = strspn(p, " "), len = strcspn(p, "\n");
                const char *next = p + len + 1 + strspn(p + len + 1, " ");

                if (is_example(p + indent)) {
                        w = mempcpy(w, p, indent);
                        w = mempcpy(w, p + indent + 1, len - indent);
                } else if (len > 3 && !strncmp(p + len - 3, " []", 3) && !strncmp(next, "#-", 2)) {
                        w = mempcpy(w, p, len - 3);
                        *w++ = '\n';
                } else
                        w = mempcpy(w, p, len + 1);
                p += len + 1;
        }
        *w = 0;
        return out;
}

static void expect_fields(const struct field *table, const struct ynode *map) {
        for (; table->key; table++) {
                const struct ynode *n = ynode_get(map, table->key);

                if (!table->ops)
                        continue;
                if (table->ops == &op_only || !strcmp(table->key, "external") ||
                    !strcmp(table->key, "expires"))
                        continue; /* nothing to choose, or not beside what is shown: in words only */
                if (!n)
                        fail_msg("print-defaults has no \"%s\" in line %u's map", table->key, map->line);
                if (table->ops == &op_keyed)
                        n = n->items[0];
                if (table->ops == &op_keyed && *table->sub[1].key)
                        expect_fields(table->sub + 1, n);
                else if (table->ops != &op_keyed && table->sub && n->kind == YNODE_MAP)
                        expect_fields(table->sub, n);
                else if (table->ops != &op_keyed && table->sub && n->n)
                        expect_fields(table->sub, n->items[0]);
        }
}

static void test_printed_defaults_are_the_defaults(void **state) {
        const struct config_flags flags = { .vip = "172.18.0.192/22", .node_name = "n1", .cluster = true };
        const struct config_flags name = { .node_name = "n1" };
        CLEANUP(config_freep) struct config *printed = parse(config_defaults_text(), &name);
        CLEANUP(config_freep) struct config *built_in = parse("", &flags);

        (void)state;
        expect_equal(printed, built_in);
}

/* Printed is no key: who only takes the comments away would seal to a key that nobody has. */
static char *with_key(const char *text) {
        static const char none[] = "seal-...";
        const char *at = strstr(text, none);
        char *out;

        assert_non_null(at);
        assert_true(asprintf(&out, "%.*s%s%s", (int)(at - text), text, SEAL_KEY, at + strlen(none)) > 0);
        return out;
}

static void test_printed_defaults_hold_every_field(void **state) {
        CLEANUP(freep) char *without = uncomment(config_defaults_text()), *text = with_key(without);
        CLEANUP(config_freep) struct config *c = parse(text, NULL);
        CLEANUP(ydocs_done) struct ydocs d = { 0 };
        struct error e;

        (void)state;
        assert_int_equal(c->api_server.extra_volumes.n, 1);
        assert_int_equal(ydocs_parse(text, strlen(text), "t", &d, &e), 0);
        assert_int_equal(d.n, 3);
        expect_fields(fields_agent, d.items[0]);
        expect_fields(fields_cluster, d.items[1]);
        expect_fields(fields_init, d.items[2]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_defaults_of_a_cluster),
                cmocka_unit_test(test_agent_alone),
                cmocka_unit_test(test_printed_defaults_are_the_defaults),
                cmocka_unit_test(test_printed_defaults_hold_every_field),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
