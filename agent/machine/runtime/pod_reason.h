/* The kubelet's reason why a static pod does not start, picked from its journal. Most lines that name a pod
 * are consequences, such as a mirror pod that cannot be created while the API server is down. Only known
 * messages about the pod itself count. */
#ifndef AGENT_RUNTIME_POD_REASON_H
#define AGENT_RUNTIME_POD_REASON_H

#include "agent/machine/runtime/log_tail.h"

/* In ascending order of usefulness. */
enum pod_reason {
        POD_REASON_NONE,
        POD_REASON_OTHER,     /* a line that is not in the kubelet's log format, such as a wrapper's */
        POD_REASON_CRASH,     /* the container exits, so its own log has the cause */
        POD_REASON_ERROR,     /* the pod cannot be started now, for example because its image is missing */
        POD_REASON_PERMANENT, /* the manifest is invalid, or a host path is missing */
};

/* Classifies one log line for the static pod `name`, such as "etcd". Sets `out` to the error in it, without
 * time stamps, unless the result is POD_REASON_NONE. Pure. */
enum pod_reason pod_reason_of_line(const char *name, const char *line, size_t size, char out[LOG_TAIL_SIZE]);
/* Finds the most useful reason since that time, and among equals the newest. `out` is "" if there is none. */
enum pod_reason pod_reason_find(const char *name, time_t since, char out[LOG_TAIL_SIZE]);

enum { POD_CAUSE_SIZE = LOG_TAIL_SIZE + 64 };
/* Writes a sentence with the kubelet's reason or the pod's last error, since that time and since the last
 * change of the manifest. Returns false, and leaves `out` unchanged, unless the kubelet reports a problem. */
bool pod_reason_explain(const char *name, time_t since, char out[POD_CAUSE_SIZE]);

#endif
