#include "agent/setup/join/enroll.h"
#include "agent/base/clients/chrony.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/setup/enroll/clock.h"
#include "agent/setup/init/run_options.h"
#include "agent/setup/join/config.h"
#include "agent/setup/join/connect.h"
#include "agent/setup/join/generation.h"
#include "agent/setup/join/install.h"
#include "agent/setup/join/options.h"
#include "agent/setup/join/replace.h"
#include "agent/setup/join/worker.h"
#include "agent/setup/preflight/checks.h"
#include <errno.h>
#include <openssl/crypto.h>

enum { CHRONY_TIMEOUT_MS = 500 };
enum { TRIES_MAX = 20, CUT_PAUSE_MS = 200, CUT_PAUSE_MAX_MS = 1000 };

static int64_t own_clock(void *userdata) {
        return enroll_clock_now(*(const double *)userdata);
}

/* Detects the CA of another cluster before the token is used. Otherwise the conflict would appear only
 * when our CA is written. */
static int check_old_ca(const struct join *join, const struct config *c, struct error *e) {
        struct pki_error pe = { 0 };
        char path[PATH_MAX], pin[PKI_PIN_SIZE];

        if (root_path_below(path, join->root, c->cert_dir, "ca.crt") < 0)
                return error_set(
                        e, EXIT_INPUT,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        if (access(path, F_OK) < 0)
                return 0;
        if (pki_ca_pin(path, pin, &pe) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        for (size_t i = 0; i < join->pins.n; i++)
                if (!strcmp(pin, join->pins.v[i]))
                        return 0;
        return error_set(e, EXIT_FAILED,
                         "%s is the CA of another cluster (%s). Run `triarch reset` to remove it. If you "
                         "provided that CA, reset keeps it: move its directory away",
                         path, pin);
}

static bool worth_waiting(const struct enroll_refusal *f, int64_t deadline_us) {
        return (f->code == ENROLL_SLOW_DOWN || f->code == ENROLL_BUSY) && f->retry_s > 0 &&
               monotonic_us() + f->retry_s * INT64_C(1000000) < deadline_us;
}

/* Pauses and returns true if a closed connection should be retried. A master at its connection limit
 * closes the connection that has been idle longest, which may be ours. If many clients reconnect at once,
 * several attempts are needed. */
static bool worth_another_try(unsigned cuts, int64_t deadline_us) {
        unsigned pause_ms = cuts * CUT_PAUSE_MS < CUT_PAUSE_MAX_MS ? cuts * CUT_PAUSE_MS : CUT_PAUSE_MAX_MS;

        if (cuts == TRIES_MAX || monotonic_us() + pause_ms * INT64_C(1000) >= deadline_us)
                return false;
        if (cuts == 1) {
                printf("[enroll] the connection was closed; trying up to %d times\n", TRIES_MAX);
                fflush(stdout);
        }
        wait_pause(pause_ms);
        return true;
}

/* Returns -EAFNOSUPPORT if the cluster's nodes use the other address family. */
static int request_over(struct join *join, int fd, const char *local, struct enroll_joiner *joiner,
                        struct enroll_result *ret, struct error *e) {
        int r;

        snprintf(join->state.address, sizeof join->state.address, "%s", local);
        joiner->address = join->state.address;
        joiner->node_ips = join_other_node_ips(join, join->ctx.config, local);
        /* From here on the token may be bound to this key, so the key must survive a crash. */
        if ((r = join_state_save(join->root, &join->state, e)) < 0)
                return r;
        if ((r = enroll_request_payload(fd, joiner, ret, e)) < 0)
                return r == -EACCES && ret->refusal.code == ENROLL_FAMILY ? -EAFNOSUPPORT : r;
        if ((r = join_check_family(join, &ret->payload, e)) < 0)
                enroll_payload_done(&ret->payload);
        return r;
}

/* A name may have addresses of both families, and only the master knows which one the cluster uses. */
static int one_try(struct join *join, struct enroll_joiner *joiner, struct enroll_result *ret,
                   struct error *e) {
        char local[ENROLL_ADDRESS_SIZE];
        CLEANUP(closep) int fd = join_connect(join, local, e);
        int r;

        if (fd < 0)
                return fd;
        if ((r = request_over(join, fd, local, joiner, ret, e)) != -EAFNOSUPPORT)
                return r;
        close(fd);
        if ((fd = join_connect_other_family(join, join->state.address, local)) < 0)
                return r;
        return request_over(join, fd, local, joiner, ret, e);
}

static int request_with_retries(struct join *join, const struct config *c, struct enroll_joiner *joiner,
                                struct clock_state *clock, struct enroll_result *ret, struct error *e) {
        const int64_t deadline_us = monotonic_us() + c->timeouts.discovery_us;
        unsigned cuts = 0;

        for (;;) {
                int r;

                clock_read(c->health.clock.port, CHRONY_TIMEOUT_MS, c->time_max_offset_s, clock);
                r = one_try(join, joiner, ret, e);
                if (r == -ECONNRESET || r == -EPIPE) {
                        if (!worth_another_try(++cuts, deadline_us))
                                return r;
                        continue;
                }
                if (r != -EACCES || !worth_waiting(&ret->refusal, deadline_us))
                        return r;
                clean_line(stdout, "[enroll] retrying in %u s: %s", ret->refusal.retry_s,
                           ret->refusal.message);
                fflush(stdout);
                wait_pause(ret->refusal.retry_s * 1000);
        }
}

static int request_enrollment(struct join *join, const struct config *c, struct enroll_result *ret,
                              struct error *e) {
        struct clock_state clock;
        CLEANUP(freep) char *csr = NULL;
        struct enroll_joiner joiner = { .token = join->token,
                                        .role = join->state.role,
                                        .node_name = join->state.node_name,
                                        .pins = &join->pins,
                                        .clock_ns = own_clock,
                                        .userdata = &clock.correction };
        int r;

        if (join->worker) {
                if ((r = join_worker_key(join, NULL, &csr, e)) < 0)
                        return r;
        }
        joiner.csr = csr;
        memcpy(joiner.priv, join->state.key, sizeof joiner.priv);
        r = pki_x25519_public(joiner.priv, joiner.pub);
        if (r == 0)
                r = request_with_retries(join, c, &joiner, &clock, ret, e);
        OPENSSL_cleanse(joiner.priv, sizeof joiner.priv);
        return r;
}

static int store_payload(struct join *join, const struct enroll_payload *payload, struct error *e) {
        char *text;
        size_t size;
        int r = enroll_payload_encode(payload, &text, &size);

        if (r < 0)
                return error_errno(e, r, NULL, "failed to encode the enrollment bundle");
        r = join_file_put(join->root, JOIN_PAYLOAD, text, size, e);
        secret_free(text);
        return r;
}

/* Tells whether the token may be bound to the journal's key, after a request has failed with r. */
static bool may_have_bound_token(const struct join *join, const struct enroll_result *result, int r) {
        if (r == -EACCES)
                return false;
        if (r == -EAFNOSUPPORT && result->refusal.code == ENROLL_FAMILY)
                return join->resumed;
        return result->sent || join->resumed;
}

static int get_payload(struct join *join, const struct config *c, struct enroll_payload *ret,
                       struct error *e) {
        struct enroll_result result = { 0 };
        bool had_base = join_base_exists(join->root);
        char server[CONFIG_HOST_PORT_SIZE];
        int r;

        if ((r = phase_clock_gate(&join->ctx, e)) < 0 || (r = check_old_ca(join, c, e)) < 0)
                return r;
        printf("[enroll] sending a request to %s to join as %s\n",
               config_host_port(join->host, join->port, server), join->state.node_name);
        fflush(stdout);
        r = request_enrollment(join, c, &result, e);
        if (r == 0)
                r = store_payload(join, &result.payload, e);
        if (r == 0) {
                join_warn_about_node_ip(join, join->state.address);
                *ret = result.payload;
                return 0;
        }
        if (!may_have_bound_token(join, &result, r))
                join_journal_remove(join->root, !had_base);
        enroll_payload_done(&result.payload);
        return r;
}

int join_payload_load(const struct join *join, struct enroll_payload *ret, struct error *e) {
        char *text = NULL;
        size_t size;
        int r = join_file_get(join->root, JOIN_PAYLOAD, &text, &size, e);

        if (r < 0)
                return r;
        r = enroll_payload_decode(text, size, ret);
        secret_free(text);
        if (r < 0)
                error_set(e, EXIT_FAILED, "the join journal is corrupt. Run `triarch reset` to start over");
        return r;
}

static int note_cluster(struct join_state *s, const struct enroll_payload *payload, struct error *e) {
        char pin[PKI_PIN_SIZE];

        if (enroll_payload_pin(payload, pin) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the enrollment bundle from the master contains no CA certificate");
        snprintf(s->cluster_id, sizeof s->cluster_id, "%.*s", PKI_CLUSTER_ID_SIZE - 1,
                 pin + strlen("sha256:"));
        s->position = payload->position;
        s->n_endpoints = 0;
        for (size_t i = 0; i < payload->members.n; i++) {
                const struct etcd_member *m = &payload->members.v[i];

                if (!m->learner && *m->client_url && strcmp(m->name, s->node_name) != 0)
                        snprintf(s->endpoints[s->n_endpoints++], sizeof s->endpoints[0], "%s", m->client_url);
        }
        return 0;
}

int join_prepare(struct join *join, struct config **ret, struct error *e) {
        const char *overlay = join->overlay ? join->overlay : "";
        struct config_flags flags = join->flags;
        int r;

        /* Use a master's defaults. The endpoint is not known yet, and the
         * cluster's other settings arrive with the payload. */
        flags.cluster = true;
        flags.join = true;
        flags.control_plane_endpoint = join->host;
        flags.cri_socket = join_cri_socket(join, NULL);
        r = config_parse(overlay, strlen(overlay), join->overlay ? "the JoinConfiguration" : "", &flags, ret,
                         e);
        if (r < 0)
                return r;
        if ((r = join_options_check(*ret, e)) < 0)
                return r;
        snprintf(join->state.node_name, sizeof join->state.node_name, "%s", (*ret)->node_name);
        join->ctx.config = *ret;
        if (is_offline_root(join->root) || run_options_skips(*ret, "preflight"))
                return 0;
        join_install_expect(join);
        return preflight_run(&join->ctx, false, e);
}

/* Checks the payload against the requested cluster and role. It may come from a run that was killed before
 * it recorded the cluster in the journal. */
static int check_payload(const struct join *join, const struct enroll_payload *payload, struct error *e) {
        char pin[PKI_PIN_SIZE];
        bool same = join->pins.n == 0;

        if (enroll_payload_pin(payload, pin) < 0)
                return error_set(e, EXIT_FAILED,
                                 "the join journal is corrupt. Run `triarch reset` to start over");
        for (size_t i = 0; i < join->pins.n; i++)
                same |= !strcmp(pin, join->pins.v[i]);
        if (same && payload->role == join->state.role)
                return 0;
        return error_set(
                e, EXIT_INPUT,
                "this machine is already joining %s cluster as a %s. Run `triarch reset` to start over",
                same ? "the" : "another", enroll_role_name(payload->role));
}

int join_payload_request(struct join *join, struct enroll_payload *ret, struct error *e) {
        CLEANUP(config_freep) struct config *early = NULL;
        int r = join_prepare(join, &early, e);

        if (r >= 0)
                r = get_payload(join, early, ret, e);
        join->ctx.config = NULL; /* it pointed to `early` */
        return r;
}

int join_record_enrollment(struct join *join, const struct enroll_payload *payload, struct error *e) {
        int r;

        if ((r = check_payload(join, payload, e)) < 0 || (r = note_cluster(&join->state, payload, e)) < 0 ||
            (r = join_replace_note(join, &payload->replaces, e)) < 0 ||
            (r = join_generation_note(join, payload->generation, e)) < 0)
                return r;
        return join_store_config(join, payload, e);
}
