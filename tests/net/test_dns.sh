#!/bin/bash
# `triarch upkeep dns` with real API servers, a controller-manager and a scheduler. With `nodeFailover: report`, it spreads CoreDNS
# without losing a ready pod, and withdraws only CoreDNS. With `enabled`, two masters and a witness (hosts 1 to 3) vote on each other
# and on four workers. The test writes the status of nodes and pods in place of the kubelets.
# The full case adds partitions, the worker's return, and `disabled`.
# Level: ci, timed
# Case full: long, timed
. "$(dirname "$0")/node_loss.sh"
needs nft
isolate "$@"
build_hosts 7
pod_count=0

pods_on() { k get pods --field-selector "spec.nodeName=n$1" -o name; }
has_pods() { [ "$(pods_on "$1" | wc -l)" = "$2" ]; } # I COUNT
make_ready() { # I
	local pod
	for pod in $(pods_on "$1"); do
		must k patch "$pod" --subresource status -p "{\"status\": {\"phase\": \"Running\", \"hostIP\": \"10.77.0.$1\", \"podIP\": \"10.77.0.2$1\",
			\"conditions\": [{\"type\": \"Ready\", \"status\": \"True\"}]}}"
	done
}
terminating() { k get pods -o 'jsonpath={.items[?(@.metadata.deletionTimestamp)].spec.nodeName}'; }
is_terminating() { [ "$(terminating)" = "$1" ]; } # NODE
count_probes() { # I MEMBER
	in_ns "$1" nft "add table inet probes; delete table inet probes; add table inet probes; add chain inet probes input { type filter hook input priority -1; };
		add rule inet probes input ip saddr 10.77.0.$2 tcp dport ${port:-10250} tcp flags syn counter"
}
was_probed() { [ "$(in_ns "$1" nft list table inet probes | grep -oP 'packets \K\d+')" -ge "$2" ]; } # I TIMES
await_rounds() { # I MEMBER ROUNDS
	count_probes "$1" "$2"
	must wait_for 90 was_probed "$1" "$3"
}
block() { # I ADDRESSES: drops everything from them
	in_ns "$1" nft "add table inet block; add chain inet block input { type filter hook input priority 0; }; add rule inet block input ip saddr $2 drop"
}
unblock() { in_ns "$1" nft delete table inet block; }
power_off() { # I...
	local i
	for i; do rm -f "$dir/kubelets/n$i"; done
	printf 'link set port%s down\n' "$@" | ip -n h0 -batch -
}
power_on() { # I...
	local i
	for i; do ip -n h0 link set "port$i" up && touch "$dir/kubelets/n$i"; done
}
serving() { # SERVICE: the nodes with a ready endpoint
	k get endpointslices -A -l "kubernetes.io/service-name=$1" -o 'jsonpath={.items[*].endpoints[?(@.conditions.ready==true)].nodeName}' | xargs -n 1 | sort -u | xargs
}
api_servers() { k -n default get endpointslice kubernetes -o 'jsonpath={.endpoints[?(@.conditions.ready==true)].addresses[0]}'; }
marked() { # NAMESPACE
	k -n "$1" get pods -o 'custom-columns=:metadata.name,:status.conditions[*].reason' | awk '/NodeUnreachable/ { print $1 }' | xargs
}
of_node() { k get node "n$1" -o "jsonpath={$2}"; }
events() { k -n default get events --field-selector "involvedObject.name=n$1,source=triarch-node-loss" -o 'jsonpath={.items[*].reason}' | xargs -n 1 | sort | xargs; }
action() { # I: what member 1 has done about that node
	json "*(f['action'] for f in s['failures'] if f['name'] == 'n$1' and f['action'] != 'none')" <"$dir/run1/triarch-dns/nodes.json"
}
is_back() { # I: reports the Node as ready, as its kubelet would if the members have marked it meanwhile
	api PATCH "api/v1/nodes/n$1/status" '{"status": {"conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady"}]}}' >/dev/null
	prints '' action "$1"
}
is_restored() { prints "$all" serving web && prints "" recorded; }
published_mode() { k get configmap triarch-workers -o 'jsonpath={.metadata.annotations.triarch\.dev/node-failover-enabled}'; }
rejects_config_maps() { k create configmap x --dry-run=server 2>&1 | grep -q 'failed calling webhook'; }
may() { k auth can-i --as system:serviceaccount:kube-system:triarch-node-loss "$@" 2>/dev/null; }
add_pod() { # SERVICE I
	local pods=api/v1/namespaces/default/pods
	must api POST $pods "{metadata: {name: $1$2, labels: {app: $1}}, spec: {nodeName: n$2, containers: [{name: c, image: i}]}}"
	must api PATCH "$pods/$1$2/status" '{"status": {"phase": "Running", "podIP": "10.244.'"$2.$((++pod_count))"'",
		"conditions": [{"type": "Ready", "status": "True"}, {"type": "ContainersReady", "status": "True"}]}}'
}
add_service() { # NAME SELECTOR [FIELD]
	must api POST api/v1/namespaces/default/services "{metadata: {name: $1}, spec: {selector: {app: $2}, ports: [{port: 80}], ${3:-}}}"
}

start_control_plane deployment,replicaset,endpointslice
! is_case full || spawn_api_server 2
on_host=1 spawn scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
add_node 2
must k apply -f "$here/../unit/golden/addon/coredns.yaml" -f "$here/../unit/golden/addon/coredns-deployment.yaml"
must k expose service kube-dns --name kube-dns-upstream # as NodeLocal DNSCache has it
eventually "both pods start on the only node" has_pods 2 2
make_ready 2
must k -n default create rolebinding triarch-node-loss --clusterrole view --user colleague # as that namespace's admin may
start_member 1 report

add_node 3
eventually "a surge pod is scheduled on the new node" has_pods 3 1
eventually "no pod terminates before it is ready" is_terminating ""
make_ready 3
eventually "then one old pod terminates" is_terminating n2
eventually "both nodes serve" prints "n2 n3" serving kube-dns
eventually "the old pod stops serving before it exits, so that kube-proxy deletes its UDP flows" prints false \
	k get endpointslices -l kubernetes.io/service-name=kube-dns -o 'jsonpath={.items[*].endpoints[?(@.conditions.terminating==true)].conditions.serving}'
eventually "the ReplicaSet controls the new pod, and the Deployment is unchanged" \
	test "$(k get "$(pods_on 3)" -o 'jsonpath={.metadata.ownerReferences[*].controller}') $(k get deployment coredns -o 'jsonpath={.metadata.generation}')" = "true 1"

stop scheduler

# ---- nodeFailover: report. No kubelet listens on any host, so all answers are refused connections.

await_rounds 3 1 2
add_service web web
for i in 2 3; do add_pod web $i; done
eventually "an application runs on both nodes" prints "n2 n3" serving web
eventually "the account cannot change its endpoints" prints no may patch endpointslices -n default
kill -STOP "${pid[controllers]}" # as if its leader had run on the failed machine
power_off 3
eventually "a lost node leaves kube-dns without the controller-manager" prints n2 serving kube-dns
eventually "and every other Service of CoreDNS" prints n2 serving kube-dns-upstream
eventually "its CoreDNS pod is marked as not ready" prints "$(basename "$(pods_on 3)")" marked kube-system
eventually "an event reports the loss" prints NodeUnreachable events 3
eventually "the application keeps its endpoints" prints "n2 n3" serving web
must wait_for 60 prints reported action 3
kill -CONT "${pid[controllers]}"
ip -n h0 link set port3 up # without its Lease, whose renewal could end the verdict before a probe does
eventually "the member notices its return" prints '' action 3 # a kubelet would repeat an earlier report, but this test does not
power_on 3
make_ready 3
eventually "the endpoint returns when the kubelet reports the pod as ready" prints "n2 n3" serving kube-dns

# ---- nodeFailover: enabled

for i in 1 4 5 6 7; do add_node $i; done
for i in 4 5 6 7; do add_pod web $i; done
add_pod single 4
add_pod job 4
add_service single single
add_service peers web "publishNotReadyAddresses: true"
must api POST apis/discovery.k8s.io/v1/namespaces/default/endpointslices "{metadata: {name: manual, labels: {kubernetes.io/service-name: manual}}, addressType: IPv4,
	endpoints: [{addresses: [10.9.0.4], nodeName: n4, conditions: {ready: true}}, {addresses: [10.9.0.5], nodeName: n5, conditions: {ready: true}}]}"
must k label node n1 n2 node-role.kubernetes.io/control-plane=
must k label node n3 node-role.kubernetes.io/witness=
all="n2 n3 n4 n5 n6 n7"
eventually "the application runs on six nodes" prints "$all" serving web
must k create configmap triarch-workers
configure_member 1 enabled
eventually "the running service widens the account's permissions" prints yes may patch endpointslices -n default
eventually "but not to Secrets, or to the spec of pods and nodes" test "$(may get secrets) $(may patch pods) $(may patch nodes)" = "no no no"
eventually "the workers' ConfigMap has the mode" prints true published_mode
start_member 2 enabled
start_member 3 enabled "witness: true"

ip netns exec h5 python3 -c 'import socket; s = socket.create_server(("", 10250))
while s.accept(): print(flush=True)' >"$dir/accepted" &
for i in 1 2 3; do await_rounds 5 $i 4; done
eventually "a listening kubelet does not see the probes" test "$(wc -l <"$dir/accepted")" -lt 4 # a stalled prober completes the handshake

if is_case full; then
	rm "$dir/kubelets/n5"
	block 5 10.77.0.1
	port=10248 await_rounds 5 1 11 # the unanswered probes of port 10250 are retransmitted
	eventually "one member's vote is not enough, even if the kubelet is stopped" prints "" recorded
	unblock 5
	power_on 5

	power_off 6 7
	eventually "half of the workers are cut off: the members only report it" prints too-many action 7
	power_on 6
	await_rounds 6 1 10
	eventually "also when only one of them is still cut off" prints "" recorded
	power_on 7
	eventually "all their endpoints have stayed" prints "$all" serving web
fi

for i in 1 2 3; do await_rounds 7 $i 2; done
kill -STOP "${pid[controllers]}"
begun=$(now)
power_off 4
eventually "a lost worker loses its endpoint without the controller-manager" prints "n2 n3 n5 n6 n7" serving web
ok "that took at most" "$(since "$begun") ms"
eventually "then the Node is marked as not ready" prints NodeUnreachable of_node 4 '.status.conditions[?(@.type=="Ready")].reason'
eventually "and its pods, except the last endpoint of a Service" prints "job4 web4" marked default
eventually "that endpoint, published ones and a foreign slice stay" test "$(serving single), $(serving peers), $(serving manual)" = "n4, $all, n4 n5"
eventually "three members create one event for each step" prints "EndpointsWithdrawn NodeMarkedNotReady" events 4
kill -CONT "${pid[controllers]}"
api PATCH api/v1/nodes/n4/status '{"status": {"conditions": [{"type": "Ready", "lastTransitionTime": "2020-01-01T00:00:00Z"}]}}' >/dev/null
eventually "the last pod is marked when the grace period of Kubernetes is over" prints "job4 single4 web4" marked default

announce_shutdown() { # I RENEW_TIME
	k annotate node "n$1" --overwrite "triarch.dev/shutting-down=$2"
}
announce_with_lease() { # I: repeats, because a last renewal may be on its way
	announce_shutdown "$1" "$(k -n kube-node-lease get lease "n$1" -o 'jsonpath={.spec.renewTime}')" && omits "n$1" serving web
}
must announce_shutdown 6 2020-01-01T00:00:00.000000Z
rm "$dir/kubelets/n7"
eventually "a node that announces its shutdown loses its endpoint, although it answers" announce_with_lease 7
eventually "an event says so" prints NodeShuttingDown events 7
eventually "an announcement from before the last renewal withdraws nothing" prints "n2 n3 n5 n6" serving web
power_on 7
is_case full || exit 0

must k taint node n4 node.kubernetes.io/out-of-service=triarch:NoExecute other=x:NoSchedule
must k taint node n5 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
must k annotate node n4 n5 triarch.dev/out-of-service=true # a kubelet may do that
must k -n default delete pod job4 --wait=false
must api PATCH api/v1/namespaces/default/pods/single4/status '{"status": {"conditions": [{"type": "ContainersReady", "status": "False"}]}}'
kill "${member[1]}" "${member[2]}"
for i in 1 2; do start_member $i enabled; done
power_on 4
must api PATCH api/v1/nodes/n4/status '{"status": {"conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady"}]}}'
eventually "restarted masters restore a pod that its kubelet has missed" prints "$all" serving web
eventually "and remove the record" prints "" recorded
eventually "no pod stays marked" prints "" marked default
eventually "a pod whose containers are not ready gets no traffic" prints "" serving single
eventually "the out-of-service taint stays while a pod is terminating" prints triarch of_node 4 '.spec.taints[?(@.effect=="NoExecute")].value'
must k -n default delete pod job4 --force
eventually "then only that taint is removed" prints other of_node 4 '.spec.taints[*].key'
eventually "an operator's own taint stays" prints nodeshutdown of_node 5 '.spec.taints[?(@.effect=="NoExecute")].value'

eventually "both API servers are endpoints" prints "10.77.0.1 10.77.0.2" api_servers
rm "$dir/kubelets/n2"
block 2 "{ 10.77.0.1, 10.77.0.3 }"
eventually "a master is cut off from the others: a master and a witness decide" logged "n2 is down: 2 of 3 members .* withdrawn"
eventually "it leaves the kubernetes Service" logged "n2 is down: removed .*default/kubernetes"
eventually "its master lease is deleted" eval 'etcd_has_deleted && prints 1 master_leases && prints 10.77.0.1 api_servers'
eventually "it cannot vote itself" grep -q "cannot vote" "$dir/member2.log"
unblock 2
power_on 2
eventually "its API server returns" prints "10.77.0.1 10.77.0.2" api_servers
eventually "it has withdrawn no other node" eval "omits 'n[^2]' recorded && ! grep -q 'is down' '$dir/member2.log'"

for i in 1 2 3; do await_rounds 6 $i 2; done
must api PATCH api/v1/nodes/n2/status '{"status": {"conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady"}]}}'
must api POST apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations "{metadata: {name: policy}, webhooks: [{name: policy.example.com,
	clientConfig: {url: 'https://10.77.0.6:1'}, sideEffects: None, admissionReviewVersions: [v1],
	rules: [{apiGroups: [''], apiVersions: [v1], operations: ['*'], resources: [configmaps]}]}]}"
eventually "a webhook on n6 blocks ConfigMaps" rejects_config_maps
rm "$dir/kubelets/n6"
block 6 10.77.0.0/24
eventually "a new firewall makes a node look lost" says 'withdrawn|marked-not-ready' action 6
eventually "the members have voted although that webhook hangs" logged "used the Lease"
must k delete validatingwebhookconfiguration policy
power_on 6
eventually "its renewed Lease undoes the verdict" is_back 6

# ---- nodeFailover: disabled

kill "${member[2]}" "${member[3]}"
configure_member 1 disabled
eventually "the account loses its permission to write" prints no may patch endpointslices
eventually "the workers learn that mode too" prints false published_mode
eventually "the endpoints still return" is_restored
