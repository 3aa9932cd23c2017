#include "agent/maintenance/lock_journal.h"

static const struct {
        const char *word;
        enum turn_stops stops;
} steps[TURN_STEPS] = {
        [TURN_STEP_NONE] = { "none", TURN_STOPS_NOTHING },
        [TURN_STEP_FILES] = { "files", TURN_STOPS_NOTHING },
        [TURN_STEP_CONTROLLER_MANAGER] = { "controller-manager", TURN_STOPS_CONTROLLERS },
        [TURN_STEP_SCHEDULER] = { "scheduler", TURN_STOPS_CONTROLLERS },
        [TURN_STEP_APISERVER] = { "apiserver", TURN_STOPS_APISERVER },
        [TURN_STEP_ETCD] = { "etcd", TURN_STOPS_ETCD },
        [TURN_STEP_COMMAND] = { "command", TURN_STOPS_MACHINE },
        [TURN_STEP_MAINTENANCE] = { "maintenance", TURN_STOPS_MACHINE },
        [TURN_STEP_DEFRAGMENT] = { "defragment", TURN_STOPS_ETCD },
        [TURN_STEP_NEW_HOST] = { "new-host", TURN_STOPS_CONTROLLERS },
        [TURN_STEP_NEW_CREDENTIALS] = { "new-credentials", TURN_STOPS_NOTHING },
        [TURN_STEP_NEW_ETCD] = { "new-etcd", TURN_STOPS_ETCD },
        [TURN_STEP_NEW_APISERVER] = { "new-apiserver", TURN_STOPS_APISERVER },
        [TURN_STEP_NEW_CONTROLLER_MANAGER] = { "new-controller-manager", TURN_STOPS_CONTROLLERS },
        [TURN_STEP_NEW_SCHEDULER] = { "new-scheduler", TURN_STOPS_CONTROLLERS },
        [TURN_STEP_NEW_KUBELET] = { "new-kubelet", TURN_STOPS_MACHINE },
        [TURN_STEP_NEW_AGENT] = { "new-agent", TURN_STOPS_MACHINE },
};

const char *turn_step_word(enum turn_step s) {
        return steps[s].word;
}

enum turn_stops turn_step_stops(enum turn_step s) {
        return steps[s].stops;
}

const char *turn_stops_word(enum turn_stops s) {
        static const char *const words[] = {
                [TURN_STOPS_NOTHING] = "nothing",     [TURN_STOPS_CONTROLLERS] = "controllers",
                [TURN_STOPS_APISERVER] = "apiserver", [TURN_STOPS_ETCD] = "etcd",
                [TURN_STOPS_MACHINE] = "machine",
        };

        return words[s];
}

const char *turn_phase_word(enum turn_phase p) {
        static const char *const words[] = {
                [TURN_IDLE] = "idle",       [TURN_ASKING] = "asking",   [TURN_READY] = "ready",
                [TURN_BEGUN] = "begun",     [TURN_PROVING] = "proving", [TURN_TAKING_BACK] = "taking-back",
                [TURN_HELD] = "held",       [TURN_ENDING] = "ending",   [TURN_LATER] = "later",
                [TURN_STRANGE] = "strange",
        };

        return words[p];
}

bool turn_busy(const struct turn_journal *j) {
        bool stops = turn_step_stops(j->due.step) != TURN_STOPS_NOTHING;

        return (stops && j->phase >= TURN_BEGUN && j->phase <= TURN_HELD) || j->phase == TURN_STRANGE ||
               j->rescue;
}
