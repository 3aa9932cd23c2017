/* The kubelet's settings that decide how much of a node its pods can request. Pure. */
#ifndef AGENT_RESERVE_ALLOCATABLE_H
#define AGENT_RESERVE_ALLOCATABLE_H

#include "agent/lifecycle/features/reserve/requests.h"
#include "templates/yaml.h"

struct allocatable_rules {         /* zero withholds nothing */
        struct resources withheld; /* the reserves and the hard eviction thresholds */
        struct resources share;    /* the thresholds that are relative, in millionths of the capacity */
        int64_t max_pods, pods_per_core;
};
/* Reads a KubeletConfiguration, which may be NULL, with the kubelet's defaults. */
struct allocatable_rules allocatable_rules_of(const struct ynode *kubelet);
/* Computes status.allocatable from a Node's status.capacity. */
struct resources allocatable_of(const struct allocatable_rules *rules, const json_t *capacity);

/* The form in a master's answer to a preview. */
json_t *allocatable_rules_json(const struct allocatable_rules *rules);
bool allocatable_rules_read(const json_t *o, struct allocatable_rules *ret);

struct allocatable_setting {
        const char *field, *flag; /* `flag` may be NULL */
        const char *separator;    /* between a key and its value in the flag; NULL if it is not a map */
};
extern const struct allocatable_setting allocatable_settings[]; /* ends with a NULL field */

/* These change a KubeletConfiguration as the kubelet does: a file of --config-dir is merged, and a flag
 * replaces the whole field. They return 0 or -ENOMEM. */
int allocatable_apply_drop_in(struct ynode *kubelet, const struct ynode *drop_in);
int allocatable_apply_flag(struct ynode *kubelet, const struct allocatable_setting *setting,
                           const char *value);

#endif
