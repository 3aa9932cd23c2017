#include "agent/lifecycle/maintenance/lock_journal.h"

static const struct lock_step_type steps[LOCK_STEP_ROLLOUT] = {
        [LOCK_STEP_NONE] = { "none", LOCK_STOPS_NOTHING, false },
        [LOCK_STEP_FILES] = { "files", LOCK_STOPS_NOTHING, false },
        [LOCK_STEP_CONTROLLER_MANAGER] = { "controller-manager", LOCK_STOPS_CONTROLLERS, false },
        [LOCK_STEP_SCHEDULER] = { "scheduler", LOCK_STOPS_CONTROLLERS, false },
        [LOCK_STEP_APISERVER] = { "apiserver", LOCK_STOPS_APISERVER, false },
        [LOCK_STEP_ETCD] = { "etcd", LOCK_STOPS_ETCD, false },
        [LOCK_STEP_COMMAND] = { "command", LOCK_STOPS_MACHINE, false },
        [LOCK_STEP_MAINTENANCE] = { "maintenance", LOCK_STOPS_MACHINE, false },
        [LOCK_STEP_DEFRAGMENT] = { "defragment", LOCK_STOPS_ETCD, false },
};

const char *lock_step_word(enum lock_step s) {
        return steps[s].word;
}

enum lock_stops lock_step_stops(enum lock_step s) {
        return steps[s].stops;
}

const struct lock_step_type *lock_due_type(const struct lock_due *due) {
        return due->step == LOCK_STEP_ROLLOUT ? due->type : &steps[due->step];
}

const char *lock_stops_word(enum lock_stops s) {
        static const char *const words[] = {
                [LOCK_STOPS_NOTHING] = "nothing",     [LOCK_STOPS_CONTROLLERS] = "controllers",
                [LOCK_STOPS_APISERVER] = "apiserver", [LOCK_STOPS_ETCD] = "etcd",
                [LOCK_STOPS_MACHINE] = "machine",
        };

        return words[s];
}

const char *lock_phase_word(enum lock_phase p) {
        static const char *const words[] = {
                [LOCK_IDLE] = "idle",         [LOCK_ASKING] = "asking",
                [LOCK_READY] = "ready",       [LOCK_BEGUN] = "begun",
                [LOCK_VERIFYING] = "proving", [LOCK_ROLLING_BACK] = "taking-back",
                [LOCK_HALTED] = "held",       [LOCK_ENDING] = "ending",
                [LOCK_LATER] = "later",       [LOCK_UNRECOGNIZED] = "strange",
        };

        return words[p];
}

bool lock_busy(const struct lock_journal *j) {
        bool stops = lock_due_stops(&j->due) != LOCK_STOPS_NOTHING;

        return (stops && j->phase >= LOCK_BEGUN && j->phase <= LOCK_HALTED) ||
               j->phase == LOCK_UNRECOGNIZED || j->rescue;
}
