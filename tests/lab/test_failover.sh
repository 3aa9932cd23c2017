#!/bin/bash
# The VIP leaves a master whose API server is killed, whose agent is stopped, killed or frozen, or whose clock drifts. It stays when all
# clocks drift together. Each fault has one trial with real systemd and Kubernetes; tests/bench/failover repeats them.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

# Runs `FAULT HOLDER ARGUMENT...`, and measures until only another master has the VIP.
fail_over() { # SECONDS FAULT [ARGUMENT...]
        active=$(vip_holders)
        mark
        "$2" "$active" "${@:3}"
        wait_until "$1" vip_has_left "$active" || fail "${*:2}: the VIP did not leave $active"
        sleep 0.5
        measure
        say "  ${*:2}: $active -> $(vip_holders), gap $gap_ms ms ($calm_ms ms without a fault), two holders for $overlap_ms ms"
}

# Sets closed_ms, the time until the server's sockets are closed. The kernel frees a killed process's memory first, which takes
# up to 300 ms on some virtual machines. Until then, no check can tell a dead server from a busy one.
api_kill() { # MACHINE
        closed_ms=$(on "$1" python3 -c '
import os, select, signal, socket, sys, time
connection = socket.create_connection(("127.0.0.1", 6443))
killed = time.monotonic()
os.kill(int(sys.argv[1]), signal.SIGKILL)
select.select([connection], [], [])
print(int((time.monotonic() - killed) * 1000))' "$(on "$1" pgrep -x kube-apiserver)")
}

killed_api_server() {
        fail_over 60 api_kill
        [ "$gap_ms" = none ] || gap_ms=$((${gap_ms%.*} - closed_ms))
        say "  the kernel closed its sockets after $closed_ms ms, and the VIP answered $gap_ms ms later"
        on "$active" systemctl restart kubelet # resets its back-off, which would grow to five minutes
        cluster_settle
}

stopped_agent() {
        local next

        fail_over 60 on systemctl stop triarch-agent
        next=$(vip_holders)
        on "$active" systemctl start triarch-agent
        cluster_settle
        expect "the VIP stays on $next" holder_is "$next"
}

signal_agent() { # MACHINE SIGNAL
        on "$1" systemctl kill --kill-whom main --signal "$2" triarch-agent
}

killed_and_frozen_agent() {
        signal_agent "$(vip_holders)" KILL
        sleep 1
        cluster_settle
        fail_over 10 signal_agent STOP
        cluster_settle # systemd's watchdog restarts the agent

        # Without the watchdog, the cleaner removes the VIP.
        printf '[Service]\nWatchdogSec=0\n' | on "$active" install -D -m 0644 /dev/stdin /run/systemd/system/triarch-agent.service.d/lab.conf
        on "$active" sh -c 'systemctl daemon-reload && systemctl restart triarch-agent'
        cluster_settle
        move_vip "$active"
        fail_over 10 signal_agent STOP
        signal_agent "$active" CONT
        cluster_settle
}

# Prints a Python expression about c, the clock check in the master's status, and now_ms, the time of that status.
clock_check() { # MASTER EXPRESSION
        on "$1" triarch status -o json | python3 -c '
import datetime, json, sys
status = json.load(sys.stdin)
c, = (check for check in status["checks"] if check["name"] == "clock")
now_ms = int(datetime.datetime.fromisoformat(status["time"][:-1] + "+00:00").timestamp() * 1000)
print(eval(sys.argv[1]))' "$2"
}

refused_with_both_times() {
        [ "$status" != 0 ] && [ "$(grep -Eo '[0-9]{2}:[0-9]{2}:[0-9]{2}' "$log" | wc -l)" -ge 2 ]
}

one_clock_drifts() {
        local beyond_ms delay_ms

        active=$(vip_holders)
        bend "$active" 0 0.05
        # The agent compares with the other masters' clocks, so its offset differs from chronyd's by a few ms.
        wait_until 120 clock_beyond "$active" 120 || fail "chronyd of $active does not follow"
        beyond_ms=$(date +%s%3N)
        wait_until 120 vip_has_left "$active" || give_up "the VIP leaves a master whose clock drifts"
        expect "the history has that move, with the reason" grep "^$active .*: clock" <(moves 120000)
        expect "the clock check is degraded" [ "$(clock_check "$active" 'c["class"]')" = degraded ]
        delay_ms=$(clock_check "$active" "now_ms - c['classMs'] - $beyond_ms")
        expect "within two polls: $delay_ms ms" [ "$delay_ms" -lt 2000 ]
        shown=0 run "$active" status
        expect "status shows the offset from the other masters" said degraded 'clock.*[0-9.]+ ?m?s' "the other masters' clocks \(limit"
        expect "the metrics say degraded" [ "$(metric "$active" 'triarch_class{class="degraded"}')" = 1 ]

        run "$active" init "${init_options[@]}"
        expect "init is refused, and shows both times" refused_with_both_times
        on "$active" mv /etc/kubernetes/pki/apiserver.crt /root/kept
        run "$active" init phase certs apiserver "${init_options[@]}"
        expect "so is signing a certificate" refused_with_both_times
        expect "no certificate was created" on "$active" test ! -e /etc/kubernetes/pki/apiserver.crt
        on "$active" mv /root/kept /etc/kubernetes/pki/apiserver.crt
        bend "$active"
        wait_clocks "$active"
}

ms_since_mark() {
        echo $((($(now_ns) - mark_ns) / 1000000))
}

# A master that stalls loses the VIP rightly, so only two reasons count: a clock, and the preemption of a healthy master.
no_needless_move() {
        ! grep -E '^[^:]*: clock|healthy: preempted by a member' <(moves "$(ms_since_mark)")
}

clock_checks_are_steady() {
        local name

        for name in "${machines[@]}"; do
                [ "$(clock_check "$name" "c['classMs'] >= $(ms_since_mark)")" = True ] || return 1
        done
}

# Meanwhile the agent of $active waits for a minute before it trusts its clock again.
all_clocks_drift() {
        local ms

        mark
        bend "${machines[*]}" 0 0.025
        wait_until 120 clock_beyond "$(vip_holders)" 100 || fail "chronyd does not follow"
        sleep 4 # four polls of the agents
        expect "no clock check changes when all clocks drift beyond the limit" clock_checks_are_steady
        # They return as slowly, because each chronyd would see a step at a different moment.
        ms=$(ms_since_mark)
        bend "${machines[*]}" "$((25 * ms))e-6" -0.025
        sleep "${ms}e-3"
        bend "${machines[*]}"
        wait_clocks
        expect "nor when they return" clock_checks_are_steady
        cluster_settle
        expect "the VIP moved neither for the clocks, nor back to $active" no_needless_move
}

cluster_ensure
capture_start
probe_start
within 100 killed_api_server
within 80 stopped_agent
killed_and_frozen_agent
watch_end
one_clock_drifts
all_clocks_drift
finish
