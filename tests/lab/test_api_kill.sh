#!/bin/bash
# The API server process of the active machine is killed: the address moves.
# Level: long, timed
# Frugal
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

moved() {
        one_holder && ! holder_is "$active"
}

# Prints the milliseconds until the server's sockets are closed. The kernel frees a killed process's memory first, which takes
# up to 300 ms on some virtual machines. Until then, no check can tell a dead server from a busy one.
api_kill() { # MACHINE
        on "$1" python3 -c '
import os, select, signal, socket, sys, time
connection = socket.create_connection(("127.0.0.1", 6443))
killed = time.monotonic()
os.kill(int(sys.argv[1]), signal.SIGKILL)
select.select([connection], [], [])
print(int((time.monotonic() - killed) * 1000))' "$(on "$1" pgrep -x kube-apiserver)"
}

trial() {
        active=$(vip_holders)
        mark
        closed_ms=$(api_kill "$active")
        wait_until 60 moved || fail "the address did not move"
        sleep 0.5
        measure
        say "  API server killed: $active -> $(vip_holders), gap $gap_ms ms (with nothing happening $calm_ms ms), two MACs $overlap_ms ms"
        [ "$gap_ms" = none ] || gap_ms=$((${gap_ms%.*} - closed_ms))
        say "  the kernel closed its sockets after $closed_ms ms, and the VIP answered $gap_ms ms later"
        on "$active" systemctl restart kubelet # resets its back-off, which would grow to five minutes
        cluster_settle
}

cluster_ensure
capture_start
probe_start
for _ in $(few 2 5); do
        within 100 trial
done
finish
