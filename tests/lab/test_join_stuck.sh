#!/bin/bash
# A learner that cannot catch up is told the cause, and so is the machine behind it.
# Step of lab/join_faults
source "$(dirname "$0")/joins.sh"
lab_enter "$@"
use_podrunner

told() { # PATTERN
        ends 1 "timed out after.*$1" host2 triarch join
        say "  ok: $(tail -n 1 "$log")"
        [ "$(voters)" = host1 ] || fail "voters: $(voters)"
}

# Up to the moment before its etcd first starts.
begin() {
        hasty_line host2 15s
        killed_at noted:etcd-add host2
}

block() { # add|del FROM TO: connections to the peer port
        on "$2" ip rule "$1" to "${machine_address[$3]}" ipproto tcp dport 2380 prohibit
}

# A program in the place of etcd's image.
image() {
        printf '#!/bin/sh\n%s\n' "$1" | on host2 tee /usr/lib/triarch-lab/bin/etcd >/dev/null
}

cluster_ensure host1
begin
block add host2 host1
told 'cannot connect to the member https://172.18.0.154:2380'
block del host2 host1
block add host1 host2
told 'the other members cannot connect to the learner'
undo host2
block del host1 host2

begin
image 'exec /usr/bin/etcd --no-such-flag'
told 'etcd keeps exiting.*not defined: -no-such-flag'
on host2 sh -c 'sed -i "s/hostNetwork: true/hostNetwork: false/" /etc/kubernetes/manifests/etcd.yaml && systemctl restart kubelet && rm -r /var/log/pods'
told 'has not started the etcd pod.*without hostNetwork'
on host2 systemctl stop kubelet
on host2 systemctl reset-failed kubelet # a failed unit would end the wait early
told 'the kubelet is not running'
image "$(cat "$lab_dir/files/etcd")"
undo host2

begin
on host2 sh -c 'cd /etc/kubernetes/pki && cp apiserver.crt etcd/peer.crt && cp apiserver.key etcd/peer.key'
told 'a peer certificate was rejected'
undo host2

begin
on host2 sh -c 'mkdir -p /var/lib/etcd && mount -t tmpfs -o size=8m,mode=700 small /var/lib/etcd'
told 'the disk that holds /var/lib/etcd is full'
hasty_line host3 4m
killed_at added host3
expect "the next machine is told the cause, and takes the place" grep 'removed learner.*disk that holds /var/lib/etcd is full' "$log"
undo host3
on host2 mount -o remount,size=1g /var/lib/etcd
killed_at noted:etcd-promote host2
expect "with room on its disk, the removed one gets its vote" test "$(voters)" = "host1 host2"
undo host2
new_joiners
finish
