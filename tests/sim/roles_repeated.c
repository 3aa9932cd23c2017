/* Stories about faults in a row: the action against one must not make the next one worse. */
#include "tests/sim/roles_clients.h"
#include "tests/sim/roles_scene.h"

static size_t count_paused(const struct scene *s) {
        size_t n = 0;

        for (size_t i = 0; i < s->w.n; i++)
                n += reset_pause_left_us(&s->w.m[i].roles.pause, s->w.now_us) > 0;
        return n;
}

static bool aborts(const struct scene *s) {
        return s->w.m[s->sick].roles.aborts;
}

/* The fault ends with the reset, as a pod's load would. */
static void until_reset(struct scene *s, size_t master, enum us_fault fault) {
        const size_t sick = s->sick;

        s->sick = master;
        s->took_us = 0;
        us_set_fault(&s->w, master, fault, true);
        CLAIM(within(s, 7, aborts));
        us_set_fault(&s->w, master, fault, false);
        s->sick = sick;
}

static void expect_reset_of_hang(struct scene *s) {
        us_run(&s->w, US_SEC(15));
        CLAIM(count_paused(s) == 0);
        until_reset(s, s->sick, US_HANG);
}

static void hang_after(struct scene *s, unsigned fault) {
        until_reset(s, s->sick, fault);
        expect_reset_of_hang(s);
        expect_reset_of_hang(s);
}

/* Its reads still stall for a moment when its link is back. */
static void hang_after_isolation(struct scene *s, unsigned seconds) {
        us_set_fault(&s->w, s->sick, US_ISOLATED, true);
        us_set_fault(&s->w, s->sick, US_ETCD_HANGS, true);
        us_run(&s->w, US_SEC(20));
        us_set_fault(&s->w, s->sick, US_ISOLATED, false);
        us_run(&s->w, US_SEC(seconds));
        us_set_fault(&s->w, s->sick, US_ETCD_HANGS, false);
        expect_reset_of_hang(s);
}

static void fault_in_turn(struct scene *s, enum us_fault fault) {
        until_reset(s, s->sick, fault);
        us_run(&s->w, US_SEC(12));
        until_reset(s, 1 - s->sick, fault);
}

static void hang_after_turns(struct scene *s, unsigned fault) {
        fault_in_turn(s, fault);
        expect_reset_of_hang(s);
}

/* Two virtual machines on one host. */
static void hang_after_pair(struct scene *s, unsigned fault) {
        if (count_masters(s) == 2)
                return;
        us_set_fault(&s->w, 1 - s->sick, fault, true);
        us_run(&s->w, MS(300));
        until_reset(s, s->sick, fault);
        us_run(&s->w, US_SEC(3));
        us_set_fault(&s->w, 1 - s->sick, fault, false);
        expect_reset_of_hang(s);
}

static void start_pause(struct scene *s) {
        fault_in_turn(s, US_HANG);
        us_run(&s->w, US_SEC(12));
        CLAIM(count_paused(s) == s->w.n);
}

static void pause_is_shared(struct scene *s, unsigned restarted) {
        start_pause(s);
        us_set_fault(&s->w, restarted, US_POWER, true);
        us_set_fault(&s->w, restarted, US_POWER, false);
        us_run(&s->w, US_SEC(20));
        CLAIM(count_paused(s) == s->w.n);
        until_reset(s, s->sick, US_NO_ETCD); /* only a hang can be a pod's load */
        us_run(&s->w, US_SEC(75));
        expect_reset_of_hang(s);
}

static bool is_failed_target(const struct scene *s) {
        return s->w.m[s->w.holder].roles.diversion.failed >> s->sick & 1;
}

static void diverted_in_pause(struct scene *s, unsigned fault) {
        start_pause(s);
        s->sick = (s->w.holder + 1) % count_masters(s);
        s->took_us = 0;
        CLAIM(!is_failed_target(s));
        us_set_fault(&s->w, s->sick, fault, true);
        CLAIM(within(s, 3, is_failed_target));
}

/* Only the reads notice this stall, because /readyz answers from its cache. */
static void stall_reads(struct us_world *w, size_t master, bool on) {
        us_set_fault(w, master, US_NO_ETCD, on);
        for (size_t i = 0; i < w->n; i++)
                w->by_vip[i][master] = w->by_node_ip[i][master] =
                        on ? TAKEOVER_ANSWER_READY : TAKEOVER_ANSWER_NONE;
}

/* Stalls each holder twelve times. With `in_turn`, the former holder has a minor fault and is no successor.
 */
static void stall_holders(struct scene *s, unsigned ms, bool in_turn) {
        for (int i = 0; i < 12; i++) {
                const size_t holder = s->w.holder;
                const unsigned moves = s->w.moves;
                const uint64_t moved_us = s->w.moved_us;

                stall_reads(&s->w, holder, true);
                us_run(&s->w, MS(ms));
                stall_reads(&s->w, holder, false);
                us_run(&s->w, US_SEC(2));
                for (size_t k = 0; in_turn && s->w.holder != holder && k < s->w.n; k++)
                        us_set_fault(&s->w, k, US_DISK_SPACE, k == holder);
                us_run(&s->w, US_SEC(4));
                if (moves > 0 && s->w.moves > moves)
                        CLAIM(s->w.moved_us - moved_us >= US_SEC(moves < 3 ? 10 : 30));
        }
        CLAIM(s->w.moves >= 3);
}

static void short_stalls(struct scene *s, unsigned ms) {
        stall_holders(s, ms, false);
}

static void short_stalls_in_turn(struct scene *s, unsigned ms) {
        stall_holders(s, ms, true);
}

enum mode { ENABLED, REPORT };

static void waits(struct scene *s, unsigned mode) {
        const char *violated;

        s->w.keeps_endpoints = mode != ENABLED;
        violated = clients_compare_waits(&s->w);
        claim(s, !violated, violated);
}

const struct story repeated_stories[] = {
        STORY(hang_after, US_HANG),
        STORY(hang_after, US_ETCD_EXITS),
        STORY(hang_after_isolation, 6),
        STORY(hang_after_turns, US_ETCD_EXITS),
        STORY(hang_after_pair, US_HANG),
        STORY(pause_is_shared, 0),
        STORY(diverted_in_pause, US_HANG),
        STORY(diverted_in_pause, US_POWER),
        STORY(short_stalls, 3000),
        STORY(short_stalls_in_turn, 3000),
        STORY(waits, ENABLED),
        STORY(waits, REPORT),
};
const size_t n_repeated_stories = ARRAY_SIZE(repeated_stories);
