#include "agent/lifecycle/rollout/apply/leader_lease.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/time_text.h"
#include <strings.h>
#include <sys/utsname.h>

enum { CALL_MS = 2000 };

json_t *leader_lease_patch(const json_t *lease, const char *host, time_t exited) {
        const json_t *spec = json_object_get(lease, "spec");
        const char *holder = json_text(spec, "holderIdentity"); /* HOSTNAME_UUID */
        time_t renewed = time_text_seconds(json_text(spec, "renewTime"));
        size_t n = strlen(host);

        if (strncmp(holder, host, n) != 0 || strrchr(holder, '_') != holder + n || renewed == 0 ||
            renewed > exited)
                return NULL;
        return json_pack("{s:{s:s}, s:{s:s}}", "metadata", "resourceVersion",
                         json_text(json_object_get(lease, "metadata"), "resourceVersion"), "spec",
                         "holderIdentity", "");
}

void leader_lease_release(const char *node, time_t exited) {
        const struct kube_ref ref = { "coordination.k8s.io/v1", "Lease", "kube-system",
                                      "kube-controller-manager" };
        CLEANUP(jread_decref) json_t *lease = NULL, *patch = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error unused;
        struct utsname u;

        /* Only node names are certain to be unique. */
        if (uname(&u) < 0 || strcasecmp(u.nodename, node) != 0)
                return;
        if (kube_open(KUBE_ADMIN_CONF, NULL, &k, &unused) < 0)
                return;
        kube_limits(k, CALL_MS, 0);
        if (kube_get(k, &ref, &lease, &unused) < 0)
                return;
        patch = leader_lease_patch(lease, u.nodename, exited);
        if (patch)
                (void)kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, &unused);
}
