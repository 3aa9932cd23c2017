/* The messages that tell the operator why a step is waiting. */
#include "agent/lifecycle/maintenance/lock_priv.h"

/* %s stands for the master's name. `act` is the remedy, or NULL if the wait ends without the operator. */
static const struct {
        const char *text, *act;
} whys[LOCK_WHYS] = {
        [LOCK_WHY_NOTHING] = { "nothing is due", NULL },
        [LOCK_WHY_UNRECOGNIZED] = { "the maintenance state (%s) was written by a newer triarch release and "
                                    "is not recognized",
                                    "Update triarch on this master" },
        [LOCK_WHY_ETCD] = { "etcd is not responding to this master in time, or has no quorum",
                            "If this persists, repair the member that `triarch status` reports" },
        [LOCK_WHY_LOCKED] = { "%s holds the maintenance lock", NULL },
        [LOCK_WHY_DEAD] = { "%s is unreachable and holds the maintenance lock for a step that may stop the "
                            "machine",
                            "Start %s, or release its lock with `triarch maintenance end --node %s`" },
        [LOCK_WHY_STUCK] = { "%s holds the maintenance lock, and its etcd member is not in sync",
                             "Finish the maintenance on %s, or repair that member" },
        [LOCK_WHY_HALTED] = { "%s is halted because a step failed",
                              "Fix the cause on %s, then run `triarch maintenance end` there" },
        [LOCK_WHY_LOST] = { "etcd was reverted to an older state, and %s is unreachable and may have a step "
                            "in progress",
                            "Start %s, or remove it from the cluster" },
        [LOCK_WHY_REVERTED] = { "etcd was reverted to an older state; waiting ten minutes for the masters to "
                                "publish their state again",
                                NULL },
        [LOCK_WHY_BUSY] = { "%s has a maintenance step in progress", NULL },
        [LOCK_WHY_APISERVER] = { "no other API server is responding, including the one on %s",
                                 "Repair the API server on %s" },
        [LOCK_WHY_VOTERS] = { "etcd would lose quorum without this master, because the member on %s is not "
                              "in sync",
                              "Repair the etcd member on %s" },
        [LOCK_WHY_SLOW] = { "writes could fail without this master, because etcd would depend on the member "
                            "on %s",
                            "Fix the disk or the network of %s first" },
        [LOCK_WHY_AGENTS] = { "the VIP would lose its majority without this master, because %s is "
                              "unreachable",
                              "Start %s, or triarch-agent on it" },
        [LOCK_WHY_LEAVING] = { "%s is shutting down, or its agent has just stopped; waiting up to six "
                               "minutes "
                               "before relying on it",
                               NULL },
        [LOCK_WHY_COMMAND] = { "this step briefly interrupts the control plane, so it does not start "
                               "automatically",
                               "Reboot the machine at a convenient time. An API server is restarted "
                               "automatically in the last week before its certificate expires" },
        [LOCK_WHY_PAUSED] = { "automatic maintenance is paused",
                              "Run `triarch maintenance resume` to resume it" },
        [LOCK_WHY_FAILED] = { "the same change failed on %s",
                              "Fix the cause on %s, then retry with --again" },
        [LOCK_WHY_DISK] = { "etcd's disk has too little free space for the copy that a defragmentation "
                            "creates",
                            "Free some space on that disk" },
        [LOCK_WHY_SNAPSHOT] = { "the defragmentation is waiting for this etcd member to finish sending a "
                                "snapshot",
                                NULL },
        [LOCK_WHY_FULL] = { "etcd is full, and %s is next to free space; if this persists, `triarch status` "
                            "on that master shows why",
                            NULL },
        [LOCK_WHY_FULL_SILENT] = { "etcd is full, and the member on %s is not responding",
                                   "Start that member. If it is lost, run `triarch maintenance defragment "
                                   "--force` on each other master" },
        [LOCK_WHY_FULL_DATA] = { "live data fills etcd's quota, so defragmentation did not help",
                                 "Raise --quota-backend-bytes in /etc/kubernetes/manifests/etcd.yaml, one "
                                 "master at a time, or delete keys with etcdctl. The alarm is then disarmed "
                                 "automatically" },
        [LOCK_WHY_STANDBY] = { "this master still holds the VIP", NULL },
        [LOCK_WHY_RUNNING] = { "maintenance is in progress on this master",
                               "It ends when its command exits, or when you run `triarch maintenance end`" },
        [LOCK_WHY_REBOOT] = { "the machine has not rebooted yet",
                              "Reboot it, or run `triarch maintenance end` to skip the reboot" },
        [LOCK_WHY_VERIFYING] = { "this master is not yet verified as healthy", NULL },
        [LOCK_WHY_UNVERIFIED] = { "failed to verify that this master is healthy",
                                  "Check `triarch status`, then retry with --again" },
        [LOCK_WHY_DRIFT] = { "files of this step were changed externally while it was in progress",
                             "Fix the files, then run `triarch maintenance end`" },
        [LOCK_WHY_STOPPED] = { "%s is stopped. The step continues when you start it", NULL },
        [LOCK_WHY_CLOCK] = { "this master's clock is wrong. The step continues when you correct it as "
                             "`triarch status` shows",
                             NULL },
        [LOCK_WHY_APPLICATIONS] = { "an application of this master lacks a replica", NULL },
        [LOCK_WHY_LATER] = { "the step did not complete and will be retried within an hour", NULL },
};

bool lock_why_needs_operator(enum lock_why why) {
        return whys[why].act;
}

/* Replaces each %s with `whom`, and truncates the text to fit. */
static size_t fill(char *out, size_t size, const char *text, const char *whom) {
        size_t n = 0;

        while (*text && n + 1 < size) {
                size_t length = strlen(whom);

                if (text[0] != '%' || text[1] != 's') {
                        out[n++] = *text++;
                        continue;
                }
                if (length > size - 1 - n)
                        length = size - 1 - n;
                memcpy(out + n, whom, length);
                n += length;
                text += 2;
        }
        out[n] = '\0';
        return n;
}

void lock_why_text(const struct lock_action *a, char *out, size_t size) {
        const char *whom = *a->whom ? a->whom : "unknown";
        size_t n = fill(out, size, whys[a->why].text, whom);

        if (whys[a->why].act && n + 2 < size) {
                memcpy(out + n, ". ", 3);
                fill(out + n + 2, size - n - 2, whys[a->why].act, whom);
        }
}
