#include "agent/failover/nodes/ballot.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include <inttypes.h>

enum {
        BALLOT_SIZE = 32768,
        KEY_SIZE = NODE_NAME_SIZE + sizeof "/ballot",
        REACHABLE_MS = 1100, /* agents report to each other every second */
};

json_t *ballot_patch(const struct cache *c, const char *own_node, int64_t now_ms) {
        char text[BALLOT_SIZE];

        snprintf(text, sizeof text, "%" PRId64, now_ms);
        for (size_t i = 0; i < c->nodes.n; i++) {
                const struct cached_node *n = c->nodes.v[i];

                if (evidence_is_silent(&n->evidence, LOSS_VOTE_ROUNDS, now_ms) &&
                    strlen(text) + 1 + strlen(n->name) < sizeof text)
                        text_append(text, sizeof text, " %s", n->name);
        }
        return json_pack("{s:{s:s}}", "data", own_node, text);
}

static const char *annotation_of(const char *node, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, "%s/ballot", node); /* only a key's prefix may be as long as a node name */
        return out;
}

static const char *ballot_of(const json_t *ballots, const char *node) {
        const json_t *data = json_object_get(ballots, "data");
        char key[KEY_SIZE];

        if (data)
                return json_text(data, node);
        return json_text(json_at(ballots, "metadata", "annotations"), annotation_of(node, key));
}

json_t *ballot_fallback_patch(const json_t *patch, const char *own_node) {
        char key[KEY_SIZE];

        return json_pack("{s:{s:{s:s}}}", "metadata", "annotations", annotation_of(own_node, key),
                         ballot_of(patch, own_node));
}

/* Requires the names in ascending order, so that a ballot cannot count twice for one node. */
static void add_votes(struct cache *c, const char *ballot) {
        const char *previous = "";

        for (const char *word = strchr(ballot, ' '); word; word = strchr(word + 1, ' ')) {
                char name[NODE_NAME_SIZE];
                struct cached_node *n;

                snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 1, " "), word + 1);
                if ((n = cache_find(&c->nodes, name)) && strcmp(previous, name) < 0) {
                        n->votes++;
                        previous = n->name;
                }
        }
}

static bool is_peer(const struct cached_node *n, const char *own_node) {
        return n->member && strcmp(n->name, own_node) != 0;
}

void ballot_count(struct cache *c, const char *own_node, const json_t *ballots, int64_t previous_ms,
                  int64_t now_ms) {
        for (size_t i = 0; i < c->nodes.n; i++)
                ((struct cached_node *)c->nodes.v[i])->votes = 0;
        add_votes(c, ballot_of(ballots, own_node));
        for (size_t i = 0; ballots && i < c->nodes.n; i++) {
                struct cached_node *n = c->nodes.v[i];
                const char *ballot = ballot_of(ballots, n->name);

                if (is_peer(n, own_node) &&
                    ballot_observe(&n->ballot, strtoull(ballot, NULL, 10), previous_ms, now_ms))
                        add_votes(c, ballot);
        }
}

unsigned ballot_members(const struct cache *c, const char *own_node) {
        unsigned members = 1;

        for (size_t i = 0; i < c->nodes.n; i++)
                members += is_peer(c->nodes.v[i], own_node);
        return members;
}

bool ballot_agent_vetoes(const json_t *report, const char *node) {
        const json_t *members = json_object_get(report, "members"), *m;
        size_t reachable = 0, i;

        json_array_foreach(members, i, m) {
                const json_t *age = json_object_get(m, "ageMs");

                if (!json_flag(m, "self") &&
                    !(json_is_integer(age) && json_integer_value(age) < REACHABLE_MS))
                        continue;
                if (!strcmp(json_text(m, "name"), node))
                        return true;
                reachable++;
        }
        return 2 * reachable < json_array_size(members);
}
