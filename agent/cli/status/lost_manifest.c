/* A missing manifest of etcd, which replaces its symptoms as the cause. */
#include "agent/base/common/paths.h"
#include "agent/base/util/text.h"
#include "agent/cli/status/priv.h"
#include "agent/lifecycle/recheck/checks.h"

static void explain_here(struct status_pods *pods) {
        *pods = (struct status_pods){ .v[0].name = "etcd", .n = 1 };
        text_append(pods->v[0].cause, sizeof pods->v[0].cause,
                    "etcd does not run, because " KUBE_ETCD_MANIFEST " is missing");
}

static void explain_there(struct status_repair *repair) {
        *repair->advice = '\0';
        text_append(repair->problem, sizeof repair->problem,
                    ", because " KUBE_ETCD_MANIFEST " is missing there");
        text_append(repair->advice, sizeof repair->advice, "Run `triarch status` on %s to restore the file",
                    repair->node);
}

void status_lost_manifest_explain(struct status *s) {
        struct status_findings *found = &s->found;

        for (size_t i = 0; i < found->nodes.n; i++) {
                const struct node_finding *f = &found->nodes.v[i];

                if (strcmp(f->check, CHECK_STATIC_POD) != 0 || !strstr(f->message, KUBE_ETCD_MANIFEST))
                        continue;
                if (!strcmp(f->node, s->report->node))
                        explain_here(&found->pods);
                else if (found->repair.state && !found->repair.local && !strcmp(f->node, found->repair.node))
                        explain_there(&found->repair);
        }
}
