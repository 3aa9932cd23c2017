#!/bin/bash
# A running master with CoreDNS on it is replaced without a lost query. Then its successor is destroyed and replaced.
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"

offer() { # MASTER WORD...: `master replace` there; sets words, the join command
        shown=0 run "$1" master replace "${@:2}"
        [ "$status" = 0 ] || { cat "$log"; die "master replace exited with $status"; }
        read -ra words <<<"$(tail -n 1 "$log")"
}

successor_joins() { # MACHINE
        machine_wipe "$1"
        machine_boot "$1"
        shown=3 run "$1" "${words[@]:1}"
        [ "$status" = 0 ] || { cat "$log"; die "join on $1 exited with $status"; }
}

workload_ensure
vip_to_dns_master
old=$active
mapfile -t others < <(printf '%s\n' "${machines[@]}" | grep -vx "$old")
kubectl_on=${others[0]}
capture_start
probe_start 100
cluster_ca=$lab_state/ca.crt
mark
offer "${others[0]}" "$old"
successor_joins host5
machines=("${others[@]}" host5)
cluster_settle
expect "$old stops its control plane" wait_until 120 on "$old" test ! -e /etc/kubernetes/manifests/etcd.yaml
expect "its Node is deleted, and all others are Ready" poll 60 nodes_ready "${others[@]}" "$worker" host5
expect "CoreDNS runs on two nodes" poll 60 dns_is_spread
no_gap 1000
expect_pods_undisturbed
expect "kubectl logs and exec work through the new master" poll 30 reaches_pods host5
if accepts_shared_token "${others[0]}" >/dev/null 2>&1; then # after test_life_config.sh
        expect "the new master has the shared files" accepts_shared_token host5
fi

machine_wipe host5
poll 60 on "${others[0]}" triarch master remove host5 --dry-run || fail "host5 cannot be removed"
offer "${others[0]}" host5 --old-machine-destroyed
successor_joins "$old"
machines=(host1 host2 host3)
cluster_settle
expect "all nodes are Ready" poll 60 nodes_ready "${machines[@]}" "$worker"
expect "CoreDNS runs on two nodes again" poll 120 dns_is_spread
expect_hardened "${machines[@]}"
finish
