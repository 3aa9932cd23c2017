/* `config accept`: turns the changes made by kubeadm or the operator into a generation. */
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/rollout/core/behind.h"
#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/state/generation/merge.h"
#include "agent/state/render/live_config.h"
#include <errno.h>

static struct component *component_of(struct config *c, enum plan_part p) {
        struct component *const all[] = { &c->etcd, &c->api_server, &c->controller_manager, &c->scheduler };

        return all[p - PLAN_ETCD];
}

/* ---- arguments ---- */

static void drop_argument(struct name_values *args, const char *name) {
        for (size_t i = args->n; i-- > 0;)
                if (!strcmp(args->items[i].name, name)) {
                        free(args->items[i].name);
                        free(args->items[i].value);
                        memmove(args->items + i, args->items + i + 1, (--args->n - i) * sizeof *args->items);
                }
}

static int add_argument(struct name_values *args, const char *name, const char *value) {
        struct name_value *grown = reallocarray(args->items, args->n + 1, sizeof *grown);

        if (!grown)
                return -ENOMEM;
        args->items = grown;
        grown += args->n++;
        *grown = (struct name_value){ strdup(name), strdup(value) };
        return grown->name && grown->value ? 0 : -ENOMEM;
}

/* Returns the n-th value of a flag that may be repeated, or NULL past the last one. */
static const char *nth_value(const struct static_pod *pod, const char *name, size_t n) {
        const char *value;
        char flag[64];

        for (size_t i = 0; (value = static_pod_nth(pod, i, flag)); i++)
                if (!strcmp(flag, name) && n-- == 0)
                        return value;
        return NULL;
}

static bool same_values(const struct static_pod *a, const struct static_pod *b, const char *name) {
        for (size_t n = 0;; n++) {
                const char *x = nth_value(a, name, n), *y = nth_value(b, name, n);

                if (!x || !y || strcmp(x, y) != 0)
                        return x == y;
        }
}

/* Adopts the running values of the flags that `of` names. The flags that say how this member joined etcd
 * are node-specific, and are skipped. */
static int adopt_arguments(const struct static_pod *of, const struct static_pod *runs,
                           const struct static_pod *made, bool only_new, struct name_values *args) {
        char name[64];
        int r = 0;

        for (size_t i = 0; r == 0 && static_pod_nth(of, i, name); i++) {
                const char *value;

                if (!*name || !strncmp(name, "initial-cluster", 15) || same_values(runs, made, name) ||
                    (only_new && nth_value(made, name, 0)))
                        continue;
                drop_argument(args, name);
                for (size_t n = 0; r == 0 && (value = nth_value(runs, name, n)); n++)
                        r = add_argument(args, name, value);
        }
        return r;
}

/* ---- volumes ---- */

static const struct ynode *named(const struct ynode *list, const char *name) {
        for (size_t i = 0; list && list->kind == YNODE_LIST && i < list->n; i++)
                if (!strcmp(field_text(ynode_get(list->items[i], "name")), name))
                        return list->items[i];
        return NULL;
}

static int add_volume(struct extra_volumes *list, const struct ynode *mount, const struct ynode *host) {
        struct extra_volume *v = reallocarray(list->items, list->n + 1, sizeof *v);

        if (!v)
                return -ENOMEM;
        list->items = v;
        v += list->n++;
        *v = (struct extra_volume){ .name = strdup(field_text(ynode_get(mount, "name"))),
                                    .host_path = strdup(field_text(ynode_get(host, "path"))),
                                    .mount_path = strdup(field_text(ynode_get(mount, "mountPath"))),
                                    .path_type = strdup(field_text(ynode_get(host, "type"))),
                                    .read_only = !strcmp(field_text(ynode_get(mount, "readOnly")), "true") };
        return v->name && v->host_path && v->mount_path && v->path_type ? 0 : -ENOMEM;
}

static int adopt_volumes(const struct static_pod *runs, const struct static_pod *made,
                         struct extra_volumes *list) {
        const struct ynode *mounts = ynode_get(runs->container, "volumeMounts");
        const struct ynode *volumes = ynode_get(ynode_get(runs->docs.items[0], "spec"), "volumes");
        int r = 0;

        for (size_t i = 0; mounts && mounts->kind == YNODE_LIST && i < mounts->n && r == 0; i++) {
                const char *name = field_text(ynode_get(mounts->items[i], "name"));
                const struct ynode *host = ynode_get(named(volumes, name), "hostPath");

                if (host && !named(ynode_get(made->container, "volumeMounts"), name))
                        r = add_volume(list, mounts->items[i], host);
        }
        return r;
}

/* ---- the whole configuration ---- */

static int adopt_manifest(struct config *c, enum plan_part p, bool only_new, struct error *e) {
        CLEANUP(static_pod_done) struct static_pod runs = { 0 }, made = { 0 };
        struct component *x = component_of(c, p);
        CLEANUP(freep) char *text = NULL;
        int r = rendered_file(c, c, plan_part_name(p), &text, e);

        if (r < 0 || !text)
                return r;
        if ((r = static_pod_load("", plan_part_name(p), &runs, e)) < 0 ||
            (r = static_pod_parse(text, strlen(text), plan_part_name(p), &made, e)) < 0)
                return r == -ENOENT ? 0 : r;
        if (adopt_arguments(&runs, &runs, &made, only_new, &x->extra_args) < 0 ||
            adopt_arguments(&made, &runs, &made, only_new, &x->extra_args) < 0 ||
            (p != PLAN_ETCD && adopt_volumes(&runs, &made, &x->extra_volumes) < 0))
                return error_memory(e);
        return 0;
}

/* Merges the three places where the current generation may have been edited: this master's file and two
 * ConfigMaps. */
static int gather(const json_t *current_gen, const struct config *own, struct config **ret, struct error *e) {
        const struct config_flags flags = { .node_name = own->node_name,
                                            .advertise_address = own->advertise_address,
                                            .patches = own->patches_dir };
        CLEANUP(freep) char *base = NULL, *mine = NULL, *cluster = NULL, *edited = NULL, *both = NULL;
        CLEANUP(config_freep) struct config *c = NULL, *now = NULL;
        size_t size;
        int r;

        if ((r = generation_config(current_gen, own, &c, e)) < 0 ||
            (r = config_set_text(&c->patches_dir, own->patches_dir)) < 0 ||
            (r = live_config(c, "", true, &now, e)) < 0)
                return r;
        /* kubeadm's new version has the tags of the current table, even if an older release made the cluster.
         */
        if (now && strcmp(now->kubernetes_version, c->kubernetes_version) != 0)
                now->image_tags = config_tags(c);
        if (config_render(c, true, &base, &size) < 0 || config_render(own, true, &mine, &size) < 0 ||
            config_render(now ? now : c, true, &cluster, &size) < 0 ||
            merge_texts(&(struct merge){ .mode = MERGE_COMMON }, base, base, mine, &edited) < 0 ||
            merge_texts(&(struct merge){ 0 }, edited, base, cluster, &both) < 0)
                return error_memory(e);
        return config_parse(both, strlen(both), "the running configuration", &flags, ret, e);
}

/* An edit of this master's file must not prune the cluster's objects. */
static int keep_content(const json_t *current_gen, const struct config *own, struct config *c,
                        struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL;
        int r = generation_config(current_gen, own, &now, e);

        str_list_done(&c->manifests);
        free(TAKE_PTR(c->bundle.manifests));
        c->manifests_given = false;
        return r < 0 ? r : config_inherit_content(c, now) < 0 ? error_memory(e) : 0;
}

int proposal_config_from_live(const struct record *rec, const struct config *own, struct proposal_config *ret,
                              struct error *e) {
        static const char *const fields[][3] = {
                { "etcd.local.extraArgs" },
                { "apiServer.extraArgs", "apiServer.extraVolumes" },
                { "controllerManager.extraArgs", "controllerManager.extraVolumes" },
                { "scheduler.extraArgs", "scheduler.extraVolumes" },
        };
        const json_t *current_gen = rec->current_gen;
        char unused[FIELD_REFUSAL];
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r;

        *ret = (struct proposal_config){ .patches = json_incref(generation_patches(current_gen)) };
        if (own->witness)
                return error_set(e, EXIT_FAILED,
                                 "a witness has no control plane to adopt. Run this command on a master");
        if ((r = behind_refuse(own, current_gen, false, e)) < 0 ||
            (r = gather(current_gen, own, &ret->config, e)) < 0 ||
            (r = keep_content(current_gen, own, ret->config, e)) < 0)
                return r;
        if (config_render(ret->config, true, &text, &size) < 0)
                return error_memory(e);
        /* Adopting arguments from the manifests would hide that an immutable field changed only in the
         * ConfigMap. */
        if (fields_fixed_differ(generation_text(current_gen), text, unused))
                return 0;
        /* If the configuration has a new value, the manifest may simply not have it yet. Before the first
         * change it is unknown whether this master's file or the ConfigMap was edited, so no running flag
         * is dropped then. */
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER && r == 0; p++) {
                bool changed = fields_differ_in(generation_text(current_gen), text, fields[p - PLAN_ETCD]);

                if (!changed || rec->revision == 0)
                        r = adopt_manifest(ret->config, p, changed, e);
        }
        return r;
}
