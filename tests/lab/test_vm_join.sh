#!/bin/bash
# Machines with their own kernel join a cluster of containers: one as a worker, then one as a master. Each loses power in the
# middle of its join, and right after it.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/vm.sh
source "$lab_dir/vm.sh"
lab_enter "$@"

join_with_cuts() { # MACHINE PATTERN [OPTION OF token create]
        local words

        vm_install "$1"
        read -ra words <<<"join $(join_words host1 "${@:3}") ${few_cpus[*]}"
        cut_at_line "$1" "$2" "${words[@]}"
        cut_after "$1" "${words[@]}"
        require "$1" "the API accepts a pod" start_pod "$1" # with two masters, etcd has no quorum until the second is back
        require "$1" "a pod on $1 reaches a Service on host1 by name" pod_works "$1" host1
        require "$1" "and the other way round" pod_works host1 "$1"
}

stack=bare
machines_fresh host1
bundle=$(vm_bundle "$kube_minor")
cp "$bundle" "$lab_state/host1/root/root/bundle.tar"
on host1 sh -c 'rm /etc/cni/net.d/10-lab.conflist && sed -i "/^cni: none/d" /root/lab/cluster.yaml'
readme_init+=(--config /root/lab/cluster.yaml)
vm_init

join_with_cuts "$worker" '^\[kubelet' --worker
machine_wipe "$worker"
k delete node "$worker" >/dev/null

join_with_cuts host2 'learner'
expect "etcd has both masters as voters" [ "$(voters)" = "host1 host2" ]
require host2 "the control plane is healthy" is_healthy host2
! machine_has_vip host1 || type_in host2 'triarch vip move host2'
expect "host2 has the VIP" grep -q "inet $vip/" <(on host2 ip address)
expect "and serves the API there" livez
finish
