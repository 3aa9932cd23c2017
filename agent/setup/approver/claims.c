#include "agent/setup/approver/claims.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/setup/approver/addresses.h"
#include <errno.h>

struct search {
        const struct config *config;
        const json_t *record, *requests;
        json_t *names;   /* of all nodes, as keys */
        json_t *masters; /* {ADDRESS: NODE} from the status of masters */
        json_t *reports; /* {ADDRESS: {NODE: true}} from the status of all nodes */
        struct node_claims *claims;
};

static void search_done(struct search *s) {
        json_decref(s->names);
        json_decref(s->masters);
        json_decref(s->reports);
}

void node_claims_done(struct node_claims *c) {
        free(c->v);
        *c = (struct node_claims){ 0 };
}

static const char *name_of(const json_t *node) {
        return json_text(json_object_get(node, "metadata"), "name");
}

/* Returns a node's i-th address, or NULL past the end or past the limit of a request. `out` is "" if the
 * address is not valid. */
static const json_t *address_at(const json_t *node, size_t i, char out[PKI_SERVING_NAME_SIZE]) {
        const json_t *one = json_array_get(json_at(node, "status", "addresses"), i);

        if (!pki_serving_name(json_text(one, "address"), out))
                *out = '\0';
        return i < PKI_SERVING_NAMES ? one : NULL;
}

/* Keeps a bounded copy, because a kubelet decides how many addresses its Node has. */
static int keep_node(void *userdata, const json_t *node, bool deleted) {
        CLEANUP(jread_decref) json_t *addresses = json_array();
        char address[PKI_SERVING_NAME_SIZE];
        const json_t *one;
        int r = 0;

        (void)deleted;
        for (size_t i = 0; r == 0 && (one = address_at(node, i, address)); i++) {
                const char *type = strcmp(json_text(one, "type"), "InternalIP") ? "" : "InternalIP";

                r = json_array_append_new(addresses,
                                          json_pack("{s:s, s:s}", "type", type, "address", address));
        }
        if (r == 0)
                r = json_array_append_new(userdata, json_pack("{s:O, s:{s:O}}", "metadata",
                                                              json_object_get(node, "metadata"), "status",
                                                              "addresses", addresses));
        return r < 0 ? -ENOMEM : 0;
}

int node_claims_list_nodes(struct kube *k, bool cached, json_t **ret, struct error *e) {
        const struct kube_query query = {
                .ref = { .api_version = "v1", .kind = "Node" },
                .cached = cached,
                .fields = "metadata{name labels{node-role.kubernetes.io/control-plane " CONFIG_WITNESS_ROLE
                          "}} status{addresses}",
        };
        CLEANUP(jread_decref) json_t *nodes = json_array();
        const int r = nodes ? kube_query_each(k, &query, keep_node, nodes, NULL, e) : error_memory(e);

        if (r < 0)
                return r;
        *ret = TAKE_PTR(nodes);
        return 0;
}

static int index_node(const struct search *s, const json_t *node) {
        char address[PKI_SERVING_NAME_SIZE];
        int r = json_object_set_new(s->names, name_of(node), json_true());

        for (size_t i = 0; r == 0 && address_at(node, i, address); i++) {
                if (!json_object_get(s->reports, address))
                        json_object_set_new(s->reports, address, json_object());
                r = json_object_set_new(json_object_get(s->reports, address), name_of(node), json_true());
                if (r == 0 && review_is_master(node))
                        r = json_object_set_new(s->masters, address, json_string(name_of(node)));
        }
        return r < 0 ? -ENOMEM : 0;
}

static const char *other_reporter(const struct search *s, const struct node_claim *c) {
        const json_t *unused;
        const char *node;

        json_object_foreach(json_object_get(s->reports, c->address), node, unused) {
                if (strcmp(node, c->node) != 0)
                        return node;
        }
        return "";
}

/* An address in the record may go to another node once its owner no longer reports it. */
static const char *other_owner(const struct search *s, const struct node_claim *c) {
        const char *recorded = addresses_owner(s->record, c->address);
        const char *const owners[] = { c->address, json_at(s->reports, c->address, recorded) ? recorded : "",
                                       json_text(s->masters, c->address) };

        for (size_t i = 0; i < ARRAY_SIZE(owners); i++)
                if (json_object_get(s->names, owners[i]) && strcmp(owners[i], c->node) != 0)
                        return owners[i];
        return NULL;
}

static int append(struct node_claims *l, const struct node_claim *claim) {
        for (size_t i = l->n; i-- > 0 && !strcmp(l->v[i].node, claim->node);)
                if (!strcmp(l->v[i].address, claim->address))
                        return 0;
        if (l->n == l->room) {
                if (!ARRAY_RESIZE(l->v, 2 * l->room + 8))
                        return -ENOMEM;
                l->room = 2 * l->room + 8;
        }
        l->v[l->n++] = *claim;
        return 0;
}

/* A master's approver records its node IP when it starts. Until then, a pending request means nothing. */
static bool left_pending(const struct search *s, const char *master) {
        struct review review;

        if (!addresses_know(s->record, master))
                return false;
        for (size_t i = 0; i < json_array_size(s->requests); i++) {
                review_request(s->config, s->record, json_array_get(s->requests, i), &review);
                if (review.verdict >= REVIEW_UNKNOWN && !strcmp(review.node, master))
                        return true;
        }
        return false;
}

static bool master_approves(const struct search *s, const struct node_claim *c, const char *type) {
        if (!strcmp(c->node, s->config->node_name))
                return review_is_of_this_master(s->config, c->address);
        return !strcmp(c->address, c->node) || (!strcmp(type, "InternalIP") && !left_pending(s, c->node));
}

static int add_claims(const struct search *s, const json_t *node) {
        bool master = review_is_master(node);
        struct node_claim c = { 0 };
        const json_t *one;
        int r = 0;

        snprintf(c.node, sizeof c.node, "%s", name_of(node));
        for (size_t i = 0; r == 0 && (one = address_at(node, i, c.address)); i++) {
                const char *what = review_reserved(s->config, c.address, master), *owner = other_owner(s, &c);

                *c.refusal = '\0';
                if (!*c.address)
                        continue; /* the kubelet's request then fails the review */
                if (what)
                        snprintf(c.refusal, sizeof c.refusal, "is %s", what);
                else if (review_owns(s->config, s->record, c.node, c.address) ||
                         (master && master_approves(s, &c, json_text(one, "type"))))
                        continue;
                else if (owner)
                        snprintf(c.refusal, sizeof c.refusal, "belongs to the node %s", owner);
                else if (review_is_own_name(s->config, c.node, c.address) &&
                         !*addresses_owner(s->record, c.address))
                        continue; /* approved with any other address */
                snprintf(c.rival, sizeof c.rival, "%s", other_reporter(s, &c));
                c.remedy = review_remedy(s->config, c.address, master);
                r = append(s->claims, &c);
        }
        return r;
}

int node_claims_find(const struct config *c, const json_t *record, const json_t *nodes,
                     const json_t *requests, struct node_claims *ret) {
        CLEANUP(search_done)
        struct search s = { c, record, requests, json_object(), json_object(), json_object(), ret };
        int r = 0;

        *ret = (struct node_claims){ 0 };
        for (size_t i = 0; i < json_array_size(nodes) && r == 0; i++)
                r = index_node(&s, json_array_get(nodes, i));
        for (size_t i = 0; i < json_array_size(nodes) && r == 0; i++)
                r = add_claims(&s, json_array_get(nodes, i));
        return r;
}

static bool is_among(char *const *names, size_t n, const char *name) {
        while (n > 0 && strcasecmp(names[n - 1], name) != 0)
                n--;
        return n > 0;
}

static int check_exists(const json_t *nodes, const char *name, struct error *e) {
        for (size_t i = 0; i < json_array_size(nodes); i++)
                if (!strcasecmp(name_of(json_array_get(nodes, i)), name))
                        return 0;
        return error_set(e, EXIT_INPUT,
                         "the cluster has no node named \"%.253s\". Run `triarch node list` to see the nodes",
                         name);
}

int node_claims_load(struct kube *k, const struct config *c, char *const *names, size_t n_names,
                     struct node_claims *ret, struct error *e) {
        static const struct kube_ref all_requests = { .api_version = "certificates.k8s.io/v1",
                                                      .kind = "CertificateSigningRequest" };
        CLEANUP(jread_decref) json_t *record = NULL, *nodes = NULL, *requests = NULL;
        size_t kept = 0;
        int r;

        *ret = (struct node_claims){ 0 };
        if ((r = addresses_load(k, &record, e)) < 0 ||
            (record && (r = kube_list(k, &all_requests, &requests, e)) < 0) ||
            (r = node_claims_list_nodes(k, false, &nodes, e)) < 0)
                return r;
        for (size_t i = 0; i < n_names; i++)
                if ((r = check_exists(nodes, names[i], e)) < 0)
                        return r;
        if (node_claims_find(c, record, nodes, requests, ret) < 0)
                return error_memory(e);
        for (size_t i = 0; i < ret->n; i++)
                if (n_names == 0 || is_among(names, n_names, ret->v[i].node))
                        ret->v[kept++] = ret->v[i];
        ret->n = kept;
        return 0;
}

static int to_change(const struct node_claims *claims, json_t *record, struct error *e) {
        for (const struct node_claim *c = claims->v; c && c < claims->v + claims->n; c++) {
                const char *rival = addresses_owner(record, c->address);

                if (*c->refusal)
                        return error_set(e, EXIT_FAILED, "cannot approve %s: %s %s. Nothing was changed. %s",
                                         c->node, c->address, c->refusal, c->remedy);
                if (*rival && strcmp(rival, c->node) != 0)
                        return error_set(
                                e, EXIT_FAILED,
                                "both %s and %s report the address %s. Nothing was changed. Approve only the "
                                "node that has it",
                                rival, c->node, c->address);
                if (addresses_assign(json_object_get(record, "data"), c->address, c->node) < 0)
                        return error_memory(e);
        }
        return 0;
}

int node_claims_check(const struct node_claims *claims, struct error *e) {
        CLEANUP(jread_decref) json_t *record = json_pack("{s:{}}", "data");

        return to_change(claims, record, e);
}

int node_claims_approve(struct kube *k, const struct node_claims *claims, struct error *e) {
        CLEANUP(jread_decref) json_t *record = json_pack("{s:{}}", "data");
        int r = to_change(claims, record, e);

        return r < 0 ? r : addresses_store(k, json_object_get(record, "data"), e);
}
