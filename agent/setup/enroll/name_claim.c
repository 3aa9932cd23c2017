#include "agent/setup/enroll/name_claim.h"
#include "agent/base/clients/kube.h"
#include "agent/setup/approver/addresses.h"
#include "agent/setup/approver/review.h"

bool node_was_reset(const json_t *node) {
        const char *mark = kube_string(node, "metadata", "annotations", RESET_MARK, NULL);
        const json_t *ready = kube_condition(node, "Ready");

        if (!strcmp(json_text(ready, "reason"), RESET_REASON))
                return true;
        return mark && !strcmp(mark, json_text(ready, "lastHeartbeatTime"));
}

static bool is_ready(const json_t *node) {
        return !strcmp(json_text(kube_condition(node, "Ready"), "status"), "True");
}

bool node_is_in_use(const json_t *node) {
        return node && (is_ready(node) || review_is_master(node));
}

/* A worker with two interfaces may have joined from an address that its kubelet does not report. */
static bool had_address(const json_t *node, const json_t *record, const char *address) {
        return json_find(json_at(node, "status", "addresses"), "address", address) ||
               !strcmp(addresses_owner(record, address),
                       json_text(json_object_get(node, "metadata"), "name"));
}

/* An operator may create a Node before its machine joins. */
static bool has_run(const json_t *node) {
        return *json_text(json_at(node, "status", "nodeInfo"), "bootID");
}

enum name_claim name_claim_decide(const json_t *node, const json_t *record, const char *address) {
        if (!node)
                return NAME_FREE;
        if (review_is_master(node))
                return NAME_IN_USE;
        /* A pod connects from the address of its node, so that alone never frees the name of a Ready one. */
        if (had_address(node, record, address))
                return is_ready(node) ? NAME_STILL_READY : NAME_FREE;
        if (is_ready(node))
                return NAME_IN_USE;
        return has_run(node) && !node_was_reset(node) ? NAME_RESERVED : NAME_FREE;
}
