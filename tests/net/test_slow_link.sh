#!/bin/bash
# A worker downloads through a link of 2 Mbit/s with a queue of 3 s, for 10 s or with TEST_LONG=1 for ten minutes. It must get no
# verdict. As the control, it then really fails, while an admission webhook is down. Its Lease is not renewed, so only the probes count.
# Level: ci, timed
# shellcheck disable=SC2154,SC2034,SC2317 # the sourced files set dir and member, and use bin; wait_for calls functions
set -u
here=$(dirname "$0")
[ "$(id -u)" != 0 ] || bin=$("$here/../lab/programs" 1.33) || exit 1
# shellcheck source=/dev/null
for library in hosts agents node_loss; do . "$here/$library.sh"; done
needs tc curl python3
own_namespaces "$@"
trap 'remove_hosts 2>/dev/null; umount -l /etc; rm -rf "$dir"' EXIT
export KEEP=1 # until /etc is unmounted
build_hosts 3
failed=0
seconds=$((${TEST_LONG:-0} ? 600 : 10))

logged() { grep -q "$1" "$dir/member1.log"; }
add_application() { # NAME: with a pod on hosts 1 and 2
	must api POST api/v1/namespaces/default/pods "{metadata: {name: $1, labels: {app: $1}}, spec: {nodeName: n2, containers: [{name: c, image: i}]}}"
	must api PATCH "api/v1/namespaces/default/pods/$1/status" '{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}'
	must api POST apis/discovery.k8s.io/v1/namespaces/default/endpointslices "{addressType: IPv4, metadata: {name: $1,
		labels: {app: $1, kubernetes.io/service-name: $1, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}},
		endpoints: [{addresses: [10.9.0.1], nodeName: n1}, {addresses: [10.9.0.2], nodeName: n2, targetRef: {name: $1}}]}"
}
add_dead_webhook() { # NAME RESOURCES LABELS
	must api POST apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations "{metadata: {name: $1}, webhooks: [{name: $1.example.com,
		clientConfig: {url: 'https://10.77.0.1:1'}, sideEffects: None, admissionReviewVersions: [v1], objectSelector: {matchLabels: {$3}},
		rules: [{apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: [$2]}]}]}"
}
rejects_accounts() { k create serviceaccount x --dry-run=server 2>&1 | grep -q 'failed calling webhook'; }
is_marked() { k -n default get pod "$1" -o yaml | grep -q NodeUnreachable; }

start_api_with_etcd
for i in 1 2; do add_node $i; done
for name in guarded web; do add_application $name; done
start_member 1 enabled
must wait_for 60 logged 'watching the nodes'
expect "a kubelet can read that the failover is enabled" k get configmap triarch-node-loss-enabled -o name --as system:node:n2 --as-group system:nodes

add_dead_webhook application "'*/*'" 'app: guarded'
add_dead_webhook accounts 'serviceaccounts, roles, rolebindings, clusterroles, clusterrolebindings' ''
must wait_for 60 rejects_accounts
kill "${member[1]}"
rm "$dir/member1.log"
start_member 1 enabled
expect "the member starts while a webhook for its account is down" logged 'watching the nodes'

must ip -n h3 link set eth0 gso_max_segs 1
must in_ns 0 tc qdisc add dev port2 root tbf rate 2mbit burst 4kb latency 3s
ip netns exec h2 python3 "$here/downloads.py" receive >"$dir/receiver.log" &
must wait_for 60 test -s "$dir/receiver.log"
read -r megabytes delay_ms < <(in_ns 3 python3 "$here/downloads.py" send 10.77.0.2 "$seconds")
expect "$megabytes MB of downloads have delayed handshakes by up to $delay_ms ms" test "$delay_ms" -gt 1500
if logged 'is down'; then bad "no verdict" "$(<"$dir/member1.log")"; else ok "no verdict in $seconds s"; fi

must ip -n h0 link set port2 down
expect "control: a worker that is off loses its endpoint" logged 'n2 is down: removed .*(default/web)'
expect "its pod is marked, although a webhook blocks another application" is_marked web
expect "the journal names the webhook" logged 'failed to withdraw.*application.example.com'
add_dead_webhook votes configmaps ''
expect "and one that blocks the votes" logged 'failed to vote.*votes.example.com'
exit "$failed"
