#include "agent/base/clients/kube_disruption.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"

int kube_mark_disrupted(struct kube *k, const struct kube_ref *pod, const char *uid, const char *reason,
                        const char *message, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = NULL;
        char since[TIME_TEXT_SIZE];

        time_text((struct timespec){ .tv_sec = time(NULL) }, since);
        patch = json_pack("{s:{s:s}, s:{s:[{s:s, s:s, s:s, s:s, s:s}]}}", "metadata", "uid", uid, "status",
                          "conditions", "type", "DisruptionTarget", "status", "True", "reason", reason,
                          "message", message, "lastTransitionTime", since);
        return patch ? kube_patch_status(k, pod, patch, e) : error_memory(e);
}
