/* The certificates and CA files of a worker that follows a rotation. */
#include "pki/kubelet.h"
#include "pki/node.h"
#include "pki/serving.h"
#include "pki/worker.h"
#include "tests/unit/rotation_fixture.h"

enum { LATER = FIXTURE_NOW + 30 * DAY };

static void test_worker(void **state) {
        struct pki_params p = fixture_master(*state, LATER), signer = p;
        CLEANUP(pki_worker_request_done) struct pki_worker_request q = { 0 };
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        CLEANUP(versions_done) struct versions v = { 0 };
        CLEANUP(freep) char *both = NULL;
        struct pki_error e;
        struct stat st;

        p.in_use = true;
        versions_make(&p, PKI_KIND_CLUSTER, &v);
        assert_true(asprintf(&both, "%s%s", v.new.public, v.old.public) > 0);
        assert_true(pki_worker_trusts(&p, v.old.public));
        assert_false(pki_worker_trusts(&p, both));
        assert_true(pki_worker_is_stale(&p, PKI_WORKER_CLIENT, both));
        assert_false(pki_worker_is_stale(&p, PKI_WORKER_SERVING, both));

        assert_int_equal(pki_worker_request(&p, PKI_WORKER_CLIENT, &q, &e), 0);
        assert_int_equal(pki_node_issue(&p, q.csr, "host1", &q.crt, &e), 0);
        assert_int_equal(pki_worker_check(&q, both, &e), -EINVAL);
        free(TAKE_PTR(q.crt));
        signer.cert_dir = KUBE_DIR;
        put(*state, KUBE_DIR "/ca.crt", v.new.public, 0644);
        put(*state, KUBE_DIR "/ca.key", v.new.key, 0600);
        assert_int_equal(pki_node_issue(&signer, q.csr, "host1", &q.crt, &e), 0);
        assert_int_equal(pki_worker_check(&q, both, &e), 0);
        assert_int_equal(pki_worker_put(&p, PKI_WORKER_CLIENT, &q, NULL, &e), 0);
        assert_int_equal(pki_worker_put_trust(&p, both, &e), 0);
        assert_true(pki_worker_trusts(&p, both) && !pki_worker_is_stale(&p, PKI_WORKER_CLIENT, both));

        set_mode(*state, CA_CRT, 0600);
        assert_int_equal(pki_worker_put_trust(&p, v.new.public, &e), 0);
        read_conf(*state, KUBE_DIR "/kubelet.conf", &k);
        assert_string_equal(k.ca_pem, v.new.public);
        assert_int_equal(stat(tmp_path(*state, CA_CRT, e.file), &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);

        copy(*state, ADMIN, KUBE_DIR "/kubelet.conf");
        assert_int_equal(pki_worker_request(&p, PKI_WORKER_CLIENT, &q, &e), -EINVAL);
        assert_true(ends_with(e.remedy, PKI_KUBELET_CURRENT));
}

/* The approver accepts only requests in the kubelet's own form. */
static void test_serving_certificate_with_its_key(void **state) {
        const struct pki_params p = fixture_master(*state, LATER);
        CLEANUP(pki_worker_request_done) struct pki_worker_request q = { 0 }, repeated = { 0 }, next = { 0 };
        CLEANUP(versions_done) struct versions v = { 0 };
        struct pki_serving_request parsed;
        struct pki_error e;

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        copy(*state, PKI_KUBELET_CURRENT, PKI_KUBELET_SERVER);
        copy(*state, PKI_KUBELET_CURRENT, PKI_KUBELET_DIR "/kubelet.crt");
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        assert_true(file_verifies(&p, PKI_KUBELET_DIR "/kubelet.crt", v.new.public));
        assert_true(file_verifies(&p, PKI_KUBELET_SERVER, v.new.public));
        assert_true(file_verifies(&p, PKI_KUBELET_SERVER, v.old.public));
        assert_int_equal(pki_worker_request(&p, PKI_WORKER_SERVING, &q, &e), 0);
        if (pki_serving_parse(q.csr, &parsed, &e) < 0)
                fail_msg("%s", e.reason);
        assert_string_equal(parsed.node, "host1");
        assert_int_equal(parsed.n, 2);

        assert_int_equal(pki_worker_request(&p, PKI_WORKER_SERVING, &repeated, &e), 0);
        assert_string_equal(repeated.key, q.key);
        pki_worker_forget(&p, PKI_WORKER_SERVING);
        assert_int_equal(pki_worker_request(&p, PKI_WORKER_SERVING, &next, &e), 0);
        assert_string_not_equal(next.id.v, q.id.v);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_worker),
                tmp_test(test_serving_certificate_with_its_key),
        };

        return cmocka_run_group_tests_name("pki_worker", tests, NULL, NULL);
}
