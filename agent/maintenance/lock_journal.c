#include "agent/maintenance/lock_journal.h"

static const struct {
        const char *word;
        enum lock_stops stops;
} steps[LOCK_STEPS] = {
        [LOCK_STEP_NONE] = { "none", LOCK_STOPS_NOTHING },
        [LOCK_STEP_FILES] = { "files", LOCK_STOPS_NOTHING },
        [LOCK_STEP_CONTROLLER_MANAGER] = { "controller-manager", LOCK_STOPS_CONTROLLERS },
        [LOCK_STEP_SCHEDULER] = { "scheduler", LOCK_STOPS_CONTROLLERS },
        [LOCK_STEP_APISERVER] = { "apiserver", LOCK_STOPS_APISERVER },
        [LOCK_STEP_ETCD] = { "etcd", LOCK_STOPS_ETCD },
        [LOCK_STEP_COMMAND] = { "command", LOCK_STOPS_MACHINE },
        [LOCK_STEP_MAINTENANCE] = { "maintenance", LOCK_STOPS_MACHINE },
        [LOCK_STEP_DEFRAGMENT] = { "defragment", LOCK_STOPS_ETCD },
        [LOCK_STEP_NEW_HOST] = { "new-host", LOCK_STOPS_CONTROLLERS },
        [LOCK_STEP_NEW_CREDENTIALS] = { "new-credentials", LOCK_STOPS_NOTHING },
        [LOCK_STEP_NEW_ETCD] = { "new-etcd", LOCK_STOPS_ETCD },
        [LOCK_STEP_NEW_APISERVER] = { "new-apiserver", LOCK_STOPS_APISERVER },
        [LOCK_STEP_NEW_CONTROLLER_MANAGER] = { "new-controller-manager", LOCK_STOPS_CONTROLLERS },
        [LOCK_STEP_NEW_SCHEDULER] = { "new-scheduler", LOCK_STOPS_CONTROLLERS },
        [LOCK_STEP_NEW_KUBELET] = { "new-kubelet", LOCK_STOPS_MACHINE },
        [LOCK_STEP_NEW_AGENT] = { "new-agent", LOCK_STOPS_MACHINE },
};

const char *lock_step_word(enum lock_step s) {
        return steps[s].word;
}

enum lock_stops lock_step_stops(enum lock_step s) {
        return steps[s].stops;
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
        bool stops = lock_step_stops(j->due.step) != LOCK_STOPS_NOTHING;

        return (stops && j->phase >= LOCK_BEGUN && j->phase <= LOCK_HALTED) ||
               j->phase == LOCK_UNRECOGNIZED || j->rescue;
}
