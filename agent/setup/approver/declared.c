#include "agent/setup/approver/declared.h"
#include "agent/base/common/jread.h"
#include "agent/setup/approver/addresses.h"

static const char *name_of(const json_t *node) {
        return json_text(json_object_get(node, "metadata"), "name");
}

static bool has_address(const json_t *node, const json_t *record, const char *address) {
        return !strcmp(addresses_owner(record, address), name_of(node)) ||
               json_find(json_at(node, "status", "addresses"), "address", address);
}

/* A reinstalled machine has the addresses of its old Node, even under a new name. */
static bool is_replaced(const json_t *node, const json_t *record, const struct declarer *who) {
        if (!strcmp(name_of(node), who->name))
                return true;
        return !review_is_master(node) && !strcmp(name_of(node), addresses_owner(record, who->source));
}

static const char *other_holder(const struct config *c, const json_t *record, const json_t *nodes,
                                const struct declarer *who, const char *address) {
        const json_t *node;

        for (size_t i = 0; (node = json_array_get(nodes, i)); i++)
                if (has_address(node, record, address) && !is_replaced(node, record, who))
                        return name_of(node);
        return review_is_of_this_master(c, address) ? c->node_name : NULL;
}

struct declared_refusal declared_review(const struct config *c, const json_t *record, const json_t *nodes,
                                        const struct declarer *who, const char *address) {
        const char *what = review_reserved(c, address, who->master);
        const char *holder = other_holder(c, record, nodes, who, address);
        struct declared_refusal refusal = { "" };

        if (what)
                snprintf(refusal.text, sizeof refusal.text, "is %s", what);
        else if (holder)
                snprintf(refusal.text, sizeof refusal.text, "belongs to the node %s", holder);
        return refusal;
}
