#!/bin/bash
# What the operator sees of a failed node, and `triarch node out-of-service`: the real service, agent and control plane, with one
# master (n1) and two workers. test_dns.sh covers the verdicts themselves.
# Level: long, untimed
# shellcheck disable=SC2016 # for the inner shell, and in patterns
. "$(dirname "$0")/node_loss.sh"
isolate "$@"
build_hosts 3
no_checks='health: {apiServer: {enabled: false}, etcd: {enabled: false}, kubelet: {enabled: false}, clock: {enabled: false}}'

master() { # ARGUMENT...: runs triarch, and prints its exit status too
	in_ns 1 sh -c 'mount --bind "$1" /etc/triarch && mount --bind "$2" /run && shift 2 && exec "$@"' sh "$dir/member1" "$dir/run1" "$triarch" "$@" </dev/null
	echo "exit $?"
}
get() { in_ns 1 curl -s "http://127.0.0.1:7645$1"; }
taints() { k get nodes -o 'jsonpath={.items[*].spec.taints[*].key}' | xargs -n 1 | grep -Ev '/(not-ready|unreachable)$' | sort | xargs; }
set_ready() { must api PATCH "api/v1/nodes/$1/status" "{\"status\": {\"conditions\": [{\"type\": \"Ready\", \"status\": \"$2\"}]}}"; }

start_control_plane node-lifecycle-controller,taint-eviction-controller,pod-garbage-collector-controller --node-monitor-grace-period 1h
for i in 1 2 3; do add_node $i; done
must api POST api/v1/namespaces/kube-system/pods '{metadata: {name: db-0}, spec: {nodeName: n2, containers: [{name: db, image: db}]}}'
start_member 1 disabled "$no_checks" 'stateDir: /run'
master agent >"$dir/agent.log" 2>&1 &

set_ready n3 False
eventually "status names a node that is not ready, also with the failover disabled" says \
	'node +n3 is not ready.*left to Kubernetes.*failover nodeFailover is `disabled`.*exit 0$' master status
set_ready n3 True
must api PATCH api/v1/nodes/n3/status '{"status": {"conditions": [{"type": "DiskPressure", "status": "True"}]}}'
eventually "and one under disk pressure" says 'node +n3 is under disk pressure' master status
must api PATCH api/v1/nodes/n3/status '{"status": {"conditions": [{"type": "DiskPressure", "status": "False"}]}}'
configure_member 1 enabled "$no_checks" 'stateDir: /run'
eventually "a new mode needs no restart" says 'nodes_not_ready 0.*mode="enabled". 1' get /metrics

check "out-of-service refuses an unknown node" says 'there is no node n9.*exit 1$' master node out-of-service n9 --yes
check "and a machine that answers" says 'n2 answers at 10.77.0.2.*exit 1$' master node out-of-service n2 --yes
must api POST api/v1/nodes '{metadata: {name: bare}}'
check "and a Node that it cannot probe" says 'has no IP address.*exit 1$' master node out-of-service bare --yes
must ip -n h3 address add 10.77.0.98/24 dev eth0 # not a node IP, which would count as reused
must api PATCH api/v1/nodes/bare/status '{"status": {"addresses": [{"type": "InternalIP", "address": "10.77.0.99"}, {"type": "ExternalIP", "address": "10.77.0.98"}]}}'
check "and a machine that answers at its second address" says 'bare answers at 10.77.0.98.*exit 1$' master node out-of-service bare --yes
must k delete node bare

rm "$dir/kubelets/n2"
ip -n h0 link set port2 down
eventually "status names a dead node, the evidence and the action" says \
	'n2 is unreachable, not ready \([0-9]+ (s|min)\): 1 of 1 members get no answer, and its kubelet has not renewed its Lease.*marked as not ready.*out-of-service n2.*exit 0$' master status
check "so does the JSON output" says '"name": "n2",.*"action": "marked-not-ready"' master status -o json
check "and the metrics" says 'triarch_node_failure_info.node="n2",evidence="probe-and-lease",action="marked-not-ready". 1' get /metrics
check "and the page" says '<b>n2</b>.*get no answer.*marked as not ready' get /

check "out-of-service asks first" says 'Make sure that it is powered off.*Use --yes.*exit 3$' master node out-of-service n2
must api PATCH "$leases/n3" '{"spec": {"leaseDurationSeconds": 200}}' # leaves a busy machine the time for a renewal
ip -n h0 link set port3 down
check "it refuses a silent machine whose kubelet is alive" says 'renews its Lease.*exit 1$' master node out-of-service n3 --yes
ip -n h0 link set port3 up
check "no refusal has left a taint" says '^$' taints

must k taint node n2 other=x:NoSchedule
check "it taints a machine that is off" says 'n2 is out of service.*exit 0$' master node out-of-service n2 --yes
check "and keeps the other taints" says '^node.kubernetes.io/out-of-service other$' taints
check "a second run changes nothing" says 'already out of service.*exit 0$' master node out-of-service n2 --yes
check "an event records it" says 'NodeOutOfService +node/n2' k -n default get events
eventually "status shows it" says '"name": "n2",[^}]*"outOfService": true' master status -o json
eventually "Kubernetes deletes the pod without its kubelet" says NotFound k get pod db-0

ip -n h0 link set port2 up
touch "$dir/kubelets/n2"
set_ready n2 True
eventually "the taint is removed when the node is back" says '^other$' taints
eventually "and no failure is left" says '"failures": \[\]' master status -o json

# The Node keeps the old address, and its Lease is renewed.
must ip -n h2 address del 10.77.0.2/24 dev eth0
eventually "status names a worker whose address has changed" says 'n2 is Ready, but does not answer at its node IP.*exit 1$' master status --check
check "and keeps doing so" eval '! wait_for 10 omits "node +n2" master status'
kill "${member[1]}"
wait "${member[1]}"
rm "$dir/run1/triarch-dns/nodes.json"
start_member 1 enabled "$no_checks" 'stateDir: /run'
eventually "the service starts again" test -e "$dir/run1/triarch-dns/nodes.json"
check "and has not forgotten it" eval '! wait_for 12 omits "node +n2|nodes +unknown" master status'
must ip -n h2 address add 10.77.0.2/24 dev eth0
eventually "until the address is back" says '"notAnswering": \[\]' master status -o json

kill "${member[1]}"
wait "${member[1]}"
sed -i 's/"updated":[0-9]*/"updated":1/' "$dir/run1/triarch-dns/nodes.json"
eventually "an old state is not shown as current" says 'nodes +unknown' master status
