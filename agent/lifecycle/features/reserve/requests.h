/* The resources that a pod requests, as the kubelet's admission counts them. Pure. */
#ifndef AGENT_RESERVE_REQUESTS_H
#define AGENT_RESERVE_REQUESTS_H

#include "agent/lifecycle/drain/survey.h"

enum resource { RESOURCE_MEMORY, RESOURCE_CPU, RESOURCE_STORAGE, RESOURCE_PODS, RESOURCES };
extern const char *const resource_names[RESOURCES]; /* Kubernetes' own */

struct resources {
        int64_t of[RESOURCES]; /* bytes, millicores or pods; at most QUANTITY_MAX */
};
/* These read a quantity, or a map of them. A missing or invalid one is 0. */
int64_t resource_parse(enum resource r, const char *quantity);
struct resources resources_parse(const json_t *map);
struct resources resources_add(struct resources a, struct resources b);

#define REQUESTS_FIELD "resources{requests{cpu memory ephemeral-storage}}"
#define REQUESTS_POD_FIELDS                                                                                  \
        SURVEY_POD_FIELDS(                                                                                   \
                "",                                                                                          \
                "priority overhead " REQUESTS_FIELD " containers{name " REQUESTS_FIELD                       \
                "} initContainers{name restartPolicy " REQUESTS_FIELD "}",                                   \
                "containerStatuses{name allocatedResources} initContainerStatuses{name allocatedResources}")
/* Needs a survey with those fields. */
struct resources requests_of(const struct survey_pod *pod);

#endif
