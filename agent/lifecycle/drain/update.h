/* The course of a StatefulSet's update. Its controller deletes pods without asking a PodDisruptionBudget.
 * With podManagementPolicy: Parallel, it does so even while a pod with a lower ordinal is down (Kubernetes,
 * pkg/controller/statefulset/stateful_set_control.go). Deployments and DaemonSets need no such rule, because
 * their controllers count each missing pod against maxUnavailable. Pure.
 *
 * The pods are compared with the update's revision, as the controller does. The counts in the status cannot
 * show the rollback of an update that has a partition. */
#ifndef AGENT_DRAIN_UPDATE_H
#define AGENT_DRAIN_UPDATE_H

#include "agent/lifecycle/drain/rule.h"

#define UPDATE_SPEC_FIELDS   "ordinals updateStrategy minReadySeconds podManagementPolicy"
#define UPDATE_STATUS_FIELDS "updateRevision observedGeneration"

struct update_course {     /* zero: the application is not a StatefulSet */
        char revision[80]; /* "": the controller has not written a status */
        bool rolls, is_parallel;
        bool is_unobserved; /* the controller has not seen the latest spec */
        int64_t first_ordinal, partition, min_ready_s;
        /* A position counts from 1, and 0 means that there is no such pod. */
        int64_t last_outdated, last_unready;
        int64_t ready_s, updated_ready_s; /* when the last pod, and the last updated one, became ready */
};

struct update_course update_course_parse(const json_t *controller);
/* Returns the pod's position, or 0 if its name has no ordinal. */
int64_t update_course_position(const struct update_course *u, const struct survey_pod *pod);
/* Adds a pod that is not surplus. */
void update_course_add(struct update_course *u, const struct survey_pod *pod);
/* Checks whether the controller deletes another pod as soon as the pod at this position is back. */
bool update_course_awaits(const struct update_course *u, int64_t position);
/* Sets `updating` and `resumes_s`, once all pods have been added and counted. */
void update_course_judge(const struct update_course *u, int64_t now_s, struct rule_application *app);

#endif
