#include "agent/lifecycle/features/encryption/dry_run.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/features/encryption/purge.h"
#include "agent/state/generation/keys.h"
#include <errno.h>

enum {
        ALL_US = 20000000,
        SCAN_MS = 20000,
        CALL_MS = 35000, /* the API server waits up to 30 s for a webhook, and then names it */
        SECRETS_NAMED = 5,
};

struct dry_run {
        struct kube *kube;
        struct key_state goal;
        struct waiting all;
        char namespace[SECRETS_NAME]; /* of the last request; the scan is sorted */
        size_t rejected, skipped;
        bool stopped; /* the findings say why */
        json_t *findings;
};

/* A failing webhook and a missing namespace give the same status as a temporary failure. The message also has
 * the Secret's name, which often contains "webhook". A webhook with side effects rejects only dry runs. */
bool encryption_is_rejection(int r, const struct error *e) {
        if (strstr(e->message, "does not support dry run"))
                return false;
        return r == -EPERM || r == -EINVAL || strstr(e->message, "webhook \"") ||
               strstr(e->message, "namespaces \"");
}

static int try_secret(void *userdata, const char *name, const char *provider) {
        const size_t n = strcspn(name, "/");
        struct dry_run *d = userdata;
        struct error e;
        int r;

        if (!name[n] || !strcmp(provider, d->goal.v[0].v))
                return 0;
        if (wait_is_over(&d->all) && strlen(d->namespace) == n && !strncmp(d->namespace, name, n)) {
                d->skipped++;
                return 0;
        }
        snprintf(d->namespace, sizeof d->namespace, "%.*s", (int)n, name);
        r = kube_try_rewrite(d->kube, &(struct kube_ref){ "v1", "Secret", d->namespace, name + n + 1 }, &e);
        if (r < 0 && encryption_is_rejection(r, &e)) {
                finding_add(d->findings, FINDING_ERROR,
                            "the Secret %s must be rewritten, but a dry run failed: %s. Fix the cause, or "
                            "delete the Secret",
                            name, e.message);
                d->stopped = ++d->rejected == SECRETS_NAMED || wait_is_over(&d->all);
        } else if (r < 0 && r != -ENOENT && r != -EBUSY) {
                finding_add(d->findings, FINDING_WARNING,
                            "failed to check whether the Secret %s can be rewritten: %s", name, e.message);
                d->stopped = true;
        }
        return d->stopped ? -ECANCELED : 0;
}

void encryption_dry_run(const struct preview_check *c) {
        const struct config *own = c->session->own;
        json_t *last = route_goal(c->preview->request.route), *findings = c->preview->findings;
        struct dry_run d = { .all = wait_begin(ALL_US, 0), .findings = findings };
        struct etcd_client client = c->session->etcd.client;
        struct error e;
        int r;

        if (!last || !generation_rewrites(last))
                return;
        client.timeout_ms = SCAN_MS;
        if ((r = generation_keys(last, own, &d.goal, &e)) == 0 &&
            (r = kube_open_local(own, &d.kube, &e)) == 0) {
                kube_limits(d.kube, CALL_MS, 0);
                r = purge_scan(own, &client, try_secret, &d, &e);
                kube_free(d.kube);
        }
        if (r < 0 && !d.stopped)
                finding_add(findings, FINDING_WARNING,
                            "failed to check whether the Secrets can be rewritten: %s", e.message);
        else if (d.skipped > 0)
                finding_add(findings, FINDING_NOTE,
                            "the dry run of the rewrite skipped %zu Secrets to save time", d.skipped);
}
