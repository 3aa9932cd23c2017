#!/bin/bash
# The agent of the active machine ends: stopped, killed, frozen. The address leaves in each case.
# Level: long, timed
# Frugal
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

moved() {
        one_holder && ! holder_is "$active"
}

gone() {
        ! machine_has_vip "$1"
}

agent_pid() {
        on "$1" systemctl show -p MainPID --value triarch-agent
}

stop() {
        active=$(vip_holders)
        mark
        on "$active" systemctl stop triarch-agent
        wait_until 60 moved || fail "the address did not move"
        next=$(vip_holders)
        sleep 0.3
        measure
        say "  systemctl stop: $active -> $next, gap $gap_ms ms (with nothing happening $calm_ms ms), two MACs $overlap_ms ms"
        on "$active" systemctl start triarch-agent
        cluster_settle
        holder_is "$next" || fail "the address went back to $(vip_holders)"
}

# Frozen: first with systemd's watchdog, then without it, when the kernel's lifetime of the address is all.
freeze() {
        local pid gone_ms

        active=$(vip_holders)
        pid=$(agent_pid "$active")
        mark
        on "$active" kill -STOP "$pid"
        if wait_until 10 gone "$active"; then
                gone_ms=$((($(now_ns) - mark_ns) / 1000000))
        else
                gone_ms=never
                fail "$active still has the address"
        fi
        wait_until 10 moved || fail "nobody else took the address"
        measure
        say "  SIGSTOP $1 on $active: the address left after $gone_ms ms, now at $(vip_holders), gap $gap_ms ms, two MACs $overlap_ms ms"
        on "$active" kill -CONT "$pid" 2>/dev/null || true
}

cluster_ensure
capture_start
probe_start
for _ in $(few 2 5); do
        within 80 stop
done

active=$(vip_holders)
mark
on "$active" sh -c 'kill -KILL $(systemctl show -p MainPID --value triarch-agent)'
sleep 1
cluster_settle
measure
say "  kill -9 on $active: now at $(vip_holders), gap $gap_ms ms, two MACs $overlap_ms ms, changes of owner $takeovers"

freeze "with the watchdog"
cluster_settle
next=host1
! holder_is host1 || next=host2
on "$next" mkdir -p /run/systemd/system/triarch-agent.service.d
on "$next" sh -c 'printf "[Service]\nWatchdogSec=0\n" >/run/systemd/system/triarch-agent.service.d/lab.conf
        systemctl daemon-reload; systemctl restart triarch-agent'
cluster_settle
timed on "$next" triarch vip move "$next"
wait_until 10 holder_is "$next" || fail "the address does not come to $next: $(cat "$log")"
freeze "without the watchdog"
on "$next" sh -c 'rm /run/systemd/system/triarch-agent.service.d/lab.conf; systemctl daemon-reload; systemctl restart triarch-agent'
cluster_settle
finish
