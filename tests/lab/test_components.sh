#!/bin/bash
# `triarch status` on three masters: right after each join, after a deleted Node, and without schedulers. The remedies that it
# prints work, and the VIP stays where it is. net/components has the other faults.
# Level: long, untimed
# Frugal
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/workload.sh
source "$lab_dir/workload.sh"
lab_enter "$@"

status_has() { # MASTER REGEX...
        timed on "$1" triarch status
        said "${@:2}"
}

has_no_refusals() {
        ! said '^refused'
}

expect_status() { # MASTER REGEX...
        expect "status on $1 says: $2" poll 90 status_has "$@"
        sed 's/^/    /' "$log"
}

cluster_make host1
for name in host2 host3; do
        cluster_join "$name"
        tail -n 8 "$log" | sed 's/^/    /'
        for asked in "$name" host1; do
                expect "right after the join of $name, $asked is healthy" status_has "$asked" '^Control plane is healthy.*(join`|No action is needed)[.]$'
                expect "and counts no refused datagrams" has_no_refusals
                sed 's/^/    /' "$log"
        done
done
holder=$(vip_holders)

k delete node host3
expect_status host1 'needs attention.*: the Node host3 does not exist'
on host3 systemctl restart kubelet
expect_status host1 'needs attention.*: the Node host3 lacks its role label'
expect "the remedy works on a master that has joined" on host3 triarch init phase mark-control-plane
expect_status host1 '^Control plane is healthy'

for name in host1 host2; do
        on "$name" rm /etc/kubernetes/manifests/kube-scheduler.yaml
done
expect_status host3 'degraded and cannot tolerate the failure of a master: kube-scheduler has no valid manifest on host1, host2'
on host3 rm /etc/kubernetes/manifests/kube-scheduler.yaml
expect_status host2 'kube-scheduler has no leader.* on host1, host2, host3'
expect "the tolerance is 0" [ "$(metric host1 triarch_failure_tolerance)" = 0 ]
expect "the VIP has stayed" [ "$(vip_holders)" = "$holder" ]
run host2 config apply -f /etc/triarch/config.yaml --overwrite "${quickly[@]}"
expect "the remedy restores the manifests" exited 0
expect_status host1 'is healthy and can tolerate the failure of 1 master'
finish
