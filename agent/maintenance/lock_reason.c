/* Why the turn waits, for people. */
#include "agent/maintenance/lock_priv.h"

/* With %s for whom. `act`: what a person does about it; NULL: it goes by by itself. */
static const struct {
        const char *text, *act;
} whys[LOCK_WHYS] = {
        [LOCK_WHY_NOTHING] = { "nothing is due", NULL },
        [LOCK_WHY_UNRECOGNIZED] = { "a later release of triarch wrote \"%s\", which this one does not know",
                                    "update triarch on this master" },
        [LOCK_WHY_ETCD] = { "etcd does not answer, or has no quorum",
                            "if it stays so, repair the member that triarch status shows" },
        [LOCK_WHY_TURN] = { "%s has the turn", NULL },
        [LOCK_WHY_DEAD] = { "%s has the turn for a step that may stop the machine, and is not heard",
                            "start %s, or take its turn away: triarch maintenance end --node %s" },
        [LOCK_WHY_HALTED] = { "%s has failed in a step and stands by",
                              "look at %s, then say there: triarch maintenance end" },
        [LOCK_WHY_LOST] = { "etcd was set back, and %s is not heard: it may be in the middle of a step",
                            "start %s, or remove it from the cluster" },
        [LOCK_WHY_SET_BACK] = { "etcd was set back: for ten minutes each master tells again what it knows",
                                NULL },
        [LOCK_WHY_BUSY] = { "%s is in the middle of a step", NULL },
        [LOCK_WHY_APISERVER] = { "no other API server answers, not that of %s either",
                                 "repair the API server of %s" },
        [LOCK_WHY_VOTERS] = { "without this master etcd would have no majority: the member of %s is not in "
                              "step",
                              "repair the member of %s" },
        [LOCK_WHY_AGENTS] = { "without this master the virtual address would have no majority: %s is not "
                              "heard",
                              "start %s, or its triarch-agent" },
        [LOCK_WHY_COMMAND] = { "this ends the service for a moment, so nobody begins it unasked",
                               "reboot the machine when it suits; an API server is restarted unasked in its "
                               "last week" },
        [LOCK_WHY_PAUSED] = { "upkeep is paused", "triarch upkeep resume" },
        [LOCK_WHY_FAILED] = { "the same change failed on %s", "look at %s, then begin it with --again" },
        [LOCK_WHY_DISK] = { "etcd's disk has no room for the copy that a defragmentation makes",
                            "free some space there" },
        [LOCK_WHY_SNAPSHOT] = { "this etcd member is sending a snapshot, and the defragmentation waits for "
                                "its end",
                                NULL },
        [LOCK_WHY_FULL] = { "etcd is full, and %s makes room next; if that lasts, triarch status there tells "
                            "why",
                            NULL },
        [LOCK_WHY_FULL_SILENT] = { "etcd is full, and the member of %s does not answer",
                                   "start it, or if it is lost say on each other master: triarch upkeep "
                                   "defragment --force" },
        [LOCK_WHY_FULL_DATA] = { "live data fills etcd's quota, so defragmenting has not helped",
                                 "raise --quota-backend-bytes in /etc/kubernetes/manifests/etcd.yaml, one "
                                 "master after the other, or delete keys with etcdctl; the alarm then ends "
                                 "by itself" },
        [LOCK_WHY_STANDBY] = { "the virtual address is still here", NULL },
        [LOCK_WHY_RUNNING] = { "maintenance is under way here",
                               "it ends with its command, or by triarch maintenance end" },
        [LOCK_WHY_REBOOT] = { "the machine has not booted anew",
                              "reboot it, or say that it need not be: triarch maintenance end" },
        [LOCK_WHY_VERIFYING] = { "it is not proven yet that all is well here", NULL },
        [LOCK_WHY_UNVERIFIED] = { "it could not be proven that all is well here",
                                  "look at triarch status, and begin it with --again" },
        [LOCK_WHY_DRIFT] = { "somebody else changed files of this step meanwhile",
                             "put them in order, then say: triarch maintenance end" },
        [LOCK_WHY_LATER] = { "this came to nothing, and is tried again within an hour", NULL },
};

bool lock_why_needs_operator(enum lock_why why) {
        return whys[why].act;
}

/* Each %s becomes whom; cuts to fit. */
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
        const char *whom = *a->whom ? a->whom : "the others";
        size_t n = fill(out, size, whys[a->why].text, whom);

        if (whys[a->why].act && n + 2 < size) {
                memcpy(out + n, ": ", 3);
                fill(out + n + 2, size - n - 2, whys[a->why].act, whom);
        }
}
