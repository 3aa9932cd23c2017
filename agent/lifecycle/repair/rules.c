#include "agent/lifecycle/repair/rules.h"
#include "agent/base/common/node_findings.h"
#include "agent/lifecycle/remove/removal.h"
#include <inttypes.h>

enum { DAY_S = 86400, AUTOMATIC_ATTEMPTS = 3, MIB = 1 << 20 };

#define refuse(verdict, ...) (error_set(why, EXIT_FAILED, __VA_ARGS__), (verdict))

const char *repair_damage_name(const struct repair_facts *f) {
        return f->missing ? "missing" : f->other_cluster ? "wrong" : "damaged";
}

const struct membership_master *repair_own_member(const struct membership *all) {
        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].self)
                        return &all->v[i];
        return NULL;
}

bool repair_has_new_member(const struct repair_facts *f) {
        const struct membership_master *own = repair_own_member(&f->members);

        return f->journal.open && own && own->who.id == f->journal.member &&
               own->who.id != f->journal.damaged && (own->answers || (!own->learner && !f->damaged));
}

bool repair_has_healed(const struct repair_facts *f) {
        const struct membership_master *own = repair_own_member(&f->members);

        return f->journal.open && own && own->who.id == f->journal.damaged && own->up && !f->other_cluster;
}

/* The member ID identifies the cluster too, because a recovery and a join assign new IDs. The cluster ID
 * cannot be read from damaged data, so it is compared only once the journal has it. */
static bool belongs(const struct repair_facts *f, const struct membership_master *own) {
        const struct repair_journal *j = &f->journal;

        if (f->marked || (!strcmp(f->lock.node, f->node) && !strcmp(f->lock.step, REMOVAL_STEP)))
                return false;
        if (!j->open) /* another cluster may have replaced the stored ID with its own */
                return own && (own->who.id == f->id || f->other_cluster) && !own->learner;
        if (j->cluster != f->cluster)
                return false;
        return !own || own->who.id == f->id || own->who.id == j->member || (!j->member && own->learner);
}

static enum repair_verdict check_rebuild(const struct repair_facts *f, const struct membership_master *own,
                                         struct error *why) {
        const uint64_t needed = f->database_bytes + REPAIR_SPARE_BYTES;

        if (membership_may_replace(&f->members, own, false, why) < 0)
                return REPAIR_BLOCKED;
        if (f->missing_directory)
                return refuse(REPAIR_BLOCKED,
                              "the data directory does not exist. If its disk is only unmounted, mount it. "
                              "Otherwise, run `mkdir -pm 700 %s && triarch master repair`",
                              shell_word(f->missing_directory).v);
        if (f->free_bytes < needed)
                return refuse(REPAIR_BLOCKED,
                              "etcd's disk has %" PRIu64 " MiB free, but the repair needs %" PRIu64
                              " MiB, because it keeps the old data. Free up space",
                              f->free_bytes / MIB, needed / MIB);
        /* Without this member, etcd would raise its cluster version and then reject the old version. */
        if (f->minor && f->minor < f->others_minor)
                return refuse(
                        REPAIR_BLOCKED,
                        "the other members run etcd 3.%u, which a new member with 3.%u cannot join. Copy "
                        "their image tag to this machine's etcd manifest first",
                        f->others_minor, f->minor);
        return REPAIR_ALLOWED;
}

/* If the clock is behind the last repair, only the uptime can show that a day has passed. */
static bool repaired_today(const struct repair_facts *f) {
        const int64_t began_s = f->journal.began_s;

        return f->journal.attempts > 0 && (f->now_s >= began_s ? f->now_s - began_s : f->uptime_s) < DAY_S;
}

static const char *why_not_automatic(const struct repair_facts *f, const struct membership_master *own) {
        if (!f->enabled)
                return "automatic repair is off (etcdAutoRepair)";
        if (f->other_cluster && !f->journal.open)
                return "data that an operator may have restored is not replaced automatically";
        if (f->disk.unmounted)
                return "etcd's disk is not mounted";
        if (f->paused)
                return "automatic maintenance is paused";
        if (!f->journal.open)
                return repaired_today(f)
                               ? "the member was already repaired in the last 24 hours, so check its disk"
                               : NULL;
        if (!own && f->journal.member)
                return "the member was removed from etcd during the repair";
        return f->journal.attempts >= AUTOMATIC_ATTEMPTS ? "three attempts have not completed the repair"
                                                         : NULL;
}

enum repair_verdict repair_decide(const struct repair_facts *f, enum repair_mode mode, struct error *why) {
        const struct membership_master *own = repair_own_member(&f->members);
        const bool healthy = !f->journal.open && own && own->up && !f->other_cluster;
        const char *reason;

        /* First, because the data probably still exists, and no other advice should be followed. */
        if (f->missing && f->disk.unmounted && !f->journal.open && mode != REPAIR_FORCED)
                return refuse(REPAIR_BLOCKED,
                              "mount %s, and etcd starts by itself. If that disk is lost, mount "
                              "a new one there",
                              f->disk.mount_point);
        /* Likewise, the operator may be moving or restoring the data. */
        if (f->stopped && !healthy && mode == REPAIR_AUTOMATIC)
                return refuse(REPAIR_BLOCKED,
                              "the unit %s is stopped, so nothing is repaired automatically. Start it when "
                              "your work "
                              "on this machine is done",
                              f->stopped);
        if (!f->members.agreed)
                return refuse(
                        REPAIR_NO_MAJORITY,
                        "no healthy majority of etcd members is reachable to repair from. %s. If `triarch "
                        "status` on the other masters confirms that most members are damaged or lost, see "
                        "`triarch recover --help`",
                        f->knows_masters
                                ? "Start any master that is off"
                                : "If other masters work, name one with `triarch master repair --via IP`");
        if (!belongs(f, own))
                return refuse(REPAIR_NOT_A_MEMBER,
                              "%s is no longer a member of the other masters' etcd cluster. Check with "
                              "kubectl that those masters have your data. If so, run `triarch reset` here "
                              "and then join the cluster",
                              f->node);
        if (healthy)
                return refuse(REPAIR_HEALTHY, "the etcd member of %s is healthy", f->node);
        if (!f->journal.open && !f->damaged && mode != REPAIR_FORCED)
                return refuse(
                        REPAIR_NO_SIGN,
                        "etcd's log shows no known sign of damaged data (last line: %s). Check `triarch logs "
                        "etcd`. To rebuild the member anyway, use --force",
                        *f->last_error ? f->last_error : "none");
        /* This master's own lock is no obstacle: its step cannot finish without etcd. */
        if (*f->lock.node && strcmp(f->lock.node, f->node) != 0)
                return refuse(REPAIR_BLOCKED,
                              "%s holds the maintenance lock (%s). Wait until it finishes; see `triarch "
                              "maintenance "
                              "status` on another master",
                              f->lock.node, f->lock.step);
        if (!repair_has_new_member(f) && !repair_has_healed(f) &&
            check_rebuild(f, own, why) != REPAIR_ALLOWED)
                return REPAIR_BLOCKED;
        reason = mode == REPAIR_AUTOMATIC ? why_not_automatic(f, own) : NULL;
        if (reason)
                return refuse(REPAIR_NEEDS_COMMAND, "%s. Run `triarch master repair` on %s", reason, f->node);
        return REPAIR_ALLOWED;
}
