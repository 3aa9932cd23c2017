/* The settings that `profile`, `kubeletServingCertificates` and `kubernetesServiceOnVIP` add to a
 * configuration. They are never stored in it: they are added when files and ConfigMaps are rendered, and only
 * where the operator has set no value. A release that changed them would report the files of existing
 * clusters as drift. Pure. */
#ifndef AGENT_CONFIG_PROFILE_H
#define AGENT_CONFIG_PROFILE_H

#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"

#define PROFILE_DIR          KUBE_DIR "/hardened"
#define PROFILE_AUDIT_POLICY PROFILE_DIR "/audit-policy.yaml"
#define PROFILE_ADMISSION    PROFILE_DIR "/admission.yaml"
#define PROFILE_AUDIT_DIR    "/var/log/kubernetes/audit"

enum { PROFILE_COMPONENTS = 4 };

/* Returns the value of kubeletServingCertificates that is in effect, never KUBELET_CERTS_UNSET. */
enum kubelet_certs profile_kubelet_certs(const struct config *c);
/* Tells whether kubelets request their serving certificates, so that the approver must run. */
static inline bool profile_signs_kubelets(const struct config *c) {
        return profile_kubelet_certs(c) >= KUBELET_CERTS_SIGNED;
}
/* Tells whether triarch makes the API servers verify kubelets against the cluster's CA. */
bool profile_verifies_kubelets(const struct config *c);
/* Tells whether the API servers use PROFILE_ADMISSION, which enforces the baseline Pod Security level. */
bool profile_enforces_baseline(const struct config *c);

/* Tell whether a KubeletConfiguration (which may be NULL) or the kubelet's flags give it a certificate file,
 * or forbid it to request one. */
bool profile_kubelet_opts_out(const char *text);
bool profile_flags_opt_out(const struct config *c);

/* A configuration with the added settings. `config` borrows from the original and from the other members. */
struct profiled {
        struct config config;
        struct name_value *args[PROFILE_COMPONENTS];
        struct extra_volume *volumes;
        char *kubelet_ca, *kubelet_text;
};
/* Adds the settings. Returns 0, -ENOMEM, or -EINVAL if the KubeletConfiguration is not valid YAML. *ret needs
 * profiled_done() in every case. */
int profile_expand(const struct config *c, struct profiled *ret);
void profiled_done(struct profiled *p);
/* Removes from `live`, which was read from the ConfigMaps, the settings that the profile adds to `c`,
 * so that they do not become the operator's own. Returns 0 or a negative errno. */
int profile_subtract(const struct config *c, struct config *live);

/* Calls `warn` for each setting of the operator that switches off a protection of the hardened profile. */
void profile_warnings(const struct config *c, void (*warn)(void *userdata, const char *text), void *userdata);

#endif
