/* The survey of pods, nodes and volumes, for everything that takes a node away.
 *
 * Each kind is one paged list, and a callback receives one object at a time, so the survey's memory does not
 * depend on what tenants create. All members are borrowed until the callback returns, and a missing string is
 * "". A callback may use the client, and returns 0 or -ENOMEM. Other errors are as in kube.h. The functions
 * that take no client are pure. */
#ifndef AGENT_DRAIN_SURVEY_H
#define AGENT_DRAIN_SURVEY_H

#include "agent/base/clients/kube_query.h"
#include "agent/base/common/wait.h"
#include <time.h>

enum { SURVEY_NAMESPACE_SIZE = 64, SURVEY_KIND_SIZE = 64, SURVEY_NAME_SIZE = 254 };

/* ---- pods ---- */

enum survey_role {
        SURVEY_POD_FINISHED, /* succeeded or failed */
        SURVEY_POD_STATIC,
        SURVEY_POD_DAEMON,
        SURVEY_POD_BARE,    /* no controller would recreate it */
        SURVEY_POD_JOB,     /* it may complete, and need not become ready again */
        SURVEY_POD_REPLICA, /* any other controller */
};

/* The pods that replace each other: those of one controller, or of all ReplicaSets of one Deployment. A bare
 * or static pod is its own application, of the kind "Pod". Longer names are truncated. Can be copied. */
struct survey_application {
        char namespace[SURVEY_NAMESPACE_SIZE], kind[SURVEY_KIND_SIZE], name[SURVEY_NAME_SIZE];
};
enum { SURVEY_APPLICATION_TEXT_SIZE = sizeof(struct survey_application) };
/* Formats "StatefulSet default/db", which also identifies the application. Returns `out`. */
const char *survey_application_text(const struct survey_application *a,
                                    char out[SURVEY_APPLICATION_TEXT_SIZE]);

struct survey_pod {
        struct kube_ref ref;
        const char *uid, *node;
        enum survey_role role;
        struct survey_application application;
        bool pending, terminating;
        bool ready;         /* and not terminating */
        bool unschedulable; /* the scheduler has found no node for it */
        bool running;       /* all of its containers are, and its node has not been lost */
        bool crash_loops;   /* so often that the kubelet's back-off has reached its maximum */
        bool critical;      /* the kubelet stops other pods to admit it. Needs the field `priority` */
        time_t created;
        time_t grace_ends; /* of a terminating pod; otherwise 0 */
        time_t changed;    /* when it was last seen to stop, start or move */
        time_t started;    /* of its oldest running container, or 0 */
        const json_t *labels;
        const json_t *object; /* with only the fields that the survey reads */
};
struct survey_pod survey_pod_parse(const json_t *object);
/* Checks whether a drain has to remove the pod. */
bool survey_pod_is_drained(const struct survey_pod *pod);
/* A Deployment's pods are interchangeable even if they share a volume. An operator's own kind is not. */
bool survey_pod_is_stateful(const struct survey_pod *pod);
/* Iterates over the pod's claims, including those of ephemeral volumes. *position starts at 0. */
bool survey_pod_next_claim(const struct survey_pod *pod, size_t *position, char out[SURVEY_NAME_SIZE]);

/* The fields of every survey, as in kube_filter.h, and more of a volume, the spec and the status. */
#define SURVEY_POD_FIELDS(volume, spec, status)                                                              \
        "metadata{namespace name uid creationTimestamp deletionTimestamp labels "                            \
        "annotations{" KUBE_MIRROR "} ownerReferences{kind name uid controller}} "                           \
        "spec{nodeName volumes{name persistentVolumeClaim{claimName} ephemeral{} " volume "} " spec "} "     \
        "status{phase conditions{type status lastTransitionTime} " status "}"

struct survey_scope {
        const char *node, *namespace, *label; /* NULL: all */
        bool cached;                 /* as in kube_query.h. Makes the list of one node cheap for etcd */
        const char *fields;          /* a SURVEY_POD_FIELDS(); NULL: with the states of the containers */
        const struct waiting *limit; /* the list then fails with -ETIMEDOUT; may be NULL */
};
typedef int (*survey_pod_fn)(void *userdata, const struct survey_pod *pod);
[[nodiscard]] int survey_pods(struct kube *k, struct survey_scope scope, survey_pod_fn fn, void *userdata,
                              struct error *e);

/* ---- nodes ---- */

struct survey_node {
        const char *name;
        bool ready, cordoned;
        const json_t *labels;
        const json_t *object; /* with only the fields that the survey reads */
};
struct survey_node survey_node_parse(const json_t *object);
/* Returns an entry of status.volumesInUse, or NULL after the last one. */
const char *survey_node_volume_in_use(const struct survey_node *node, size_t index);

/* Lists all nodes, or only the one with this name. A missing node is not an error. */
typedef int (*survey_node_fn)(void *userdata, const struct survey_node *node);
[[nodiscard]] int survey_nodes(struct kube *k, const char *name, survey_node_fn fn, void *userdata,
                               struct error *e);

/* ---- PersistentVolumes. local_claims.h finds those that only one node has ---- */

struct survey_volume {
        const char *name;
        const char *namespace, *claim;
        bool released;                       /* that claim was deleted */
        const char *path;                    /* of a local or hostPath volume */
        bool creates_path;                   /* the kubelet creates a missing directory */
        const char *csi_driver, *csi_handle; /* in volumesInUse: kubernetes.io/csi/DRIVER^HANDLE */
        const json_t *affinity;              /* see selector.h; NULL: any node */
};
struct survey_volume survey_volume_parse(const json_t *object);

typedef int (*survey_volume_fn)(void *userdata, const struct survey_volume *volume);
[[nodiscard]] int survey_volumes(struct kube *k, survey_volume_fn fn, void *userdata, struct error *e);

#endif
