#!/bin/bash
# The first master returns with an empty disk. It creates no new cluster and gets no VIP. `status` names the command, which repairs
# the member and changes nothing else. In the case "wal", its WAL is damaged instead.
# Step of lab/setup
# Case wal: long, untimed
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/damage.sh
source "$lab_dir/damage.sh"
lab_enter "$@"

unchanged() { files_of host1 && on host2 cat /etc/triarch/members.json; }

workload_ensure
poll 180 lock_is_free host2 || fail "the maintenance lock is not free"
run host2 maintenance pause # or the automatic repair could come first
before=$(unchanged) old=$(member_id host1 host2) copies=$(kept_copies host1)
if [ "$TEST_CASE" = wal ]; then
        damage host1 wal
        expect "status names the command" poll 90 status_says host1 'data of host1 is damaged.*triarch master repair'
else
        empty_disk host1
        expect "etcd does not start without its data" poll 90 refuses_to_bootstrap host1
        expect "the metrics say why" poll 30 identity_is host1 noData
        expect_status host1 'data of host1 is missing.*triarch master repair'
        expect_status host2 'data is missing from /var/lib/etcd'
        expect_no_takeover host1
fi
expect "the cluster accepts a write without host1" poll 30 etcd host2 put /lab/repair written
shown=20 run host1 master repair
expect "the member is repaired" exited 0 'was repaired'
expect "it has a new ID" [ "$(member_id host1 host2)" != "$old" ]
expect "it has the write" [ "$(etcd host1 get /lab/repair --consistency s --print-value-only)" = written ]
[ "$TEST_CASE" != wal ] || expect "its old data is kept" [ "$(kept_copies host1)" = $((copies + 1)) ]
expect "the maintenance lock is free" lock_is_free host2
expect "its manifest no longer allows a new cluster" is_guarded host1
expect "its identity is verified" poll 30 identity_is host1 verified
run host2 maintenance resume
cluster_settle
expect "its files and the VIP's member list are unchanged" [ "$(unchanged)" = "$before" ]
expect "all nodes are Ready" poll 60 nodes_ready "${machines[@]}" "$worker"
finish
