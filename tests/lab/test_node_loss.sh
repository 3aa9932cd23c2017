#!/bin/bash
# The worker loses power. triarch withdraws its endpoints and reports it, and `node out-of-service` frees a stateful pod. Everything
# returns with the node. The VIP's holder then loses power too. No new connection may fail.
# Step of lab/site
# shellcheck source=tests/lab/changes.sh
source "$(dirname "$0")/changes.sh"
# shellcheck source=tests/lab/outage.sh
source "$lab_dir/outage.sh"
lab_enter "$@"

slices=/apis/discovery.k8s.io/v1/endpointslices
outage_rate=5
streak=20 # the test also reads kube-proxy's rules

deploy_database() {
        k create -f - >/dev/null <<END
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database}
spec:
  serviceName: database
  selector:
    matchLabels: {app: database}
  template:
    metadata:
      labels: {app: database}
    spec:
      tolerations:
      - key: node-role.kubernetes.io/control-plane
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            preference:
              matchExpressions:
              - {key: kubernetes.io/hostname, operator: In, values: [$worker]}
      containers:
      - {name: database, image: "lab.invalid/workload:1", args: [serve]}
END
}

prints() { # REGEX COMMAND...
        timed "${@:2}"
        said "$1"
}

# expect_output TEXT SECONDS REGEX COMMAND...
expect_output() {
        local before=$failures

        expect "$1" poll "$2" prints "${@:3}"
        [ "$failures" = "$before" ] || tail -n 40 "$log"
}

remember_slices() {
        version=$(k get --raw "$slices" | python3 -c 'import json, sys; print(json.load(sys.stdin)["metadata"]["resourceVersion"])')
}

# Prints the Services whose endpoints triarch has written since remember_slices.
changed_by_triarch() {
        k get --raw "$slices?watch=1&timeoutSeconds=1&resourceVersion=$version" | PYTHONPATH=$lab_dir:$lab_dir/chaos.d python3 -B -c '
import endpoints, json, sys
slices = [json.loads(line)["object"] for line in sys.stdin]
print(*sorted({endpoints.service_of(s) for s in slices if endpoints.written_by_triarch(s)}))'
}

ready_condition() { # KUBECTL_ARGUMENT...
        k get "$@" --no-headers -o 'custom-columns=:status.conditions[?(@.type=="Ready")].status,:status.conditions[?(@.type=="Ready")].reason'
}

events_of() { # NODE
        k get events --field-selector "involvedObject.kind=Node,involvedObject.name=$1"
}

verdicts() {
        local name

        for name in "${machines[@]}"; do
                on "$name" journalctl -q -u triarch-dns --since "@$began" --grep ' is down' || true
        done
}

# kube-proxy on the nodes of the clients forwards each Service, but not to that node.
is_withdrawn() { # NODE POD_ADDRESS
        local service name addresses

        for service in default/shop default/kubernetes:https kube-system/kube-dns:dns; do
                for name in "${survivors[@]}"; do
                        addresses=$(forwarded_to "$name" "$service")
                        [[ -n $addresses && $addresses != *${2%.*}.* && $addresses != *${machine_address[$1]}* ]] || return 1
                done
        done
}

lose() { # NODE SERVICES_REGEX
        local pod_address

        pod_address=$(k get pods -l app=shop --field-selector "spec.nodeName=$1" -o 'jsonpath={.items[0].status.podIP}')
        remember_slices
        outage_begin "$1"
        expect "$1 loses power, and leaves every Service" wait_until 60 is_withdrawn "$1" "$pod_address"
        expect_output "triarch has changed the endpoints" 10 "$2" changed_by_triarch
        expect_output "and marked the pod" 10 '^False +NodeUnreachable' ready_condition pods -l app=shop --field-selector "spec.nodeName=$1"
        expect "the journal has the verdict" prints "$1 is down" verdicts
        expect_output "an event names the node" 20 EndpointsWithdrawn events_of "$1"
        expect_output "so does a metric" 20 "^triarch_node_failure_info.node=\"$1\",evidence=\"probe" metrics "$survivor"
        expect_output "the status has the action" 20 '^ +action: its endpoints are withdrawn' on "$survivor" triarch status
        expect "and the evidence" said "^node +$1 is unreachable.*[23] of 3 members get no answer"
        sed 's/^/    /' "$log"
}

expect_served() {
        expect "all requests succeed again" outage_watch 0
        expect "the open connections to the dead pod get an error" wait_until 60 open_connections_are_released
        expect "those to other pods stay" [ "$open_others" = 0 ]
        outage_report
        expect "no new connection has failed" [ "${outage_totals[failed]}" = 0 ]
        outage_end >/dev/null
}

is_unmarked() { # NODE...
        timed k get nodes "$@" -o 'jsonpath={..annotations} {..taints}'
        exited 0 && ! said 'triarch.dev/withdrawn|out-of-service|node.kubernetes.io/unreachable'
}

all_pods_are_ready() {
        timed ready_condition pods -A --field-selector status.phase=Running
        exited 0 && ! grep -v '^True' "$log"
}

status_is_clear() {
        prints '^Control plane is healthy' on "$survivor" triarch status && ! said '^node '
}

workload_ensure
k apply -f /root/lab/shop.yaml >/dev/null
deploy_database
shop_settle
expect_output "the stateful pod runs on $worker" 60 "^$worker$" nodes_of default app=database

began=$EPOCHSECONDS
remember_slices
on "$worker" systemctl stop kubelet containerd
run host1 node out-of-service "$worker" --yes
expect "out-of-service refuses a machine that answers, even without its kubelet" exited 1 "$worker answers at"
sleep 4 # a verdict takes 2 s
on "$worker" systemctl start containerd kubelet
expect "a restart of the kubelet and containerd causes no verdict" [ -z "$(verdicts)" ]
expect "and no change to the endpoints" prints '^$' changed_by_triarch
expect "or to the Node" is_unmarked "$worker"

survivor=host1
lose "$worker" default/shop
shown=6 run host1 node out-of-service "$worker" --yes
expect "out-of-service accepts a machine that is off" exited 0 "$worker is out of service"
expect_output "triarch marks the Node as not ready before Kubernetes does" 60 NodeMarkedNotReady events_of "$worker"
expect_output "its condition says why" 0 '^Unknown +NodeUnreachable' ready_condition node "$worker"
expect_served
expect_output "the stateful pod moves to a master" 90 '^host[1-3]$' nodes_of default app=database
k delete statefulset database --wait=false >/dev/null
machine_boot "$worker"
shop_settle

active=$(vip_holders)
survivor=$(other_masters "$active" | sed -n 1p)
lose "$active" 'default/kubernetes .*default/shop'
expect_served
machine_boot "$active"
cluster_settle
shop_settle
expect "triarch removes the taint and its other marks" poll 120 is_unmarked "${machines[@]}" "$worker"
expect "no pod stays marked" poll 120 all_pods_are_ready
expect "the status names no failed node" poll 90 status_is_clear

k delete -f /root/lab/shop.yaml --wait=false >/dev/null
# The taint has evicted the workload that the next step expects.
k delete pod clients --ignore-not-found >/dev/null
rm -f "$client_logs"/*
workload_start
finish
