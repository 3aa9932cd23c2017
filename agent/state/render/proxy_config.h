/* The meaning of a KubeProxyConfiguration. kubeadm writes every field into the ConfigMap kube-proxy, most of
 * them with Go's zero value, which selects kube-proxy's default. triarch writes only the fields that are set.
 * Pure. */
#ifndef AGENT_RENDER_PROXY_CONFIG_H
#define AGENT_RENDER_PROXY_CONFIG_H

/* Tells whether both texts set the same fields to the same values. False if one is NULL or not valid YAML. */
bool proxy_config_same(const char *a, const char *b);

/* Reduces the text to the fields that are set. *ret is malloc'ed, or NULL if the text sets only what kubeadm
 * and triarch always set. -EINVAL: the text is not one YAML map; -ENOMEM. */
int proxy_config_customized(const char *text, char **ret);

#endif
