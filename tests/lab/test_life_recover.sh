#!/bin/bash
# Two of three masters are lost while pods run on a worker. `recover` continues from a snapshot on the third, and a new master joins.
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"

pods() {
        k get pods -o custom-columns=:metadata.name,:status.containerStatuses[0].containerID --no-headers -l app=web,!place
}

advises_recovery() {
        timed on host3 triarch status
        said '^quorum +lost' 'triarch recover --lost host1,host2'
}

workload_ensure
masters='' kubectl_on=host3 cluster_ca=${cluster_ca/host1/host3}
before=$(pods)
k create configmap before-snapshot >/dev/null
run host3 snapshot save /root/snapshot --force
expect "the snapshot is complete" on host3 triarch snapshot check /root/snapshot
k create configmap after-snapshot >/dev/null

mark
machine_wipe host1
machine_wipe host2
expect "status says that the quorum is lost, and names recover" poll 30 advises_recovery
shown=12 run host3 recover --from /root/snapshot --lost host1,host2
expect "recover succeeds" exited 0
cluster_settle 120 host3
expect "the cluster has the snapshot's objects, and no later ones" \
        [ "$(k get configmaps -o name | grep -- -snapshot)" = configmap/before-snapshot ]
on "$worker" systemctl restart kubelet # as the manual says
expect "the lost Nodes are deleted, and the worker is Ready" poll 90 nodes_ready host3 "$worker"
expect "the application's containers kept running" [ "$(pods)" = "$before" ]
expect "CoreDNS runs on both remaining nodes" poll 120 dns_is_spread
expect "the clients in the pod are served" wait_until 120 clients_served
clients_report
experienced application
expect "no request to the application failed" [ "$failed" = 0 ]
expect "a new pod starts and resolves a name" new_pod_works

on host3 triarch upkeep resume
edit host3 'argument("scheduler", "v", "1")'
timed on host3 timeout 180 triarch config apply -f /root/F "${quickly[@]}"
expect "the first change does not wait for the lost masters: $seconds s" exited 0

machine_boot host1
wait_clocks host1
cluster_join host1 host3
cluster_settle 120 host1 host3
expect "a new master joins, and reaches the pods" poll 30 reaches_pods host1
finish
