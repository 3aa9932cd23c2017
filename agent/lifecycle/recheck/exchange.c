#include "agent/lifecycle/recheck/exchange.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/time_text.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/recheck/recovery.h"
#include "agent/setup/journal/installed.h"
#include "agent/setup/preflight/again.h"
#include <sys/stat.h>

#define MASTER_LABEL "node-role.kubernetes.io/control-plane"

enum {
        CALL_MS = 2000,
        RETRY_US = 14000000,
        MASTER_RENEW_S = 120,
        WORKER_RENEW_S = 600, /* half as often as a kubelet writes its Node */
        RENEWALS_MISSED = 3,
        FILE_VALID_S = 180,
        LISTING_US_PER_NODE = 300000, /* large clusters list all Nodes less often */
        REOPEN_US = 300000000,        /* admin.conf may have been renewed */
        STALE_US = 300000000,
        WORKERS_MAX = NODE_FINDINGS_MAX / 2, /* workers must not displace the masters' findings */
};

void findings_exchange_done(struct findings_exchange *x) {
        node_findings_done(&x->own);
        node_findings_done(&x->others);
        node_findings_done(&x->releases);
        node_findings_done(&x->from_api);
        deleted_done(&x->deleted);
        approvals_done(&x->approvals);
        silence_done(&x->silence);
        free(x->published);
        free(x->stored);
        kube_free(x->kube);
}

static bool worker_is_genuine(void) {
        CLEANUP(installed_node_done) struct installed_node node;

        installed_node_read(TRIARCH_CONFIG_FILE, &node);
        return self_decide(&node.facts, NULL) == SELF_GENUINE;
}

void findings_exchange_begin(struct findings_exchange *x, const struct config *c) {
        struct error unused;

        node_findings_done(&x->own);
        snprintf(x->node, sizeof x->node, "%s", c->node_name);
        x->genuine = x->worker ? worker_is_genuine() : self_require(c, &unused) == 0;
}

void findings_exchange_stamp(struct findings_exchange *x) {
        x->checked_s = time(NULL);
        x->checked_us = monotonic_us();
}

static void append(json_t *list, const struct node_findings *findings) {
        CLEANUP(jread_decref) json_t *more = node_findings_json(findings);

        json_array_extend(list, more);
}

enum scope { THIS_NODE, WHOLE_CLUSTER };

/* Renders the findings, and the stamp unless valid_s is 0. The result is malloc'ed. */
static char *render(const struct findings_exchange *x, enum scope scope, int64_t valid_s) {
        CLEANUP(jread_decref) json_t *list = node_findings_json(&x->own);
        struct node_stamp stamp = { .worker = x->worker,
                                    .checked_s = x->checked_s,
                                    .uptime_s = x->checked_us / 1000000,
                                    .valid_s = valid_s };

        memcpy(stamp.node, x->node, sizeof stamp.node);
        append(list, &x->from_api);
        append(list, &x->deleted.own);
        append(list, &x->approvals.own);
        if (scope == WHOLE_CLUSTER) {
                append(list, &x->deleted.cluster);
                append(list, &x->others);
                append(list, &x->approvals.cluster);
        }
        if (valid_s && *x->node)
                json_array_append_new(list, node_stamp_json(&stamp));
        return json_dumps(list, JSON_COMPACT);
}

/* Moves `now` into *text. Returns true if that has changed it. */
static bool replace(char **text, char *now) {
        const bool changed = now && (!*text || strcmp(now, *text) != 0);

        free(*text);
        *text = now;
        return changed;
}

void findings_exchange_store(struct findings_exchange *x) {
        if ((x->worker && !*x->node) || !replace(&x->stored, render(x, WHOLE_CLUSTER, FILE_VALID_S)))
                return;
        if (x->worker) /* not the service's own directory, so that the stamp outlasts it */
                (void)mkdir(NODE_FINDINGS_DIR, 0755);
        if (file_write_text(NODE_FINDINGS_FILE, 0644, x->stored) < 0)
                free(TAKE_PTR(x->stored));
}

/* Returns the client of a master's own API server, or NULL. */
static struct kube *local_client(struct findings_exchange *x, const struct config *master) {
        struct error e;

        if (!master || !master->advertise_address)
                return NULL;
        if (monotonic_us() > x->opened_us + REOPEN_US)
                kube_free(TAKE_PTR(x->kube));
        if (!x->kube && kube_open_local(master, &x->kube, &e) == 0) {
                kube_limits(x->kube, CALL_MS, 0);
                x->opened_us = monotonic_us();
        }
        return x->kube;
}

/* ---- this node's findings ---- */

void findings_exchange_check_api(struct findings_exchange *x, const struct config *master, bool in_rollout) {
        CLEANUP(node_findings_done) struct node_findings now = { .node = x->node };
        struct kube *k = x->genuine && master && !master->witness ? local_client(x, master) : NULL;
        struct error e;

        if (!k)
                return;
        deleted_update(&x->deleted, k, master, in_rollout);
        approvals_update(&x->approvals, k, master);
        if (recheck_recovery(k, master, &x->from_api, &now, &e) < 0)
                return;
        node_findings_done(&x->from_api);
        for (size_t i = 0; i < now.n; i++)
                if (!preflight_is_silenced(&(struct phase_ctx){ .config = master, .root = "" },
                                           now.v[i].check))
                        node_findings_copy(&x->from_api, &now.v[i]);
}

static const char *annotation(const json_t *node) {
        return kube_string(node, "metadata", "annotations", NODE_FINDINGS_KEY, NULL);
}

static int64_t renew_s(const struct findings_exchange *x) {
        return x->worker ? WORKER_RENEW_S : MASTER_RENEW_S;
}

static bool put(const struct findings_exchange *x, struct kube *k) {
        const struct kube_ref ref = { "v1", "Node", NULL, x->node };
        CLEANUP(freep) char *text = render(x, THIS_NODE, RENEWALS_MISSED * renew_s(x));
        CLEANUP(jread_decref) json_t *patch = text ? node_findings_patch(text) : NULL;
        struct error e;

        return k && patch && kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, &e) == 0;
}

static bool put_through_endpoint(const struct findings_exchange *x) {
        CLEANUP(kube_freep) struct kube *k = NULL;

        if (kube_open(x->worker ? KUBE_KUBELET_CONF : KUBE_ADMIN_CONF, NULL, &k, NULL) < 0)
                return false;
        kube_limits(k, CALL_MS, 0);
        return put(x, k);
}

void findings_exchange_publish(struct findings_exchange *x, const struct config *master) {
        bool changed, done;

        if (!x->genuine)
                return;
        changed = replace(&x->published, render(x, THIS_NODE, 0));
        if (!changed && monotonic_us() < x->publish_us)
                return;
        done = put(x, local_client(x, master));
        if (!done)
                done = put_through_endpoint(x);
        x->publish_us = monotonic_us() + (done ? renew_s(x) * 1000000 : RETRY_US);
        x->publish_failed = !done;
}

/* ---- the other nodes' findings ---- */

struct collection {
        const char *self;
        struct node_findings masters, workers;
};

static int on_node(void *userdata, const json_t *node, bool deleted) {
        struct collection *c = userdata;
        const char *name = kube_string(node, "metadata", "name", NULL);

        if (deleted || !name || !strcmp(name, c->self))
                return 0;
        if (json_object_size(json_at(node, "metadata", "labels")) > 0) /* the query keeps only the roles */
                node_findings_parse(annotation(node), name, &c->masters);
        else if (c->workers.n < WORKERS_MAX)
                node_findings_parse(annotation(node), name, &c->workers);
        return 0;
}

struct listing {
        const struct findings_exchange *exchange;
        struct silence now;
        struct node_findings releases;
        int64_t nodes;
};

static void read_release(const json_t *node, struct node_findings *releases) {
        struct node_info worker;

        node_info_read(node, &worker);
        if (releases->n < WORKERS_MAX)
                node_findings_check_release(releases, worker.name, worker.report.release);
}

static int on_stamp(void *userdata, const json_t *node, bool deleted) {
        const json_t *ready = json_find(json_at(node, "status", "conditions"), "type", "Ready");
        const char *name = kube_string(node, "metadata", "name", NULL);
        const bool is_down = ready && strcmp(json_text(ready, "status"), "True") != 0;
        struct listing *l = userdata;

        l->nodes++;
        if (!deleted)
                read_release(node, &l->releases);
        if (!deleted && !is_down && name && strcmp(name, l->exchange->node) != 0)
                silence_observe(&l->now, &l->exchange->silence, name, annotation(node));
        return 0;
}

/* While the API accepts no writes, no node can renew its stamp, so the observation starts again. */
static void read_stamps(struct findings_exchange *x, struct kube *k) {
        static const struct kube_query query = {
                .ref = { "v1", "Node", NULL, NULL },
                .cached = true,
                .fields = "metadata{name annotations{" NODE_FINDINGS_KEY " " NODE_REPORT
                          "}} status{conditions{type status}}",
        };
        struct listing l = { .exchange = x, .now.at_us = monotonic_us() };
        struct error e;

        if (x->publish_failed)
                silence_done(&x->silence);
        if (x->publish_failed || l.now.at_us < x->listing_us)
                return;
        if (kube_query_each(k, &query, on_stamp, &l, NULL, &e) < 0)
                silence_done(&l.now);
        silence_done(&x->silence);
        x->silence = l.now;
        node_findings_done(&x->releases);
        x->releases = l.releases;
        x->listing_us = monotonic_us() + l.nodes * LISTING_US_PER_NODE;
}

/* ---- the workers' clocks ---- */

struct lease_listing {
        const struct lease_clocks *before;
        struct lease_clocks now;
        json_t *workers; /* their names as keys */
};

static int on_worker(void *userdata, const json_t *node, bool deleted) {
        const char *name = kube_string(node, "metadata", "name", NULL);

        if (!deleted && name && json_object_size(json_at(node, "metadata", "labels")) == 0)
                json_object_set_new(userdata, name, json_true());
        return 0;
}

static int on_lease(void *userdata, const json_t *lease, bool deleted) {
        const char *name = kube_string(lease, "metadata", "name", NULL);
        struct lease_listing *l = userdata;

        if (!deleted && name && json_object_get(l->workers, name))
                lease_clocks_observe(
                        &l->now, l->before, name,
                        time_text_seconds(json_text(json_object_get(lease, "spec"), "renewTime")),
                        time(NULL));
        return 0;
}

static bool own_clock_is_confirmed(const struct config *master) {
        struct clock_check own;

        clock_check_agent(master->socket_path, CLOCK_SERIOUS_S / 2.0, &own);
        return own.n_offsets > 0 ? own.trust == CLOCK_TRUSTED
                                 : chrony_confirms_clock(master->health.clock.port);
}

/* The Leases do not come from the API server's cache, whose lag would look like a slow clock. */
static void read_clocks(struct findings_exchange *x, const struct config *master, struct kube *k) {
        static const struct kube_query nodes = {
                .ref = { "v1", "Node", NULL, NULL },
                .cached = true,
                .fields = "metadata{name labels{" MASTER_LABEL " " CONFIG_WITNESS_ROLE "}}",
        };
        static const struct kube_query leases = {
                .ref = { "coordination.k8s.io/v1", "Lease", "kube-node-lease", NULL },
                .fields = "metadata{name} spec{renewTime}",
        };
        CLEANUP(jread_decref) json_t *workers = json_object();
        struct lease_listing l = { .before = &x->clocks, .now.at_s = time(NULL), .workers = workers };
        struct error e;

        if (monotonic_us() < x->clocks_us)
                return;
        if (kube_query_each(k, &nodes, on_worker, workers, NULL, &e) == 0 && json_object_size(workers) > 0)
                (void)kube_query_each(k, &leases, on_lease, &l, NULL, &e);
        if (l.now.n > 0 && !own_clock_is_confirmed(master))
                l.now.n = 0;
        x->clocks = l.now;
        x->clocks_us = monotonic_us() + (int64_t)json_object_size(workers) * LISTING_US_PER_NODE;
}

static void read_scheduling(struct findings_exchange *x, const struct config *master, struct kube *k) {
        CLEANUP(jread_decref) json_t *node = NULL;
        struct error e;

        if (!*x->node || !recheck_lacks_reserve("", master))
                return;
        if (kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, x->node }, &node, &e) == 0)
                x->scheduling = recheck_scheduling(node);
}

/* The last known findings stay, because their disappearance would look like a cure. */
static void report_stale(struct findings_exchange *x) {
        x->others.node = x->node;
        x->others.check = "OtherNodes";
        node_findings_add(&x->others, "this master cannot read the Nodes, so its warnings about other nodes "
                                      "are out of date. Run `triarch status` on another master");
}

void findings_exchange_collect(struct findings_exchange *x, const struct config *master) {
        static const struct kube_query query = {
                .ref = { "v1", "Node", NULL, NULL },
                .label = NODE_FINDINGS_KEY,
                .cached = true,
                .fields = "metadata{name labels{" MASTER_LABEL " " CONFIG_WITNESS_ROLE
                          "} annotations{" NODE_FINDINGS_KEY "}}",
        };
        struct kube *k = local_client(x, master);
        struct collection c = { .self = x->node };
        struct error e;

        if (k && kube_query_each(k, &query, on_node, &c, NULL, &e) == 0) {
                node_findings_done(&x->others);
                x->others = c.masters;
                read_stamps(x, k);
                silence_report(&x->silence, false, &x->others);
                read_clocks(x, master, k);
                lease_clocks_report(&x->clocks, master->node_name, &x->others);
                for (size_t i = 0; i < c.workers.n; i++)
                        node_findings_copy(&x->others, &c.workers.v[i]);
                silence_report(&x->silence, true, &x->others);
                for (size_t i = 0; i < x->releases.n; i++)
                        node_findings_copy(&x->others, &x->releases.v[i]);
                x->collected_us = monotonic_us();
                read_scheduling(x, master, k);
                approvals_update(&x->approvals, k, master);
        } else {
                node_findings_done(&c.masters);
                silence_done(&x->silence);
                kube_free(TAKE_PTR(x->kube));
        }
        node_findings_done(&c.workers);
        if (!x->collected_us) /* the first attempt */
                x->collected_us = monotonic_us();
        if (master && !master->witness && monotonic_us() > x->collected_us + STALE_US)
                report_stale(x);
        findings_exchange_store(x);
}
