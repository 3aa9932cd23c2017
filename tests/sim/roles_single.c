/* Stories about one sick master: the help that it gets, the disturbances that need none, and second faults.
 */
#include "tests/sim/roles_scene.h"

enum disturbance {
        ELECTION,
        SLOW_LEADER,
        LINK_DROP,
        DEFRAGMENTATION,
        SLOW_SERVER,
        STALLING_SERVER,
        LOAD_ON_VIP
};

static bool leader_has_changed(const struct scene *s) {
        return s->w.leader != s->sick;
}

static bool pods_have_left(const struct scene *s) {
        return !s->its->has_pods;
}

static struct us_roles totals(const struct scene *s) {
        struct us_roles sum = { 0 };

        for (const struct us_roles *r = s->w.roles; r < s->w.roles + s->w.n; r++) {
                sum.attempts += r->attempts;
                sum.withdrawals += r->withdrawals;
                sum.aborts += r->aborts;
        }
        return sum;
}

static bool nothing_happens(struct scene *s, unsigned seconds) {
        const struct us_roles before = totals(s);

        us_run(&s->w, US_SEC(seconds));
        return totals(s).attempts == before.attempts && totals(s).withdrawals == before.withdrawals &&
               totals(s).aborts == before.aborts;
}

static void set_disks(struct scene *s, unsigned sick_ms, unsigned others_ms) {
        for (size_t i = 0; i < s->w.n; i++)
                s->w.roles[i].fsync_us = MS(i == s->sick ? sick_ms : others_ms);
}

static void make_follower(struct scene *s) {
        s->w.leader = 1 - s->sick;
        us_run(&s->w, US_SEC(7));
}

static void expect_return(struct scene *s) {
        us_run(&s->w, US_SEC(20));
        CLAIM(s->its->in_service);
        CLAIM(nothing_happens(s, 30));
}

/* ---- help ---- */

static void slow_leader(struct scene *s, unsigned ms) {
        set_disks(s, ms, 2);
        CLAIM(within(s, 16, leader_has_changed));
        CLAIM(within(s, 20, pods_have_left));
        us_run(&s->w, US_SEC(60));
        CLAIM(totals(s).attempts == 1 && s->w.leader < s->w.n - s->w.witness);
        CLAIM(s->w.holder != s->sick);
        for (size_t i = 0; i < s->w.n; i++)
                CLAIM(i == s->sick ? strstr(s->w.m[i].health.reason, "slow disk") != NULL
                                   : s->w.m[i].health.published == VRRP_HEALTHY);
        set_disks(s, 2, 2);
        expect_return(s);
}

static void lossy_leader(struct scene *s, unsigned fault) {
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(within(s, 9, leader_has_changed));
}

static void slow_follower(struct scene *s, unsigned ms) {
        make_follower(s);
        set_disks(s, ms, 2);
        CLAIM(within(s, 20, pods_have_left));
        CLAIM(totals(s).attempts == 0);
}

static void not_serving(struct scene *s, unsigned fault) {
        unsigned in_service = 0;

        make_follower(s);
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(within(s, fault == US_FIREWALL ? 25 : 20, pods_have_left));
        CLAIM(s->its->withdrawals > 0);
        for (int i = 0; i < 1000; i++) {
                us_run(&s->w, MS(100));
                in_service += s->its->in_service;
        }
        CLAIM(in_service <= 50 && totals(s).withdrawals == s->its->withdrawals);
        us_set_fault(&s->w, s->sick, fault, false);
        expect_return(s);
}

/* A client of client-go's leader election exits after 10 s, and needs some of them to reconnect. */
static void operators_leave(struct scene *s) {
        CLAIM(within(s, 6, pods_have_left) && s->took_us <= MS(5500));
        CLAIM(s->w.holder != s->sick);
}

static void stuck(struct scene *s, unsigned fault) {
        us_set_fault(&s->w, s->sick, fault, true);
        operators_leave(s);
}

static void stuck_on_disk(struct scene *s, unsigned ms) {
        make_follower(s);
        set_disks(s, ms, 2);
        operators_leave(s);
}

static bool diverts(const struct scene *s) {
        return s->w.m[s->sick].roles.diverts;
}

static void holder_diverts(struct scene *s, unsigned fault) {
        s->sick = s->w.holder;
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(within(s, 1, diverts));
}

/* ---- no harm ---- */

static void disturb(struct scene *s, enum disturbance what) {
        static const enum us_fault loads[] = { [SLOW_SERVER] = US_SLOW,
                                               [STALLING_SERVER] = US_STALLS,
                                               [LOAD_ON_VIP] = US_LOAD_STALLS };

        if (what == ELECTION)
                s->w.etcd_elects_until_us = s->w.now_us + US_SEC(4);
        else if (what == SLOW_LEADER)
                set_disks(s, 700, 2);
        else if (what == LINK_DROP)
                us_set_fault(&s->w, s->sick, US_ISOLATED, true);
        else if (what == DEFRAGMENTATION)
                s->its->busy = true;
        else
                us_set_fault(&s->w, s->sick, loads[what], true);
        if (what == DEFRAGMENTATION)
                us_set_fault(&s->w, s->sick, US_ETCD_HANGS, true);
        us_run(&s->w, US_SEC(what == LINK_DROP ? 1 : 20));
        for (enum us_fault fault = 0; fault < US_FAULTS; fault++)
                if (us_has(&s->w, s->sick, fault))
                        us_set_fault(&s->w, s->sick, fault, false);
        set_disks(s, 2, 2);
        us_run(&s->w, US_SEC(30));
}

/* Runs the same history with and without the reads. */
static void no_more_than_before(struct scene *s, unsigned what) {
        static struct scene start;
        unsigned moves, aborts;

        start = *s;
        us_stop_reads(&s->w);
        disturb(s, what);
        moves = s->w.moves;
        aborts = totals(s).aborts;
        *s = start;
        disturb(s, what);
        CLAIM(s->w.moves <= moves);
        CLAIM(totals(s).aborts == 0 || aborts > 0); /* a slow leader loses its pods by the slower rule */
}

/* Without a comparison, the slower rule applies. */
static void others_do_not_read(struct scene *s, unsigned fault) {
        for (size_t i = 0; i < s->w.n; i++)
                s->w.m[i].without_reads = i != s->sick;
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(nothing_happens(s, 5));
        CLAIM(within(s, 15, pods_have_left));
}

static void equal_disks(struct scene *s, unsigned ms) {
        set_disks(s, ms, ms);
        CLAIM(nothing_happens(s, 120));
        set_disks(s, 2, 2);
        CLAIM(nothing_happens(s, 30));
}

static void usable_disk(struct scene *s, unsigned ms) {
        set_disks(s, ms, 1);
        CLAIM(nothing_happens(s, 120) && s->w.moves == 0);
}

static void spike_on_slow_disk(struct scene *s, unsigned ms) {
        make_follower(s);
        set_disks(s, ms, 2);
        CLAIM(nothing_happens(s, 30));
        set_disks(s, 2000, 2);
        CLAIM(nothing_happens(s, 2));
        set_disks(s, ms, 2);
        CLAIM(nothing_happens(s, 30));
}

static void balancer_exits(struct scene *s, unsigned seconds) {
        s->its->balancer_exited = true;
        CLAIM(nothing_happens(s, seconds));
}

static void slow_majority(struct scene *s, unsigned ms) {
        for (size_t i = 0; i <= s->w.n / 2; i++)
                s->w.roles[i].fsync_us = MS(ms);
        CLAIM(nothing_happens(s, 120));
}

static void disk_stall(struct scene *s, unsigned leads) {
        if (!leads)
                make_follower(s);
        set_disks(s, 2000, 2);
        CLAIM(nothing_happens(s, 2));
        set_disks(s, 2, 2);
        CLAIM(nothing_happens(s, 30));
}

static void short_fault(struct scene *s, unsigned fault) {
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(nothing_happens(s, 2));
        us_set_fault(&s->w, s->sick, fault, false);
        CLAIM(nothing_happens(s, 30));
}

static void overload(struct scene *s, unsigned fault) {
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(nothing_happens(s, 300));
}

static void shared_fault(struct scene *s, unsigned fault) {
        for (size_t i = 0; i < s->w.n - s->w.witness; i++)
                us_set_fault(&s->w, i, fault, true);
        CLAIM(nothing_happens(s, 120));
}

static void defragmentation(struct scene *s, unsigned ms) {
        s->its->busy = true;
        set_disks(s, ms, 2);
        CLAIM(nothing_happens(s, 55));
        CLAIM(within(s, 20, leader_has_changed)); /* patience has a limit */
}

static void rollout(struct scene *s, unsigned fault) {
        s->w.m[s->sick].node.self.maintenance = true;
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(nothing_happens(s, 50));
        us_set_fault(&s->w, s->sick, fault, false);
        s->w.m[s->sick].node.self.maintenance = false;
        CLAIM(nothing_happens(s, 30));
}

static void disks_in_turn(struct scene *s, unsigned ms) {
        for (size_t minute = 0; minute < 6; minute++) {
                s->w.roles[minute % s->w.n].fsync_us = MS(ms);
                us_run(&s->w, US_SEC(20));
                set_disks(s, 2, 2);
                us_run(&s->w, US_SEC(40));
        }
        CLAIM(s->w.moves == 0 && totals(s).aborts == 0);
}

static void after_burst(struct scene *s, unsigned ms) {
        set_disks(s, 400, 2);
        CLAIM(within(s, 20, pods_have_left));
        set_disks(s, ms, 2);
        us_run(&s->w, US_SEC(20));
        CLAIM(s->w.m[s->sick].health.published == VRRP_HEALTHY);
        expect_return(s);
}

/* No pod can make one disk slow, so each burst is answered. */
static void disk_bursts(struct scene *s, unsigned ms) {
        for (int minute = 0; minute < 3; minute++) {
                s->took_us = 0;
                set_disks(s, ms, 2);
                CLAIM(within(s, 20, pods_have_left));
                set_disks(s, 2, 2);
                us_run(&s->w, US_SEC(42));
        }
}

/* One pod stalls whichever API server it uses, and reconnects to the next one after a reset. */
static void heavy_pod(struct scene *s, unsigned slow_seconds) {
        const size_t masters = count_masters(s);
        const uint64_t end_us = s->w.now_us + US_SEC(1200);
        unsigned visits = 0;

        for (size_t i = s->sick; s->w.now_us < end_us; i = (i + 1) % masters, visits++) {
                us_set_fault(&s->w, i, US_SLOW, true);
                us_run(&s->w, US_SEC(slow_seconds));
                us_set_fault(&s->w, i, US_SLOW, false);
                us_set_fault(&s->w, i, US_HANG, true);
                while (!s->w.m[i].roles.aborts && s->w.now_us < end_us)
                        us_run(&s->w, MS(100));
                us_set_fault(&s->w, i, US_HANG, false);
        }
        if (s->w.trace)
                printf("%u visits, %u moves of the VIP\n", visits, s->w.moves);
        CLAIM(visits <= 3 * masters + 1 && s->w.moves <= visits);
}

/* ---- second faults ---- */

static void others_are_lossy(struct scene *s, unsigned ms) {
        for (size_t i = 0; i < s->w.n - s->w.witness; i++)
                us_set_fault(&s->w, i, US_FIREWALL, i != s->sick);
        us_run(&s->w, US_SEC(16));
        set_disks(s, ms, 2);
        us_run(&s->w, US_SEC(60));
        CLAIM(totals(s).attempts == 0);
        us_set_fault(&s->w, 1 - s->sick, US_FIREWALL, false);
        CLAIM(within(s, 20, leader_has_changed) && s->w.leader == 1 - s->sick);
}

static void lossy_leader_slow_voter(struct scene *s, unsigned ms) {
        s->w.roles[s->w.n - 1].fsync_us = MS(ms);
        us_run(&s->w, US_SEC(30));
        lossy_leader(s, US_FIREWALL);
}

static void slowness_follows(struct scene *s, unsigned ms) {
        for (size_t i = 0; i < s->w.n; i++)
                s->w.roles[i].leader_fsync_us = MS(ms);
        us_run(&s->w, US_SEC(1800));
        CLAIM(totals(s).attempts <= 3 * s->w.n);
}

static void no_other_quorum(struct scene *s, unsigned fault) {
        for (size_t i = s->w.n / 2 + 1; i < s->w.n; i++)
                us_set_fault(&s->w, i, fault, true);
        us_run(&s->w, US_SEC(5));
        us_set_fault(&s->w, s->sick, US_FIREWALL, true);
        us_run(&s->w, US_SEC(60));
        CLAIM(totals(s).attempts == 0);
}

static void followers_apart(struct scene *s, unsigned ms) {
        for (size_t i = 0; i < s->w.n; i++)
                s->w.roles[i].reaches_only_leader = i != s->sick;
        set_disks(s, ms, 2);
        us_set_fault(&s->w, s->sick, US_FIREWALL, true);
        us_run(&s->w, US_SEC(60));
        CLAIM(totals(s).attempts == 0);
}

static void transfers_fail(struct scene *s, unsigned everywhere) {
        for (size_t i = 0; i < s->w.n; i++)
                s->w.roles[i].refuses_leadership = everywhere || i == 1 - s->sick;
        set_disks(s, 300, 2);
        if (!everywhere && !s->w.witness)
                CLAIM(within(s, 20, leader_has_changed));
        us_run(&s->w, US_SEC(600));
        CLAIM(totals(s).attempts <= 7);
}

/* `fault` US_FAULTS: only triarch-dns.service stops on the others. */
static void others_stop(struct scene *s, unsigned fault) {
        us_set_fault(&s->w, s->sick, US_CERTIFICATE, true);
        CLAIM(within(s, 20, pods_have_left));
        for (size_t i = 0; i < s->w.n - s->w.witness; i++)
                if (fault == US_FAULTS)
                        s->w.roles[i].service_stopped = true;
                else if (i != s->sick)
                        us_set_fault(&s->w, i, fault, true);
        expect_return(s);
}

const struct story single_stories[] = {
        STORY(slow_leader, 700),
        STORY(slow_leader, 300),
        STORY(lossy_leader, US_FIREWALL),
        STORY(slow_follower, 2000),
        STORY(not_serving, US_NO_ETCD),
        STORY(not_serving, US_ETCD_HANGS),
        STORY(not_serving, US_FIREWALL),
        STORY(not_serving, US_CERTIFICATE),
        STORY(not_serving, US_CLIENT_CA),
        STORY(not_serving, US_HANG),
        STORY(not_serving, US_CRASH),
        STORY(stuck, US_HANG),
        STORY(stuck, US_NO_ETCD),
        STORY(stuck, US_ETCD_HANGS),
        STORY(stuck, US_ETCD_EXITS),
        STORY(stuck_on_disk, 2000),
        STORY(holder_diverts, US_NO_ETCD),
        STORY(no_more_than_before, ELECTION),
        STORY(no_more_than_before, SLOW_LEADER),
        STORY(no_more_than_before, LINK_DROP),
        STORY(no_more_than_before, DEFRAGMENTATION),
        STORY(no_more_than_before, SLOW_SERVER),
        STORY(no_more_than_before, STALLING_SERVER),
        STORY(no_more_than_before, LOAD_ON_VIP),
        STORY(others_do_not_read, US_NO_ETCD),
        STORY(equal_disks, 300),
        STORY(equal_disks, 700), /* only the leader stays ready */
        STORY(equal_disks, 2000),
        STORY(usable_disk, 15),
        STORY(usable_disk, 90),
        STORY(spike_on_slow_disk, 140),
        STORY(balancer_exits, 90),
        STORY(slow_majority, 300),
        STORY(disk_stall, true),
        STORY(disk_stall, false),
        STORY(short_fault, US_HANG),
        STORY(short_fault, US_NO_ETCD),
        STORY(short_fault, US_CRASH),
        STORY(overload, US_SLOW),
        STORY(overload, US_STALLS),
        STORY(shared_fault, US_LOAD_STALLS),
        STORY(shared_fault, US_NO_ETCD),
        STORY(shared_fault, US_FIREWALL),
        STORY(shared_fault, US_CERTIFICATE),
        STORY(shared_fault, US_CLIENT_CA),
        STORY(shared_fault, US_KMS),
        STORY(defragmentation, 700),
        STORY(rollout, US_CRASH),
        STORY(rollout, US_ETCD_EXITS),
        STORY(disks_in_turn, 120),
        STORY(after_burst, 60),
        STORY(after_burst, 200),
        STORY(disk_bursts, 300),
        STORY(heavy_pod, 0),
        STORY(heavy_pod, 5),
        STORY(others_are_lossy, 300),
        STORY(others_are_lossy, 1000),
        STORY(lossy_leader_slow_voter, 130),
        STORY(lossy_leader_slow_voter, 300),
        STORY(slowness_follows, 150),
        STORY(no_other_quorum, US_POWER),
        STORY(no_other_quorum, US_ETCD_HANGS),
        STORY(followers_apart, 2),
        STORY(followers_apart, 300),
        STORY(transfers_fail, true),
        STORY(transfers_fail, false),
        STORY(others_stop, US_FAULTS),
        STORY(others_stop, US_CRASH),
        STORY(others_stop, US_CERTIFICATE),
};
const size_t n_single_stories = ARRAY_SIZE(single_stories);
