#!/bin/bash
# The step that starts a kubelet of the next minor version, on a single master: the kubelet does not work, or the step is killed
# while the manifests are hidden.
# Level: long, timed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

asked=host1
manifests=/etc/kubernetes/manifests

waits_for() { # VERSION
        declared "'waiting for kubelet package $1' in c['why']"
}

manifests_are_hidden() {
        on host1 test -e "$manifests/.etcd.yaml.restarting"
}

manifests_are_shown() {
        [ "$(on host1 ls -A "$manifests" | xargs)" = "${pods[*]/%/.yaml}" ]
}

control_plane() {
        on host1 pgrep -x 'etcd|kube-apiserver|kube-controller|kube-scheduler'
}

use_old_version
old=$(kube_version_of "$kube_old_minor")
cluster_ensure host1
# CoreDNS cannot leave a single master. Kubelet 1.33 would try to resize its pod, and panics without the memory cgroup, which
# the containers lack. vm_upgrade keeps CoreDNS running.
k -n kube-system scale deployment coredns --replicas 0 >/dev/null
run host1 upgrade apply "$kube_version" "${quickly[@]}" --no-wait
poll 240 waits_for "$kube_version" || die "the upgrade does not reach the kubelet"
processes=$(control_plane)
printf '#!/bin/sh\n[ "$*" = --version ] && exec echo Kubernetes %s\nsleep 35\nexit 1\n' "$kube_version" | on host1 install /dev/stdin /usr/bin/kubelet
expect "the manifests are hidden from the new kubelet" wait_until 60 manifests_are_hidden
sleep 25
expect "and stay hidden while it is slow" manifests_are_hidden
expect "and are put back when it crashes" poll 60 manifests_are_shown
expect "the old pods keep running" [ "$(control_plane)" = "$processes" ]
timed follow host1 upgrade undo "${quickly[@]}"
expect "the upgrade is rolled back with the old package" exited 0
expect "and the old kubelet runs" poll 60 kubelets_are "$old" host1

run host1 upgrade apply "$kube_version" "${quickly[@]}" --again --no-wait
poll 240 waits_for "$kube_version" || die "the second attempt does not reach the kubelet"
package host1 "$kube_version"
wait_until 60 manifests_are_hidden || die "the manifests are not hidden"
on host1 systemctl kill --signal KILL triarch-upkeep
timed follow host1 upgrade apply "$kube_version" "${quickly[@]}"
tail -n 5 "$log"
expect "a step that was killed completes" exited 0
expect "with all manifests in place" manifests_are_shown
expect "and the new kubelet" poll 60 kubelets_are "$kube_version" host1
finish
