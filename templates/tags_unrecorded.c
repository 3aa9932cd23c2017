/* The records that triarch 0.1.0 to 0.4.0 would have written. Their clusters and bundles have these images,
 * so this file never changes. */
#include "agent/base/util/macros.h"
#include "templates/tags.h"
#include "templates/versions.h"
#include <stdio.h>
#include <string.h>

#define FLANNEL " flannel=v0.28.9 flannel-cni-plugin=v1.9.1-flannel3\n"

/* Each applies from its version onward, and the last one also to all later minor versions. */
static const char *const records[] = {
        "minor=29 patch=0 etcd=3.5.10-0 coredns=v1.11.1 pause=3.9" FLANNEL,
        "minor=29 patch=3 etcd=3.5.12-0 coredns=v1.11.1 pause=3.9" FLANNEL,
        "minor=29 patch=9 etcd=3.5.15-0 coredns=v1.11.1 pause=3.9" FLANNEL,
        "minor=29 patch=13 etcd=3.5.16-0 coredns=v1.11.1 pause=3.9" FLANNEL,
        "minor=30 patch=0 etcd=3.5.12-0 coredns=v1.11.1 pause=3.9" FLANNEL,
        "minor=30 patch=5 etcd=3.5.15-0 coredns=v1.11.3 pause=3.9" FLANNEL,
        "minor=31 patch=0 etcd=3.5.15-0 coredns=v1.11.1 pause=3.10" FLANNEL,
        "minor=31 patch=1 etcd=3.5.15-0 coredns=v1.11.3 pause=3.10" FLANNEL,
        "minor=31 patch=14 etcd=3.5.24-0 coredns=v1.11.3 pause=3.10" FLANNEL,
        "minor=32 patch=0 etcd=3.5.16-0 coredns=v1.11.3 pause=3.10" FLANNEL,
        "minor=32 patch=10 etcd=3.5.24-0 coredns=v1.11.3 pause=3.10" FLANNEL,
        "minor=33 patch=0 etcd=3.5.21-0 coredns=v1.12.0 pause=3.10" FLANNEL,
        "minor=33 patch=6 etcd=3.5.24-0 coredns=v1.12.0 pause=3.10" FLANNEL,
        "minor=34 patch=0 etcd=3.6.4-0 coredns=v1.12.1 pause=3.10.1" FLANNEL,
        "minor=34 patch=2 etcd=3.6.5-0 coredns=v1.12.1 pause=3.10.1" FLANNEL,
        "minor=35 patch=0 etcd=3.6.6-0 coredns=v1.13.1 pause=3.10.1" FLANNEL,
        "minor=36 patch=0 etcd=3.6.8-0 coredns=v1.14.2 pause=3.10.2" FLANNEL,
        "minor=37 patch=0 etcd=3.7.0-0 coredns=v1.14.6 pause=3.10.2" FLANNEL,
};

struct tmpl_tags tmpl_tags_unrecorded(const char *version) {
        struct tmpl_tags found = { 0 }, next;
        char upstream[TMPL_VERSION_SIZE];

        if (!tmpl_version_find(version))
                return found;
        tmpl_version_upstream(version, upstream);
        for (size_t i = 0; i < ARRAY_SIZE(records); i++)
                if (tmpl_tags_parse(records[i], &next) && strverscmp(next.kubernetes, upstream) <= 0)
                        found = next;
        snprintf(found.kubernetes, sizeof found.kubernetes, "%s", version);
        return found;
}
