#!/bin/bash
# A worker downloads through a link of 2 Mbit/s with a queue of 3 s, for 10 s. It must get no
# verdict. As the control, it then really fails, while an admission webhook is down. Its Lease is not renewed, so only the probes count.
# Level: long, timed
. "$(dirname "$0")/node_loss.sh"
needs tc
isolate "$@"
build_hosts 3

add_application() { # NAME: with a pod on hosts 1 and 2
	must api POST api/v1/namespaces/default/pods "{metadata: {name: $1, labels: {app: $1}}, spec: {nodeName: n2, containers: [{name: c, image: i}]}}"
	must api PATCH "api/v1/namespaces/default/pods/$1/status" '{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}'
	must api POST apis/discovery.k8s.io/v1/namespaces/default/endpointslices "{addressType: IPv4, metadata: {name: $1,
		labels: {app: $1, kubernetes.io/service-name: $1, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}},
		endpoints: [{addresses: [10.9.0.1], nodeName: n1}, {addresses: [10.9.0.2], nodeName: n2, targetRef: {name: $1}}]}"
}
add_dead_webhook() { # NAME RESOURCES LABELS
	must k create -f <(webhook "$1" "'*'" "$2" "objectSelector: {matchLabels: {$3}}")
}
rejects_accounts() { k create serviceaccount x --dry-run=server 2>&1 | grep -q 'failed calling webhook'; }
is_marked() { k -n default get pod "$1" -o yaml | grep -q NodeUnreachable; }

start_api_with_etcd
for i in 1 2; do add_node $i; done
for name in guarded web; do add_application $name; done
start_member 1 enabled
must wait_for 60 logged 'watching the nodes'
eventually "a kubelet can read that the failover is enabled" k get configmap triarch-node-loss-enabled -o name --as system:node:n2 --as-group system:nodes

add_dead_webhook application "'*/*'" 'app: guarded'
add_dead_webhook accounts 'serviceaccounts, roles, rolebindings, clusterroles, clusterrolebindings' ''
must wait_for 60 rejects_accounts
kill "${member[1]}"
rm "$dir/member1.log"
start_member 1 enabled
eventually "the member starts while a webhook for its account is down" logged 'watching the nodes'

download_slowly 10

must ip -n h0 link set port2 down
eventually "control: a worker that is off loses its endpoint" prints false k -n default get endpointslice web -o 'jsonpath={.endpoints[1].conditions.ready}'
eventually "its pod is marked, although a webhook blocks another application" is_marked web
eventually "the journal names the webhook" logged 'failed to withdraw.*application.example.com'
add_dead_webhook votes configmaps ''
eventually "the member votes in the Lease if one blocks ConfigMaps" logged 'used the Lease.*votes.example.com'
