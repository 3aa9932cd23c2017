/* The variables that a template can use in ${...}, and their values for one rendering. Internal. */
#ifndef TEMPLATES_VARS_H
#define TEMPLATES_VARS_H

#include "templates/render.h"

struct tmpl_vars {
        const struct tmpl_values *v;   /* NULL for objects that need no values */
        const struct tmpl_pair *pairs; /* the caller's variables, which take precedence */
        size_t n_pairs;
        const struct tmpl_extra *extra; /* of the rendered component; never NULL */
        /* Computed and owned. NULL means unset, which ${?x} tests. */
        char *bind_port, *etcd_image, *etcd_members, *probe_host, *probe_port;
        char *advertise_host, *etcd_servers, *startup_failures; /* an IPv6 host has brackets */
        char *etcd_ca_file, *etcd_cert_file, *etcd_key_file, *signing_cert, *signing_key;
        char *kubernetes_tag;
        /* Borrowed, or static. */
        const char *probe_scheme, *loopback_host, *authorization_config, *flexvolume_dir;
        const char *proxy_bind_address, *keys_mark;
        /* Flags: "" if true, NULL if false. */
        const char *etcd_livez, *etcd_36, *scheduler_livez, *named_port, *proxy_mode, *ipv6_first;
};

/* The component that a template describes, which selects its extra arguments and its probe. */
enum tmpl_component {
        TMPL_ETCD,
        TMPL_APISERVER,
        TMPL_CONTROLLER_MANAGER,
        TMPL_SCHEDULER,
        TMPL_KUBELET,
        TMPL_PROXY
};

/* Computes the variables that the component needs. The values must have passed tmpl_values_check().
 * Returns 0 or a negative errno; call tmpl_vars_done() in both cases. */
int tmpl_vars_init(struct tmpl_vars *vars, enum tmpl_component component, const struct tmpl_values *v);
/* Initializes the variables for objects, with the caller's pairs. v may be NULL. */
int tmpl_vars_init_pairs(struct tmpl_vars *vars, const struct tmpl_pair *pairs, size_t n_pairs,
                         const struct tmpl_values *v);
void tmpl_vars_done(struct tmpl_vars *vars);

/* Looks up a variable whose name has `size` bytes. *ret is NULL if it is unset. Returns -ENOENT for an
 * unknown name. */
int tmpl_var(const struct tmpl_vars *vars, const char *name, size_t size, const char **ret);

bool tmpl_is_ipv6(const char *address);
/* Returns true if the configured version and feature gates have the trait. */
bool tmpl_vars_has(const struct tmpl_vars *vars, enum tmpl_trait trait);
/* Formats a malloc'ed string. Returns NULL if out of memory. */
char *tmpl_print(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* Returns true if this version sorts all arguments, including the extra arguments. */
bool tmpl_vars_sort_args(const struct tmpl_vars *vars);

/* Returns the last value of an extra argument, or NULL. */
const char *tmpl_extra_arg(const struct tmpl_extra *extra, const char *name);

#endif
