/* The cluster's objects that hold a CA, and the times of the last rotation. The times are in etcd:
 *
 *      ROTATION_TIMES_KEY   {"published": SECONDS, "issued": SECONDS, "returned": false}
 *
 * Functions return 0, or a negative errno with *e. */
#ifndef AGENT_ROTATION_PUBLISH_H
#define AGENT_ROTATION_PUBLISH_H

#include "agent/lifecycle/features/rotation/feature.h"

#define ROTATION_TIMES_KEY "/triarch/rotation"

struct rotation_times {   /* 0: unknown */
        time_t published; /* a pod that started later has loaded the newest cluster CA */
        time_t issued;    /* since then, all masters issue with the same keys */
        bool returned;    /* `published` is the time at which a `finish` was rolled back */
};
[[nodiscard]] int rotation_times_load(const struct etcd_client *c, struct rotation_times *ret,
                                      struct error *e);
/* Updates the times after this master has rolled the plan back. */
[[nodiscard]] int rotation_note_rollback(const struct etcd_client *c, const struct plan *plan,
                                         struct error *e);

/* Does the publish stage's work for a plan. Requests a snapshot if the keys that issue or the keys that a
 * recovery would accept have changed. */
[[nodiscard]] int rotation_publish(const struct feature_context *c, const char **snapshot, struct error *e);
/* Writes this master's CAs to cluster-info and extension-apiserver-authentication, for each kind that was
 * ever rotated. */
[[nodiscard]] int rotation_put_objects(const struct config *c, struct error *e);

#endif
