#!/bin/bash
# A running master with CoreDNS on it is replaced without a lost query.
# Step of lab/setup
# shellcheck source=tests/lab/hardened.sh
source "$(dirname "$0")/hardened.sh"
lab_enter "$@"

# The lab has no cgroup controllers, so an API server gets no share of the CPUs for its request. With five machines on two slow cores,
# the new holder's handshakes can then outlast the probe's timeout, and the watcher of stalls, which mostly sleeps, does not notice.
prioritize_api_servers() { # LOG_OF_THE_JOIN
        local pid

        wait_until 600 grep -qsF '[remove] removing' "$1" || return 0
        for pid in $(pgrep -x kube-apiserver); do
                { echo -10 >"/proc/$pid/autogroup"; } 2>/dev/null || true # not every kernel has autogroups
        done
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
shown=0 run "${others[0]}" master replace "$old"
exited 0 || give_up "master replace prints a join command"
read -ra words <<<"$(tail -n 1 "$log")"
machine_boot host5
prioritize_api_servers "$lab_out/$test_name.$((timed_runs + 1)).log" &
shown=20 run host5 "${words[@]:1}"
exited 0 || give_up "host5 joins"
machines=("${others[@]}" host5)
cluster_settle
expect "$old stops its control plane" wait_until 120 on "$old" test ! -e /etc/kubernetes/manifests/etcd.yaml
expect "its Node is deleted, and all others are Ready" poll 60 nodes_ready "${others[@]}" "$worker" host5
expect "CoreDNS runs on two nodes" poll 60 dns_is_spread
no_gap 1000
[ "$gap_ms" = none ] || say "  that gap began after $((${gap_began_ms%.*} - mark_ns / 1000000)) ms"
expect_pods_undisturbed
expect "kubectl logs and exec work through the new master" poll 30 reaches_pods host5
expect "the new master has the shared files" accepts_shared_token host5
expect_hardened "${machines[@]}"
finish
