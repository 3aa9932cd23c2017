#!/bin/bash
# One master gets each fault of sick_faults.sh, and its clients must recover within the targets.
# The case "harmless" shows that triarch takes no role from a master that needs no help, and that Kubernetes' own behavior
# returns when triarch stops. The case "maintenance" shows which master may begin maintenance while a disk is slow.
#   FAULTS="NAME..."  only these faults
# Level: long, timed
# Case harmless: long, timed
# Case maintenance: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/sick_faults.sh
source "$lab_dir/sick_faults.sh"

check_round() {
        say "    since $(date -d "@$began" +%T):"
        actions_since "$began" | sed 's/^/    /'
        expect "that is at most $target" [ "$value" -le "$target" ]
        [[ $name != fsync-* ]] || expect "status names the disk of $broken" poll 10 names_only_the_slow_disk
}

run_faults() {
        local fault

        for fault in ${FAULTS:-"${sick_faults[@]%% *}"}; do
                cluster_settle
                sick_round "$fault" check_round
        done
        for fault in etcd_leader_transfers api_endpoint_withdrawals api_connections_reset; do
                [ -n "${FAULTS:-}" ] || expect "the metric counts $fault" [ "$(total "$fault")" -gt 0 ]
        done
}

nothing_happens() { # DESCRIPTION SECONDS COMMAND...
        "${@:3}"
        sleep "$2"
        heal
        expect "nothing happens: $1" diff /dev/null <(actions_since "${checked:-0}")
        checked=$EPOCHSECONDS
}

usable_disks() {
        local name

        slow_disk 15ms
        for name in $(other_masters "$broken"); do
                broken=$name slow_disk 1ms
        done
}

stall() {
        slow_disk 2s
        sleep 2
        heal
}

election() {
        freeze etcd
        sleep 2
        heal
}

link_drop() {
        ip link set "vb-$broken" down
        sleep 1
        ip link set "vb-$broken" up
}

succeeds() { # ARGUMENT...
        shown=1 run "$broken" "$@"
        expect "triarch $1 succeeds" exited 0
}

roll_out() {
        edit "$broken" 'argument("apiServer", "v", "1")'
        succeeds config apply -f /root/F "${quickly[@]}"
}

# Prints the warnings and errors of etcd and the API servers, except those about a slow machine.
complaints() {
        local name

        for name in "${machines[@]}"; do
                on "$name" sh -c 'cat /var/log/pods/kube-system_etcd-*/*/*.log /var/log/pods/kube-system_kube-apiserver-*/*/*.log'
        done | grep -E '"level":"(warn|error)"|WARNING|error| F [WE][0-9]{4} ' | grep -vE 'took too long|request stats|slow disk'
}

is_quiet() {
        complaints >"$lab_state/complaints"
        sleep 20
        diff "$lab_state/complaints" <(complaints)
}

stays_in_service() {
        api_endpoints_are 3 && sleep 2 && api_endpoints_are 3
}

run_harmless() {
        local holder

        nothing_happens "the joins" 0 true
        expect "the idle cluster's etcd and API servers log no warning" is_quiet
        choose_sick_master leader
        start_clients
        nothing_happens "all disks take 300 ms" 30 on_all slow_disk 300ms
        choose_sick_master leader
        holder=$(vip_holders)
        nothing_happens "the leader's disk takes 15 ms, and the others 1 ms" 20 usable_disks
        nothing_happens "one stall of 2 s" 15 stall
        choose_sick_master leader
        nothing_happens "an election in etcd" 10 election
        choose_sick_master leader
        nothing_happens "the leader's link drops for a second" 10 link_drop
        choose_sick_master follower
        nothing_happens "a follower's link drops for a second" 10 link_drop
        expect "none of these has moved the VIP" holder_is "$holder"
        choose_sick_master leader
        nothing_happens "overload" 30 overload
        cluster_settle
        nothing_happens "a snapshot" 0 succeeds snapshot save /root/snapshot
        nothing_happens "a defragmentation" 0 succeeds maintenance defragment
        nothing_happens "a rollout" 5 roll_out

        choose_sick_master follower
        drop input iifname host0 tcp dport 6443
        expect "a master with a blocked port leaves the Service" poll 90 api_endpoints_are 2
        on_all script 'systemctl stop triarch-dns'
        expect "and returns when triarch's services stop" poll 20 stays_in_service
}

waits_for_the_slow_disk() { # MASTER
        timed on "$1" timeout 10 triarch maintenance begin
        cat "$log"
        [ "$status" = 124 ] && grep -q "depend on the member on $broken.*fsync takes" "$log"
}

reports_very_slow_disk() { # MASTER
        timed on "$1" triarch vip status -o json
        grep -E '"fsyncMs": *[0-9]{4}' "$log"
}

lock_is_free() {
        timed on "$kubectl_on" triarch maintenance status -o json
        grep -E '"turn": *null' "$log"
}

# A disk may stay slow for months, so it blocks the others only if writes would fail. Its own master is never blocked.
run_maintenance() {
        local holder

        choose_sick_master follower
        start_clients
        slow_disk 300ms
        expect "status names the disk of $broken" poll 60 names_only_the_slow_disk
        holder=$(vip_holders)
        expect "maintenance runs on $holder" on "$holder" timeout 120 triarch maintenance run -- true
        expect "the VIP has moved to the healthy master" holder_is "$(other_masters "$holder" | grep -vx "$broken")"
        expect "$holder releases the lock" poll 180 lock_is_free
        heal

        slow_disk 1500ms
        expect "the agents measure the slower disk" poll 60 reports_very_slow_disk "$holder"
        expect "maintenance on $holder waits for it" poll 60 waits_for_the_slow_disk "$holder"
        expect "$broken gets the lock" on "$broken" timeout 120 triarch maintenance begin
        expect "and shows the status" on "$broken" timeout 60 triarch maintenance status
        expect "and can end its maintenance" on "$broken" timeout 60 triarch maintenance end
        heal
}

cluster_ensure
if ! machine_running "$worker"; then
        worker_boot
        worker_join
fi
"run_${TEST_CASE:-faults}"
finish
