#!/bin/bash
# Moves etcd's data on a running cluster with the commands of docs/operations/etcd-space.md. The operator pauses while the data is not in
# its place, for longer than the automatic repair waits.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"

take_a_break() {
        expect_status host1 'kubelet.service is stopped, so nothing is repaired'
        run host1 master repair --automatic
        expect "the automatic repair does nothing" exited 0 'Nothing was changed'
        sleep 20
        expect "the kubelet stays stopped" has_ended host1 kubelet
        expect "the cluster accepts a write" poll 30 etcd host2 put /lab/move written
}

mapfile -t commands < <(sed -n '/^## Move the data/,/^## Special/s/^ *host1# //p' "$lab_dir/../../docs/operations/etcd-space.md")
cluster_ensure
old=$(member_id host1 host2)
on host1 mkdir -p /mnt/ssd
for command in "${commands[@]}"; do
        timed on host1 timeout 300 bash -ec "$command"
        expect "$command ($seconds s)" exited 0
        [[ $command != mv\ * ]] || take_a_break
done
cluster_settle 300
expect "the member is the same" [ "$(member_id host1 host2)" = "$old" ]
expect "it has the write" [ "$(etcd host1 get /lab/move --consistency s --print-value-only)" = written ]
expect "in the new directory" on host1 grep -rq /lab/move /mnt/ssd/etcd/member/wal
expect "nothing was repaired" on host1 test ! -e /var/lib/triarch/upkeep/repair.json
expect "its manifest no longer allows a new cluster" is_guarded host1
expect "the maintenance lock is released" poll 240 lock_is_free host2
finish
