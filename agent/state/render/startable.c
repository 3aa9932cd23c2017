#include "agent/state/render/startable.h"
#include "agent/state/render/addon.h"
#include "templates/command.h"
#include "templates/gates.h"

enum { FLAG_SIZE = 64 };

int startable_pod(const struct config *c, const char *name, const struct static_pod *pod, struct error *e) {
        const struct ynode *words = ynode_get(pod->container, "command");
        size_t n = words ? words->n : 0;
        CLEANUP(freep) struct tmpl_pair *args = calloc(n + 1, sizeof *args);
        CLEANUP(freep) char *names = calloc(n + 1, FLAG_SIZE);
        struct tmpl_command command = { .component = name, .version = c->kubernetes_version, .args = args };
        char why[TMPL_REASON_SIZE];
        struct static_pod_image image;
        const char *value;

        if (!args || !names)
                return error_memory(e);
        if (!strcmp(name, "etcd"))
                command.version = static_pod_image(pod, &image) == 0 ? image.tag : "";
        for (size_t i = 0; i < n && (value = static_pod_nth(pod, i, names + i * FLAG_SIZE)); i++) {
                const char *flag = names + i * FLAG_SIZE;

                if (*flag)
                        args[command.n_args++] = (struct tmpl_pair){ flag, value };
                else if (!strncmp(value, "--", 2))
                        args[command.n_args++] = (struct tmpl_pair){ value + 2, NULL };
        }
        return tmpl_command_refused(&command, why, sizeof why) ? error_set(e, EXIT_INPUT, "%s: %s", name, why)
                                                               : 0;
}

int startable_kubelet(const struct config *c, const struct ynode *configuration, struct error *e) {
        char why[TMPL_REASON_SIZE];

        if (tmpl_gate_map_refused(c->kubernetes_version, ynode_get(configuration, "featureGates"), why,
                                  sizeof why))
                return error_set(e, EXIT_INPUT, "KubeletConfiguration.featureGates: %s", why);
        return 0;
}

int startable_addons(const struct config *c, const struct render_values *v, struct error *e) {
        static const char *const patched[] = { "coredns", "kube-proxy" };
        const struct addon_source from = {
                .config = c, .values = v, .dns_replicas = ADDON_DNS_REPLICAS, .cni_bin_dir = ""
        };
        const struct addon_part *part;
        int r = 0;

        if (!render_values_get(v)->n_patches || !c->endpoint_host)
                return 0;
        for (size_t a = 0; a < ARRAY_SIZE(patched); a++)
                for (size_t i = 0;
                     r == 0 && !addon_unwanted(c, patched[a]) && (part = addon_part(patched[a], i)); i++) {
                        CLEANUP(freep) char *text = NULL;
                        size_t size;

                        r = addon_render(&from, part, &text, &size, e);
                }
        return r;
}
