#include "agent/failover/nodes/ballot.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include <inttypes.h>

enum {
        BALLOT_SIZE = 32768,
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

void ballot_count(struct cache *c, const char *own_node, const json_t *config_map, int64_t previous_ms,
                  int64_t now_ms) {
        const json_t *ballots = json_object_get(config_map, "data");

        for (size_t i = 0; i < c->nodes.n; i++)
                ((struct cached_node *)c->nodes.v[i])->votes = 0;
        add_votes(c, json_text(ballots, own_node));
        for (size_t i = 0; ballots && i < c->nodes.n; i++) {
                struct cached_node *n = c->nodes.v[i];
                const char *ballot = json_text(ballots, n->name);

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
