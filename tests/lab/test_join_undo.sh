#!/bin/bash
# `join --undo` leaves nothing after any step of a master or a worker, and keeps what the machine had before. The cluster has one
# master: it would lose its quorum by a second voter that just went away.
# Step of lab/join_faults
source "$(dirname "$0")/joins.sh"
lab_enter "$@"
use_podrunner

cluster_ensure host1
on host2 sh -c 'mkdir -p /var/lib/triarch/snapshots /var/lib/etcd /etc/kubernetes/manifests && chmod 700 /var/lib/etcd &&
        echo old >/var/lib/triarch/snapshots/old && systemctl --quiet enable kubelet'
note_traces host2

moments=(added $(steps | sed 's/^/done:/') $(steps | sed '$d; s/^/noted:/'))
for moment in "${moments[@]}"; do
        new_line
        killed_at "$moment" host2
        undo host2
        nothing_left host2 "$moment: taken back in $seconds s"
done

for word in $(steps worker); do
        new_line host1 --worker
        killed_at "done:$word" host2
        undo host2
        ! grep -q 'kubectl delete node host2' "$log" || on host1 /usr/lib/triarch-lab/api.py DELETE /api/v1/nodes/host2 >/dev/null 2>&1 || true
        nothing_left host2 "a worker, done:$word"
done

new_line
line+=(--witness)
killed_at "done:$(steps | tail -n 1)" host2
undo host2
nothing_left host2 "a witness, at the last step"

new_line
killed_at added host2
on host2 ip route add prohibit "${machine_address[host1]}"
before=$(disk_list host2)
ends 1 'failed to remove this machine from the cluster.*nothing was changed' host2 triarch join --undo
expect "cut off from the cluster, it refuses and changes nothing" test "$(disk_list host2)" = "$before"
on host2 ip route del prohibit "${machine_address[host1]}"
ends 0 'The join was undone' host2 triarch join "${line[@]}" --undo
nothing_left host2 "and goes on later"

# Like kubeadm, a join keeps the mode of an existing directory. The next step checks the mode of one that a killed join has created.
on host2 rmdir /etc/kubernetes/manifests
new_line
for word in $(steps | sed '$d'); do
        killed_at "half:$word" host2
        case $word in etcd-started | etcd-promote) machine_kill host2 && machine_boot host2 ;; esac
done
ends 0 'is now a master' host2 triarch join
cluster_settle 120 host1 host2
say "  ok: killed within each write of the journal, and switched off as a learner and as a voter: voters $(voters)"
finish
