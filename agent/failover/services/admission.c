#include "agent/failover/services/admission.h"
#include "agent/base/common/jread.h"
#include <errno.h>

bool admission_api_is_down(int r, const struct error *e) {
        return r == -EAGAIN && !strstr(e->message, "failed calling webhook");
}

static bool has_fields_of(const json_t *live, const json_t *wanted) {
        const json_t *value;
        const char *key;

        json_object_foreach((json_t *)wanted, key, value) {
                if (strcmp(key, "metadata") != 0 && !json_equal(value, json_object_get(live, key)))
                        return false;
        }
        return true;
}

int admission_apply_if_changed(struct kube *k, const json_t *object, struct error *e) {
        CLEANUP(jread_decref) json_t *live = NULL;
        struct kube_ref ref;
        int r;

        if ((r = kube_ref_of(object, &ref, e)) < 0)
                return r;
        r = kube_get(k, &ref, &live, e);
        if (r < 0 && r != -ENOENT)
                return r;
        return has_fields_of(live, object) ? 0 : kube_server_apply(k, object, true, NULL, e);
}
