/* The checks for extra arguments and feature gates with which a component would exit. They apply to new input
 * only: the agent, renewal and recovery must load a stored configuration whatever these tables say. */
#include "agent/base/config/fields.h"
#include "templates/command.h"
#include "templates/gates.h"
#include "templates/manifest.h"
#include "templates/removed.h"

struct arguments {
        const char *field, *component, *version;
        const struct name_values *list;
};

static int check_command(struct config_reader *r, const struct arguments *a) {
        CLEANUP(freep) struct tmpl_pair *args = calloc(a->list->n + 1, sizeof *args);
        const struct tmpl_command command = { .component = a->component,
                                              .version = a->version,
                                              .args = args,
                                              .n_args = a->list->n,
                                              .partial = r->c->patches_dir != NULL };
        const struct tmpl_pair *refused;
        char why[TMPL_REASON_SIZE];

        if (!args)
                return config_no_memory(r);
        for (size_t i = 0; i < a->list->n; i++)
                args[i] = (struct tmpl_pair){ a->list->items[i].name, a->list->items[i].value };
        if (!(refused = tmpl_command_refused(&command, why, sizeof why)))
                return 0;
        return config_blame(r, BLAME(&a->list->items[refused - args].name), "%s: %s", a->field, why);
}

static int check_gates(struct config_reader *r, const char *kind, char *const *text) {
        CLEANUP(ynode_freep) struct ynode *tree = NULL;
        char why[TMPL_REASON_SIZE];

        /* A syntax error is reported when the document is rendered. */
        if (!*text || tmpl_doc_parse(*text, strlen(*text), kind, &tree, NULL) < 0 ||
            !tmpl_gate_map_refused(r->c->kubernetes_version, ynode_get(tree, "featureGates"), why,
                                   sizeof why))
                return 0;
        return config_blame(r, BLAME(text), "%s.featureGates: %s", kind, why);
}

static int check_etcd_version(struct config_reader *r, const char *tag) {
        const struct config *c = r->c;
        const struct name_values *args = &c->etcd.extra_args;
        char why[TMPL_REASON_SIZE];

        /* Before 1.34, kubeadm's default arguments include this flag. */
        if (!tmpl_version_has(c->kubernetes_version, NULL, 0, TMPL_ETCD_36) &&
            tmpl_removed_etcd_arg(tag, "experimental-initial-corrupt-check", why, sizeof why))
                return config_blame(r, BLAME(&c->etcd_image_tag),
                                    "etcd.local.imageTag: etcd %s does not start with the default flags of "
                                    "Kubernetes %s. Use etcd 3.6 or earlier",
                                    tag, c->kubernetes_version);
        for (size_t i = 0; i < args->n; i++)
                if (tmpl_etcd_arg_too_new(tag, args->items[i].name, why, sizeof why))
                        return config_blame(r, BLAME(&args->items[i].name), "etcd.local.extraArgs: %s", why);
        return 0;
}

int config_check_components(struct config_reader *r) {
        const struct config *c = r->c;
        const char *version = c->kubernetes_version;
        const char *etcd = c->etcd_image_tag ? c->etcd_image_tag : tmpl_version_find(version)->etcd;
        const struct arguments kubelet = { "nodeRegistration.kubeletExtraArgs", "kubelet", version,
                                           &c->kubelet_extra_args };
        const struct arguments pods[] = {
                { "etcd.local.extraArgs", "etcd", etcd, &c->etcd.extra_args },
                { "apiServer.extraArgs", "kube-apiserver", version, &c->api_server.extra_args },
                { "controllerManager.extraArgs", "kube-controller-manager", version,
                  &c->controller_manager.extra_args },
                { "scheduler.extraArgs", "kube-scheduler", version, &c->scheduler.extra_args },
        };
        int k;

        if (!r->judge) /* a JoinConfiguration brings new arguments for the kubelet only */
                return r->join ? check_command(r, &kubelet) : 0;
        if ((k = check_etcd_version(r, etcd)) < 0)
                return k;
        for (size_t i = 0; i < ARRAY_SIZE(pods); i++)
                if ((k = check_command(r, &pods[i])) < 0)
                        return k;
        if ((k = check_command(r, &kubelet)) < 0 ||
            (k = check_gates(r, "KubeletConfiguration", &c->kubelet_config_text)) < 0)
                return k;
        return check_gates(r, "KubeProxyConfiguration", &c->kube_proxy_config_text);
}
