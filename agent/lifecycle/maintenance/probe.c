#include "agent/lifecycle/maintenance/probe.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/http_fetch.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/state/members/list.h"
#include "agent/state/members/masters.h"
#include "agent/state/members/vip_record.h"
#include <pthread.h>

enum { ENDPOINT_CONNECTIONS = 5 };

/* One request to one server. Each request has its own thread, because a dead machine never responds. */
enum what { ASK_ETCD, ASK_API, ASK_COMPONENT, ASK_KUBELET };
struct question {
        enum what what;
        const struct probe_files *files;
        struct kept_connection *kept; /* may be NULL */
        size_t master;                /* index of the master, or of the component for ASK_COMPONENT */
        char url[COMPONENT_URL_SIZE];
        unsigned timeout_ms;
        bool skip_space;
        bool good; /* the server responded successfully */
        bool has_http_status;
        struct etcd_status status;
        struct etcd_space space;
        char why[PROBE_REASON_SIZE];
};
struct probe_files {
        struct etcd_files etcd;
        char ca[PATH_MAX]; /* the CA of the API servers */
};
struct round {
        struct probe_files files;
        struct vrrp_list listed; /* the VIP's member list; empty unless a majority elects the VIP owner */
        struct probe_connections *kept; /* may be NULL */
        unsigned brief_ms;              /* the timeout of probe_briefly(), or 0 */
        struct question v[PROBE_REQUESTS];
        size_t n;
};

void probe_connections_done(struct probe_connections *k) {
        kept_connection_done(&k->own_etcd);
        for (size_t i = 0; i < PROBE_REQUESTS; i++)
                kept_connection_done(&k->requests[i]);
}

/* Probes the API server in the same way as the health check. The other components' certificates are
 * self-signed, so they are not verified. */
static void ask_http(struct question *q) {
        struct http_fetch request = {
                .url = q->url,
                .protocols = q->what == ASK_KUBELET ? "http,https" : "https",
                .timeout_ms = q->timeout_ms,
                .kept = q->kept,
                /* With HTTP/2, a connection on which a request has timed out would be used again. */
                .http_1_1 = true,
        };
        struct http_fetch_result result;

        if (q->what == ASK_API) {
                request.ca_file = q->files->ca;
                request.cert_file = TRIARCH_HEALTH_CRT;
                request.key_file = TRIARCH_HEALTH_KEY;
        } else {
                request.skip_verify = true;
        }
        result = http_fetch(&request);
        q->has_http_status = result.status != 0;
        q->good = result.code == CURLE_OK && result.status == 200;
        if (result.code != CURLE_OK)
                snprintf(q->why, sizeof q->why, "%.200s", result.error);
        else if (!q->good)
                snprintf(q->why, sizeof q->why, "HTTP status %ld", result.status);
}

/* Queries an etcd member. During the NOSPACE alarm, decisions depend on the sizes and on a test read,
 * because a member that is being defragmented may still report its status. */
static int ask_member(const struct etcd_client *client, struct question *q, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_status(client, &q->status, e);

        if (r < 0 || q->skip_space)
                return r;
        r = etcd_space_ask(client, &q->space, e);
        if (!q->status.full)
                return 0;
        return r < 0 ? r : etcd_get(client, "/triarch/none", &v, e);
}

static void ask_etcd(struct question *q) {
        struct etcd_client client = etcd_client_with(&q->files->etcd, q->url, q->timeout_ms);
        struct error e;

        client.kept = q->kept;
        q->good = ask_member(&client, q, &e) == 0;
        if (!q->good)
                snprintf(q->why, sizeof q->why, "%.*s", (int)sizeof q->why - 1, e.message);
}

static void *ask(void *userdata) {
        struct question *q = userdata;

        if (q->what == ASK_ETCD)
                ask_etcd(q);
        else
                ask_http(q);
        return NULL;
}

/* Sends all requests in parallel. A request that gets no thread runs in the calling thread. */
static void ask_all(struct round *r) {
        pthread_t threads[PROBE_REQUESTS];
        bool started[PROBE_REQUESTS] = { false };

        curl_global_init(CURL_GLOBAL_DEFAULT); /* once, before any thread starts */
        for (size_t i = 0; i < r->n; i++)
                started[i] = pthread_create(&threads[i], NULL, ask, &r->v[i]) == 0;
        for (size_t i = 0; i < r->n; i++)
                if (started[i])
                        pthread_join(threads[i], NULL);
                else
                        ask(&r->v[i]);
        curl_global_cleanup();
}

static struct question *add(struct round *r, enum what what, size_t about) {
        struct question *q = &r->v[r->n++];

        *q = (struct question){ .what = what, .files = &r->files, .master = about };
        q->kept = r->kept ? &r->kept->requests[q - r->v] : NULL;
        q->timeout_ms = r->brief_ms ?: PROBE_TIMEOUT_MS;
        q->skip_space = r->brief_ms || (r->kept && r->kept->skip_space);
        return q;
}

static bool is_witness(const struct round *r, const struct vrrp_ip *address) {
        for (size_t i = 0; i < r->listed.n; i++)
                if (vrrp_ip_equal(&r->listed.v[i].address, address))
                        return r->listed.v[i].witness;
        return false;
}

static void add_master(struct round *r, const struct config *c, const struct etcd_member *m,
                       const char *own_etcd, size_t i, struct master_probe *ret) {
        char server[CONFIG_HOST_PORT_SIZE];
        struct vrrp_ip ip, self;

        snprintf(ret->name, sizeof ret->name, "%s", m->name);
        ret->self = *m->name && c->node_name && !strcmp(m->name, c->node_name);
        ret->id = m->id;
        ret->votes = !c->etcd_external.endpoints.n && !m->learner;
        if (vip_record_address(m, &ip) == 0) {
                snprintf(ret->address, sizeof ret->address, "%s", vrrp_ip_text(&ip).v);
                ret->self |= c->advertise_address && vrrp_ip_parse(c->advertise_address, &self) == 0 &&
                             vrrp_ip_equal(&ip, &self);
                ret->witness = is_witness(r, &ip);
        }
        if (ret->self)
                ret->witness = c->witness;
        snprintf(ret->etcd_why, sizeof ret->etcd_why, "the member has not started");
        if (!c->etcd_external.endpoints.n && *m->client_url)
                snprintf(add(r, ASK_ETCD, i)->url, COMPONENT_URL_SIZE, "%s",
                         ret->self && own_etcd ? own_etcd : m->client_url);
        snprintf(ret->api_why, sizeof ret->api_why, "%s",
                 ret->witness ? "the node is a witness" : "the node has no known IP address");
        if (*ret->address && !ret->witness)
                snprintf(add(r, ASK_API, i)->url, COMPONENT_URL_SIZE, "https://%s/readyz",
                         config_host_port(ret->address, c->bind_port, server));
}

static int add_components(struct round *r, struct error *e) {
        char url[COMPONENT_URL_SIZE];

        for (unsigned i = 0; i < COMPONENTS; i++) {
                int k = component_url("", i, url, e);

                if (k < 0)
                        return k;
                if (k > 0)
                        memcpy(add(r, ASK_COMPONENT, i)->url, url, sizeof url);
        }
        return 0;
}

static size_t count_followers(const struct round *r, uint64_t leader) {
        size_t n = 0;

        for (const struct question *q = r->v; q < r->v + r->n; q++)
                n += q->what == ASK_ETCD && q->good && q->status.leader == leader;
        return n;
}

/* Returns the most advanced member of the largest group that has the same leader, or NULL. The index alone
 * could select a member that has lost its data and leads a cluster of its own. */
static const struct etcd_status *find_reference(const struct round *r) {
        const struct etcd_status *best = NULL;
        size_t largest = 0;

        for (const struct question *q = r->v; q < r->v + r->n; q++) {
                size_t n;

                if (q->what != ASK_ETCD || !q->good || !q->status.leader)
                        continue;
                n = count_followers(r, q->status.leader);
                if (!best || n > largest || (n == largest && q->status.committed > best->committed)) {
                        best = &q->status;
                        largest = n;
                }
        }
        return best;
}

/* etcd's status gives its alarms only as text. A learner or a missing leader is reported first. */
static bool reports_corruption(const struct etcd_status *s) {
        return !s->learner && s->leader && strstr(s->problem, "CORRUPT");
}

static void evaluate_etcd(const struct round *r, struct cluster_probe *p) {
        const struct etcd_status *most = find_reference(r);

        for (size_t i = 0; i < r->n; i++) {
                const struct question *q = &r->v[i];
                struct master_probe *m = &p->v[q->master];

                if (q->what != ASK_ETCD)
                        continue;
                m->runs = q->good;
                m->leads = q->good && q->status.leader == q->status.id;
                m->space = q->space;
                p->full |= q->status.full;
                if (q->good)
                        m->in_sync = etcd_status_in_sync(&q->status, most ? most->leader : 0,
                                                         most ? most->committed : 0, m->etcd_why);
                else
                        memcpy(m->etcd_why, q->why, sizeof m->etcd_why);
                m->corrupt = q->good && reports_corruption(&q->status);
        }
}

static void evaluate_api(const struct round *r, struct cluster_probe *p) {
        for (size_t i = 0; i < r->n; i++)
                if (r->v[i].what == ASK_API) {
                        p->v[r->v[i].master].serves = r->v[i].good;
                        p->v[r->v[i].master].api_runs = r->v[i].has_http_status;
                        memcpy(p->v[r->v[i].master].api_why, r->v[i].why, PROBE_REASON_SIZE);
                }
}

const struct master_probe *probe_self(const struct cluster_probe *p) {
        for (size_t i = 0; i < p->n; i++)
                if (p->v[i].self)
                        return &p->v[i];
        return NULL;
}

static void evaluate_self(const struct round *r, struct cluster_probe *p) {
        const struct master_probe *self = probe_self(p);

        if (!self)
                snprintf(p->unhealthy_reason, sizeof p->unhealthy_reason,
                         "this machine is not in the member list");
        else if (!self->serves && !self->witness)
                snprintf(p->unhealthy_reason, sizeof p->unhealthy_reason, "kube-apiserver: %s",
                         self->api_why);
        else if (!p->external && !self->in_sync)
                snprintf(p->unhealthy_reason, sizeof p->unhealthy_reason, "etcd: %s", self->etcd_why);
        for (size_t i = 0; i < r->n && !*p->unhealthy_reason; i++)
                if (r->v[i].what >= ASK_COMPONENT && !r->v[i].good)
                        snprintf(p->unhealthy_reason, sizeof p->unhealthy_reason, "%s: %s",
                                 r->v[i].what == ASK_KUBELET ? "kubelet"
                                                             : component_name((unsigned)r->v[i].master),
                                 r->v[i].why);
        p->healthy = !*p->unhealthy_reason;
}

static int find_files(const struct config *c, struct probe_files *ret, const char **ret_own_etcd,
                      struct error *e) {
        if (etcd_own(c, "", &ret->etcd, ret_own_etcd) < 0 ||
            snprintf(ret->ca, PATH_MAX, "%s/ca.crt", c->cert_dir) >= PATH_MAX)
                return error_set(
                        e, EXIT_FAILED,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        return 0;
}

/* Without the VIP's member list, only the label of its Node tells a witness from a master whose API server is
 * down. Does nothing if no API server can be asked. */
static void find_witnesses_by_label(const struct config *c, struct cluster_probe *p) {
        static const struct kube_ref all_nodes = { "v1", "Node", NULL, NULL };
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(jread_decref) json_t *nodes = NULL;
        const char *server = NULL;
        char url[CONFIG_URL_SIZE];
        bool has_candidate = false;
        struct error e;

        for (const struct master_probe *m = p->v; m < p->v + p->n; m++) {
                has_candidate |= !m->api_runs && !m->self;
                if (m->serves)
                        server = config_url(m->address, c->bind_port, url);
        }
        if (!has_candidate || !server || kube_open(KUBE_ADMIN_CONF, server, &k, &e) < 0)
                return;
        kube_limits(k, PROBE_TIMEOUT_MS, 0);
        if (kube_list_cached(k, &all_nodes, CONFIG_WITNESS_ROLE, NULL, &nodes, &e) < 0)
                return;
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const char *name = json_text(json_object_get(json_array_get(nodes, i), "metadata"), "name");

                for (struct master_probe *m = p->v; m < p->v + p->n; m++)
                        m->witness |= !m->api_runs && !strcmp(m->name, name);
        }
}

static int probe_members(const struct config *c, const struct etcd_members *members, unsigned brief_ms,
                         struct cluster_probe *ret, struct error *e) {
        CLEANUP(freep) struct round *r = calloc(1, sizeof *r);
        const char *own;
        int k;

        *ret = (struct cluster_probe){ .external = c->etcd_external.endpoints.n > 0, .n = members->n };
        if (!r)
                return error_memory(e);
        if ((k = find_files(c, &r->files, &own, e)) < 0)
                return k;
        r->brief_ms = brief_ms;
        if (brief_ms && members_load(TRIARCH_MEMBERS_FILE, &r->listed, NULL) < 0)
                r->listed.n = 0;
        for (size_t i = 0; i < members->n; i++)
                add_master(r, c, &members->v[i], NULL, i, &ret->v[i]);
        ask_all(r);
        evaluate_etcd(r, ret);
        evaluate_api(r, ret);
        return 0;
}

int probe_master_at(const struct config *c, const struct etcd_members *members, struct cluster_probe *ret,
                    struct error *e) {
        const int r = probe_members(c, members, 0, ret, e);

        if (r == 0 && !config_by_majority(c))
                find_witnesses_by_label(c, ret);
        return r;
}

int probe_briefly(const struct config *c, const struct etcd_members *members, unsigned timeout_ms,
                  struct cluster_probe *ret, struct error *e) {
        return probe_members(c, members, timeout_ms, ret, e);
}

bool probe_endpoint(const struct config *c, char why[PROBE_REASON_SIZE]) {
        CLEANUP(freep) struct round *r = calloc(1, sizeof *r);
        char server[CONFIG_URL_SIZE];
        const char *unused;
        struct error e;

        if (!r || find_files(c, &r->files, &unused, &e) < 0) {
                snprintf(why, PROBE_REASON_SIZE, "%.200s", r ? e.message : "out of memory");
                return false;
        }
        for (size_t i = 0; i < ENDPOINT_CONNECTIONS; i++)
                snprintf(add(r, ASK_API, 0)->url, COMPONENT_URL_SIZE, "%s/readyz",
                         config_endpoint_url(c, server));
        ask_all(r);
        *why = '\0';
        for (size_t i = 0; i < r->n; i++)
                if (r->v[i].good)
                        return true;
        memcpy(why, r->v[0].why, PROBE_REASON_SIZE);
        return false;
}

int probe_masters(const struct config *c, struct probe_connections *kept, struct cluster_probe *ret,
                  struct error *e) {
        CLEANUP(freep) struct round *r = calloc(1, sizeof *r);
        struct etcd_members members;
        struct etcd_client client;
        const char *own;
        int k;

        *ret = (struct cluster_probe){ .external = c->etcd_external.endpoints.n > 0 };
        if (!r)
                return error_memory(e);
        if ((k = find_files(c, &r->files, &own, e)) < 0)
                return k;
        client = etcd_client_with(&r->files.etcd, kept && kept->list_url ? kept->list_url : own,
                                  PROBE_TIMEOUT_MS);
        client.kept = kept ? &kept->own_etcd : NULL;
        r->kept = kept;
        etcd_own_pick(c, &client);
        if ((k = masters_list(c, &client, &members, e)) < 0 || (k = add_components(r, e)) < 0) {
                snprintf(ret->unhealthy_reason, sizeof ret->unhealthy_reason, "%.*s",
                         (int)sizeof ret->unhealthy_reason - 1, e->message);
                return k;
        }
        if (members_load(TRIARCH_MEMBERS_FILE, &r->listed, NULL) < 0)
                r->listed.n = 0;
        for (ret->n = 0; ret->n < members.n; ret->n++)
                add_master(r, c, &members.v[ret->n], own, ret->n, &ret->v[ret->n]);
        if (c->health.kubelet.enabled) /* its pods keep running without it */
                snprintf(add(r, ASK_KUBELET, 0)->url, COMPONENT_URL_SIZE, "%s", c->health.kubelet.endpoint);
        ask_all(r);
        evaluate_etcd(r, ret);
        evaluate_api(r, ret);
        evaluate_self(r, ret);
        return 0;
}
