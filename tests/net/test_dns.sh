#!/bin/bash
# `triarch upkeep dns` with a real API server, controller-manager and scheduler on host 1: it spreads CoreDNS without
# losing a ready pod, and withdraws the endpoint of a machine that is down, but of no other. Hosts 2 and 3 are the nodes.
# The test writes the status of nodes and pods in place of a kubelet, so that it decides when a pod becomes ready.
# shellcheck disable=SC2154,SC2317 # the sourced files set dir and triarch; wait_for calls functions
set -u
here=$(dirname "$0")
[ "$(id -u)" != 0 ] || bin=$("$here/../lab/programs" 1.33) || exit 1
# shellcheck source=/dev/null
for library in hosts agents; do . "$here/$library.sh"; done
needs nft
own_namespaces "$@"
trap 'remove_hosts 2>/dev/null; umount -l /etc; rm -rf "$dir"' EXIT
export KEEP=1 # until /etc is unmounted
build_hosts 3
failed=0

k() { in_ns 1 "$bin/kubectl" --kubeconfig /etc/kubernetes/admin.conf --cache-dir "$dir/cache" -n kube-system "$@"; }
must() { "$@" >"$dir/out" 2>&1 || { bad "$*" "$(tail -n 5 "$dir/out" "$dir"/*.log)"; exit 1; }; }
expect() { # WHAT COMMAND...
	if wait_for 60 "${@:2}"; then ok "$1"; else bad "$1" "$(k get pods -o wide; cat "$dir/dns.log")"; exit 1; fi
}
serve() { # PROGRAM ARGUMENT...
	ip netns exec h1 "$bin/$1" "${@:2}" >"$dir/$1.log" 2>&1 &
}

start_control_plane() {
	local pki=/etc/kubernetes/pki phase
	mkdir -p "$dir/root/etc/triarch"
	cat >"$dir/root/etc/triarch/config.yaml" <<-END
		{ apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.33.4, controlPlaneEndpoint: 10.77.0.1, encryptionAlgorithm: ECDSA-P256 }
		---
		{ apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: { advertiseAddress: 10.77.0.1 }, nodeRegistration: { name: n1 } }
	END
	for phase in certs kubeconfig; do
		must in_ns 1 "$triarch" init phase "$phase" all --root "$dir/root" --config "$dir/root/etc/triarch/config.yaml"
	done
	must mount -t overlay -o "lowerdir=$dir/root/etc:/etc" over /etc
	serve etcd --data-dir "$dir/etcd" --unsafe-no-fsync --listen-client-urls https://127.0.0.1:2379,https://10.77.0.1:2379 \
		--advertise-client-urls https://10.77.0.1:2379 --cert-file $pki/etcd/server.crt --key-file $pki/etcd/server.key
	serve kube-apiserver --advertise-address 10.77.0.1 --service-cluster-ip-range 10.96.0.0/12 --etcd-servers https://127.0.0.1:2379 \
		--etcd-cafile $pki/etcd/ca.crt --client-ca-file $pki/ca.crt --tls-cert-file $pki/apiserver.crt --tls-private-key-file $pki/apiserver.key \
		--service-account-issuer https://kubernetes.default.svc --service-account-key-file $pki/sa.pub \
		--service-account-signing-key-file $pki/sa.key --disable-admission-plugins TaintNodesByCondition
	must wait_for 180 k get --raw /readyz
	serve kube-scheduler --kubeconfig /etc/kubernetes/admin.conf --leader-elect=false --secure-port 0
	serve kube-controller-manager --kubeconfig /etc/kubernetes/admin.conf --leader-elect=false --secure-port 0 \
		--controllers deployment,replicaset,endpointslice
	controller_manager=$!
}
add_node() { # I
	ip -n "h$1" addr add "10.77.0.2$1/24" dev eth0 # the address of its pods
	must k create -f - <<-END
		apiVersion: v1
		kind: Node
		metadata: { name: n$1, labels: { kubernetes.io/os: linux, kubernetes.io/hostname: n$1 } }
		status: { capacity: { cpu: "2", memory: 2Gi, pods: "10" }, conditions: [{ type: Ready, status: "True" }] }
	END
}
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
serving() { # NODES
	[ "$(k get endpointslices -o 'jsonpath={.items[*].endpoints[?(@.conditions.ready==true)].nodeName}' | xargs -n 1 | sort -u | xargs)" = "$1" ]
}
count_probes() { # I PORT
	in_ns "$1" nft "add table inet port$2; add chain inet port$2 input { type filter hook input priority 0; };
		add rule inet port$2 input tcp dport $2 tcp flags syn counter"
}
was_probed() { in_ns "$1" nft list table inet "port$2" | grep -q 'packets [1-9]'; } # I PORT

start_control_plane
add_node 2
must k apply -f "$here/../unit/golden/addon/coredns.yaml" -f "$here/../unit/golden/addon/coredns-deployment.yaml"
must k expose service kube-dns --name kube-dns-upstream # as NodeLocal DNSCache has it
expect "both pods start on the only node" has_pods 2 2
make_ready 2
ip netns exec h1 "$triarch" upkeep dns >"$dir/dns.log" 2>&1 &

add_node 3
expect "a surge pod is scheduled on the new node" has_pods 3 1
expect "no pod terminates before it is ready" is_terminating ""
count_probes 3 53
make_ready 3
expect "then one old pod terminates" is_terminating n2
expect "both nodes serve" serving "n2 n3"
expect "the ReplicaSet controls the new pod, and the Deployment is unchanged" \
	test "$(k get "$(pods_on 3)" -o 'jsonpath={.metadata.ownerReferences[*].controller}') $(k get deployment coredns -o 'jsonpath={.metadata.generation}')" = "true 1"

# No process listens on host 3, which is like a machine whose agent and kubelet are stopped.
expect "the new pod is probed" was_probed 3 53
count_probes 3 10250
ip -n h3 addr del 10.77.0.23/24 dev eth0
expect "when it is silent, its machine is probed" was_probed 3 10250
expect "a machine that answers keeps its endpoint" serving "n2 n3"

kill -STOP "$controller_manager" # as if its leader had run on the failed machine
begun=$(now)
ip -n h0 link set port2 down
expect "a machine that is down loses its endpoint without the controller-manager" serving n3
ok "that took at most" "$(since "$begun") ms"
is_marked() { k get pods -o 'jsonpath={.items[*].status.conditions[*].reason}' | grep -q NodeUnreachable; }
expect "its pod is marked as not ready" is_marked
expect "the journal has this failover and no other" eval "[ \"\$(grep ' is down: ' '$dir/dns.log' | cut -d ' ' -f 1)\" = n2 ]"
expect "and names both Services" grep -q "from the Services kube-dns kube-dns-upstream$" "$dir/dns.log"

kill -CONT "$controller_manager"
ip -n h0 link set port2 up
make_ready 2
expect "the endpoint returns when the kubelet reports the pod as ready" serving "n2 n3"
exit "$failed"
