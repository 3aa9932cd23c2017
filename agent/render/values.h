/* What a configuration comes to: the parameters of the certificates, the values of the templates, and the
 * files and images that they give. Reads the tree, writes nothing. */
#ifndef AGENT_RENDER_VALUES_H
#define AGENT_RENDER_VALUES_H

#include "agent/config/context.h"
#include "agent/render/static_pod.h"
#include "templates/objects.h"
#include "templates/render.h"

/* Is the certificate of the CA ("ca", "front-proxy-ca", "etcd/ca") there, and its key elsewhere? */
bool phase_external_ca(const struct phase_ctx *ctx, const char *name);

/* Does this configuration's version of Kubernetes do it, with the gates that are given? */
bool phase_version_has(const struct config *c, enum tmpl_trait trait);
/* Parameters of pki from the configuration; the result borrows from ctx->config. */
int phase_pki_params(const struct phase_ctx *ctx, struct pki_params *ret, struct error *e);
/* Values of the templates. Owned, because the lists are of another type; ends with phase_values_free. */
struct phase_values;
int phase_values_new(const struct phase_ctx *ctx, struct phase_values **ret, struct error *e);
void phase_values_free(struct phase_values *v);
/* The i-th image of the cluster (tmpl_image()), for which no address of this machine need be known. */
int phase_image(const struct phase_ctx *ctx, size_t i, char *out, size_t size);
DEFINE_CLEANUP(struct phase_values *, phase_values_free)
/* Borrowed from v. */
const struct tmpl_values *phase_values_get(const struct phase_values *v);
/* Lists the proxy variables that the API server's manifest inherited from the shell of kubeadm or init: all
 * but those in the extraEnvs of `c`. Returns their number. The strings are borrowed from `pod`. */
size_t phase_pod_proxies(const struct static_pod *pod, const struct config *c, struct tmpl_pair out[],
                         size_t max);
/* Render one template; malloc'ed. */
int phase_render(const struct phase_values *v, const char *name, char **ret, size_t *ret_size,
                 struct error *e);
/* Has this configuration such a file? (No etcd pod when etcd is external, ...) */
bool phase_wanted(const struct phase_values *v, const char *name);
/* What is allowed, but not as kubeadm would have it: values of component configurations, files in the
 * directory of patches that are none. */
int phase_warnings(const struct phase_ctx *ctx, void (*warn)(void *userdata, const char *text),
                   void *userdata, struct error *e);
/* Render one template of templates/objects, with pairs (NULL, or ended by a NULL name); malloc'ed. */
int phase_render_objects(const char *name, const struct tmpl_pair *pairs, char **ret, size_t *ret_size,
                         struct error *e);
/* The image that a configuration gives for "etcd". -ENOENT: none. */
int phase_image_named(const struct phase_ctx *ctx, const char *name, struct static_pod_image *ret);
/* Everything that can be known to be wrong before the first byte is written: the libraries' parameters
 * exist, and every template renders. EXIT_INPUT. */
int phase_validate(const struct phase_ctx *ctx, struct error *e);

#endif
