#include "agent/lifecycle/recheck/recovery.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/text.h"
#include "agent/failover/nodes/cache.h"
#include "agent/lifecycle/drain/local_claims.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/images/archives.h"
#include "agent/state/manifests/stored.h"
#include <errno.h>

#define LIST_NAME   "triarch-recovery"
#define NODE_ITEM   "node."
#define VOLUME_ITEM "volume."
#define MASTER_ROLE "node-role.kubernetes.io/control-plane"
#define RECOVERY    "Recovery"
#define IMAGES      "Images"
#define MANIFESTS   "Manifests"
/* The end of each message about an item. Its argument is the key. */
#define DISMISS "`kubectl -n kube-system patch configmap " LIST_NAME " -p '{\"data\":{\"%s\":null}}'`"

enum { KEY_SIZE = 320, NAMES_SIZE = 200 };

static const struct kube_ref list_ref = { "v1", "ConfigMap", "kube-system", LIST_NAME };

/* Appends to a list for a message, which ends with "..." if it gets too long. */
static void append_name(char out[NAMES_SIZE], const char *name) {
        if (text_has_suffix(out, "..."))
                return;
        text_append(out, NAMES_SIZE, "%s", *out ? ", " : "");
        text_append(out, NAMES_SIZE, "%s",
                    strlen(out) + strlen(name) + sizeof ", ..." > NAMES_SIZE ? "..." : name);
}

/* ---- images ---- */

static bool has_check(const struct node_findings *all, const char *check) {
        for (size_t i = 0; i < all->n; i++)
                if (!strcmp(all->v[i].check, check))
                        return true;
        return false;
}

/* A node reports only on a list that exists, and `images remove` leaves an empty one. */
static int check_lost_list(struct kube *k, struct node_findings *out, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        const int r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, out->node }, &node, e);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        out->check = IMAGES;
        if (kube_string(node, "metadata", "annotations", IMAGE_REPORT, NULL))
                node_findings_add(out,
                                  "ConfigMap %s/%s is missing, so new nodes do not get the added images. Run "
                                  "`triarch images add FILE` again "
                                  "for each archive",
                                  image_list_ref.namespace, image_list_ref.name);
        return 0;
}

/* A master that is still copying lacks archives too. But each retry of a failed copy also reports "copying",
 * so an earlier finding stays. */
static int check_images(struct kube *k, bool found_before, struct node_findings *out, struct error *e) {
        CLEANUP(image_list_done) struct image_list list = { 0 };
        CLEANUP(jread_decref) json_t *node = NULL;
        struct image_report report;
        char names[NAMES_SIZE] = "";
        int r = image_list_load(k, &list, e);

        if (r < 0)
                return r == -EBADMSG || r == -EPROTO ? 0 : r; /* `images list` explains an invalid list */
        if (!*list.id)
                return check_lost_list(k, out, e);
        for (size_t i = 0; i < list.n; i++)
                if (image_archives_lack(&list, i))
                        append_name(names, list.v[i].name);
        if (!*names)
                return 0;
        r = kube_get(k, &(struct kube_ref){ "v1", "Node", NULL, out->node }, &node, e);
        if (r < 0 && r != -ENOENT)
                return r;
        image_report_read(node, &list, &report);
        if (!found_before && report.state != IMAGES_FAILED && report.state != IMAGES_READY)
                return 0;
        out->check = IMAGES;
        node_findings_add(out,
                          "the archives of these added images are missing, so pods may fail to start: %s. "
                          "Run `triarch images add FILE` again. If you no longer need an image, run "
                          "`triarch images remove IMAGE`",
                          names);
        return 0;
}

/* ---- manifests ---- */

/* Only etcd stores the manifests, so older data may lack those that the configuration names. */
static int check_manifests(struct kube *k, const struct config *c, struct node_findings *out,
                           struct error *e) {
        struct error why;
        const int r = manifests_check_stored(k, c, &why);

        out->check = MANIFESTS;
        if (r == -ENOENT)
                node_findings_add(out, "%s", why.message);
        else if (r < 0)
                *e = why;
        return r == -ENOENT ? 0 : r;
}

/* ---- the labels and taints of a Node ---- */

static bool is_in_domain(const char *key, const char *domain) {
        const char *slash = strchr(key, '/');
        const size_t n = strlen(domain);

        if (!slash || (size_t)(slash - key) < n || strncmp(slash - n, domain, n) != 0)
                return false;
        return slash - n == key || *(slash - n - 1) == '.';
}

/* Tells whether a label or taint may be the operator's. Kubernetes and triarch set the others again. */
static bool is_operators(const char *key) {
        if (is_in_domain(key, "node-role.kubernetes.io"))
                return strcmp(key, MASTER_ROLE) != 0 && strcmp(key, CONFIG_WITNESS_ROLE) != 0;
        if (is_in_domain(key, "topology.kubernetes.io") ||
            is_in_domain(key, "node-restriction.kubernetes.io"))
                return true;
        if (is_in_domain(key, "triarch.dev"))
                return !strcmp(key, LOSS_OPT_OUT);
        return !is_in_domain(key, "kubernetes.io") && !is_in_domain(key, "k8s.io");
}

static bool has_master_taint(const json_t *node) {
        return json_find(json_at(node, "spec", "taints"), "key", MASTER_ROLE);
}

static bool has_taint(const json_t *node, const json_t *taint) {
        const json_t *all = json_at(node, "spec", "taints");

        for (size_t i = 0; i < json_array_size(all); i++)
                if (!strcmp(json_text(json_array_get(all, i), "key"), json_text(taint, "key")) &&
                    !strcmp(json_text(json_array_get(all, i), "effect"), json_text(taint, "effect")))
                        return true;
        return false;
}

static bool is_configured(const struct taints *configured, const char *key) {
        for (size_t i = 0; i < configured->n; i++)
                if (!strcmp(configured->items[i].key, key))
                        return true;
        return false;
}

/* Returns NULL if out of memory. */
static json_t *item_of_node(const json_t *node, const struct taints *configured) {
        json_t *all = json_at(node, "metadata", "labels"), *labels = json_object(), *taints = json_array();
        const bool untainted = is_configured(configured, MASTER_ROLE) && json_object_get(all, MASTER_ROLE) &&
                               !has_master_taint(node);
        const char *key;
        json_t *value;
        size_t i;

        json_object_foreach(all, key, value) {
                if (is_operators(key))
                        json_object_set(labels, key, value);
        }
        json_array_foreach(json_at(node, "spec", "taints"), i, value) {
                if (is_operators(json_text(value, "key")) &&
                    !is_configured(configured, json_text(value, "key")))
                        json_array_append(taints, value);
        }
        return json_pack("{s:o, s:o, s:b}", "labels", labels, "taints", taints, "untainted", untainted);
}

/* Names what `node`, which is NULL if it does not exist, lacks of an item. The operator may have chosen other
 * values since. */
static void find_missing_marks(const json_t *item, const json_t *node, char ret[NAMES_SIZE]) {
        char name[NAMES_SIZE];
        const char *key;
        json_t *value;
        size_t i;

        *ret = '\0';
        json_object_foreach(json_object_get(item, "labels"), key, value) {
                snprintf(name, sizeof name, "label %s=%s", key, json_string_value(value) ?: "");
                if (!json_object_get(json_at(node, "metadata", "labels"), key))
                        append_name(ret, name);
        }
        json_array_foreach(json_object_get(item, "taints"), i, value) {
                snprintf(name, sizeof name, "taint %s=%s:%s", json_text(value, "key"),
                         json_text(value, "value"), json_text(value, "effect"));
                if (!has_taint(node, value))
                        append_name(ret, name);
        }
        /* A joining master gets its role and its taint in one write. */
        if (json_flag(item, "untainted") &&
            (!json_object_get(json_at(node, "metadata", "labels"), MASTER_ROLE) || has_master_taint(node)))
                append_name(ret, "no taint " MASTER_ROLE);
}

/* ---- the list ---- */

/* Sets a key, or deletes it if `item` is NULL. */
static int put_item(struct kube *k, const char *key, const json_t *item, struct error *e) {
        CLEANUP(freep) char *text = item ? json_dumps(item, JSON_COMPACT) : NULL;
        CLEANUP(jread_decref)
        json_t *map = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s?}}", "apiVersion", list_ref.api_version,
                                "kind", list_ref.kind, "metadata", "namespace", list_ref.namespace, "name",
                                LIST_NAME, "data", key, text);
        int r;

        if (!map || (item && !text))
                return error_memory(e);
        r = kube_patch(k, &list_ref, KUBE_PATCH_MERGE, map, NULL, e);
        return r == -ENOENT && item ? kube_create(k, map, NULL, e) : r;
}

int recovery_list_node(struct kube *k, const json_t *node, const struct taints *configured, struct error *e) {
        CLEANUP(jread_decref) json_t *item = item_of_node(node, configured);
        char key[KEY_SIZE], missing[NAMES_SIZE];

        if (!item)
                return error_memory(e);
        find_missing_marks(item, NULL, missing);
        snprintf(key, sizeof key, NODE_ITEM "%s", json_text(json_object_get(node, "metadata"), "name"));
        return *missing ? put_item(k, key, item, e) : 0;
}

int recovery_list_volume(struct kube *k, const char *node, const struct local_claim *claim, struct error *e) {
        CLEANUP(jread_decref)
        json_t *item = json_pack("{s:s++, s:s, s:s}", "claim", claim->namespace, "/", claim->name, "node",
                                 node, "path", claim->path);
        char key[KEY_SIZE];

        snprintf(key, sizeof key, VOLUME_ITEM "%s", claim->volume);
        return item ? put_item(k, key, item, e) : error_memory(e);
}

/* These two add a finding unless the item is done. `object` is NULL if it does not exist. */
static bool check_node(const char *key, const json_t *item, const json_t *object, struct node_findings *out) {
        char missing[NAMES_SIZE];

        find_missing_marks(item, object, missing);
        if (*missing)
                node_findings_add(out,
                                  "the recovery deleted the Node %.63s, which had: %s. Set this again with "
                                  "kubectl when it has joined. If you no longer need it, run " DISMISS,
                                  key + strlen(NODE_ITEM), missing, key);
        return *missing;
}

/* A pod may have filled an empty directory since, so only the operator knows whether the data is back. */
static bool check_volume(const char *key, const json_t *item, const json_t *object,
                         struct node_findings *out) {
        const char *path = json_text(item, "path");

        if (object)
                node_findings_add(out,
                                  "no snapshot has the data of the claim %.100s, which was on the disk of "
                                  "%.63s%s%.100s. Delete the claim and its volume, or restore the data and "
                                  "run " DISMISS,
                                  json_text(item, "claim"), json_text(item, "node"), *path ? " in " : "",
                                  path, key);
        return object;
}

static const struct kind {
        const char *prefix, *kind;
        bool (*is_open)(const char *key, const json_t *item, const json_t *object, struct node_findings *out);
} kinds[] = {
        { NODE_ITEM, "Node", check_node },
        { VOLUME_ITEM, "PersistentVolume", check_volume },
};

static int check_item(struct kube *k, const struct kind *kind, const char *key, const char *text,
                      struct node_findings *out, struct error *e) {
        const struct kube_ref ref = { "v1", kind->kind, NULL, key + strlen(kind->prefix) };
        CLEANUP(jread_decref) json_t *item = jread_parse(text, strlen(text));
        CLEANUP(jread_decref) json_t *object = NULL;
        struct error unused;
        const int r = kube_get(k, &ref, &object, e);

        if (r < 0 && r != -ENOENT)
                return r;
        /* Otherwise the finding would return when the operator later removes a label. */
        if (!kind->is_open(key, item, object, out))
                (void)put_item(k, key, NULL, &unused);
        return 0;
}

static int check_items(struct kube *k, struct node_findings *out, struct error *e) {
        CLEANUP(jread_decref) json_t *map = NULL;
        int r = kube_get(k, &list_ref, &map, e);
        const char *key;
        json_t *value;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        out->check = RECOVERY;
        json_object_foreach(json_object_get(map, "data"), key, value) {
                for (const struct kind *kind = kinds; kind < kinds + ARRAY_SIZE(kinds) && r == 0; kind++)
                        if (strlen(key) > strlen(kind->prefix) &&
                            !strncmp(key, kind->prefix, strlen(kind->prefix)))
                                r = check_item(k, kind, key, json_string_value(value) ?: "", out, e);
        }
        return r;
}

/* ---- this master's files ---- */

static bool lacks_version(const char *root, const char *version) {
        return bundle_owns(root, BUNDLE_KUBELET) && !store_machine_has(root, version);
}

int recovery_list_bundle(const char *root, const struct config *c, struct error *e) {
        const bool lacks_id = c->bundle.id && !store_machine_has(root, c->bundle.id);
        CLEANUP(jread_decref)
        json_t *item = json_pack("{s:s, s:s*}", "kubernetesVersion", c->kubernetes_version, "id",
                                 lacks_id ? c->bundle.id : NULL);
        CLEANUP(freep) char *text = item ? json_dumps(item, JSON_COMPACT) : NULL;
        int r;

        /* A repeated recovery no longer knows the ID. */
        if (!lacks_id && (root_has(root, RECOVER_BUNDLE) || !lacks_version(root, c->kubernetes_version)))
                return 0;
        if (!text)
                return error_memory(e);
        r = root_store(root, RECOVER_BUNDLE, 0600, text);
        return r < 0 ? error_errno(e, r, RECOVER_BUNDLE, "failed to write") : 0;
}

/* An upgrade or another bundle also completes the item. */
static void check_bundle(const char *root, const struct config *c, struct node_findings *out) {
        CLEANUP(freep) char *text = NULL;
        CLEANUP(jread_decref) json_t *item = NULL;
        const char *version = c->kubernetes_version, *id;

        if (root_load(root, RECOVER_BUNDLE, KEY_SIZE, &text, NULL) < 0)
                return;
        item = jread_parse(text, strlen(text));
        id = json_text(item, "id");
        if (strcmp(json_text(item, "kubernetesVersion"), version) != 0)
                return;
        if (lacks_version(root, version))
                node_findings_add(
                        out,
                        "the recovered master has no bundle for Kubernetes %s, so joining nodes cannot "
                        "get their programs from it. Run `triarch init phase install --bundle FILE "
                        "--kubernetes-version %s`. If you no longer need it, run `rm " RECOVER_BUNDLE "`",
                        version, version);
        else if (*id && !c->bundle.id && !store_machine_has(root, id))
                node_findings_add(
                        out,
                        "the recovered master lacks the cluster's bundle %.71s, so new nodes may get "
                        "another container runtime. Run `triarch config apply --bundle FILE`. If you no "
                        "longer need it, run `rm " RECOVER_BUNDLE "`",
                        id);
}

/* A bundle of any version will do, because an upgrade changes the store and the configuration apart. */
static void check_store(const char *root, const struct config *c, struct node_findings *out) {
        CLEANUP(globfree) glob_t bundles = {};

        root_glob(root, BUNDLE_STORE "/v*.json", &bundles);
        if (bundles.gl_pathc || root_has(root, RECOVER_BUNDLE) || !bundle_owns(root, BUNDLE_KUBELET))
                return;
        out->check = "Bundle";
        node_findings_add(out,
                          "the bundle in " BUNDLE_STORE " is missing, so joining nodes cannot get their "
                          "programs from this master. Run `triarch init phase install --bundle FILE "
                          "--kubernetes-version %s`",
                          c->kubernetes_version);
}

void recheck_recovery_files(const char *root, const struct config *c, struct node_findings *out) {
        check_store(root, c, out);
        out->check = RECOVERY;
        check_bundle(root, c, out);
        if (root_has(root, RECOVER_DROPPED))
                node_findings_add(
                        out,
                        "the recovery omitted objects whose encryption key is lost. " RECOVER_DROPPED
                        " lists them. Create those that you need again, and then run `rm " RECOVER_DROPPED
                        "`");
}

int recheck_recovery(struct kube *k, const struct config *c, const struct node_findings *before,
                     struct node_findings *out, struct error *e) {
        int r;

        recheck_recovery_files("", c, out);
        if ((r = check_images(k, has_check(before, IMAGES), out, e)) < 0 ||
            (r = check_manifests(k, c, out, e)) < 0)
                return r;
        return check_items(k, out, e);
}
