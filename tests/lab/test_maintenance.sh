#!/bin/bash
# `triarch maintenance run -- systemctl reboot` on all masters at the same moment: they reboot one after the other, each when the one
# before is well again, while a client opens new connections through the address all the time.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
lab_enter "$@"

boots() {
        local name

        for name in "${machines[@]}"; do
                on "$name" cat /proc/sys/kernel/random/boot_id
        done
}

# A machine that runs, and whose API server answers: a leader of etcd that has gone is followed within a moment.
serves() {
        machine_running "$1" && wait_until 5 livez "${machine_address[$1]}" && machine_running "$1"
}

# At each reboot, notes the masters that did not serve at that moment.
watch_reboots() {
        local name other silent

        tail -s 0.1 --pid $$ -f "$lab_state/reboots" | while read -r name; do
                silent=
                for other in "${machines[@]}"; do
                        [ "$other" = "$name" ] || serves "$other" || silent+=" $other"
                done
                say "$name$silent" >>"$lab_state/rebooted"
        done
}

all_rebooted() {
        [ "$(wc -l <"$lab_state/rebooted")" -ge 3 ]
}

cluster_ensure
capture_start
probe_start
: >"$lab_state/reboots"
: >"$lab_state/rebooted"
watch_reboots &
before=$(boots)
mark
for name in "${machines[@]}"; do
        on "$name" triarch maintenance run -- systemctl reboot >"$lab_out/$test_name.$name" 2>&1 </dev/null &
done
wait_until 800 all_rebooted || fail "not all have rebooted: $(xargs <"$lab_state/rebooted")"
state 120 whole || fail "the cluster is not whole"
measure
say "  reboots: $(xargs <"$lab_state/rebooted"); longest gap $gap_ms ms (with nothing happening $calm_ms ms), two owners $overlap_ms ms"
for name in "${machines[@]}"; do
        sed "s/^/  $name: /" "$lab_out/$test_name.$name"
done
expect "each has rebooted once, while the two others served" [ "$(sort "$lab_state/rebooted" | xargs)" = "${machines[*]}" ]
expect "they have other boot ids" [ "$(sort <<<"$before"$'\n'"$(boots)" | uniq -u | wc -l)" = 6 ]
expect "never two owners" [ "${overlap_ms%.*}" -lt 1 ]
[ "$gap_ms" != none ] && [ "${gap_ms%.*}" -lt 300 ] || fail "a planned move takes less than 300 ms"
finish
