#!/bin/bash
# join is killed at every step of the program's own table, and repeated: it completes. Killed and taken back, it leaves nothing;
# test_join_undo.sh shows that for every step.
# Step of lab/join_faults
source "$(dirname "$0")/joins.sh"
lab_enter "$@"
use_podrunner
init_options+=(--kubernetes-version v1.36.4) # tests/compare has kubeadm's files of this minor version

# What etcd of that machine was told: itself, and who was there before.
initial_cluster() {
        local name known=()

        for name in "${machines[@]}"; do
                known+=("$name=https://${machine_address[$name]}:2380")
                [ "$name" != "$1" ] || break
        done
        (IFS=,; echo "${known[*]}")
}

# By a reader that shares no code with what wrote them.
compared() {
        local name=$1 options

        options=(--root "$lab_state/$name/root" --node "$name" --address "${machine_address[$name]}" --vip "$vip" --kubernetes-version v1.36.4)
        [ "$name" = host1 ] || options+=(--join --initial-cluster "$(initial_cluster "$name")")
        timed "$lab_source/tests/compare/compare" "${options[@]}"
        sed 's/^/    /' "$log"
        expect "$name: manifests and PKI are kubeadm's but for the deviations explained" [ "$status" = 0 ]
}

cluster_ensure host1 host2
note_traces host3
ends 0 'No join is in progress' host3 triarch join --undo

new_line
killed_at added host3
ends 0 'removed etcd member ' host3 triarch reset --force
nothing_left host3 "reset removes a learner that has no manifest yet"

new_line
killed_at noted:etcd-started host3
etcd host1 member remove "$(etcd host1 member list | grep host3 | cut -d, -f1)" >/dev/null
killed_at "done:$(steps | tail -n 1)" host3
expect "a learner that was removed begins anew" grep 'learner was removed from the cluster; adding it again' "$log"
kills=0
while timed on host3 "$joinkill" change join --undo && [ "$status" = 137 ] && [ $((++kills)) -lt 300 ]; do
        [ $kills != 1 ] || ends 1 'only partly undone' host3 triarch join
done
[ "$status" = 0 ] && [ $kills -gt 30 ] || fail "--undo: status $status after $kills kills: $(cat "$log")"
nothing_left host3 "--undo at the last step, itself killed after each of $kills changes, leaves nothing"

new_line
interrupt 'sending a request to .* to join' triarch_kill host3 join "${line[@]}" || fail "join ended before it asked"
for word in $(steps); do
        [ "$word" != etcd-add ] || on host3 test -e /var/lib/triarch/join/member || killed_at added host3
        killed_at "done:$word" host3
        killed_at "noted:$word" host3
done
ends 0 'has already joined' host3 triarch join "${line[@]}"
ends 1 'has already finished joining.*nothing was changed' host3 triarch join --undo
cluster_settle
say "  ok: killed before and after the journal had each of $(steps | wc -l) steps: voters $(voters)"
for name in "${machines[@]}"; do compared "$name"; done

wait_until 60 eval 'on host3 triarch vip move host3; holder_is host3' || fail "the VIP does not move to host3"
leave host3
expect "after a reset of the VIP's holder, the other two serve it" state 120 whole host1 host2
leave host2
new_joiners
finish
