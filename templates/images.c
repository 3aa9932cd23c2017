#include "templates/images.h"
#include "templates/versions.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define DEFAULT_REPOSITORY "registry.k8s.io"

static int print_image(char *out, size_t size, const char *repository, const char *name, const char *tag) {
        int n = snprintf(out, size, "%s/%s:%s", repository, name, tag);

        return n >= 0 && (size_t)n < size ? 0 : -ENAMETOOLONG;
}

static int print_default(const struct tmpl_values *v, enum tmpl_tag i, const char *repository,
                         const char *name, char *out, size_t size) {
        const struct tmpl_tags tags =
                tmpl_tags_are_set(&v->tags) ? v->tags : tmpl_tags_default(v->kubernetes_version);

        if (!tmpl_tags_are_set(&tags))
                return -EOPNOTSUPP;
        return print_image(out, size, repository, name, tags.of[i]);
}

const char *tmpl_etcd_tag(const struct tmpl_values *v) {
        const struct tmpl_version *version = tmpl_version_find(v->kubernetes_version);

        if (v->etcd_image_tag)
                return v->etcd_image_tag;
        if (tmpl_tags_are_set(&v->tags))
                return v->tags.of[TMPL_TAG_ETCD];
        return version ? version->etcd : "";
}

int tmpl_etcd_image(const struct tmpl_values *v, char *out, size_t size) {
        return print_image(out, size,
                           v->etcd_image_repository ? v->etcd_image_repository : v->image_repository, "etcd",
                           tmpl_etcd_tag(v));
}

int tmpl_pause_image(const struct tmpl_values *v, char *out, size_t size) {
        return print_default(v, TMPL_TAG_PAUSE, v->image_repository, "pause", out, size);
}

/* Formats the CoreDNS image, which has its own directory in the default registry. Mirrors are flat. */
static int coredns_image(const struct tmpl_values *v, char *out, size_t size) {
        const char *repository = v->dns_image_repository ? v->dns_image_repository : v->image_repository;
        const char *name = !strcmp(repository, DEFAULT_REPOSITORY) ? "coredns/coredns" : "coredns";

        if (v->dns_image_tag)
                return print_image(out, size, repository, name, v->dns_image_tag);
        return print_default(v, TMPL_TAG_COREDNS, repository, name, out, size);
}

static int flannel_image(const struct tmpl_values *v, char *out, size_t size) {
        return print_default(v, TMPL_TAG_FLANNEL, v->flannel_image_repository, "flannel", out, size);
}

static int flannel_cni_image(const struct tmpl_values *v, char *out, size_t size) {
        return print_default(v, TMPL_TAG_FLANNEL_CNI, v->flannel_image_repository, "flannel-cni-plugin", out,
                             size);
}

/* It has a directory in the default registry, like CoreDNS. */
static int policies_image(const struct tmpl_values *v, char *out, size_t size) {
        const char *name = !strcmp(v->image_repository, DEFAULT_REPOSITORY)
                                   ? "networking/kube-network-policies"
                                   : "kube-network-policies";

        return print_default(v, TMPL_TAG_POLICIES, v->image_repository, name, out, size);
}

/* The images in kubeadm's order, followed by the pod network's. If `print` is NULL, the tag is the Kubernetes
 * version. */
static const struct image {
        const char *name;
        int (*print)(const struct tmpl_values *v, char *out, size_t size);
} images[] = {
        { "kube-apiserver", NULL },
        { "kube-controller-manager", NULL },
        { "kube-scheduler", NULL },
        { "kube-proxy", NULL },
        { "coredns", coredns_image },
        { "pause", tmpl_pause_image },
        { "etcd", tmpl_etcd_image },
        { "flannel", flannel_image },
        { "flannel-cni-plugin", flannel_cni_image },
        { "kube-network-policies", policies_image },
};

static bool is_wanted(const struct tmpl_values *v, const struct image *image) {
        if (!strcmp(image->name, "kube-proxy"))
                return !v->proxy_disabled;
        if (!strcmp(image->name, "kube-network-policies"))
                return v->network_policies;
        if (!strncmp(image->name, "kube-", 5))
                return !v->witness;
        if (!strcmp(image->name, "coredns"))
                return !v->dns_disabled && !v->witness;
        if (!strncmp(image->name, "flannel", 7))
                return v->flannel_image_repository != NULL;
        return strcmp(image->name, "etcd") != 0 || !v->etcd_servers;
}

static int print(const struct tmpl_values *v, const struct image *image, char *out, size_t size) {
        char tag[TMPL_VERSION_SIZE];

        if (image->print)
                return image->print(v, out, size);
        return print_image(out, size, v->image_repository, image->name,
                           tmpl_version_to_tag(v->kubernetes_version, tag));
}

int tmpl_image(const struct tmpl_values *v, size_t i, char *out, size_t size) {
        for (size_t k = 0; k < sizeof images / sizeof *images; k++)
                if (is_wanted(v, &images[k]) && i-- == 0)
                        return print(v, &images[k], out, size);
        return -ENOENT;
}

int tmpl_image_named(const struct tmpl_values *v, const char *name, char *out, size_t size) {
        for (size_t k = 0; k < sizeof images / sizeof *images; k++)
                if (!strcmp(images[k].name, name))
                        return is_wanted(v, &images[k]) ? print(v, &images[k], out, size) : -ENOENT;
        return -ENOENT;
}
