/* Which requests for kubelet serving certificates are approved, and which addresses the operator may approve.
 */
#include "agent/base/common/jread.h"
#include "agent/setup/approver/claims.h"
#include "agent/setup/approver/declared.h"
#include "pki/base64.h"
#include "pki/cert.h"
#include "pki/key.h"
#include "tests/unit/tree_file.h"
#include <errno.h>
#include <openssl/pem.h>

#define CONFIG                                                                                               \
        "{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, nodeName: m1, vip: {address: "         \
        "192.0.2.100/24},\n"                                                                                 \
        " serviceAddresses: 192.0.2.200}\n---\n"                                                             \
        "{apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: "                   \
        "{advertiseAddress: 192.0.2.1}}\n"                                                                   \
        "---\n{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, controlPlaneEndpoint: "       \
        "api.example,\n"                                                                                     \
        " apiServer: {certSANs: [m1, 192.0.2.1, 203.0.113.9, '*.wild.example']}}\n"

/* Even a wrong record gives w1 none of the cluster's addresses. */
#define RECORD                                                                                               \
        "{\"data\": {\"192.0.2.21\": \"w1\", \"2001_db8__21\": \"w1\", \"w1.example\": \"w1\", "             \
        "\"192.0.2.22\": \"w2\","                                                                            \
        " \"192.0.2.25\": \"a.wild.example\", \"192.0.2.26\": \"w1\","                                       \
        " \"192.0.2.100\": \"w1\", \"10.96.0.1\": \"w1\", \"192.0.2.23\": \"kubernetes\", \"192.0.2.24\": "  \
        "\"192.0.2.9\"}}"

struct world {
        struct config *config;
        json_t *record;
        EVP_PKEY *key;
};

static int setup(void **state) {
        static struct world w;

        *state = &w;
        w.record = json_loads(RECORD, 0, NULL);
        w.key = EVP_EC_gen("P-256");
        return config_parse(CONFIG, strlen(CONFIG), "F", NULL, &w.config, NULL);
}

static int teardown(void **state) {
        struct world *w = *state;

        config_free(w->config);
        json_decref(w->record);
        EVP_PKEY_free(w->key);
        return 0;
}

static void add_extensions(X509_REQ *request, int attribute, const char *sans, bool ca) {
        STACK_OF(X509_EXTENSION) *list = sk_X509_EXTENSION_new_null();

        sk_X509_EXTENSION_push(list, X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, sans));
        if (ca)
                sk_X509_EXTENSION_push(list,
                                       X509V3_EXT_conf_nid(NULL, NULL, NID_basic_constraints, "CA:TRUE"));
        assert_int_equal(X509_REQ_add_extensions_nid(request, list, attribute), 1);
        sk_X509_EXTENSION_pop_free(list, X509_EXTENSION_free);
}

enum flaw { NONE, CA, SECOND_ATTRIBUTE, GROUP, SECOND_NAME, SIGNATURE };

static char *request_of(const struct world *w, const char *node, const char *sans, enum flaw flaw) {
        CLEANUP(X509_REQ_freep) X509_REQ *request = X509_REQ_new();
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        CLEANUP(EVP_PKEY_freep) EVP_PKEY *other = flaw == SIGNATURE ? EVP_EC_gen("P-256") : NULL;
        CLEANUP(X509_NAME_freep) X509_NAME *subject = NULL;
        char cn[300], *pem = NULL;

        snprintf(cn, sizeof cn, "system:node:%s", node);
        subject = pki_cert_subject(
                &(struct pki_spec){ .cn = cn, .o = flaw == GROUP ? "system:masters" : "system:nodes" });
        if (flaw == SECOND_NAME)
                X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                                           (const unsigned char *)"kube-apiserver", -1, -1, 0);
        X509_REQ_set_subject_name(request, subject);
        X509_REQ_set_pubkey(request, w->key);
        if (sans)
                add_extensions(request, NID_ext_req, sans, flaw == CA);
        if (flaw == SECOND_ATTRIBUTE)
                add_extensions(request, NID_ms_ext_req, "IP:192.0.2.100", false);
        assert_true(X509_REQ_sign(request, other ? other : w->key, EVP_sha256()) > 0);
        PEM_write_bio_X509_REQ(bio, request);
        assert_int_equal(pki_bio_text(bio, &pem), 0);
        return pem;
}

static json_t *object_of(const char *sender, const char *pem) {
        CLEANUP(freep) char *encoded = pki_base64_encode(pem);

        return json_pack("{s:{s:s, s:o, s:[s, s], s:[s, s], s:s}}", "spec", "signerName",
                         "kubernetes.io/kubelet-serving", "username", json_sprintf("system:node:%s", sender),
                         "groups", "system:nodes", "system:authenticated", "usages", "digital signature",
                         "server auth", "request", encoded);
}

static void expect(const struct world *w, const json_t *csr, enum review_verdict verdict, const char *why) {
        struct review r;

        review_request(w->config, w->record, csr, &r);
        assert_contains(r.why, why);
        assert_int_equal(r.verdict, verdict);
}

static void test_names_and_addresses(void **state) {
        static const struct {
                const char *node, *sans, *why;
                enum review_verdict verdict;
                enum flaw flaw;
        } cases[] = {
                { "w1", "DNS:w1,IP:192.0.2.21", "", REVIEW_APPROVED, NONE },
                { "w1", "DNS:W1.example,IP:2001:db8::21", "", REVIEW_APPROVED, NONE },
                { "m1", "DNS:m1,IP:192.0.2.1", "", REVIEW_APPROVED, NONE },
                { "w1", "DNS:w1,IP:192.0.2.99", "not verified that 192.0.2.99", REVIEW_UNKNOWN, NONE },
                { "w1", "DNS:w2", "not verified that w2", REVIEW_UNKNOWN, NONE },
                { "w3", "DNS:w3", "not verified that w3", REVIEW_UNKNOWN, NONE },
                { "a.wild.example", "DNS:a.wild.example,IP:192.0.2.25", "not verified that a.wild",
                  REVIEW_UNKNOWN, NONE },
                { "192.0.2.9", "IP:192.0.2.9", "not verified", REVIEW_UNKNOWN, NONE },
                { "m1", "IP:192.0.2.99", "not verified", REVIEW_UNKNOWN, NONE },
                { "w1", "IP:192.0.2.22,IP:192.0.2.99", "belongs to the node w2", REVIEW_REFUSED, NONE },
                { "w1", "IP:192.0.2.21,IP:192.0.2.100", "is a VIP", REVIEW_REFUSED, NONE },
                { "m1", "IP:192.0.2.100", "is a VIP", REVIEW_REFUSED, NONE },
                { "m1", "IP:127.0.0.1", "local address", REVIEW_REFUSED, NONE },
                { "w1", "IP:::1", "local address", REVIEW_REFUSED, NONE },
                { "w1", "IP:10.96.0.1", "Service network", REVIEW_REFUSED, NONE },
                { "w1", "IP:192.0.2.200", "serviceAddresses", REVIEW_REFUSED, NONE },
                { "w1", "IP:203.0.113.9", "certSANs", REVIEW_REFUSED, NONE },
                { "w1", "DNS:API.example", "endpoint", REVIEW_REFUSED, NONE },
                { "w1", "DNS:kubernetes.default.svc", "name of a Service", REVIEW_REFUSED, NONE },
                { "w1", "DNS:a.b.svc.cluster.local", "name of a Service", REVIEW_REFUSED, NONE },
                { "kubernetes", "DNS:kubernetes,IP:192.0.2.23", "name of a Service", REVIEW_REFUSED, NONE },
                { "w1", "IP:::ffff:192.0.2.21", "not an IP address or", REVIEW_REFUSED, NONE },
                { "w1", "DNS:192.0.2.21", "not an IP address or", REVIEW_REFUSED, NONE },
                { "w1", "DNS:*.example", "not an IP address or", REVIEW_REFUSED, NONE },
                { "w1", "DNS:w1,URI:triarch://x/enroll", "not an IP address or", REVIEW_REFUSED, NONE },
                { "w1", "DER:30:06:82:04:77:31:00:78", "not an IP address or", REVIEW_REFUSED,
                  NONE }, /* "w1\0x" */
                { "w1", NULL, "1 to 32 SANs", REVIEW_REFUSED, NONE },
                { "w1", "DNS:w1", "no other extension", REVIEW_REFUSED, CA },
                { "w1", "DNS:w1", "no other extension", REVIEW_REFUSED, SECOND_ATTRIBUTE },
                { "w1", "DNS:w1", "subject", REVIEW_REFUSED, GROUP },
                { "w1", "DNS:w1", "subject", REVIEW_REFUSED, SECOND_NAME },
                { "w1", "DNS:w1", "not signed by its own key", REVIEW_REFUSED, SIGNATURE },
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(freep) char *pem = request_of(*state, cases[i].node, cases[i].sans, cases[i].flaw);
                CLEANUP(jread_decref) json_t *csr = object_of(cases[i].node, pem);

                expect(*state, csr, cases[i].verdict, cases[i].why);
        }
}

static void test_the_object_around_the_request(void **state) {
        static const struct {
                const char *field, *value, *why;
                enum review_verdict verdict;
        } cases[] = {
                { "username", "\"system:node:w2\"", "for another node, w1", REVIEW_REFUSED },
                { "username", "\"alice\"", "", REVIEW_IGNORED },
                { "groups", "[\"system:authenticated\"]", "", REVIEW_IGNORED },
                { "signerName", "\"kubernetes.io/kube-apiserver-client\"", "", REVIEW_IGNORED },
                { "usages", "[\"server auth\", \"client auth\"]", "usages", REVIEW_REFUSED },
                { "usages", "[\"key encipherment\", \"digital signature\", \"server auth\"]", "",
                  REVIEW_APPROVED },
                { "request", "\"?\"", "base64", REVIEW_REFUSED },
                { "request", "\"eA==\"", "failed to parse", REVIEW_REFUSED },
        };
        CLEANUP(freep) char *pem = request_of(*state, "w1", "DNS:w1", NONE), *twice = NULL;
        CLEANUP(jread_decref) json_t *denied = object_of("w1", pem), *two = NULL;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref) json_t *csr = object_of("w1", pem);

                json_object_set_new(json_object_get(csr, "spec"), cases[i].field,
                                    json_loads(cases[i].value, JSON_DECODE_ANY, NULL));
                expect(*state, csr, cases[i].verdict, cases[i].why);
        }
        json_object_set_new(denied, "status", json_pack("{s:[{s:s}]}", "conditions", "type", "Denied"));
        expect(*state, denied, REVIEW_IGNORED, "");
        assert_true(asprintf(&twice, "%s%s", pem, pem) > 0);
        two = object_of("w1", twice);
        expect(*state, two, REVIEW_REFUSED, "single PEM block");
}

static json_t *node_of(const char *name, bool master, const char *internal, const char *external) {
        return json_pack("{s:{s:s, s:{s:s}}, s:{s:[{s:s, s:s}, {s:s, s:s}, {s:s, s:s}]}}", "metadata", "name",
                         name, "labels", master ? "node-role.kubernetes.io/control-plane" : "a", "", "status",
                         "addresses", "type", "InternalIP", "address", internal, "type", "ExternalIP",
                         "address", external, "type", "Hostname", "address", name);
}

static void test_claims(void **state) {
        static const struct {
                const char *node, *address, *refusal, *rival;
        } expected[] = {
                { "m2", "203.0.113.9", "", "" },
                { "w3", "192.0.2.22", "", "a.wild.example" }, /* w2 has been deleted */
                { "w3", "192.0.2.26", "", "" },               /* w1 no longer reports it */
                { "w4", "192.0.2.21", "belongs to the node w1", "w1" },
                { "w4", "192.0.2.2", "belongs to the node m2", "m2" },
                { "w5", "192.0.2.100", "is a VIP", "" },
                { "w5", "w1", "belongs to the node w1", "w1" },
                { "a.wild.example", "192.0.2.22", "", "w3" },
                { "a.wild.example", "a.wild.example", "", "" },
        };
        const struct node_claim rivals[] = { { "a", "192.0.2.5", "", "b", "" },
                                             { "b", "192.0.2.5", "", "a", "" } };
        CLEANUP(jread_decref)
        json_t *nodes = json_pack("[o, o, o, o, o, o]", node_of("m2", true, "192.0.2.2", "203.0.113.9"),
                                  node_of("w1", false, "192.0.2.21", "2001:DB8:0::21"),
                                  node_of("w3", false, "192.0.2.22", "192.0.2.26"),
                                  node_of("w4", false, "192.0.2.21", "192.0.2.2"),
                                  node_of("w5", false, "192.0.2.100", "w1"),
                                  node_of("a.wild.example", false, "192.0.2.25", "192.0.2.22"));
        CLEANUP(node_claims_done) struct node_claims c = { 0 };
        const struct world *w = *state;
        struct error e;

        assert_int_equal(node_claims_find(w->config, w->record, nodes, NULL, &c), 0);
        assert_int_equal(c.n, ARRAY_SIZE(expected));
        for (size_t i = 0; i < c.n; i++) {
                assert_string_equal(c.v[i].node, expected[i].node);
                assert_string_equal(c.v[i].address, expected[i].address);
                assert_string_equal(c.v[i].refusal, expected[i].refusal);
                assert_string_equal(c.v[i].rival, expected[i].rival);
        }
        assert_int_equal(node_claims_check(&(struct node_claims){ .v = c.v, .n = 2 }, &e), 0);
        assert_true(node_claims_check(&c, &e) < 0);
        assert_contains(e.message, "cannot approve w4: 192.0.2.21 belongs to the node w1");
        assert_true(node_claims_check(&(struct node_claims){ .v = (struct node_claim *)rivals, .n = 2 }, &e) <
                    0);
        assert_contains(e.message, "both a and b report");
}

static void test_master_address_on_no_interface(void **state) {
        const struct world *w = *state;
        CLEANUP(freep) char *pem = request_of(w, "m2", "IP:192.0.2.2,IP:192.0.2.78", NONE);
        CLEANUP(jread_decref) json_t *requests = json_pack("[o]", object_of("m2", pem));
        CLEANUP(jread_decref) json_t *record = json_pack("{s:{s:s}}", "data", "192.0.2.2", "m2");
        CLEANUP(jread_decref)
        json_t *nodes = json_pack("[o, o]", node_of("m1", true, "192.0.2.77", "192.0.2.1"),
                                  node_of("m2", true, "192.0.2.78", "192.0.2.2"));
        CLEANUP(node_claims_done) struct node_claims idle = { 0 }, pending = { 0 };

        assert_int_equal(node_claims_find(w->config, record, nodes, NULL, &idle), 0);
        assert_int_equal(idle.n, 1);
        assert_string_equal(idle.v[0].address, "192.0.2.77");
        assert_int_equal(node_claims_find(w->config, record, nodes, requests, &pending), 0);
        assert_int_equal(pending.n, 2);
        assert_string_equal(pending.v[1].address, "192.0.2.78");
}

static void test_each_refusal_has_its_remedy(void **state) {
        static const char *const cases[][2] = {
                { "203.0.113.9", "from apiServer.certSANs" },
                { "192.0.2.200", "remove it from serviceAddresses" },
                { "192.0.2.100", "Set the kubelet's --node-ip" },
                { "api.example", "move controlPlaneEndpoint" },
                { "localhost", "another name" },
                { "192.0.2.21", "triarch node remove" },
        };
        const struct world *w = *state;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *nodes = json_pack("[o, o]", node_of("w1", false, "192.0.2.21", "w1"),
                                          node_of("w9", false, cases[i][0], "w9"));
                CLEANUP(node_claims_done) struct node_claims c = { 0 };
                struct error e;

                assert_int_equal(node_claims_find(w->config, w->record, nodes, NULL, &c), 0);
                assert_true(node_claims_check(&c, &e) < 0);
                assert_contains(e.message, cases[i][1]);
        }
}

static void test_declared_addresses(void **state) {
        static const struct {
                struct declarer who;
                const char *address, *refusal;
        } cases[] = {
                { { "w9", "192.0.2.29", false }, "2001:db8::29", "" },
                { { "w9", "192.0.2.29", false }, "192.0.2.100", "is a VIP" },
                { { "w9", "192.0.2.29", false }, "203.0.113.9", "is in the API server's certSANs" },
                { { "m3", "192.0.2.3", true }, "203.0.113.9", "" },
                { { "w9", "192.0.2.29", false }, "2001:db8::2", "belongs to the node m2" },
                { { "w9", "192.0.2.29", false }, "192.0.2.26", "belongs to the node w1" }, /* only recorded */
                { { "w9", "192.0.2.29", false }, "192.0.2.23", "" },   /* its Node was deleted */
                { { "w1", "192.0.2.21", false }, "2001:db8::21", "" }, /* reinstalled */
                { { "w9", "192.0.2.21", false }, "2001:db8::21", "" }, /* and renamed */
        };
        CLEANUP(jread_decref)
        json_t *nodes = json_pack("[o, o]", node_of("m2", true, "192.0.2.2", "2001:db8::2"),
                                  node_of("w1", false, "192.0.2.21", "2001:db8::21"));
        const struct world *w = *state;

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct declared_refusal got =
                        declared_review(w->config, w->record, nodes, &cases[i].who, cases[i].address);

                assert_string_equal(got.text, cases[i].refusal);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_names_and_addresses),
                cmocka_unit_test(test_each_refusal_has_its_remedy),
                cmocka_unit_test(test_master_address_on_no_interface),
                cmocka_unit_test(test_the_object_around_the_request),
                cmocka_unit_test(test_claims),
                cmocka_unit_test(test_declared_addresses),
        };

        return cmocka_run_group_tests(tests, setup, teardown);
}
