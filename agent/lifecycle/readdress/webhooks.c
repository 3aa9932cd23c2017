/* The match between admission webhooks and the writes that a move needs. */
#include "agent/lifecycle/readdress/encoded.h"

enum { CONFIGURATION_WEBHOOKS = 2, HOOK_RULES = 3, HOOK_FAILURE_POLICY = 4, HOOK_NAMESPACE_SELECTOR = 5 };
enum { RULE_OPERATIONS = 1, RULE_TARGET = 2, TARGET_GROUPS = 1, TARGET_RESOURCES = 3 };
enum { SELECTOR_LABELS = 1, SELECTOR_EXPRESSIONS = 2, META_LABELS = 11 };
enum { KEY = 1, LABEL_VALUE = 2, EXPRESSION_OPERATOR = 2, EXPRESSION_VALUES = 3 };
enum place { SYSTEM, PUBLIC, FLANNEL, ANYWHERE };

const char *const webhook_namespaces[WEBHOOK_NAMESPACES] = { "kube-system", "kube-public", "kube-flannel" };

/* The writes of objects.c, and those of the controllers and kubelets that follow from them. */
static const struct write {
        enum place place;
        const char *operation, *group, *resource, *subresource, *text;
} writes[] = {
        { SYSTEM, "UPDATE", "", "configmaps", "", "ConfigMaps in kube-system" },
        { SYSTEM, "CREATE", "", "configmaps", "", "ConfigMaps in kube-system" },
        { SYSTEM, "CREATE", "", "pods", "", "pods in kube-system" },
        { SYSTEM, "DELETE", "", "pods", "", "pods in kube-system" },
        { SYSTEM, "UPDATE", "apps", "daemonsets", "", "DaemonSets in kube-system" },
        { FLANNEL, "CREATE", "", "pods", "", "pods in kube-flannel" },
        { FLANNEL, "DELETE", "", "pods", "", "pods in kube-flannel" },
        { FLANNEL, "UPDATE", "apps", "daemonsets", "", "DaemonSets in kube-flannel" },
        { PUBLIC, "UPDATE", "", "configmaps", "", "ConfigMaps in kube-public" },
        { ANYWHERE, "UPDATE", "", "nodes", "/status", "Nodes" },
        { ANYWHERE, "UPDATE", "", "services", "", "Services" },
        { ANYWHERE, "UPDATE", "", "services", "/status", "Services" },
};

static bool lists(struct span message, unsigned field, struct span wanted) {
        struct span item;

        for (struct pb_in in = encoded_fields(message); encoded_next(&in, field, &item);)
                if (span_compare(item, wanted) == 0)
                        return true;
        return false;
}

/* Tells whether the list has the name or a wildcard, followed by the suffix. */
static bool covers(struct span message, unsigned field, const char *name, const char *suffix) {
        char exact[64], any[64];

        snprintf(exact, sizeof exact, "%s%s", name, suffix);
        snprintf(any, sizeof any, "*%s", suffix);
        return lists(message, field, span_of(exact)) || lists(message, field, span_of(any));
}

static bool rule_matches(struct span rule, const struct write *w) {
        const struct span target = encoded_field(rule, RULE_TARGET);

        if (!covers(rule, RULE_OPERATIONS, w->operation, "") || !covers(target, TARGET_GROUPS, w->group, ""))
                return false;
        return covers(target, TARGET_RESOURCES, w->resource, w->subresource) ||
               covers(target, TARGET_RESOURCES, w->resource, "/*");
}

/* Finds the value of the label that a selector's term names. */
static bool find_label(struct span object, struct span term, struct span *ret) {
        struct pb_in in = encoded_fields(encoded_field(object, ENCODED_METADATA));
        struct span label;

        while (encoded_next(&in, META_LABELS, &label))
                if (span_compare(encoded_field(label, KEY), encoded_field(term, KEY)) == 0) {
                        *ret = encoded_field(label, LABEL_VALUE);
                        return true;
                }
        return false;
}

static bool expression_holds(struct span expression, struct span object) {
        const struct span op = encoded_field(expression, EXPRESSION_OPERATOR);
        struct span value;

        if (!find_label(object, expression, &value))
                return span_is(op, "NotIn") || span_is(op, "DoesNotExist");
        return span_is(op, "Exists") ||
               span_is(op, lists(expression, EXPRESSION_VALUES, value) ? "In" : "NotIn");
}

static bool selects(struct span selector, struct span object) {
        struct span term, value;

        for (struct pb_in in = encoded_fields(selector); encoded_next(&in, SELECTOR_LABELS, &term);)
                if (!find_label(object, term, &value) || !lists(term, LABEL_VALUE, value))
                        return false;
        for (struct pb_in in = encoded_fields(selector); encoded_next(&in, SELECTOR_EXPRESSIONS, &term);)
                if (!expression_holds(term, object))
                        return false;
        return object.size > 0;
}

static bool blocks(struct span hook, const struct write *w, const struct span *namespaces) {
        struct span rule;

        if (span_is(encoded_field(hook, HOOK_FAILURE_POLICY), "Ignore"))
                return false;
        if (w->place != ANYWHERE &&
            !selects(encoded_field(hook, HOOK_NAMESPACE_SELECTOR), namespaces[w->place]))
                return false;
        for (struct pb_in in = encoded_fields(hook); encoded_next(&in, HOOK_RULES, &rule);)
                if (rule_matches(rule, w))
                        return true;
        return false;
}

const char *webhook_blocked_write(struct span configuration,
                                  const struct span namespaces[WEBHOOK_NAMESPACES]) {
        struct span hook;

        for (const struct write *w = writes; w < writes + ARRAY_SIZE(writes); w++)
                for (struct pb_in in = encoded_fields(configuration);
                     encoded_next(&in, CONFIGURATION_WEBHOOKS, &hook);)
                        if (blocks(hook, w, namespaces))
                                return w->text;
        return NULL;
}
