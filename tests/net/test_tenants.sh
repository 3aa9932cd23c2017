#!/bin/bash
# The objects of one tenant must not stop the node failover of the others: large Services, large pods and many endpoints on the
# lost node, and a RoleBinding with triarch's name. One master (n1) watches two workers. No controller manager runs.
# Level: long, untimed
. "$(dirname "$0")/node_loss.sh"
needs python3
isolate "$@"
build_hosts 3

action() { json "*(f['action'] for f in s['failures'] if f['name'] == 'n$1')" <"$dir/run1/triarch-dns/nodes.json"; } # I
serving() { k -n "$1" get endpointslice web -o 'jsonpath={.endpoints[?(@.conditions.ready==true)].nodeName}'; }     # NAMESPACE
readiness() { k -n "$1" get pod web -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'; }                # NAMESPACE
changed_in_team() { k -n team get endpointslices -o 'jsonpath={.items[*].endpoints[1].conditions.ready}' | xargs -n 1 | grep -c false; }
peak_mib() { awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/${member[1]}/status"; }
add_application() { # NAMESPACE I: with a pod on that worker, and an endpoint on the master
	must k create namespace "$1"
	must api POST "api/v1/namespaces/$1/pods" "{metadata: {name: web}, spec: {nodeName: n$2, containers: [{name: c, image: i}]}}"
	must api PATCH "api/v1/namespaces/$1/pods/web/status" '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'
	must api POST "apis/discovery.k8s.io/v1/namespaces/$1/endpointslices" "{addressType: IPv4,
		metadata: {name: web, labels: {kubernetes.io/service-name: web, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}},
		endpoints: [{addresses: [10.244.1.1], nodeName: n1, conditions: {ready: true}},
			{addresses: [10.244.$2.1], nodeName: n$2, conditions: {ready: true}, targetRef: {name: web}}]}"
}
start_watching() {
	rm -f "$dir/run1/triarch-dns/nodes.json"
	start_member 1 enabled
	eventually "the service watches the nodes" test -e "$dir/run1/triarch-dns/nodes.json"
	pause 2 # for the first probes
}
power_off() { rm "$dir/kubelets/n$1" && ip -n h0 link set "port$1" down; }

start_api_with_etcd
for i in 1 2 3; do add_node $i; done
renew_leases >/dev/null 2>&1 &
add_application shop 2
add_application guarded 3
must k create namespace team
must in_ns 1 python3 "$here/tenant_objects.py" "$dir/admin.pem" n2
must k -n default create rolebinding triarch-node-loss --clusterrole view --user colleague
start_watching

power_off 2
eventually "another namespace loses its endpoint" prints n1 serving shop
eventually "its pod is marked, beside 17 MB of other pods" prints False readiness shop
eventually "the Node is marked as not ready" prints marked-not-ready action 2
eventually "the tenant's slices are changed too" prints 40 changed_in_team
check "the loss has its event" says EndpointsWithdrawn k -n default get events
check "the tenant's RoleBinding is unchanged" prints view k -n default get rolebinding triarch-node-loss -o 'jsonpath={.roleRef.name}'
check "the service has needed $(peak_mib) MiB" test "$(peak_mib)" -lt 64

kill "${member[1]}"
wait "${member[1]}"
must k delete node n2
must k -n default delete rolebinding triarch-node-loss
must k -n default create role triarch-node-loss --verb create --resource events
must k -n default create rolebinding triarch-node-loss --role triarch-node-loss --serviceaccount kube-system:triarch-node-loss
start_watching
check "the Role and RoleBinding of older releases are removed" prints '' k -n default get roles,rolebindings -o name

must api POST apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations "{metadata: {name: policy}, webhooks: [{name: policy.example.com,
	clientConfig: {url: 'https://10.77.0.1:1'}, sideEffects: None, admissionReviewVersions: [v1],
	rules: [{apiGroups: [''], apiVersions: [v1], operations: ['*'], resources: [pods/status]}]}]}"
eventually "a webhook blocks the status of pods" says 'failed calling webhook' \
	k -n guarded patch pod web --subresource status --dry-run=server -p '{"status": {"reason": "x"}}'
power_off 3
eventually "the status says that the withdrawal has failed" prints blocked action 3
check "and no line has reported a success" prints '' grep 'n3 is down: .*are withdrawn' "$dir/member1.log"
must k delete validatingwebhookconfiguration policy
eventually "without the webhook, the withdrawal completes" prints marked-not-ready action 3
check "and the pod is marked" prints False readiness guarded
