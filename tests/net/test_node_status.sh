#!/bin/bash
# What the operator sees of a failed node, and `triarch node out-of-service`: the real service, agent and control plane, with one
# master (n1) and two workers. test_dns.sh covers the verdicts themselves.
# Level: ci, timed
# shellcheck disable=SC2016,SC2034,SC2154,SC2317 # the sourced files set dir and triarch; wait_for calls functions
set -u
here=$(dirname "$0")
[ "$(id -u)" != 0 ] || bin=$("$here/../lab/programs" 1.33) || exit 1
# shellcheck source=/dev/null
for library in hosts agents node_loss; do . "$here/$library.sh"; done
needs curl
own_namespaces "$@"
trap 'remove_hosts 2>/dev/null; umount -l /etc; rm -rf "$dir"' EXIT
export KEEP=1 # until /etc is unmounted
build_hosts 3
failed=0 out=
no_checks='health: {apiServer: {enabled: false}, etcd: {enabled: false}, kubelet: {enabled: false}, clock: {enabled: false}}'

master() { # ARGUMENT...: runs triarch, and prints its exit status too
	in_ns 1 sh -c 'mount --bind "$1" /etc/triarch && mount --bind "$2" /run && shift 2 && exec "$@"' sh "$dir/member1" "$dir/run1" "$triarch" "$@" </dev/null
	echo "exit $?"
}
says() { out=$("${@:2}" 2>&1); [[ $out =~ $1 ]]; } # PATTERN COMMAND...
once() { if says "${@:2}"; then ok "$1"; else bad "$1" "$out"; fi; } # WHAT PATTERN COMMAND...
soon() { if wait_for 90 says "${@:2}"; then ok "$1"; else bad "$1" "$out $(tail "$dir"/{member1,agent}.log)"; exit 1; fi; }
get() { in_ns 1 curl -s --noproxy '*' "http://127.0.0.1:7645$1"; }
taints() { k get nodes -o 'jsonpath={.items[*].spec.taints[*].key}' | xargs -n 1 | grep -Ev '/(not-ready|unreachable)$' | sort | xargs; }
set_ready() { must api PATCH "api/v1/nodes/$1/status" "{\"status\": {\"conditions\": [{\"type\": \"Ready\", \"status\": \"$2\"}]}}"; }

start_control_plane --node-monitor-grace-period 1h --controllers node-lifecycle-controller,taint-eviction-controller,pod-garbage-collector-controller
for i in 1 2 3; do add_node $i; done
must api POST api/v1/namespaces/kube-system/pods '{metadata: {name: db-0}, spec: {nodeName: n2, containers: [{name: db, image: db}]}}'
start_member 1 disabled "$no_checks, stateDir: /run"
master agent >"$dir/agent.log" 2>&1 &

set_ready n3 False
soon "status names a node that is not ready, also with the failover disabled" \
	'node +n3 is not ready.*left to Kubernetes.*failover nodeFailover is `disabled`.*exit 0$' master status
set_ready n3 True
configure_member 1 enabled "$no_checks, stateDir: /run"
soon "a new mode needs no restart" 'nodes_not_ready 0.*mode="enabled". 1' get /metrics

once "out-of-service refuses an unknown node" 'there is no node n9.*exit 1$' master node out-of-service n9 --yes
once "and a machine that answers" 'n2 answers at 10.77.0.2.*exit 1$' master node out-of-service n2 --yes
must api POST api/v1/nodes '{metadata: {name: bare}}'
once "and a Node that it cannot probe" 'has no IP address.*exit 1$' master node out-of-service bare --yes
must api PATCH api/v1/nodes/bare/status '{"status": {"addresses": [{"type": "InternalIP", "address": "10.77.0.99"}, {"type": "ExternalIP", "address": "10.77.0.3"}]}}'
once "and a machine that answers at its second address" 'bare answers at 10.77.0.3.*exit 1$' master node out-of-service bare --yes
must k delete node bare

rm "$dir/kubelets/n2"
ip -n h0 link set port2 down
soon "status names a dead node, the evidence and the action" \
	'n2 is unreachable, not ready \([0-9]+ (s|min)\): 1 of 1 members get no answer, and its kubelet has not renewed its Lease.*marked as not ready.*out-of-service n2.*exit 0$' master status
once "so does the JSON output" '"name": "n2",.*"action": "marked-not-ready"' master status -o json
once "and the metrics" 'triarch_node_failure_info.node="n2",evidence="probe-and-lease",action="marked-not-ready". 1' get /metrics
once "and the page" '<b>n2</b>.*get no answer.*marked as not ready' get /

once "out-of-service asks first" 'Make sure that it is powered off.*Use --yes.*exit 3$' master node out-of-service n2
must api PATCH "$leases/n3" '{"spec": {"leaseDurationSeconds": 200}}' # leaves a busy machine the time for a renewal
ip -n h0 link set port3 down
once "it refuses a silent machine whose kubelet is alive" 'renews its Lease.*exit 1$' master node out-of-service n3 --yes
ip -n h0 link set port3 up
once "no refusal has left a taint" '^$' taints

must k taint node n2 other=x:NoSchedule
once "it taints a machine that is off" 'n2 is out of service.*exit 0$' master node out-of-service n2 --yes
once "and keeps the other taints" '^node.kubernetes.io/out-of-service other$' taints
once "a second run changes nothing" 'already out of service.*exit 0$' master node out-of-service n2 --yes
once "an event records it" 'NodeOutOfService +node/n2' k -n default get events
soon "status shows it" 'n2 is out of service' master status
soon "Kubernetes deletes the pod without its kubelet" NotFound k get pod db-0

ip -n h0 link set port2 up
touch "$dir/kubelets/n2"
set_ready n2 True
soon "the taint is removed when the node is back" '^other$' taints
soon "and no failure is left" '"failures": \[\]' master status -o json

kill "${member[1]}"
wait "${member[1]}"
sed -i 's/"updated":[0-9]*/"updated":1/' "$dir/run1/triarch-dns/nodes.json"
soon "an old state is not shown as current" 'nodes +unknown' master status
exit $failed
