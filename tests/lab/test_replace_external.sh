#!/bin/bash
# Beside an administrator's etcd: a dead master is replaced and does not enlist again, and a living one is removed.
# Level: long, timed
source "$(dirname "$0")/cluster.sh"
source "$lab_dir/external.sh"
lab_enter "$@"
use_podrunner

masters_are() {
        [ "$(on host2 triarch master list -o json | python3 -c '
import json, sys
print(*(m["name"] for m in json.load(sys.stdin)["masters"] if m["up"]))')" = "$*" ] && all_list "$@"
}

retired() { on "$1" test ! -e /etc/kubernetes/manifests/kube-apiserver.yaml; }

succeeds() { # MACHINE WORD...
        timed on "$@"
        [ "$status" = 0 ] || { cat "$log"; die "$3 on $1 ended with $status"; }
}

machines_fresh host1 host2 host3 host4
external_etcd
join_options=(--ignore-preflight-errors CRI,ExternalEtcdVersion)
succeeds host1 triarch init --config /root/cluster.yaml "${init_options[@]}" "${join_options[@]}"
cluster_join host2
cluster_join host3
expect "three masters" wait_until 60 masters_are host1 host2 host3

machine_kill host1
# shellcheck disable=SC2046 # words
succeeds host4 $(on host2 triarch master replace host1) "${join_options[@]}"
expect "host4 replaces host1 in $seconds s" wait_until 60 masters_are host2 host3 host4
expect "with a new key" grep -q 'rotated the VIP key' "$log"
machine_boot host1
expect "host1 is switched on, and retires" wait_until 120 retired host1

succeeds host2 triarch master remove host3
expect "host3 is removed alive, and retires" wait_until 120 retired host3
expect "neither has come back" wait_until 60 masters_are host2 host4
expect "the address serves" livez

# As if host3 had not heard of its removal, and another master had its name.
wait_until 120 on host3 systemctl -q is-active triarch-retire
on host3 sh -ec 'systemctl stop triarch-reconcile; cd /etc/triarch; rm retired.json members.json; sed -i s/host3/host2/ config.yaml'
succeeds host3 triarch reset --force
expect "reset leaves a successor of its name alone" grep -q 'host2 .* is a different machine' "$log"
finish
