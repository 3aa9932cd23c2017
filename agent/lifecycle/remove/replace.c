#include "agent/lifecycle/remove/replace.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/remove/applications.h"
#include "agent/lifecycle/remove/claims.h"
#include "agent/lifecycle/remove/removal.h"
#include <errno.h>

enum { PAUSE_MS = 1000 };

/* The operator has answered `master replace`, perhaps long ago, and a join does not ask. */
static int check_consent(const struct losses *l, const char *consent, const struct master_ref *old,
                         struct error *e) {
        struct error why;
        const int k = losses_check(l, consent, old->name, &why);

        if (k == 0)
                return 0;
        return error_file(e, k, NULL,
                          "%.500s. To confirm that, run `triarch master remove %s` on another master",
                          why.message, old->name);
}

static int take_out(struct removal *r, const struct master_ref *old, struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        const struct evacuation_options options = { .timeout_us = EVACUATION_TIMEOUT_US };
        CLEANUP(applications_done) struct applications a = { 0 };
        CLEANUP(freep) char *consent = NULL;
        int k = m ? removal_check_lock(r, old, e) : 0;

        if (k < 0 || !m)
                return k;
        if ((k = removal_read_applications(r, old, false, &a, e)) < 0 ||
            (k = removal_load_consent(r, old, &consent, e)) < 0 ||
            (k = check_consent(&a.losses, consent, old, e)) < 0)
                return k;
        removal_print_quorum(r, m, stdout);
        (void)removal_warn_claims_from_here(old->name);
        (void)losses_warn(&a.losses, old->name);
        if (a.drains) {
                removal_announce_drain(r, old);
                clean_line(stdout,
                           "[remove] for other timeouts, interrupt the join, run `triarch master remove %s` "
                           "with its options on a master, and repeat the join",
                           old->name);
                if ((k = removal_drain(r, old, options, consent, e)) < 0)
                        return k;
        }
        return removal_remove_member(r, old, e);
}

static int before_join(const struct join *j, struct removal *r, const struct master_ref *old,
                       struct error *e) {
        const struct membership_master *m = membership_by_id(&r->members, old->id);
        int k = membership_may_replace(&r->members, m, old->destroyed, e);

        if (k < 0)
                return k;
        if (m && m->up) {
                clean_line(stdout,
                           "[remove] %s is still running and will be removed once this machine is serving",
                           old->name);
                return 0;
        }
        if ((k = take_out(r, old, e)) < 0)
                return k;
        /* Objects with this machine's name or node IP must be deleted now or never. Once the kubelet has
         * run, they belong to this machine. */
        if (old->destroyed && access(KUBE_ETCD_MANIFEST, F_OK) < 0 && removal_clean(r, old, e) < 0)
                clean_line(stdout,
                           "[remove] warning: %s continues with the old machine's leftover objects: %s",
                           j->state.node_name, e->message);
        return 0;
}

static int after_join(struct removal *r, const struct master_ref *old, struct error *e) {
        int k;

        if ((k = membership_may_remove(&r->members, membership_by_id(&r->members, old->id), e)) < 0 ||
            (k = take_out(r, old, e)) < 0)
                return k;
        return removal_finish(r, old, e);
}

/* Until this machine has its own etcd, it queries the other masters in rotation. */
static int try_once(struct join *j, const struct master_ref *old, bool joined, unsigned attempt,
                    struct error *e) {
        const char *endpoint =
                joined || !j->state.n_endpoints ? NULL : j->state.endpoints[attempt % j->state.n_endpoints];
        struct removal r;
        int k = removal_probe(&r, j->config, endpoint, e);

        return k < 0 ? k : joined ? after_join(&r, old, e) : before_join(j, &r, old, e);
}

int replace_master(struct join *j, const struct master_ref *old, bool joined, struct error *e) {
        struct waiting w = wait_begin((uint64_t)j->config->timeouts.control_plane_us, PAUSE_MS);
        struct error why = { 0 };
        unsigned attempt = 0;
        int k;

        while (((k = try_once(j, old, joined, attempt++, &why)) == -EBUSY || k == -EAGAIN) && wait_more(&w))
                if (wait_should_report(&w)) {
                        clean_line(stdout, "[remove] waiting up to %u s more: %s", wait_left_s(&w),
                                   why.message);
                        fflush(stdout);
                }
        if (k < 0)
                return error_file(e, k, *why.file ? why.file : NULL,
                                  "%s has not been replaced yet: %.650s. Run `triarch join` again to resume",
                                  old->name, why.message);
        return 0;
}
