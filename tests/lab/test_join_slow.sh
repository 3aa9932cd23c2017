#!/bin/bash
# A learner that is only slow is told so, goes on beyond its time-outs, and keeps its place.
# Step of lab/join_faults
source "$(dirname "$0")/joins.sh"
lab_enter "$@"
use_podrunner

cluster_ensure host1
# 100 MB at 20 Mbit/s take four times the patience of either machine.
for i in $(seq 100); do
        head -c 750000 /dev/urandom | base64 -w0 | etcd host1 put "/ballast/$i" >/dev/null
done
hasty_line host2 30s
killed_at noted:etcd-add host2
tc qdisc add dev vb-host2 root tbf rate 20mbit burst 32k latency 50ms
on host2 triarch join -v >"$lab_out/other.log" 2>&1 &
slow=$!
wait_until 120 on host2 test -d /var/lib/etcd/member/wal
hasty_line host3 4m
ends 0 'is already a learner, and etcd allows only one at a time' host3 triarch join "${line[@]}" -v
! grep 'removed learner' "$log" || fail "a slow learner was removed"
wait $slow || { fail "$(cat "$lab_out/other.log")"; finish; }
tc qdisc del dev vb-host2 root
expect "a slow one is told so, and is waited for ($seconds s)" grep 'etcd is connected and' "$lab_out/other.log"
cluster_settle
finish
