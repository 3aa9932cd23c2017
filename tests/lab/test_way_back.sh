#!/bin/bash
# An offline master and a worker are upgraded, and the upgrade's snapshot is restored twice. On the upgraded master, the cluster keeps
# the new version. On a new machine with the old bundle, it returns to the old version, and the worker follows.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/bundles.sh
source "$lab_dir/bundles.sh"
lab_enter "$@"

step() { # WORD...
        shown=20 run host1 "$@"
        exited 0 || give_up "$* succeeds"
}

proxies_are() { # VERSION
        [ "$(k -n kube-system get pods -l k8s-app=kube-proxy --no-headers \
                -o 'custom-columns=:spec.containers[0].image,:status.containerStatuses[0].ready' | sed 's/.*://' | xargs)" = "$1 true $1 true" ]
}

# The restored Node shows the old version at first, so this asks the process.
worker_runs() { # VERSION
        [[ $(on "$worker" "/proc/$(on "$worker" systemctl show --value -p MainPID kubelet)/exe" --version) == *" $1"* ]]
}

restore() { # VERSION OPTION...
        cp "$lab_state/snapshot" "$lab_state/host1/root/root/snapshot"
        step recover --from /root/snapshot "${@:2}"
        expect "recover leaves nothing to the operator" omits '^\[recover\] warning' cat "$log"
        on "$worker" systemctl restart kubelet
        step maintenance resume
        expect "the API server is $1" grep "Server Version: $1" <(k version 2>&1)
        expect "kubeadm-config has $1" grep "kubernetesVersion: $1" <(k -n kube-system get configmap kubeadm-config -o yaml)
        poll 240 worker_runs "$1" || give_up "the worker runs the kubelet of $1"
        expect "both Nodes have $1" poll 60 kubelets_are "$1" host1 "$worker"
        expect "they are Ready, and not cordoned" poll 120 nodes_ready host1 "$worker"
        expect "both run kube-proxy $1" poll 120 proxies_are "$1"
}

old=$(kube_version_of "$kube_old_minor")
use_bare_machines
machines_fresh host1 "$worker"
bundle_give host1 "$kube_old_minor" /root/old.tar
step init --bundle /root/old.tar "${init_options[@]}"
worker_join
worker_syncs_often
bundle_give host1 "$kube_minor" /root/next.tar
# The snapshot before a point of no return has a drained master. This upgrade has no such point, so the test adds the marks.
k cordon host1 >/dev/null
k annotate node host1 triarch.dev/cordoned=upgrade "triarch.dev/drained-since=$(date -u +%FT%TZ)" >/dev/null
step upgrade apply --bundle /root/next.tar "${quickly[@]}"
snapshot=$(sed -n 's/.*the snapshot taken before the version change is \(.*\) on host1.*/\1/p' "$log")
cp "$lab_state/host1/root$snapshot" "$lab_state/snapshot"

say "the upgraded master, at $SECONDS s:"
restore "$kube_version" --go-back

say "a new machine, at $SECONDS s:"
machine_wipe host1
machine_boot host1
bundle_give host1 "$kube_old_minor" /root/old.tar
step init phase install --bundle /root/old.tar
restore "$old"
k run new --image lab.invalid/workload:1 -- serve >/dev/null
expect "a new pod runs on the worker" k wait --for condition=Ready pod/new --timeout 120s
finish
