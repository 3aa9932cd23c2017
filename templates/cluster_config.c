#include "templates/cluster_config.h"
#include "templates/check.h"
#include "templates/manifest.h"
#include <errno.h>

#define V1BETA3 "kubeadm.k8s.io/v1beta3"
#define V1BETA4 "kubeadm.k8s.io/v1beta4"

/* The fields that v1beta3 lacks, as "map.map.key". */
static const char *const later_fields[] = {
        "apiServer.extraEnvs",
        "controllerManager.extraEnvs",
        "scheduler.extraEnvs",
        "etcd.local.extraEnvs",
        "dns.disabled",
        "proxy",
        "encryptionAlgorithm",
        "etcd.external.httpEndpoints",
        "certificateValidityPeriod",
        "caCertificateValidityPeriod",
};
static const char *const components[] = { "apiServer", "controllerManager", "scheduler", "etcd.local" };

/* Returns the map that holds the last key of a path, or NULL if it is absent. Sets *ret_key to that key. */
static struct ynode *walk(struct ynode *map, const char *path, const char **ret_key) {
        const char *dot;

        for (; map && (dot = strchr(path, '.')); path = dot + 1) {
                char key[64];

                snprintf(key, sizeof key, "%.*s", (int)(dot - path), path);
                map = ynode_get(map, key);
        }
        *ret_key = path;
        return map;
}

static const char *text_of(const struct ynode *map, const char *key) {
        const struct ynode *value = ynode_get(map, key);

        return value && value->kind == YNODE_SCALAR ? value->value : "";
}

/* Converts extraArgs from v1beta4's list to v1beta3's map. If a name is repeated, the last value wins. */
static int make_map(struct ynode *component) {
        const struct ynode *list = ynode_get(component, "extraArgs");
        CLEANUP(ynode_freep) struct ynode *map = NULL;
        int r;

        if (!list || list->kind != YNODE_LIST)
                return 0;
        if (!(map = ynode_new(YNODE_MAP)))
                return -ENOMEM;
        for (size_t i = 0; i < list->n; i++)
                if ((r = ynode_put(map, text_of(list->items[i], "name"),
                                   ynode_new_text(text_of(list->items[i], "value")))) < 0)
                        return r;
        return ynode_put(component, "extraArgs", TAKE_PTR(map));
}

/* Sets the key algorithm for v1beta3, which offers only RSA-2048, or ECDSA-P256 through a feature gate. */
static int set_algorithm(struct ynode *root) {
        struct ynode *gates;

        if (strncmp(text_of(root, "encryptionAlgorithm"), "ECDSA", 5) != 0)
                return 0;
        gates = ynode_map_below(root, "featureGates");
        return gates ? ynode_put(gates, "PublicKeysECDSA", ynode_new_bool(true)) : -ENOMEM;
}

/* Removes the gates that this version does not know, because kubeadm would reject the whole configuration. */
static void drop_gates(struct ynode *root, unsigned minor) {
        struct ynode *gates = ynode_get(root, "featureGates");

        if (!gates || gates->kind != YNODE_MAP)
                return;
        for (size_t i = gates->n; i-- > 0;) {
                const struct tmpl_gate_rule *g = tmpl_gate_find(gates->keys[i]->value);

                if (!g || minor < g->first || minor > g->last)
                        ynode_free(ynode_cut(gates, i));
        }
        if (!gates->n)
                ynode_free(ynode_take(root, "featureGates"));
}

/* Removes what was added to v1beta4 after 1.31, if this version lacks it. ECDSA-P384 becomes ECDSA-P256,
 * the closest algorithm with which that kubeadm can renew certificates. Existing P-384 certificates stay
 * valid. */
static int to_older_v1beta4(struct ynode *root, const char *version) {
        struct ynode *map;
        const char *key;

        if (!tmpl_version_has(version, NULL, 0, TMPL_HTTP_ENDPOINTS) &&
            (map = walk(root, "etcd.external.httpEndpoints", &key)))
                ynode_free(ynode_take(map, key));
        if (tmpl_version_has(version, NULL, 0, TMPL_ECDSA_P384) ||
            strcmp(text_of(root, "encryptionAlgorithm"), "ECDSA-P384") != 0)
                return 0;
        return ynode_put(root, "encryptionAlgorithm", ynode_new_text("ECDSA-P256"));
}

static int to_v1beta3(struct ynode *root) {
        struct ynode *map;
        const char *key;
        int r = set_algorithm(root);

        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(components); i++)
                if ((map = walk(root, components[i], &key)) && (map = ynode_get(map, key)))
                        r = make_map(map);
        for (size_t i = 0; i < ARRAY_SIZE(later_fields); i++)
                if ((map = walk(root, later_fields[i], &key)))
                        ynode_free(ynode_take(map, key));
        return r < 0 ? r : ynode_put(root, "apiVersion", ynode_new_text(V1BETA3));
}

/* Writes a duration as Go does: 8760h0m0s instead of 8760h. */
static int normalize_duration(struct ynode *root, const char *key) {
        const char *have = text_of(root, key);
        size_t n = strlen(have);
        char text[64];

        if (!n || (have[n - 1] != 'h' && have[n - 1] != 'm'))
                return 0;
        snprintf(text, sizeof text, "%s%s", have, have[n - 1] == 'h' ? "0m0s" : "0s");
        return ynode_put(root, key, ynode_new_text(text));
}

/* Adds the sections that kubeadm always writes, and removes `disabled: false`, which it never writes. */
static int fill_parts(struct ynode *root) {
        static const char *const parts[] = { "apiServer", "controllerManager", "dns", "proxy", "scheduler" };
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++) {
                struct ynode *part = ynode_get(root, parts[i]);

                if (part && !strcmp(text_of(part, "disabled"), "false"))
                        ynode_free(ynode_take(part, "disabled"));
                if (!part && (r = ynode_put(root, parts[i], ynode_new(YNODE_MAP))) < 0)
                        return r;
        }
        if ((r = normalize_duration(root, "certificateValidityPeriod")) < 0)
                return r;
        return normalize_duration(root, "caCertificateValidityPeriod");
}

int tmpl_cluster_config(const char *text, size_t size, char **ret, size_t *ret_size, struct tmpl_error *e) {
        CLEANUP(ynode_freep) struct ynode *root = NULL;
        const struct tmpl_version *version;
        const char *name;
        int r = tmpl_doc_parse(text, size, "ClusterConfiguration", &root, e);

        if (r < 0)
                return r;
        if (root->kind != YNODE_MAP || strcmp(text_of(root, "apiVersion"), V1BETA4) != 0 ||
            strcmp(text_of(root, "kind"), "ClusterConfiguration") != 0)
                return tmpl_error_set(e, -EINVAL,
                                      "the document is not a ClusterConfiguration with apiVersion " V1BETA4);
        name = text_of(root, "kubernetesVersion");
        if ((version = tmpl_version_find(name)))
                drop_gates(root, version->minor);
        r = fill_parts(root);
        if (r == 0)
                r = tmpl_version_has(name, NULL, 0, TMPL_V1BETA4) ? to_older_v1beta4(root, name)
                                                                  : to_v1beta3(root);
        if (r < 0)
                return tmpl_error_set(e, r, "ClusterConfiguration: out of memory");
        return ynode_render_as_kubeadm(root, ret, ret_size);
}
