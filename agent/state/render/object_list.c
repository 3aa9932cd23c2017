#include "agent/state/render/object_list.h"
#include "agent/base/config/skips.h"
#include "agent/state/render/addon.h"
#include "templates/data.h"
#include <assert.h>

/* cluster-admins is not listed: without it, nothing can be read, and another binding may replace it. */
const struct object_group object_groups[] = {
        { "kubeadm-config", "upload-config", "kubeadm",
          .effect = "kubeadm and new nodes may not get the cluster's configuration" },
        { "kubelet-config", "upload-config", "kubelet",
          .effect = "kubeadm and new nodes may not get the kubelets' configuration" },
        { "api-endpoint-slice", "upload-config", "kubeadm", .effect = "pods may not reach the API",
          .on_vip = true },
        { "api-endpoints", "upload-config", "kubeadm", .effect = "pods may not reach the API",
          .on_vip = true },
        { "bootstrap-rbac", "bootstrap-token", "",
          .effect = "kubelets may fail to get or renew their certificates" },
        { "kubelet-access", "bootstrap-token", "", .effect = "`kubectl logs` and `kubectl exec` may fail",
          .created_with = "bootstrap-rbac" },
        { "cluster-info", "bootstrap-token", "", .effect = "`kubeadm join` cannot discover the cluster" },
        { "coredns", "addon", "coredns", .effect = "pods may fail to resolve names",
          .setting = "dns.disabled: true" },
        { "kube-proxy", "addon", "kube-proxy", .effect = "Services may stop working",
          .setting = "proxy.disabled: true" },
        { "flannel", "addon", "flannel", .effect = "pods may lose their network", .setting = "cni: none" },
        { ADDON_POLICIES, "addon", ADDON_POLICIES, .effect = "NetworkPolicies may have no effect",
          .setting = "flannel.networkPolicies: false" },
        {},
};

const struct object_group *object_group_find(const char *name) {
        for (const struct object_group *g = object_groups; g->name; g++)
                if (!strcmp(g->name, name))
                        return g;
        return NULL;
}

bool object_group_is_wanted(const struct object_group *g, const struct config *c) {
        if (g->on_vip && !c->api_service_on_vip)
                return false;
        return !addon_unwanted(c, g->name) && !config_skips_phase(c, g->phase, g->sub);
}

/* A template is not YAML until it is rendered, but the lines that identify an object have no conditions. */
static void read_line(const char *line, bool *in_metadata, struct listed_object *o) {
        if (*line != ' ')
                *in_metadata = !strcmp(line, "metadata:");
        if (sscanf(line, "apiVersion: %63s", o->api_version) == 1 || sscanf(line, "kind: %63s", o->kind) == 1)
                return;
        if (!*in_metadata || strspn(line, " ") != 2)
                return;
        if (sscanf(line, " namespace: %63s", o->namespace) == 1)
                return;
        /* The name of the EndpointSlice is a variable, because a rollout renders it under a second one too.
         */
        if (sscanf(line, " name: %127s", o->name) == 1 && *o->name == '$')
                snprintf(o->name, sizeof o->name, "kubernetes");
}

/* Finds the document number *i of a template, or else subtracts the number of its documents from *i. */
static bool find_in_template(const char *name, size_t *i, struct listed_object *ret) {
        const struct tmpl_data *data;
        bool in_metadata = false;
        char line[256];

        snprintf(line, sizeof line, "objects/%s.yaml", name);
        data = tmpl_data_find(line);
        assert(data);
        *ret = (struct listed_object){};
        for (const char *s = (const char *)data->text, *end = s + data->size, *next; s < end; s = next + 1) {
                next = memchr(s, '\n', (size_t)(end - s)) ?: end;
                snprintf(line, sizeof line, "%.*s", (int)(next - s), s);
                if (!strcmp(line, "---") && (*i)-- == 0)
                        return true;
                if (*i == 0)
                        read_line(line, &in_metadata, ret);
        }
        return (*i)-- == 0;
}

bool object_group_at(const struct object_group *g, size_t i, struct listed_object *ret) {
        const struct addon_part *part;

        if (!g->setting)
                return find_in_template(g->name, &i, ret);
        for (size_t k = 0; (part = addon_part(g->name, k)); k++)
                if (find_in_template(part->name, &i, ret))
                        return true;
        return false;
}

struct kube_ref listed_object_ref(const struct listed_object *o) {
        return (struct kube_ref){ o->api_version, o->kind, *o->namespace ? o->namespace : NULL, o->name };
}
