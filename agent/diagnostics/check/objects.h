/* The API objects of one `triarch check`, from templates/objects/check-*.yaml. Blocking. */
#ifndef AGENT_CHECK_OBJECTS_H
#define AGENT_CHECK_OBJECTS_H

#include "agent/base/clients/kube.h"
#include "agent/base/common/wait.h"
#include "agent/diagnostics/check/survey.h"
#include <signal.h>

#define CHECK_NAMESPACE "kube-system" /* the hardened profile allows hostPath volumes there */

struct check_objects {
        struct kube *kube; /* borrowed, like the survey */
        struct check_survey *survey;
        unsigned lifetime_s;    /* Kubernetes deletes everything after this time */
        struct waiting startup; /* until it is over, an admission webhook that is down may be starting */
        const volatile sig_atomic_t *stop; /* ends that wait */
        char job_uid[64];
};
struct check_pod_name {
        char v[64];
};

struct check_pod_name check_pod_name(const struct check_survey *s, size_t node, enum check_role role);
/* Creates the Job that owns all other objects, the ServiceAccount, the Service and the NetworkPolicy. */
[[nodiscard]] int check_objects_create(struct check_objects *o, const char *image, struct error *e);
/* Creates a pod for its planned probes. A rejection becomes the pod's state, and is not an error. */
[[nodiscard]] int check_objects_add_pod(struct check_objects *o, size_t node, enum check_role role,
                                        struct error *e);
/* Updates the states of all pods. */
[[nodiscard]] int check_objects_refresh(struct check_objects *o, struct error *e);
/* Sets a pending pod's reason from its events, the only place where a network plugin's error appears. */
void check_objects_explain(struct check_objects *o, size_t node, enum check_role role);
/* Deletes everything that may have been created. */
[[nodiscard]] int check_objects_delete(struct check_objects *o, struct error *e);

#endif
