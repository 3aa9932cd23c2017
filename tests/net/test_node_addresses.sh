#!/bin/bash
# Which addresses of a worker get into its kubelet's serving certificate, and how `status` names the others. etcd, the API server, the
# controller manager, the enrollment and triarch's services are real. The test creates the Nodes and requests in place of a kubelet.
# Level: long, untimed
# shellcheck disable=SC2016 # in patterns
. "$(dirname "$0")/master.sh"
needs nft
isolate "$@"
config=/etc/triarch/config.yaml

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' 'encryptionAlgorithm: ECDSA-P256' >"$dir/config.yaml"
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' 'kubeletServingCertificates: verified' \
		>>"$dir/config.yaml"
	getent group triarch >/dev/null || echo triarch:x:64999: >>/etc/group
	install -D /etc/group "$tree/etc/group"
	must init_tree
	sed -i s/10.9.0.100/10.9.0.1/ "$tree$KUBECONFIG" # the VIP comes only with the agent
}

join_worker() { # NAME SOURCE [NODE_IPS]
	local joined=$dir/$1/var/lib/triarch/join/config.yaml
	rm -rf "${dir:?}/$1" "$dir/$1.log"
	mkdir -p "$dir/$1/etc/default"
	echo "KUBELET_EXTRA_ARGS=${3:+--node-ip=$3}" >"$dir/$1/etc/default/kubelet"
	ip address replace "$2/32" dev eth0
	# shellcheck disable=SC2046 # the token and the hash
	spawn "$1" "$client" enrol "$dir/$1" "$1" "$2" worker 10.9.0.1 $(join_words --worker)
	must wait_for 120 has_joined "$joined" "$1"
	stop "$1"
	out=$(<"$dir/$1.log")
}
add_node() { # NAME ADDRESS...
	create "{apiVersion: v1, kind: Node, metadata: {name: $1},
  status: {addresses: [$(printf '{type: InternalIP, address: "%s"}, ' "${@:2}") {type: Hostname, address: $1}]}}"
}
request() { # NAME NODE ADDRESS...
	openssl req -config /dev/null -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/key" -out "$dir/csr" \
		-subj "/O=system:nodes/CN=system:node:$2" -addext "subjectAltName=DNS:$2$(printf ',IP:%s' "${@:3}")" 2>/dev/null
	must kubectl --as "system:node:$2" --as-group system:nodes create --validate=false -f - <<-END
		apiVersion: certificates.k8s.io/v1
		kind: CertificateSigningRequest
		metadata: {name: $1}
		spec: {signerName: kubernetes.io/kubelet-serving, usages: [digital signature, server auth], request: $(base64 -w0 "$dir/csr")}
	END
}
is_signed() { # NAME ADDRESS
	kubectl get csr "$1" -o 'jsonpath={.status.certificate}' | base64 -d | openssl verify -CAfile "$pki/ca.crt" -purpose sslserver -verify_ip "$2"
}
addresses_of() { json_of "*sorted(k for k, v in s['data'].items() if v == '$1')" kubectl -n kube-system get configmap triarch-node-addresses; }
named_nodes() { json_of '*sorted(f["node"] for f in s["nodeFindings"] if f["check"] == "ServingCertificate")' triarch_status; }
triarch_status() { "$triarch" status "$@" || true; }
events() { kubectl get events --field-selector reason=ServingCertificatePending -o name; }

start_master
start_pod kube-controller-manager --controllers=csrsigning --leader-elect=false --use-service-account-credentials=false --kubeconfig="$KUBECONFIG"
must "$triarch" init phase upload-config all
add_node n1 10.9.0.1
add_node n2 10.9.0.2 fd00::2
must kubectl label node n1 n2 node-role.kubernetes.io/control-plane=
spawn agent "$triarch" agent
spawn approver "$triarch" upkeep approver
start_watch
start_enrollment 10.9.0.1

section="declared at the join"
join_worker w1 10.9.0.21 10.9.0.21,FD00:0::21
add_node w1 10.9.0.21 fd00::21
request dual w1 10.9.0.21 fd00::21
eventually "a dual-stack worker gets its certificate" is_signed dual fd00::21
join_worker w2 10.9.0.22 192.168.7.22
add_node w2 192.168.7.22
request card w2 192.168.7.22
eventually "so does one whose node IP is on a second card" is_signed card 192.168.7.22
join_worker w1 10.9.0.21 10.9.0.21,fd00::31
check "a reinstallation replaces the addresses" prints '10.9.0.21 fd00__31' addresses_of w1
must kubectl delete node w1
add_node w1 10.9.0.21 fd00::31
join_worker w3 10.9.0.23 10.9.0.100,fd00::2
check "the VIP and a master's second address are not approved" prints 10.9.0.23 addresses_of w3
check "and the master says why" grep 'w3 is not approved: fd00::2 belongs to the node n2' "$dir/enroll.log"
join_worker w3 10.9.0.23 192.168.7.22,::
check "nor is another worker's" prints 10.9.0.23 addresses_of w3
must nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }; add rule ip nat out ip saddr 10.9.0.24 snat to 10.9.0.23'
join_worker w4 10.9.0.24
expect "a worker behind NAT is refused" 'its connection comes from 10.9.0.23'
check "and takes no address" prints 10.9.0.23 addresses_of w3
check "no join has caused an Event" prints '' events

section=status
add_node old 10.9.0.40
add_node w3 10.9.0.23 10.9.0.100
check_within 60 "it names a node of kubeadm join, and one with the VIP" prints 'old w3' named_nodes
check "with the remedy" prints_line '^warning +old \[ServingCertificate\]: .*10.9.0.40.*`triarch node approve old` on a master' triarch_status
check_within 30 "so does the metric" prints_line '^triarch_node_findings\{node="old",check="ServingCertificate"\} 1$' curl -s http://127.0.0.1:7645/metrics
request once old 10.9.0.40
eventually "its request causes an Event" prints event/old.serving-certificate events
must kubectl certificate approve once
eventually "which another approver's approval removes" prints '' events
check "the next renewal would still wait" prints 'old w3' named_nodes
must "$triarch" node approve old --yes
check_within 10 "node approve clears the finding" prints w3 named_nodes
must kubectl delete node w3
must kubectl -n kube-system delete configmap triarch-node-addresses
check_within 60 "without the ConfigMap, all workers are named" prints 'old w1 w2' named_nodes

sed -i 's/^kubeletServingCertificates: .*/kubeletServingCertificates: unmanaged/' $config
check_within 30 "but not if the certificates are unmanaged" prints '' named_nodes
check "node approve then says that it has no effect yet" prints_line '^Recorded 4 addresses.* no serving certificates until' "$triarch" node approve --all --yes
