/* The renderer for the control plane's static pods and the kubelet's files. It uses the YAML templates in
 * this directory, which are compiled in. It is pure: it does not access files, the clock, the environment
 * or the log.
 *
 * Values are inserted into the parsed template as scalars and written by libyaml's emitter. The consuming
 * program therefore reads exactly the given value, whatever it contains (quotes, '#', ": ", "yes", "007",
 * a line break, any UTF-8). A NUL byte or invalid UTF-8 is an error, because YAML cannot represent it. */
#ifndef TEMPLATES_RENDER_H
#define TEMPLATES_RENDER_H

#include "templates/patch.h"
#include "templates/tags.h"
#include "templates/versions.h"

struct tmpl_pair {
        const char *name, *value;
};
struct tmpl_volume { /* kubeadm's HostPathMount */
        const char *name, *host_path, *mount_path;
        bool read_only;
        const char *path_type; /* "" or NULL: none */
};

/* A static pod's annotation that changes when the pod must restart to load other keys. */
#define TMPL_KEYS_ANNOTATION "triarch.dev/keys"

/* kubeadm's extraArgs, extraVolumes and extraEnvs of one component. All pointers are borrowed. */
struct tmpl_extra {
        const struct tmpl_pair *args;
        size_t n_args;
        const struct tmpl_volume *volumes;
        size_t n_volumes;
        const struct tmpl_pair *envs;
        size_t n_envs;
        const char *keys_mark; /* the value of TMPL_KEYS_ANNOTATION; NULL: the pod has none */
};

/* Strings are borrowed for the duration of the call. IPv6 addresses have no brackets. */
struct tmpl_values {
        const char *kubernetes_version; /* "v1.36.2"; see templates/versions.h */
        const struct tmpl_gate *gates;  /* featureGates */
        size_t n_gates;
        const char *image_repository;                       /* registry.k8s.io */
        const char *etcd_image_repository, *etcd_image_tag; /* NULL: image_repository, the default tag */
        const char *dns_image_repository, *dns_image_tag;   /* the same for CoreDNS */
        struct tmpl_tags tags;                              /* the default tags; zeros: tmpl_tags_default() */
        bool dns_disabled, proxy_disabled;
        const char *flannel_image_repository; /* NULL: no flannel */
        bool network_policies;                /* kube-network-policies runs beside flannel */
        const char *node_name, *advertise_address;
        unsigned bind_port;
        const char *cluster_name, *dns_domain, *service_subnet; /* subnets: "A,B" for dual-stack */
        const char *pod_subnet;                                 /* NULL: none */
        const char *cluster_dns;     /* tenth address of the first service network */
        const char *cert_dir;        /* /etc/kubernetes/pki */
        bool external_ca;            /* ca.key is not on this machine */
        const char *etcd_data_dir;   /* /var/lib/etcd */
        const char *initial_cluster; /* NULL: only this node; otherwise "a=https://...,b=..." with
                                        --initial-cluster-state=existing (join) */
        /* The URLs of an external etcd, joined by ','. NULL selects the static pod. The files may be NULL. */
        const char *etcd_servers, *etcd_ca_file, *etcd_cert_file, *etcd_key_file;
        unsigned control_plane_timeout_s; /* controlPlaneComponentHealthCheck; 0: kubeadm's 240 */
        const char *cri_socket;           /* unix:///var/run/containerd/containerd.sock */
        const char *resolv_conf;          /* NULL or /run/systemd/resolve/resolv.conf */
        const char *node_ip;              /* for the kubelet; NULL: it detects the node IP */
        const char *host_name;            /* decides whether --hostname-override is needed */
        bool pin_node_name;               /* it is needed in any case */
        bool witness;                     /* only etcd's static pod, and no images for the others */
        bool small_worker;                /* it cannot spare the default reserve (reserve.h) */
        const char *register_taints;      /* "KEY=VALUE:EFFECT,..." of a worker or witness; NULL: none */
        const struct tmpl_pair *kubelet_extra_args;
        size_t n_kubelet_extra_args;
        const char *const *ca_host_dirs; /* the tmpl_ca_dir() entries that exist; NULL-terminated */
        struct tmpl_extra apiserver, controller_manager, scheduler, etcd;
        const struct tmpl_pair *proxy_envs; /* the caller's proxy variables; not for etcd */
        size_t n_proxy_envs;
        /* The operator's KubeletConfiguration and KubeProxyConfiguration as YAML, or NULL. Their values
         * override kubeadm's defaults, and tmpl_warnings() lists the differences. rotateCertificates is
         * always true. */
        const char *kubelet_config, *kube_proxy_config;
        const struct tmpl_patch *patches; /* sorted by file name */
        size_t n_patches;
};

/* Renders the template with one of these names:
 * - Static pods, patched: "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler".
 * - The kubelet's files: "kubelet-config" (for this node, patched), "kubelet-instance-config",
 *   "kubelet-flags", "kubelet-dropin".
 * - For ConfigMaps: "kubelet-config-shared" (without node-specific values and patches),
 *   "kube-proxy-config".
 *
 * *ret is malloc'ed and NUL-terminated. Returns -ENOENT if the template is unknown or is not used with
 * these values (tmpl_wanted()), -EINVAL if a value cannot be represented or a patch cannot be applied,
 * -EOPNOTSUPP for an unsupported version, or -ENOMEM. */
int tmpl_render(const char *name, const struct tmpl_values *v, char **ret, size_t *ret_size,
                struct tmpl_error *e);

/* Returns true if the file is used with these values. For example, there is no etcd pod with an external
 * etcd, and no instance configuration before 1.34. */
bool tmpl_wanted(const char *name, const struct tmpl_values *v);

/* Reports what kubeadm warns about: values in the operator's component configurations that differ from
 * kubeadm's defaults, such as "KubeletConfiguration: healthzPort is 10258; kubeadm's default is 10248".
 * Returns -EINVAL or -ENOMEM like tmpl_render(). */
int tmpl_warnings(const struct tmpl_values *v, void (*warn)(void *userdata, const char *text), void *userdata,
                  struct tmpl_error *e);

/* Returns the path of the file for `name`, such as "/etc/kubernetes/manifests/etcd.yaml", and its mode.
 * Returns NULL if the name is unknown or is not written to a file. */
const char *tmpl_path(const char *name, unsigned *ret_mode);

/* Return the template name of the i-th static pod or the i-th kubelet file, or NULL past the end. */
const char *tmpl_pod(size_t i);
const char *tmpl_kubelet_file(size_t i);

/* Returns the i-th host directory with CA certificates that any supported version mounts if it exists, or
 * NULL past the end. */
const char *tmpl_ca_dir(size_t i);
/* Returns true if this version mounts the directory, or if the directory is not one of tmpl_ca_dir(). */
bool tmpl_ca_dir_mounted(const struct tmpl_values *v, const char *path);

/* Compares two manifests as kubeadm does: they are equal if they parse to the same tree of values. Returns
 * 1 if they are equal, 0 if they differ, or a negative errno. For 0, *e has the YAML path and both values
 * of the first difference. */
int tmpl_equal(const char *a, size_t na, const char *b, size_t nb, struct tmpl_error *e);

/* Writes the i-th image of this version to `out`, for `preflight` and image lists. Returns -ENOENT past
 * the end. */
int tmpl_image(const struct tmpl_values *v, size_t i, char *out, size_t size);
/* Writes the image with a name such as "coredns" or "flannel-cni-plugin". Returns -ENOENT if the image is
 * unknown or not used. */
int tmpl_image_named(const struct tmpl_values *v, const char *name, char *out, size_t size);

#endif
