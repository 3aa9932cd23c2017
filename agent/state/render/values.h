/* The values derived from a configuration: certificate parameters, template values, and the resulting
 * files and images. This module reads the file system and writes nothing. */
#ifndef AGENT_RENDER_VALUES_H
#define AGENT_RENDER_VALUES_H

#include "agent/base/config/context.h"
#include "agent/state/render/static_pod.h"
#include "templates/objects.h"
#include "templates/render.h"

/* Tells whether the CA ("ca", "front-proxy-ca", "etcd/ca") is external: its certificate exists, but its
 * key does not. */
bool render_external_ca(const struct phase_ctx *ctx, const char *name);

/* Tells whether the configured Kubernetes version has the trait with the configured feature gates. */
bool render_version_has(const struct config *c, enum tmpl_trait trait);
/* Builds the PKI parameters. The result borrows from ctx->config. */
[[nodiscard]] int render_pki_params(const struct phase_ctx *ctx, struct pki_params *ret, struct error *e);
/* The template values. They own copies of the lists, whose types differ from the configuration's. Free
 * them with render_values_free(). */
struct render_values;
[[nodiscard]] int render_values_new(const struct phase_ctx *ctx, struct render_values **ret, struct error *e);
void render_values_free(struct render_values *v);
/* Gets the i-th image of the cluster (see tmpl_image()). The node IP does not have to be known. */
int render_image(const struct phase_ctx *ctx, size_t i, char *out, size_t size);
DEFINE_CLEANUP(struct render_values *, render_values_free)
/* Returns the values for templates/, borrowed from v. */
const struct tmpl_values *render_values_get(const struct render_values *v);
/* Lists the proxy variables that the API server's manifest inherited from the shell of kubeadm or init: all
 * but those in the extraEnvs of `c`. Returns their number. The strings are borrowed from `pod`. */
size_t render_pod_proxies(const struct static_pod *pod, const struct config *c, struct tmpl_pair out[],
                          size_t max);
/* Renders one template. *ret is malloc'ed. */
[[nodiscard]] int render_template(const struct render_values *v, const char *name, char **ret,
                                  size_t *ret_size, struct error *e);
/* Renders the ClusterConfiguration of the ConfigMap kubeadm-config. It includes the profile's settings, so
 * that `kubeadm upgrade` keeps them. *ret is malloc'ed. */
[[nodiscard]] int render_cluster(const struct config *c, char **ret, size_t *ret_size, struct error *e);
/* Tells whether this configuration needs the file. For example, an external etcd needs no etcd pod. */
bool render_wanted(const struct render_values *v, const char *name);
/* Warns about input that is valid but differs from kubeadm's conventions: values in component
 * configurations, and files in the patches directory that are not patches. */
[[nodiscard]] int render_warnings(const struct phase_ctx *ctx, void (*warn)(void *userdata, const char *text),
                                  void *userdata, struct error *e);
/* Renders one template of templates/objects. `pairs` is NULL or terminated by a NULL name. *ret is
 * malloc'ed. */
[[nodiscard]] int render_objects(const char *name, const struct tmpl_pair *pairs, char **ret,
                                 size_t *ret_size, struct error *e);
/* Gets the configured image of a component such as "etcd". Returns -ENOENT if there is none. */
int render_image_named(const struct phase_ctx *ctx, const char *name, struct static_pod_image *ret);
/* Runs all checks that are possible before the first file is written: the libraries' parameters are
 * complete, and every template renders. Errors are EXIT_INPUT. */
[[nodiscard]] int render_validate(const struct phase_ctx *ctx, struct error *e);

#endif
