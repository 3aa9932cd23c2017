#include "agent/lifecycle/drain/local_claims.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/drain/selector.h"
#include <errno.h>

enum { KEY_SIZE = SURVEY_NAMESPACE_SIZE + SURVEY_NAME_SIZE };

/* The volumes of one node share their affinity, so it is evaluated only once for each node. */
struct claim_affinity {
        const json_t *selector;
        unsigned matches; /* counted up to 2 */
        char node[SURVEY_NAME_SIZE];
};

void local_claims_done(struct local_claims *c) {
        survey_table_done(&c->affinities);
        survey_table_done(&c->claims);
}

static const char *key_of(const char *namespace, const char *name, char out[KEY_SIZE]) {
        *out = '\0';
        text_append(out, KEY_SIZE, "%s/%s", namespace, name);
        return out;
}

static int set_affinity(struct local_claims *c, struct local_claim *claim, const json_t *selector) {
        CLEANUP(freep) char *text = json_dumps(selector, JSON_COMPACT | JSON_ENCODE_ANY);
        struct claim_affinity *a;

        if (!text)
                return -ENOMEM;
        a = survey_table_ensure(&c->affinities, text, sizeof *a);
        if (a && !a->selector)
                a->selector = survey_table_retain(&c->affinities, selector);
        claim->affinity = a;
        return 0;
}

int local_claims_add_volume(void *claims, const struct survey_volume *volume) {
        struct local_claims *c = claims;
        struct local_claim *claim;
        char key[KEY_SIZE];

        if (!*volume->claim || (!volume->affinity && !*volume->path))
                return 0;
        /* A new claim may have the name of a deleted one. */
        key_of(volume->namespace, volume->claim, key);
        if (volume->released || survey_table_find(&c->claims, key))
                key_of("", volume->name, key);
        if (!(claim = survey_table_ensure(&c->claims, key, sizeof *claim)))
                return 0;
        *claim = (struct local_claim){ .released = volume->released, .creates_path = volume->creates_path };
        text_append(claim->namespace, sizeof claim->namespace, "%s", volume->namespace);
        text_append(claim->name, sizeof claim->name, "%s", volume->claim);
        text_append(claim->volume, sizeof claim->volume, "%s", volume->name);
        text_append(claim->path, sizeof claim->path, "%s", volume->path);
        if (volume->affinity)
                return set_affinity(c, claim, volume->affinity);
        c->has_unpinned = true;
        return 0;
}

int local_claims_add_node(void *claims, const struct survey_node *node) {
        const struct local_claims *c = claims;

        for (size_t i = 0; i < c->affinities.n; i++) {
                struct claim_affinity *a = c->affinities.v[i];

                if (a->matches > 1 || !selector_matches_node(a->selector, node->name, node->labels))
                        continue;
                a->matches++;
                snprintf(a->node, sizeof a->node, "%s", node->name);
        }
        return 0;
}

int local_claims_add_pod(void *claims, const struct survey_pod *pod) {
        const struct local_claims *c = claims;
        char name[SURVEY_NAME_SIZE], key[KEY_SIZE];

        for (size_t i = 0; survey_pod_next_claim(pod, &i, name);) {
                struct local_claim *claim =
                        survey_table_find(&c->claims, key_of(pod->ref.namespace, name, key));

                if (claim)
                        claim->used = true;
        }
        return 0;
}

static bool is_pinned_to(const struct local_claim *claim, const char *node) {
        return claim->affinity && claim->affinity->matches == 1 && !strcmp(claim->affinity->node, node);
}

const struct local_claim *local_claims_next(const struct local_claims *c, const char *node,
                                            size_t *position) {
        while (*position < c->claims.n) {
                const struct local_claim *claim = c->claims.v[(*position)++];

                if (is_pinned_to(claim, node) || (!claim->affinity && claim->used))
                        return claim;
        }
        return NULL;
}

bool local_claims_pin(const struct local_claims *c, const struct survey_pod *pod) {
        const json_t *volume;
        char key[KEY_SIZE];
        size_t i;

        /* An ephemeral volume does not count, because a replacement gets a new one. */
        json_array_foreach(json_at(pod->object, "spec", "volumes"), i, volume) {
                const char *name = json_text(json_object_get(volume, "persistentVolumeClaim"), "claimName");
                const struct local_claim *claim =
                        survey_table_find(&c->claims, key_of(pod->ref.namespace, name, key));

                if (claim && is_pinned_to(claim, pod->node))
                        return true;
        }
        return false;
}

struct node_search {
        struct local_claims *claims;
        const char *missing; /* NULL once that node was listed */
};

static int on_node(void *userdata, const struct survey_node *node) {
        struct node_search *s = userdata;

        if (s->missing && !strcmp(s->missing, node->name))
                s->missing = NULL;
        return local_claims_add_node(s->claims, node);
}

static int read_nodes(struct kube *k, const char *node, struct local_claims *c, struct error *e) {
        CLEANUP(jread_decref) json_t *labels = NULL;
        struct node_search search = { c, node };
        int r = survey_nodes(k, NULL, on_node, &search, e);

        if (r < 0 || !search.missing)
                return r;
        if (!(labels = json_pack("{s:s}", "kubernetes.io/hostname", node)))
                return error_memory(e);
        return local_claims_add_node(c, &(struct survey_node){ .name = node, .labels = labels });
}

int local_claims_read(struct kube *k, const char *node, struct local_claims *c, struct error *e) {
        int r = survey_volumes(k, local_claims_add_volume, c, e);

        if (r < 0)
                return r;
        if (c->claims.incomplete || c->affinities.incomplete)
                return error_file(e, -EMSGSIZE, NULL, "the cluster has too many PersistentVolumes to check");
        if (c->affinities.n > 0 && (r = read_nodes(k, node, c, e)) < 0)
                return r;
        if (!node || !c->has_unpinned)
                return 0;
        return survey_pods(k, (struct survey_scope){ .node = node }, local_claims_add_pod, c, e);
}
