#include "agent/lifecycle/recheck/exchange.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "agent/setup/journal/installed.h"

#define MASTER_LABEL "node-role.kubernetes.io/control-plane"

enum {
        CALL_MS = 2000,
        RETRY_US = 14000000,
        COMPARE_US = 600000000, /* the Node may have been deleted and registered again */
        REOPEN_US = 300000000,  /* admin.conf may have been renewed */
        STALE_US = 300000000,
        WORKERS_MAX = NODE_FINDINGS_MAX / 2, /* workers must not displace the masters' findings */
};

void findings_exchange_done(struct findings_exchange *x) {
        node_findings_done(&x->own);
        node_findings_done(&x->others);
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

/* Renders both lists into *text. Returns true if that has changed it. */
static bool render(const struct node_findings *first, const struct node_findings *second, char **text) {
        CLEANUP(jread_decref) json_t *list = node_findings_json(first), *more = node_findings_json(second);
        CLEANUP(freep) char *now = NULL;

        json_array_extend(list, more);
        now = json_dumps(list, JSON_COMPACT);
        if (!now || (*text && !strcmp(now, *text)))
                return false;
        free(*text);
        *text = TAKE_PTR(now);
        return true;
}

void findings_exchange_store(struct findings_exchange *x) {
        if (x->worker || !render(&x->own, &x->others, &x->stored))
                return;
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

static const char *annotation(const json_t *node) {
        return kube_string(node, "metadata", "annotations", NODE_FINDINGS_KEY, NULL);
}

static bool put(const struct findings_exchange *x, struct kube *k) {
        const struct kube_ref ref = { "v1", "Node", NULL, x->node };
        const char *text = x->own.n ? x->published : NULL;
        CLEANUP(jread_decref) json_t *node = NULL, *patch = node_findings_patch(text);
        struct error e;

        if (!k || kube_get(k, &ref, &node, &e) < 0)
                return false;
        if (!strcmp(annotation(node) ?: "", text ?: ""))
                return true;
        return patch && kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, &e) == 0;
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
        changed = render(&x->own, &(struct node_findings){ 0 }, &x->published);
        if (!changed && monotonic_us() < x->publish_us)
                return;
        done = put(x, local_client(x, master));
        if (!done)
                done = put_through_endpoint(x);
        x->publish_us = monotonic_us() + (done ? COMPARE_US : RETRY_US);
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

static void read_scheduling(struct findings_exchange *x, struct kube *k) {
        CLEANUP(jread_decref) json_t *node = NULL;
        struct error e;

        if (!*x->node || !recheck_lacks_reserve(""))
                return;
        if (kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, x->node }, &node, &e) == 0)
                x->scheduling = recheck_scheduling(node);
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
                for (size_t i = 0; i < c.workers.n; i++)
                        node_findings_copy(&x->others, &c.workers.v[i]);
                x->collected_us = monotonic_us();
                read_scheduling(x, k);
        } else {
                node_findings_done(&c.masters);
                kube_free(TAKE_PTR(x->kube));
        }
        node_findings_done(&c.workers);
        if (monotonic_us() > x->collected_us + STALE_US)
                node_findings_done(&x->others);
        findings_exchange_store(x);
}
