/* The rotation of CAs: its state, the routes of the operator's commands, and what they do to the manifests
 * and to the workers' spec. */
#include "agent/base/common/differences.h"
#include "agent/failover/health/expiry.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/list.h"
#include "agent/lifecycle/features/rotation/feature.h"
#include "agent/lifecycle/features/rotation/route.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/cluster_id.h"
#include "agent/state/render/values.h"
#include "pki/kubelet.h"
#include "tests/unit/rotation_fixture.h"

#define A  "aaaaaaaaaaaaaaaa"
#define B  "bbbbbbbbbbbbbbbb"
#define ID "0123456789abcdef0123456789abcdef"
#define CONFIG(agent, cluster)                                                                               \
        "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\nnodeName: host1\n"                      \
        "vip: {address: 192.0.2.100/24, interface: eth0}\n" agent                                            \
        "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"                                 \
        "localAPIEndpoint: {advertiseAddress: 192.0.2.11}\n---\n"                                            \
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n" cluster
#define RECORD(stage, epoch) "'" stage ":" A ":" B ":" epoch "'"
#define ALL(record)                                                                                          \
        "keys: {rotation: {cluster: " record ", etcd: " record ", frontProxy: " record                       \
        ", serviceAccount: " record ", clusterID: " ID "}}\n"

static struct error e;

static struct config *parse(const char *text) {
        struct config *c = NULL;

        (void)config_parse(text, strlen(text), "file", NULL, &c, &e);
        return c;
}

static void test_state_in_configuration(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(CONFIG(
                "keys: {rotation: {cluster: " RECORD("issue", "0") ", etcd: " RECORD(
                        "finished",
                        "1") ", frontProxy: " RECORD("undone",
                                                     "2") ", serviceAccount: " RECORD("reopened",
                                                                                      "3") ", clusterID: " ID
                                                                                           "}}\n",
                ""));
        const struct rotations all = rotations_of(c);
        CLEANUP(freep) char *worker = NULL, *none = NULL;
        char id[PKI_CLUSTER_ID_SIZE];
        size_t size;

        (void)state;
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                assert_int_equal(all.v[k].epoch, k);
        assert_string_equal(rotation_trust(&all.v[PKI_KIND_FRONT_PROXY]).issuer.v, A);
        assert_false(rotation_is_open(&all.v[PKI_KIND_ETCD]));
        assert_int_equal(cluster_id_of("/nowhere", c, id, &e), 0);
        assert_string_equal(id, ID);
        assert_int_equal(config_render_worker(c, &worker, &size), 0);
        assert_null(strstr(worker, "keys:"));
        assert_int_equal(rotations_put(&(struct rotations){ 0 }, c), 0);
        assert_int_equal(config_render(c, false, &none, &size), 0);
        assert_null(strstr(none, "keys:"));
}

static void test_invalid_records(void **state) {
        static const char *const texts[] = { "issue",
                                             "none:" A ":" B ":0",
                                             "issue:" A ":" A ":0",
                                             "issue:" A ":" B,
                                             "issue:" A "a:" B ":0",
                                             "issue:" A ":" B ":-1",
                                             "issue:../../../../../a:" B ":0" };
        struct rotation r;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                if (rotation_parse(texts[i], &r))
                        fail_msg("accepted: %s", texts[i]);
        assert_null(parse(CONFIG("keys: {rotation: {etcd: issue}}\n", "")));
        assert_non_null(strstr(e.message, "triarch certs rotate-ca"));
}

/* ---- manifests ---- */

static char *manifest(void *state, const char *text, const char *pod) {
        CLEANUP(render_values_freep) struct render_values *v = NULL;
        CLEANUP(config_freep) struct config *c = parse(text);
        char *out;
        size_t size;

        assert_int_equal(render_values_new(&(struct phase_ctx){ .config = c, .root = state }, &v, &e), 0);
        assert_int_equal(render_template(v, pod, &out, &size, &e), 0);
        return out;
}

/* Returns the initials of what restarts: etcd, API server, controller manager, scheduler, kubelet. */
static const char *restarts(void *state, const char *from, const char *to) {
        static const char *const pods[] = { "etcd", "kube-apiserver", "kube-controller-manager",
                                            "kube-scheduler" };
        CLEANUP(config_freep) struct config *before = parse(from), *after = parse(to);
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        static char initials[8];
        size_t n = 0;

        for (size_t i = 0; i < ARRAY_SIZE(pods); i++) {
                CLEANUP(freep)
                char *old = manifest(state, from, pods[i]), *new = manifest(state, to, pods[i]);

                if (strcmp(old, new) != 0)
                        initials[n++] = "eacs"[i];
        }
        FEATURE_CALL(plan, before, after, plan);
        stpcpy(initials + n, plan_part(plan, PLAN_KUBELET) ? "k" : "");
        return initials;
}

#define AT(stage, epoch) CONFIG(ALL(RECORD(stage, epoch)), "")

static void test_restarts(void **state) {
        assert_string_equal(restarts(*state, CONFIG("", ""), AT("accept", "0")), "acs");
        assert_string_equal(restarts(*state, AT("accept", "0"), AT("issue", "0")), "acsk");
        assert_string_equal(restarts(*state, AT("issue", "0"), AT("finished", "1")), "eacsk");
        assert_string_equal(restarts(*state, AT("accept", "0"), AT("undone", "0")), "");
        assert_string_equal(restarts(*state, CONFIG("", ""), AT("trust", "1")), "eacsk");
        assert_string_equal(restarts(*state, CONFIG("", ""), AT("extended", "1")), "eacsk");
        assert_string_equal(
                restarts(*state, CONFIG("", ""),
                         CONFIG("keys: {rotation: {serviceAccount: " RECORD("issue", "0") "}}\n", "")),
                "ac");
}

static void test_signing_files_and_kubeadm(void **state) {
        CLEANUP(freep)
        char *open = manifest(*state, AT("issue", "0"), "kube-controller-manager"),
             *closed = manifest(*state, AT("finished", "1"), "kube-controller-manager"),
             *kubeadms = manifest(*state, CONFIG("", ""), "kube-controller-manager"), *cluster = NULL;
        CLEANUP(config_freep) struct config *c = parse(AT("issue", "0"));
        char lines[500];
        size_t size;

        assert_non_null(strstr(open, "--cluster-signing-key-file=" CERT_DIR "/ring/signer-" B ".key"));
        assert_null(strstr(open, "--cluster-signing-key-file=" CERT_DIR "/ca.key"));
        assert_int_equal(render_cluster(c, &cluster, &size, &e), 0);
        assert_non_null(strstr(cluster, "/ring/signer-" B ".pem"));
        assert_null(strstr(kubeadms, "annotations"));
        assert_int_equal(
                file_differences(kubeadms, strlen(kubeadms), closed, strlen(closed), lines, sizeof lines), 0);
}

/* ---- routes ---- */

static void open_session(void *state, const char *text, struct session *s) {
        struct pki_params p = fixture_params(state);

        p.now = time(NULL); /* as in the routes */
        assert_int_equal(pki_certs_ensure(&p, "all", NULL, NULL, NULL), 0);
        s->own = parse(text);
        assert_int_equal(record_assume(&s->record, s->own, &e), 0);
}

/* Completes the route, and returns its description or the error. */
static const char *command(void *state, struct session *s, struct rotation_request q) {
        CLEANUP(proposal_done) struct proposal p = { .route = json_array() };
        struct record *d = &s->record;
        char *end;
        static char text[500];
        json_t *g;
        size_t i;

        if (rotation_route(state, s, &q, &p, &e) < 0)
                return e.message;
        assert_int_equal(keyring_store(state, CERT_DIR, &p.ring, &e), 0);
        *(end = text) = '\0';
        json_array_foreach(p.route, i, g) {
                struct preview_generation shown = { 0 };

                assert_null(strstr(generation_text(g), "PRIVATE"));
                FEATURE_CALL(describe, &(struct transition){ .own = s->own, .from = d->current_gen, .to = g },
                             &shown);
                assert_string_equal(shown.key, "rotation");
                end = stpcpy(stpcpy(end, i ? " -> " : ""), shown.purpose);
                json_decref(d->current_gen);
                d->current_gen = json_incref(g);
                d->last++;
        }
        return text;
}

#define REQUEST(v, k, ...) ((struct rotation_request){ .verb = ROTATION_DO_##v, .kind = (k), __VA_ARGS__ })

static void test_routes(void **state) {
        CLEANUP(session_done) struct session s = { 0 };

        open_session(*state, CONFIG("", ""), &s);
        assert_string_equal(command(*state, &s, REQUEST(FINISH, PKI_KINDS, )), "");
        assert_string_equal(command(*state, &s, REQUEST(START, PKI_KIND_ETCD, )),
                            "etcd CA (accept) -> etcd CA (issue)");
        assert_string_equal(command(*state, &s, REQUEST(START, PKI_KIND_ETCD, )), "");
        assert_non_null(
                strstr(command(*state, &s, REQUEST(START, PKI_KINDS, .same_key = true)), "is not finished"));
        assert_string_equal(command(*state, &s, REQUEST(UNDO, PKI_KINDS, )), "etcd CA (undone)");
        assert_string_equal(
                command(*state, &s, REQUEST(START, PKI_KINDS, )),
                "cluster CA, front proxy CA, service account key (accept) -> cluster CA, etcd CA, "
                "front proxy CA, service account key (issue)");
        assert_string_equal(command(*state, &s, REQUEST(UNDO, PKI_KIND_CLUSTER, )), "cluster CA (undone)");
        assert_string_equal(command(*state, &s, REQUEST(FINISH, PKI_KINDS, )),
                            "etcd CA, front proxy CA, service account key (finished); cluster CA (canceled)");
        assert_non_null(
                strstr(command(*state, &s, REQUEST(UNDO, PKI_KINDS, .keeps_finished = true)), "is finished"));
        assert_string_equal(command(*state, &s, REQUEST(UNDO, PKI_KIND_ETCD, )), "etcd CA (reopened)");
        assert_string_equal(command(*state, &s, REQUEST(UNDO, PKI_KIND_ETCD, )), "");
        assert_string_equal(command(*state, &s, REQUEST(START, PKI_KIND_CLUSTER, .same_key = true)),
                            "cluster CA (extended)");
}

static void test_external_etcd_and_ca(void **state) {
        CLEANUP(session_done) struct session s = { 0 };
        CLEANUP(versions_done) struct versions v = { 0 };
        struct pki_params p;
        char path[PATH_MAX];

        open_session(*state, CONFIG("", "etcd: {external: {endpoints: ['http://127.0.0.1:1']}}\n"), &s);
        assert_non_null(strstr(command(*state, &s, REQUEST(START, PKI_KIND_ETCD, )), "etcd is external"));
        assert_string_equal(command(*state, &s, REQUEST(START, PKI_KINDS, .same_key = true)),
                            "cluster CA, front proxy CA (extended)");

        p = leaves_params(*state, s.own);
        assert_int_equal(pki_authority_current(&p, PKI_KIND_CLUSTER, true, &v.old, NULL), 0);
        assert_int_equal(pki_authority_generate(&p, PKI_KIND_CLUSTER, &v.old, &v.new, NULL), 0);
        put(*state, "/new.crt", v.new.public, 0644);
        assert_int_equal(unlink(tmp_path(*state, CERT_DIR "/ca.key", path)), 0);
        assert_non_null(strstr(command(*state, &s, REQUEST(START, PKI_KINDS, )), "--cert"));
        assert_string_equal(
                command(*state, &s,
                        REQUEST(START, PKI_KIND_CLUSTER, .crt_file = tmp_path(*state, "/new.crt", path))),
                "cluster CA (trust)");
        assert_string_equal(command(*state, &s, REQUEST(START, PKI_KIND_CLUSTER, )), "cluster CA (issue)");
}

static void test_old_file_keeps_the_state(void **state) {
        CLEANUP(proposal_config_done) struct proposal_config pc = { .config = parse(AT("accept", "0")) };
        CLEANUP(session_done) struct session s = { 0 };

        open_session(*state, AT("finished", "1"), &s);
        assert_int_equal(FEATURE_TRY(keep, pc.config, s.record.current_gen, s.own, &e), 0);
        assert_int_equal(rotations_of(pc.config).v[PKI_KIND_ETCD].stage, ROTATION_FINISHED);
}

/* ---- checks ---- */

static void test_master_from_an_old_image(void **state) {
        CLEANUP(session_done) struct session now = { 0 }, next = { 0 };
        CLEANUP(config_freep) struct config *image = parse(CONFIG("", ""));
        CLEANUP(jread_decref) json_t *findings = json_array();

        open_session(*state, AT("finished", "1"), &now);
        next.own = parse(AT("reopened", "2"));
        assert_int_equal(record_assume(&next.record, next.own, &e), 0);
        rotation_feature.check_plan(
                &(struct transition){ .own = now.own, .from = now.record.current_gen, .findings = findings },
                next.record.current_gen, NULL);
        assert_null(finding_first_error(findings));
        rotation_feature.check_plan(
                &(struct transition){ .own = image, .from = now.record.current_gen, .findings = findings },
                next.record.current_gen, NULL);
        assert_non_null(strstr(finding_first_error(findings), "Run `triarch reset` on it"));
}

/* The alert TriarchCAExpiring selects the metric by these names. */
static void test_expiry_of_the_cas(void **state) {
        struct pki_params p = fixture_master(*state, FIXTURE_NOW + 3649L * DAY);
        char path[PATH_MAX], names[100] = "", *end = names;
        struct expiry x;

        assert_int_equal(expiry_write_to(&p, "/expiry.json", &e), 0);
        assert_int_equal(expiry_read(tmp_path(*state, "/expiry.json", path), &x), 0);
        for (size_t i = 0; i < x.n; i++)
                if (x.v[i].ends > p.now)
                        end = stpcpy(stpcpy(end, x.v[i].name), " ");
        assert_string_equal(names, "ca front-proxy-ca etcd-ca ");
        assert_int_equal(leaves_check_cas(&p, &e), 0);
        p.now += 2L * DAY;
        assert_true(leaves_check_cas(&p, &e) < 0);
        assert_non_null(strstr(e.message, "the cluster CA expired on 2036-11-20"));
}

static void test_worker_refuses_outdated_cas(void **state) {
        struct pki_params p = fixture_params(*state);
        CLEANUP(sync_done) struct sync s = { .root = *state, .lock = -1 };

        p.now = time(NULL);
        assert_int_equal(pki_certs_ensure(&p, "ca", NULL, NULL, NULL), 0);
        p.now -= 4000L * DAY;
        assert_int_equal(pki_certs_ensure(&p, "etcd-ca", NULL, NULL, NULL), 0);
        s.desired.ca.accepted = slurp(*state, CERT_DIR "/ca.crt");
        assert_int_equal(sync_ca_check(&s, &e), 0);
        s.journal.applied.ca.epoch = 1;
        assert_true(sync_ca_check(&s, &e) < 0);
        assert_non_null(strstr(e.message, "already dropped"));
        free(s.desired.ca.accepted);
        s.desired.ca.accepted = slurp(*state, CERT_DIR "/etcd/ca.crt");
        assert_true(sync_ca_check(&s, &e) < 0);
        assert_non_null(strstr(e.message, "has expired"));
}

/* The fixture's master plays a worker whose client certificate is of the issuing CA. */
static void test_worker_with_its_own_settings(void **state) {
        const struct pki_params p = fixture_master(*state, time(NULL));
        CLEANUP(sync_done) struct sync s = { .root = *state, .lock = -1, .desired.ca.signs = true };
        CLEANUP(versions_done) struct versions v = { 0 };
        char why[NODE_WHY] = "", path[PATH_MAX];

        versions_make(&p, PKI_KIND_CLUSTER, &v);
        copy(*state, CERT_DIR "/apiserver.crt", "/own.crt");
        copy(*state, CERT_DIR "/ca.crt", "/ca.crt");
        install(&p, PKI_KIND_CLUSTER, VIEW_ISSUE(v));
        copy(*state, "/own.crt", PKI_KUBELET_SERVER);
        s.desired.ca.accepted = slurp(*state, CERT_DIR "/ca.crt");
        assert_false(sync_ca_is_due(&s)); /* it has left the hardened profile */
        assert_true(sync_ca_is_current(&s, why));
        put(*state, KUBELET_CONFIG_FILE, "serverTLSBootstrap: true\n", 0600);
        assert_true(sync_ca_is_due(&s));

        put(*state, KUBELET_CONFIG_FILE, "tlsCertFile: /own.crt\n", 0600);
        assert_false(sync_ca_is_due(&s) || sync_ca_is_current(&s, why));
        assert_non_null(strstr(why, "keeps /own.crt"));

        put(*state, KUBELET_FLAGS_FILE, "A=\"--client-ca-file=/own.crt\"\n", 0600);
        assert_true(sync_ca_check(&s, &e) < 0);
        assert_non_null(strstr(e.message, "clientCAFile is /own.crt"));
        put(*state, KUBELET_FLAGS_FILE, "A=\"--client-ca-file=" KUBE_DIR "/ca.crt\"\n", 0600);
        copy(*state, "/ca.crt", KUBE_DIR "/ca.crt");
        assert_true(sync_ca_is_due(&s));
        assert_int_equal(sync_ca_put(&s, &e), 0);
        assert_true(file_verifies(&p, KUBE_DIR "/ca.crt", v.new.public));
        assert_int_equal(access(tmp_path(*state, PKI_KUBELET_SERVER, path), F_OK), -1);
}

static void test_failed_worker_is_verified_again(void **state) {
        CLEANUP(config_freep) struct config *plain = parse(CONFIG("", "")), *issue = parse(AT("issue", "0"));
        CLEANUP(sync_done) struct sync s = { .root = *state, .lock = -1 };
        CLEANUP(sync_plan_done) struct sync_plan first = { 0 }, retry = { 0 };

        assert_int_equal(node_spec_make(plain, &s.journal.applied, &e) |
                                 node_spec_make(issue, &s.desired.spec, &e),
                         0);
        assert_int_equal(sync_plan_make(&s, &first, &e), 0);
        assert_int_equal(first.changes, 0); /* its files need no change */
        memcpy(s.journal.failure.spec, s.desired.spec.id, NODE_SPEC_ID);
        assert_int_equal(sync_plan_make(&s, &retry, &e), 0);
        assert_int_equal(retry.changes, NODE_CHANGE_CA);
}

static void test_etcd_restarts_before_its_old_ca_expires(void **state) {
        CLEANUP(session_done) struct session s = { 0 };
        struct pki_params p = fixture_params(*state);
        struct rotations now;

        p.now = time(NULL) - 3400L * DAY;
        assert_int_equal(pki_certs_ensure(&p, "etcd-ca", NULL, NULL, NULL), 0);
        open_session(*state, CONFIG("", ""), &s);
        assert_string_equal(command(*state, &s, REQUEST(START, PKI_KIND_ETCD, )),
                            "etcd CA (accept) -> etcd CA (issue)");
        assert_int_equal(generation_rotations(s.record.current_gen, s.own, &now, &e), 0);
        assert_int_equal(rotation_etcd_restarts(&now.v[PKI_KIND_ETCD]), 1);
}

/* ---- messages ---- */

static void test_transfer(void **state) {
        CLEANUP(proposal_done) struct proposal p = { .route = json_array() };
        CLEANUP(session_done) struct session s = { 0 };
        CLEANUP(keyring_done) struct keyring got = { 0 };
        CLEANUP(freep) char *answer = NULL;
        struct vip_envelope_pair pair;
        struct rotations to;

        open_session(*state, CONFIG("", ""), &s);
        assert_int_equal(rotation_route(*state, &s, &REQUEST(START, PKI_KINDS, ), &p, &e), 0);
        assert_int_equal(generation_rotations(json_array_get(p.route, 0), s.own, &to, &e), 0);
        assert_non_null(keyring_missing_signer(&got, NULL, &to));
        assert_null(keyring_missing_signer(&got, &to, &to));
        assert_int_equal(pki_x25519_generate(pair.private, pair.public), 0);
        assert_int_equal(keys_answer_make(pair.public, &p.ring, &answer), 0);
        assert_null(strstr(answer, "PRIVATE"));
        assert_int_equal(keys_answer_open(&pair, answer, &got), 0);
        assert_null(keyring_missing_signer(&got, NULL, &to));
        assert_string_equal(keyring_signer(&got, to.v[0].new)->cross,
                            keyring_signer(&p.ring, to.v[0].new)->cross);
}

static void test_workers_spec(void **state) {
        CLEANUP(config_freep) struct config *plain = parse(CONFIG("", "")), *issue = parse(AT("issue", "0"));
        CLEANUP(node_spec_done) struct node_spec before = { 0 }, after = { 0 }, read = { 0 };
        CLEANUP(jread_decref) json_t *old = NULL, *new = NULL, *node = NULL;
        struct node_info view;

        (void)state;
        assert_int_equal(node_spec_make(plain, &before, &e) | node_spec_make(issue, &after, &e), 0);
        assert_null(json_object_get(old = node_spec_json(&before), "ca")); /* so its ID stays */
        assert_int_equal(node_spec_read(new = node_spec_json(&after), &read, &e), 0);
        assert_int_equal(node_spec_changes(&before, &read), NODE_CHANGE_CA);
        node_info_read(node = node_report_patch(&(struct node_report){ .ca = read.ca }), &view);
        assert_true(rotation_same(&view.report.ca, &after.ca));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_state_in_configuration),
                cmocka_unit_test(test_invalid_records),
                tmp_test(test_restarts),
                tmp_test(test_signing_files_and_kubeadm),
                tmp_test(test_routes),
                tmp_test(test_external_etcd_and_ca),
                tmp_test(test_old_file_keeps_the_state),
                tmp_test(test_master_from_an_old_image),
                tmp_test(test_expiry_of_the_cas),
                tmp_test(test_worker_refuses_outdated_cas),
                tmp_test(test_worker_with_its_own_settings),
                tmp_test(test_failed_worker_is_verified_again),
                tmp_test(test_etcd_restarts_before_its_old_ca_expires),
                tmp_test(test_transfer),
                cmocka_unit_test(test_workers_spec),
        };

        return cmocka_run_group_tests_name("rotation", tests, NULL, NULL);
}
