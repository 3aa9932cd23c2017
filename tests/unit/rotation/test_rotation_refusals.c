/* What keeps a master from beginning a stage of a rotation, and from reporting new keys or certificates as
 * verified. A scripted server stands in for the API server, because a real one cannot be made to fail. */
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/rotation_state.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/list.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/rollout/apply/stage.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/lifecycle/rollout/core/credentials.h"
#include "pki/renew.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/private_master.h"
#include "tests/unit/rotation_fixture.h"
#include <sys/file.h>

#define REPLY(status) "HTTP/1.1 " status " X\r\nConnection: close\r\n\r\n"
#define SCRIPT(...)   ((const char *const[]){ __VA_ARGS__, NULL })
#define FAST_KEYS     "encryptionAlgorithm: ECDSA-P256"

struct master {
        struct config *config;
        struct pki_params pki;
        struct versions versions;
        const char *field; /* of the key that is rotated */
        struct kube_server api;
        char root[1];
};

static struct master m;

static int create_master(void **state) {
        struct fixture_log log;
        struct pki_error e;

        (void)state;
        assert_return_code(mount("tmpfs", "/etc", "tmpfs", 0, NULL), errno);
        m = (struct master){ .config = parse((struct settings){ .cluster = FAST_KEYS }) };
        m.pki = leaves_params("", m.config);
        m.pki.endpoint_host = "192.0.2.1"; /* no node holds the VIP */
        return fixture_all(&m.pki, &log, &e);
}

static int free_master(void **state) {
        (void)state;
        versions_done(&m.versions);
        config_free(m.config);
        return 0;
}

static void rotate(enum pki_kind kind, const char *field) {
        versions_make(&m.pki, kind, &m.versions);
        m.field = field;
}

/* The result is valid until the next call. */
static struct settings at_stage(const char *stage) {
        static char keys[256];

        snprintf(keys, sizeof keys, "keys: {rotation: {%s: '%s:%s:%s:0'}}", m.field, stage,
                 m.versions.old.id.v, m.versions.new.id.v);
        return (struct settings){ .agent = keys, .cluster = FAST_KEYS };
}

static struct plan *plan_between(const char *from, const char *to) {
        struct plan *plan = plan_new();
        char text[SETTINGS_SIZE];

        assert_true(plan_keep(plan, settings_text(at_stage(from), text), &plan->config[PLAN_OLD]));
        assert_true(plan_keep(plan, settings_text(at_stage(to), text), &plan->config[PLAN_NEW]));
        return plan;
}

static void start_api_server(const char *const *replies) {
        server_listen_at(&m.api, m.root, replies, "192.0.2.1", 6443);
        SSL_CTX_set_verify(m.api.tls, SSL_VERIFY_NONE, NULL); /* the script decides */
        assert_int_equal(pthread_create(&m.api.thread, NULL, server_run, &m.api), 0);
}

/* ---- before a stage ---- */

/* Returns the first error for the last stage, on a master that is at the stage `own`. */
static const char *refusal_to_finish(const char *own) {
        CLEANUP(jread_decref) json_t *from = generation_of(1, at_stage("issue"));
        CLEANUP(jread_decref) json_t *to = generation_of(2, at_stage("finished")), *findings = json_array();
        CLEANUP(config_freep) struct config *c = parse(at_stage(own));
        static char error[1024];

        rotation_feature.check_plan(
                &(struct transition){ .own = c, .from = from, .to = to, .findings = findings }, to, NULL);
        snprintf(error, sizeof error, "%s", finding_first_error(findings) ?: "");
        return error;
}

static void test_the_old_ca_is_kept_while_this_master_needs_it(void **state) {
        char key[PATH_MAX];

        (void)state;
        rotate(PKI_KIND_CLUSTER, "cluster");
        assert_string_equal(refusal_to_finish("issue"), "");
        assert_contains(refusal_to_finish("accept"), "has missed a stage");

        /* The new CA is external now, so triarch cannot replace the certificates. */
        assert_true(pki_authority_path(&m.pki, m.versions.new.id, PKI_AUTHORITY_KEY, key));
        assert_int_equal(unlink(key), 0);
        assert_contains(refusal_to_finish("issue"), "signed by the cluster CA that would be dropped");
}

static void *unlock_later(void *fd) {
        wait_pause(400);
        closep(fd);
        return NULL;
}

static void test_slow_keys_do_not_outlast_the_health_probe(void **state) {
        const struct lock_journal journal = { .id = 7,
                                              .phase = LOCK_BEGUN,
                                              .due = { .step = LOCK_STEP_ROLLOUT,
                                                       .type = &step_types[PLAN_SCHEDULER] } };
        struct step step = { .parts = PACE_PART(PLAN_SCHEDULER), .way = PLAN_NEW };
        CLEANUP(plan_freep) struct plan *plan = NULL;
        enum lock_result result;
        struct plan_work *work;
        uint64_t until_us;
        pthread_t thread;
        struct error e;
        int ring;

        (void)state;
        rotate(PKI_KIND_CLUSTER, "cluster");
        plan = plan_between("accept", "issue");
        work = plan_part_add(plan, PLAN_SCHEDULER);
        work->files[work->n_files++] = (struct plan_file){ .path = KUBE_MANIFESTS_DIR "/kube-scheduler.yaml",
                                                           .mode = 0600,
                                                           .text = { "old", "new" } };
        private_machine_put(work->files[0].path, "old");

        assert_return_code(ring = open(CERT_DIR "/ring", O_RDONLY | O_CLOEXEC), errno);
        assert_return_code(flock(ring, LOCK_EX), errno);
        until_us = facts_now_us() + 300000;
        assert_int_equal(pthread_create(&thread, NULL, unlock_later, &ring), 0);
        result = step_act(m.config, plan, &step, &journal, until_us, &e);
        pthread_join(thread, NULL);
        assert_int_not_equal(result, LOCK_OK);
        assert_contains(e.message, "the health probe expired");
        assert_true(plan_is_at(plan, PLAN_SCHEDULER, PLAN_OLD));
}

/* ---- after a stage ---- */

/* Returns what the last stage still waits for, or "". */
static const char *finish(void) {
        CLEANUP(plan_freep) struct plan *plan = plan_between("issue", "finished");
        struct record record = { 0 };
        static struct error e;

        return rotation_feature.finish(&(struct feature_context){ m.config, NULL, &record, plan }, &e) < 0
                       ? e.message
                       : "";
}

static const char *finish_with(const char *const *replies) {
        const char *missing;

        start_api_server(replies);
        missing = finish();
        server_stop(&m.api);
        return missing;
}

/* The first request has a certificate of the new CA, and the second one of the old CA. */
static void test_only_a_rejection_shows_that_the_old_ca_is_dropped(void **state) {
        (void)state;
        rotate(PKI_KIND_CLUSTER, "cluster");
        assert_string_equal(finish_with(SCRIPT(REPLY("403"), REPLY("401"))), "");
        assert_contains(finish_with(SCRIPT(REPLY("401"), REPLY("401"))), "does not accept");
        assert_contains(finish_with(SCRIPT(REPLY("403"), REPLY("403"))), "still accepts");
        assert_contains(finish_with(SCRIPT(REPLY("403"), REPLY("429"))), "HTTP 429");
        assert_contains(finish_with(SCRIPT(REPLY("403"), REPLY("500"))), "HTTP 500");
        assert_contains(finish_with(SCRIPT(REPLY("403"))), "timed out");
}

static void test_an_unverified_master_does_not_complete_the_stage(void **state) {
        CLEANUP(jread_decref) json_t *listed = json_pack("[s]", "n1");
        CLEANUP(record_done) struct record record = { 0 };
        CLEANUP(plan_freep) struct plan *plan = NULL;
        struct stage x = { .config = m.config,
                           .etcd = &(struct etcd_client){ 0 },
                           .record = &record,
                           .listed = listed,
                           .plan = &plan,
                           .facts = &(struct lock_facts){ 0 },
                           .vacate = &(struct vacate){ .config = m.config } };

        (void)state;
        rotate(PKI_KIND_CLUSTER, "cluster");
        assert_int_equal(record_assume(&record, m.config, &x.why), 0);
        json_decref(record.route);
        record.route = json_pack("[o]", generation_of(2, at_stage("issue")));
        progress_begin(&record, 1);
        record.stage = RECORD_MASTERS;
        plan = plan_between("accept", "issue");
        plan->id = record.id;
        plan->generation = 2;
        assert_int_equal(plan_store(plan, &x.why), 0);
        assert_int_equal(stage_next(&x), STAGE_WAIT);
        assert_contains(x.why.message, "does not accept");
}

/* Formats the reply with the public keys of the service account tokens. */
static const char *key_set(const struct pki_authority *a, const struct pki_authority *b) {
        const struct pki_authority *const keys[] = { a, b };
        static char reply[512];

        snprintf(reply, sizeof reply, REPLY("200") "{\"keys\": [{}");
        for (size_t i = 0; i < ARRAY_SIZE(keys) && keys[i]; i++) {
                CLEANUP(freep) unsigned char *id = OPENSSL_hexstr2buf(keys[i]->id.v, NULL);
                unsigned char kid[64];

                EVP_EncodeBlock(kid, id, PKI_ID_DIGITS / 2);
                for (unsigned char *c = kid; *c; c++)
                        *c = *c == '+' ? '-' : *c == '/' ? '_' : *c;
                text_append(reply, sizeof reply, ", {\"kid\": \"%s\"}", kid);
        }
        text_append(reply, sizeof reply, "]}");
        return reply;
}

static void test_the_api_server_must_have_only_the_new_token_key(void **state) {
        const struct pki_authority *old = &m.versions.old, *new = &m.versions.new;

        (void)state;
        rotate(PKI_KIND_SERVICE_ACCOUNT, "serviceAccount");
        assert_string_equal(finish_with(SCRIPT(key_set(new, NULL))), "");
        assert_contains(finish_with(SCRIPT(key_set(new, old))), "has not loaded the service account keys");
        assert_contains(finish_with(SCRIPT(key_set(NULL, NULL))), "has not loaded the service account keys");
        assert_string_not_equal(finish(), "");

        /* An API server whose issuer is not an HTTPS URL publishes no keys. A missing kubeconfig is no such
         * case. */
        assert_string_equal(finish_with(SCRIPT(REPLY("404"))), "");
        assert_int_equal(unlink(ADMIN), 0);
        assert_string_not_equal(finish(), "");
}

/* ---- after new SANs or a new endpoint ---- */

static enum lock_check verify_credentials(struct plan *plan) {
        const struct lock_journal journal = { .id = 7,
                                              .phase = LOCK_VERIFYING,
                                              .due = { .step = LOCK_STEP_ROLLOUT,
                                                       .type = &step_types[PLAN_CREDENTIALS] } };
        struct lock_step_state result = { 0 };
        char text[SETTINGS_SIZE];

        assert_true(plan_keep(plan, settings_text((struct settings){ .cluster = FAST_KEYS }, text),
                              &plan->config[PLAN_NEW]));
        assert_int_equal(step_store(&(struct step){ .lock_id = 7, .way = PLAN_NEW, .done = true }, NULL), 0);
        step_verify(m.config, &(struct etcd_client){ 0 }, plan, &journal, &(struct step_watch){ 0 },
                    &(struct lock_facts){ .healthy = true }, &result);
        return result.check;
}

static void test_a_new_certificate_must_be_served(void **state) {
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        const struct waiting busy_machine = wait_begin(30000000, 100);
        enum lock_check before, after;

        (void)state;
        plan_names_add(&plan_part_add(plan, PLAN_CREDENTIALS)->certificates, "apiserver");
        assert_int_equal(verify_credentials(plan), LOCK_CHECK_PENDING);
        start_api_server(SCRIPT(HANG_UP));
        do
                before = verify_credentials(plan);
        while (before != LOCK_CHECK_PASSED && wait_more(&busy_machine));
        m.pki.now += DAY;
        assert_int_equal(pki_renew(&m.pki, "apiserver", NULL), PKI_RENEW_DONE);
        after = verify_credentials(plan);
        server_stop(&m.api);
        assert_int_equal(before, LOCK_CHECK_PASSED);
        assert_int_equal(after, LOCK_CHECK_PENDING);
}

static void test_a_new_endpoint_must_answer(void **state) {
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        enum lock_check check;

        (void)state;
        plan_names_add(&plan_part_add(plan, PLAN_CREDENTIALS)->kubeconfigs, ADMIN);
        assert_int_equal(verify_credentials(plan), LOCK_CHECK_PENDING);
        start_api_server(SCRIPT(REPLY("200") "{}"));
        check = verify_credentials(plan);
        server_stop(&m.api);
        assert_int_equal(check, LOCK_CHECK_PASSED);
}

#define master_test(f) cmocka_unit_test_setup_teardown(f, create_master, free_master)

int main(void) {
        const struct CMUnitTest tests[] = {
                master_test(test_the_old_ca_is_kept_while_this_master_needs_it),
                master_test(test_slow_keys_do_not_outlast_the_health_probe),
                master_test(test_only_a_rejection_shows_that_the_old_ca_is_dropped),
                master_test(test_an_unverified_master_does_not_complete_the_stage),
                master_test(test_the_api_server_must_have_only_the_new_token_key),
                master_test(test_a_new_certificate_must_be_served),
                master_test(test_a_new_endpoint_must_answer),
        };

        signal(SIGPIPE, SIG_IGN);
        if (access("/sbin/ip", X_OK) < 0 || !private_machine_enter())
                return 77;
        return cmocka_run_group_tests(tests, add_interface, NULL);
}
