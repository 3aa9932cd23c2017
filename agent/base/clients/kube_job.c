#include "agent/base/clients/kube_job.h"
#include "agent/base/clients/kube_any.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include <errno.h>

/* Checks whether the Job controller is still waiting for the pod's result. */
static bool is_tracked(const json_t *pod) {
        const char *phase = json_text(json_object_get(pod, "status"), "phase");
        const json_t *finalizer;
        size_t i;

        if (!strcmp(phase, "Succeeded") || !strcmp(phase, "Failed"))
                return false;
        json_array_foreach(json_at(pod, "metadata", "finalizers"), i, finalizer) {
                if (json_is_string(finalizer) && !strcmp(json_string_value(finalizer), KUBE_JOB_FINALIZER))
                        return true;
        }
        return false;
}

/* Tries the status first, which accepts finalizers too: webhooks rarely match it, and a kubelet may write
 * nothing else. */
static int set_tracked(struct kube *k, const struct kube_ref *pod, const char *uid, bool tracked,
                       struct error *e) {
        CLEANUP(jread_decref) json_t *patch = NULL;
        struct error unused;
        int r;

        patch = json_pack("{s:{s:s, s:[s]}}", "metadata", "uid", uid,
                          tracked ? "finalizers" : "$deleteFromPrimitiveList/finalizers", KUBE_JOB_FINALIZER);
        if (!patch)
                return error_memory(e);
        r = kube_patch_status(k, pod, patch, e);
        if (r == 0 || r == -ENOENT)
                return r;
        return kube_patch(k, pod, KUBE_PATCH_STRATEGIC, patch, NULL, &unused) == 0 ? 0 : r;
}

static int remove_pod(struct kube *k, const struct kube_ref *pod, const char *uid, enum kube_job_removal how,
                      struct error *e) {
        if (how == KUBE_JOB_EVICT)
                return kube_evict(k, pod, e);
        return kube_delete_uid(k, pod, uid, e);
}

int kube_job_interrupt(struct kube *k, const struct kube_ref *pod, const char *uid, enum kube_job_removal how,
                       struct error *e) {
        CLEANUP(jread_decref) json_t *object = NULL;
        struct error why, unused;
        bool released;
        int r;

        /* A pod that its budget protects may complete at any moment, and must count then. */
        if (how == KUBE_JOB_EVICT) {
                if ((r = kube_try_evict(k, pod, e)) < 0)
                        return r;
        }
        if ((r = kube_get(k, pod, &object, e)) < 0)
                return r;
        if (!is_tracked(object))
                return remove_pod(k, pod, uid, how, e);
        /* In this order, a crash in between makes the Job run once too often, rather than too seldom. */
        r = set_tracked(k, pod, uid, false, &why);
        released = r == 0;
        if (r == -ENOENT || (!released && how == KUBE_JOB_DELETE_STOPPED)) {
                *e = why;
                return r;
        }
        /* A webhook that blocks updates must not keep the pod running. */
        r = remove_pod(k, pod, uid, how, e);
        if (r == 0 && !released)
                clean_line(stderr,
                           "warning: the Job of the interrupted pod %s/%s may count it as complete or "
                           "failed: %s",
                           pod->namespace, pod->name, why.message);
        if (r < 0 && r != -ENOENT)
                (void)set_tracked(k, pod, uid, true, &unused);
        return r;
}
