#!/bin/bash
# `cluster readdress` with faults, on two masters and a witness: a canceled move, power losses in the middle, swapped addresses,
# and the way back. Then a rollout, a lost master, a recovery from a snapshot with the old addresses,
# the move of a single master, and a join. Two moves lose a master in the middle.
# Level: long, timed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/site.sh
source "$lab_dir/site.sh"
# shellcheck source=tests/lab/move.sh
source "$lab_dir/move.sh"

has_stage() { # MACHINE STAGE
        grep -q "\"stage\": \"$2\"" "$lab_state/$1/root/var/lib/triarch/readdress/journal.json"
}

ship() {
        ledger_start
        site_ship
        ledger_stop
        runtimes_start "${site_machines[@]}"
}

expect_intact() {
        cluster_settle 180 "${site_machines[@]}"
        expect "all $(wc -l <"$ledger") acknowledged writes survive" ledger_complete
        expect "so do the identities" [ "$(identities)" = "$before" ]
}

# Runs the command on all machines at the same time.
readdress_together() {
        local name runs=()

        for name in "${site_machines[@]}"; do
                on "$name" triarch cluster readdress /root/mapping >"$lab_out/$test_name.$name" 2>&1 &
                runs+=($!)
        done
        for name in "${runs[@]}"; do
                wait "$name" || { tail "$lab_out/$test_name".host*; fail "the masters move together"; finish; }
        done
}

readdress_without() { # NAME_OR_OLD_ADDRESS MACHINE...
        local name

        for name in "${@:2}"; do
                run "$name" cluster readdress /root/mapping --lost "$1"
        done
        expect "the majority moves" exited 0 'masters have moved'
}

join_witness() {
        read -ra words <<<"$(join_words)"
        run host3 join --witness "${words[@]}" "${join_options[@]}"
        cluster_settle
}

staged_files() { # MACHINE
        on "$1" find /etc /var/lib -name '.*.readdress'
}

kill_publisher() {
        machine_kill "$publisher"
}

is_locked() { # MACHINE
        ! on "$1" flock -n /run/triarch.lock true
}

use_podrunner
site_machines=("${machines[@]}") site_pool=()
cluster_make host1 host2
join_witness
runtimes_start "${machines[@]}"
edit host1 "agent['timeSync'] = {'servers': ['$server_address']}"
run host1 config apply -f /root/F "${quickly[@]}"
expect "the cluster has two generations" exited 0
on host1 triarch token create --node "host2=${machine_address[host2]}" >/dev/null # an etcd key with an address
before=$(identities)

say "a master fails to prepare, and all lose power in the middle"
mapping_to "$far_network" 24
ship
files=$(files_of "${machines[@]}")
on host2 mkdir /var/lib/etcd/member/snap/.db.readdress
readdress host2 host3
run host1 cluster readdress /root/mapping
expect "the last master names the failure of another" exited 1 'the move failed on host2: /var/lib/etcd/member/snap/db'
on host2 rmdir /var/lib/etcd/member/snap/.db.readdress
for name in "${machines[@]}"; do
        run "$name" cluster readdress --cancel
        expect "$name cancels" exited 0 'canceled'
done
expect "no file has changed" [ "$(files_of "${machines[@]}")" = "$files" ]
readdress host1 host2
interrupt 'replacing the files' site_power_off host3 cluster readdress /root/mapping || fail "the move ended at: $reached"
machine_boot "${machines[@]}"
runtimes_start "${machines[@]}"
run host3 cluster readdress --cancel
expect "a committed move cannot be canceled" exited 1 'cannot be canceled'
readdress host3
expect_intact
expect_no_old_address
expect "chrony follows the masters to the new network" on host1 grep "^server $far_network\." /etc/chrony/conf.d/triarch.conf
run host1 config undo "${quickly[@]}"
expect "config undo does not bring the old addresses back" [ "$status" != 0 ]

say "two masters swap their addresses, twice"
printf '%s %s\n' "${machine_address[host1]}" "${machine_address[host2]}" "${machine_address[host2]}" "${machine_address[host1]}" >"$mapping"
files=$(files_of "${machines[@]}")
ship
readdress host3 host2
interrupt 'replacing the files' triarch_kill host1 cluster readdress /root/mapping || fail "the move ended at: $reached"
interrupt 'waiting|writing|saved' triarch_kill host1 cluster readdress /root/mapping || fail "the move ended at: $reached"
readdress host1
for name in "${machines[@]}"; do
        wait_until 120 has_stage "$name" 'done' || fail "$name does not complete the move"
        readdress "$name"
        expect "$name does not swap again" said 'already moved'
done
expect_intact
ship
readdress_together
expect_intact
expect "the second swap restores the files" [ "$(files_of "${machines[@]}")" = "$files" ]

say "the way back, on which a master dies before the commit, and a rollout"
lost=${machine_address[host3]} running=${machine_address[host2]}
mapping_to 172.18.0 22
ship
on host3 mkdir /var/lib/etcd/member/snap/.db.readdress
readdress host1 host2
run host3 cluster readdress /root/mapping
for name in host1 host2; do
        wait_until 120 has_stage "$name" staged || fail "$name does not stage its files"
done
on host3 rmdir /var/lib/etcd/member/snap/.db.readdress
machine_kill host3
run host1 cluster readdress --cancel
expect "the refused cancel names --lost" exited 1 'adding --lost'
on host1 sh -c 'systemctl stop triarch-readdress && sed -i s/\"staged\"/\"proposed\"/ /var/lib/triarch/readdress/journal.json'
expect "the journal is that of an interrupted cancel" has_stage host1 proposed
run host1 cluster readdress --cancel
expect "the repeated cancel is refused too" exited 1 'adding --lost'
run host1 cluster readdress /root/mapping --lost "$running"
expect "a running master cannot be left out" exited 3 'is running'
readdress_without "$lost" host1 host2
expect "the identities survive" [ "$(identities)" = "$before" ]
machine_boot host3
for argument in /root/mapping --cancel; do
        run host3 cluster readdress "$argument"
        expect "the master returns, and refuses $argument" said 'has left this master out'
done
expect "it has staged files" [ -n "$(staged_files host3)" ]
run host1 master remove host3
expect "it is removed" exited 0
run host3 reset --force
expect "it is reset" exited 0
expect "no staged file is left $(staged_files host3)" [ -z "$(staged_files host3)" ]
join_witness
runtimes_start host3
expect "all acknowledged writes survive" ledger_complete
edit host1 "argument('scheduler', 'v', '1')"
run host1 config apply -f /root/F "${quickly[@]}"
expect "a rollout succeeds" exited 0
expect_no_old_address

say "a master does not arrive; then a recovery"
run host1 snapshot save /root/snapshot
lost=${machine_address[host3]}
mapping_to "$far_network" 24
ship
machine_wipe host3
site_machines=(host1 host2)
run host1 cluster readdress /root/mapping
expect "the move is refused, and the message names --lost" exited 2 "add --lost $lost"
run host1 cluster readdress /root/mapping --lost "$lost,172.18.0.155"
expect "a minority cannot move" exited 3 'needs a majority'
readdress_without host3 host1 host2
expect "all acknowledged writes survive" poll 60 ledger_complete
run host1 master remove host3
expect "the lost master is removed" exited 0
cluster_settle 120 host1 host2
machine_wipe host2
site_machines=(host1)
shown=12 run host1 recover --from /root/snapshot --lost host2
k delete node host3 --ignore-not-found # the snapshot has it
expect "a snapshot from before the move is restored" exited 0
cluster_settle 120 host1
expect_no_old_address

say "a single master moves, and a master joins"
: >"$ledger"
before=$(identities)
mapping_to 172.18.0 22
ship
readdress host1
expect_intact
expect_no_old_address
machine_address[host2]=172.18.0.155
machine_boot host2
cluster_join host2
cluster_settle 120 host1 host2

say "a master is left out of a swap, and is reset"
machine_address[host3]=172.18.0.156
machine_boot host3
join_witness
site_machines=("${machines[@]}")
lost=${machine_address[host3]}
printf '%s %s\n' "$lost" "${machine_address[host2]}" "${machine_address[host2]}" "$lost" >"$mapping"
ship
machine_kill host3
readdress_without "$lost" host1 host2
machine_boot host3
shown=12 run host3 reset --force
expect "reset succeeds" exited 0
expect "the master with its old address stays a member" grep -q '^host1 host2' <(voters)
run host1 master remove host3
join_witness

say "in a swap, the master that has mapped the keys dies"
# It is the first master in etcd's database, which orders the IDs as text without leading zeros.
publisher=$(etcd host1 member list | awk -F', ' '$3 != "host3" { print $1, $3 }' | LC_ALL=C sort | awk 'NR == 1 { print $2 }')
survivor=$(tr 12 21 <<<"$publisher") lost=${machine_address[$publisher]}
run "$publisher" snapshot save /root/before-swap
on host1 triarch token create --node "$publisher=$lost" >/dev/null
printf '%s %s\n' "$lost" "${machine_address[$survivor]}" "${machine_address[$survivor]}" "$lost" >"$mapping"
tokens=$(etcd host1 get --prefix /triarch/enroll/tokens/ | map_text)
ship
readdress host3 "$survivor"
interrupt 'writing the new' kill_publisher "$publisher" cluster readdress /root/mapping || fail "the move ended at: $reached"
readdress_without "$lost" host3 "$survivor"
expect "the keys are mapped once" [ "$(etcd "$survivor" get --prefix /triarch/enroll/tokens/)" = "$tokens" ]
machine_boot "$publisher"
run "$publisher" cluster readdress /root/mapping
expect "the master returns, and refuses to continue" said 'has left this master out'

say "only that master is left, in an open move"
others=${machine_address[$publisher]},${machine_address[host3]}
machine_wipe "$survivor"
machine_wipe host3
site_machines=("$publisher")
site_ship
runtimes_start "$publisher"
run "$publisher" cluster readdress /root/mapping --lost "$others"
expect "a minority cannot complete the move" exited 3 'needs a majority'
expect "the service holds the lock" poll 30 is_locked "$publisher"
run "$publisher" recover --from /root/before-swap --lost "$survivor,host3"
expect "recover is refused, and names reset" exited 2 'triarch reset'
run "$publisher" reset --force
expect "reset succeeds" exited 0
shown=12 run "$publisher" recover --from /root/before-swap --lost "$survivor,host3"
expect "then recover succeeds" exited 0
finish
