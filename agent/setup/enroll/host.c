#include "agent/base/clients/chrony.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_tenant.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/profile.h"
#include "agent/setup/approver/addresses.h"
#include "agent/setup/approver/claims.h"
#include "agent/setup/approver/declared.h"
#include "agent/setup/enroll/clock.h"
#include "agent/setup/enroll/name_claim.h"
#include "agent/setup/enroll/server.h"
#include "agent/state/generation/record.h"
#include "agent/state/members/masters.h"
#include "agent/state/render/live_config.h"
#include <errno.h>
#include <openssl/rand.h>
#include <systemd/sd-journal.h>

enum { CHRONY_TIMEOUT_MS = 500, ETCD_TIMEOUT_MS = 4000, API_TIMEOUT_MS = 4000 };

static int64_t host_clock_ns(void *userdata) {
        const struct enroll_host *h = userdata;
        struct clock_state clock;

        clock_read(h->chrony_port, CHRONY_TIMEOUT_MS, h->config->time_max_offset_s, &clock);
        return enroll_clock_now(clock.correction);
}

static struct etcd_client host_etcd(void *userdata, bool pick) {
        struct enroll_host *h = userdata;
        struct etcd_client client = etcd_client_with(&h->etcd, h->etcd_endpoint, ETCD_TIMEOUT_MS);

        client.tenant = etcd_tenant_of(h->config);
        if (pick)
                etcd_own_pick(h->config, &client);
        h->etcd_endpoint = client.endpoint; /* so a dead endpoint times out once per connection */
        return client;
}

static int host_members(void *userdata, struct etcd_members *ret, struct error *e) {
        const struct enroll_host *h = userdata;
        struct etcd_client client = host_etcd(userdata, true);

        return masters_list_checked(h->root, h->config, &client, ret, e);
}

static bool host_changes(void *userdata, int64_t *ret_generation, struct error *e) {
        CLEANUP(record_done) struct record rec = { 0 };
        struct etcd_client client = host_etcd(userdata, false);
        int r = record_load(&client, &rec, e);

        if (r < 0)
                return r == -EPROTO;
        if (!record_desired(&rec)) {
                /* The first change of a cluster records its initial configuration as generation 1. */
                *ret_generation = rec.current_gen ? generation_number(rec.current_gen) : 1;
                return false;
        }
        error_set(e, EXIT_FAILED,
                  "generation %lld of the cluster's configuration is being rolled out, and no machine can "
                  "join until the rollout has finished. Run `triarch status` on a master to see its progress",
                  (long long)generation_number(record_desired(&rec)));
        return true;
}

/* Queries the local API server, because the VIP may be down or may not lead to this cluster. */
static int open_kube(const struct enroll_host *h, struct kube **ret, struct error *e) {
        char own[CONFIG_URL_SIZE];
        int r;

        if (!h->config->advertise_address)
                return error_set(e, EXIT_FAILED, "%s does not set advertiseAddress", TRIARCH_CONFIG_FILE);
        if ((r = kube_open(h->admin_conf, config_api_url(h->config, own), ret, e)) == 0)
                kube_limits(*ret, API_TIMEOUT_MS, 0);
        return r;
}

/* *ret is NULL if the Node does not exist. */
static int get_node(struct kube *k, const char *name, json_t **ret, struct error *e) {
        const int r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, name }, ret, e);

        return r == -ENOENT ? 0 : r;
}

static int host_node(void *userdata, const char *name, const char *worker_address, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        CLEANUP(jread_decref) json_t *record = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if ((r = open_kube(userdata, &k, e)) < 0 || (r = get_node(k, name, &node, e)) < 0)
                return r;
        if (!node || !worker_address)
                return node_is_in_use(node) ? NAME_IN_USE : NAME_FREE;
        if ((r = addresses_load(k, &record, e)) < 0)
                return r;
        return (int)name_claim_decide(node, record, worker_address);
}

/* Logs to the journal under systemd, and to stderr otherwise. */
static void host_audit(void *userdata, int priority, const char *line) {
        (void)userdata;
        if (getenv("JOURNAL_STREAM"))
                sd_journal_print(priority, "%s", line);
        else
                fprintf(stderr, "triarch: %s\n", line);
}

/* A pod's connections come from the address of its node, so the source address alone proves too little. */
static int check_source(void *userdata, const json_t *record, const struct enroll_request *q,
                        struct error *e) {
        const char *owner = addresses_owner(record, q->node_address);
        int r;

        if (!*owner || !strcmp(owner, q->node_name))
                return 0;
        if ((r = host_node(userdata, owner, NULL, e)) < 0)
                return r;
        if (r == NAME_FREE) /* the owner is neither a master nor ready */
                return 0;
        error_set(e, EXIT_FAILED,
                  "the address %s belongs to the node %s. Join from another address. If that node no longer "
                  "exists, run `kubectl delete node %s` first",
                  q->node_address, owner, owner);
        return -EADDRINUSE;
}

/* The node joins even without a declared address, and `status` then names it. */
static bool may_have(struct enroll_host *h, const json_t *record, const json_t *nodes,
                     const struct enroll_request *q, const char *address) {
        const struct declarer who = { q->node_name, q->node_address, q->role == ENROLL_MASTER };
        const struct declared_refusal refusal = declared_review(h->config, record, nodes, &who, address);
        char line[1024];

        if (!*refusal.text)
                return true;
        snprintf(line, sizeof line, "a node IP of %s is not approved: %s %s", q->node_name, address,
                 refusal.text);
        host_audit(h, LOG_WARNING, line);
        return false;
}

static int host_record(void *userdata, const struct enroll_request *q, struct error *e) {
        CLEANUP(jread_decref) json_t *record = NULL, *nodes = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        const char *addresses[ENROLL_NODE_IPS + 2] = { q->node_address };
        size_t n = 1;
        int r;

        if ((r = open_kube(userdata, &k, e)) < 0 || (r = addresses_load(k, &record, e)) < 0 ||
            (r = check_source(userdata, record, q, e)) < 0)
                return r;
        if (q->node_ips.n > 0 && (r = node_claims_list_nodes(k, false, &nodes, e)) < 0)
                return r;
        for (size_t i = 0; i < q->node_ips.n; i++)
                if (may_have(userdata, record, nodes, q, q->node_ips.v[i]))
                        addresses[n++] = q->node_ips.v[i];
        return addresses_reset(k, q->node_name, addresses, e);
}

static int host_config(void *userdata, enum enroll_role role, char **ret, struct error *e) {
        const struct enroll_host *h = userdata;
        CLEANUP(config_freep) struct config *now = NULL;
        size_t size;
        int r = live_config(h->config, h->root, true, &now, e);

        if (r <= 0)
                return r;
        if (role == ENROLL_WORKER)
                r = config_render_worker(now, ret, &size);
        else
                r = config_render(now, true, ret, &size);
        if (r < 0)
                return error_errno(e, r, NULL, "failed to render the shared configuration");
        return r;
}

int enroll_host_init(struct enroll_host *h, const char *root, const struct config *c, struct enroll_ops *ret,
                     struct error *e) {
        *h = (struct enroll_host){ .config = c,
                                   .root = root,
                                   .chrony_port = c->health.clock.port ? c->health.clock.port : PORT_CHRONY };
        if (etcd_own(c, root, &h->etcd, &h->etcd_endpoint) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        if (root_path(h->admin_conf, root, KUBE_ADMIN_CONF) < 0)
                return error_set(e, EXIT_FAILED, "--root: the path is too long");
        *ret = (struct enroll_ops){ .clock_ns = host_clock_ns,
                                    .members = host_members,
                                    .node = host_node,
                                    .audit = host_audit,
                                    .userdata = h,
                                    .config = host_config,
                                    .etcd = host_etcd,
                                    .changes = host_changes,
                                    .record = profile_signs_kubelets(c) ? host_record : NULL };
        return 0;
}

/* Creates a random Kp that is used for tokens that do not exist. */
static int make_decoy(struct enroll_server *s, struct error *e) {
        uint8_t kp[PKI_KP_SIZE];
        int r = RAND_bytes(kp, sizeof kp) == 1 ? 0 : -EIO;

        if (r == 0)
                r = pki_kp_wrap(s->ca_key, ENROLL_DECOY_ID, kp, s->decoy);
        OPENSSL_cleanse(kp, sizeof kp);
        if (r < 0) {
                error_set(e, EXIT_FAILED, "failed to use the CA key: %s", strerror(-r));
                if (e)
                        memcpy(e->file, s->ca_key, sizeof e->file);
        }
        return r;
}

static int open_identity(struct enroll_server *s, struct error *e) {
        char ca[PATH_MAX], crt[PATH_MAX], key[PATH_MAX];
        struct pki_error pe = { 0 };
        int r;

        if (root_path_below(ca, s->root, s->cert_dir, "ca.crt") < 0 ||
            root_path_below(s->ca_key, s->root, s->cert_dir, "ca.key") < 0 ||
            root_path(crt, s->root, TRIARCH_ENROLL_CRT) < 0 ||
            root_path(key, s->root, TRIARCH_ENROLL_KEY) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        if ((r = pki_cluster_id(ca, s->cluster_id, &pe)) < 0) {
                error_from_pki(e, EXIT_FAILED, &pe);
                return r;
        }
        if ((r = make_decoy(s, e)) < 0)
                return r;
        return tls_context_server(crt, key, ca, &s->ctx, e);
}

int enroll_server_init(struct enroll_server *s, const char *root, const struct config *c,
                       const struct enroll_ops *ops, struct error *e) {
        size_t size;
        int r;

        *s = (struct enroll_server){ .root = root,
                                     .cert_dir = c->cert_dir,
                                     .config = c,
                                     .external_etcd = &c->etcd_external,
                                     .max_offset_s = c->time_max_offset_s,
                                     .wrong_delay_ms = 1000,
                                     .ops = *ops };
        if ((r = config_render(c, true, &s->shared_config, &size)) < 0 ||
            (r = config_render_worker(c, &s->worker_config, &size)) < 0) {
                return error_errno(e, r, NULL, "failed to render the shared configuration");
        }
        if ((r = open_identity(s, e)) < 0)
                enroll_server_done(s);
        return r;
}

void enroll_server_done(struct enroll_server *s) {
        SSL_CTX_free(s->ctx);
        s->ctx = NULL;
        free(s->shared_config);
        free(s->worker_config);
        s->shared_config = s->worker_config = NULL;
}
