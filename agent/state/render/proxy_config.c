#include "agent/state/render/proxy_config.h"
#include "agent/base/common/yaml.h"
#include <errno.h>

static bool is_one_of(const char *word, const char *const *list) {
        for (; *list; list++)
                if (strcmp(word, *list) == 0)
                        return true;
        return false;
}

static bool is_unset(const char *key, const struct ynode *value) {
        /* These are pointers in k8s.io/kube-proxy/config/v1alpha1: null is the default, and zero is a value.
         */
        static const char *const pointers[] = { "maxPerCore",          "min",
                                                "tcpCloseWaitTimeout", "tcpEstablishedTimeout",
                                                "localhostNodePorts",  "masqueradeBit",
                                                "oomScoreAdj",         NULL };
        static const char *const zeros[] = { "", "0", "0s", "false", NULL };

        if (value->kind != YNODE_SCALAR)
                return value->n == 0;
        return ynode_is_null(value) || (is_one_of(value->value, zeros) && !is_one_of(key, pointers));
}

static void prune(struct ynode *map) {
        for (size_t i = map->n; i-- > 0;) {
                const char *key = map->keys[i]->value;

                if (map->items[i]->kind == YNODE_MAP && strcmp(key, "featureGates") != 0)
                        prune(map->items[i]);
                if (is_unset(key, map->items[i]))
                        ynode_free(ynode_cut(map, i));
        }
}

static int parse(const char *text, struct ydocs *ret) {
        int r = text ? ydocs_parse(text, strlen(text), "", ret, NULL) : -EINVAL;

        if (r < 0)
                return r;
        if (ret->n != 1 || ret->items[0]->kind != YNODE_MAP)
                return -EINVAL;
        prune(ret->items[0]);
        return 0;
}

bool proxy_config_same(const char *a, const char *b) {
        CLEANUP(ydocs_done) struct ydocs x = { 0 }, y = { 0 };

        return parse(a, &x) == 0 && parse(b, &y) == 0 && ynode_equal(x.items[0], y.items[0]);
}

static bool is_customized(const struct ynode *config) {
        static const char *const always[] = { "apiVersion",       "kind",        "bindAddress",
                                              "clientConnection", "clusterCIDR", NULL };
        const struct ynode *connection = ynode_get(config, "clientConnection");

        for (size_t i = 0; i < config->n; i++)
                if (!is_one_of(config->keys[i]->value, always))
                        return true;
        return connection && connection->n > 1; /* more than its kubeconfig */
}

int proxy_config_customized(const char *text, char **ret) {
        CLEANUP(ydocs_done) struct ydocs d = { 0 };
        size_t size;
        int r = parse(text, &d);

        *ret = NULL;
        return r < 0 || !is_customized(d.items[0]) ? r : ynode_render(d.items[0], ret, &size);
}
