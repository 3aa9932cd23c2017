#!/bin/bash
# The API server process of the active machine is killed: the address moves.
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

moved() {
        one_holder && ! holder_is "$active"
}

api_kill() {
        on "$1" pkill -KILL -x kube-apiserver
}

trial() {
        active=$(vip_holders)
        mark
        api_kill "$active"
        wait_until 60 moved || fail "the address did not move"
        sleep 0.5
        measure
        say "  API server killed: $active -> $(vip_holders), gap $gap_ms ms (with nothing happening $calm_ms ms), two MACs $overlap_ms ms"
        on "$active" systemctl restart kubelet # resets its back-off, which would grow to five minutes
        cluster_settle
}

cluster_ensure
capture_start
probe_start
for _ in $(few 2 5); do
        within 150 trial
done
finish
