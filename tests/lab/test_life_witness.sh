#!/bin/bash
# A master is removed, reset and joined again as a witness. The two masters and the witness then survive the loss of a master.
# Step of lab/site
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
lab_enter "$@"
# shellcheck source=tests/lab/webhook.sh
source "$lab_dir/webhook.sh"

# shellcheck source=/dev/null
source "$lab_state/moved" # the addresses after test_life_move.sh
workload_ensure
webhook_block DELETE nodes host3
mark
run host1 master remove host3
expect "host3 is removed, although a webhook keeps its Node" exited 0 'warning: .*kubectl delete node host3'
webhook_remove host3 host1 host2
k delete node host3 --ignore-not-found >/dev/null
expect "it stops its control plane" wait_until 120 on host3 test ! -e /etc/kubernetes/manifests/etcd.yaml
on host3 pkill -KILL -x kube-apiserver || true # without its etcd, it takes 30 s to stop
run host3 reset --force
expect "it is reset" exited 0
read -ra words <<<"$(join_words)"
run host3 join --witness "${words[@]}"
expect "it joins as a witness" exited 0 'is now a witness'
cluster_settle
expect "etcd is its only static pod" [ "$(on host3 ls /etc/kubernetes/manifests)" = etcd.yaml ]
expect "all nodes are Ready" poll 60 nodes_ready "${machines[@]}" "$worker"
expect "CoreDNS runs on two nodes" poll 60 dns_is_spread
expect "the witness runs no pod but etcd and kube-proxy" \
        [ "$(k get pods -A --no-headers --field-selector spec.nodeName=host3 | grep -cEv ' (etcd|kube-proxy)-')" = 0 ]
expect_pods_undisturbed

capture_start
probe_start 100
active=$(vip_holders)
mark
machine_kill "$active"
expect "without $active, the API accepts a write" poll 60 k --request-timeout 2s create configmap witnessed
expect "the VIP is on the other master" [ "$(vip_holders)" = "host$((3 - ${active#host}))" ]
measure
say "  longest gap at the VIP: $gap_ms ms"
is_withdrawn() { [ -n "$(k get node "$active" -o 'jsonpath={.metadata.annotations.triarch\.dev/withdrawn}')" ]; }
expect "the witness's vote withdraws the endpoints of $active" poll 60 is_withdrawn
expect "a new pod starts" poll 120 k run witnessed --image lab.invalid/workload:1 -- serve
expect "and becomes ready" k wait --for condition=Ready pod/witnessed --timeout 90s
finish
