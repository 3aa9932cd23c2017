#!/bin/bash
# triarch adopts a cluster that the real kubeadm and keepalived run, while clients keep working. Then a new master joins it.
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/kubeadm.sh
source "$lab_dir/kubeadm.sh"

control_plane() {
        local name

        for name in host1 host2; do
                on $name pgrep -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'
        done
}

machines_fresh "${machines[@]}" "$worker"
kubeadm_cluster host2
workload_start
expect "kubeadm leaves both CoreDNS pods on the first master" [ "$(dns_nodes)" = host1 ]
processes=$(control_plane)
capture_start
probe_start 50
mark
for name in host2 host1; do
        shown=12 run $name adopt
        expect "$name is adopted" exited 0
        expect "$name: keepalived is masked" [ "$(on $name systemctl is-enabled keepalived.service)" = masked ]
done
expect "the VIP stayed on host1" holder_is host1
expect "no control plane process restarted" [ "$(control_plane)" = "$processes" ]
expect "CoreDNS now runs on two nodes" poll 120 dns_is_spread
no_gap 1000
expect_pods_undisturbed

cluster_join host3
expect "the new master's node is Ready" poll 60 nodes_ready "${machines[@]}" "$worker"
expect "kubectl logs and exec work through it" poll 30 reaches_pods host3
shown=12 run host3 config diff
expect "config diff finds no drift" exited 0
finish
