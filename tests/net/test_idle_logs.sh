#!/bin/bash
# The agent and the services of an idle master add no line to the logs of a real etcd and API server. The probes of /readyz
# fill an Ethernet frame in both directions, and their padding reaches the audit log only if the server's handshake is small.
# Level: long, timed
# Case ecdsa: long, timed
. "$(dirname "$0")/master.sh"
needs nft
isolate "$@"
vip=10.9.0.100

create_master() {
	local algorithm=RSA-2048
	! is_case ecdsa || algorithm=ECDSA-P256
	master_config n1 10.9.0.1 "address: $vip/24, interface: eth0" 'kubernetesVersion: v1.33.4' "encryptionAlgorithm: $algorithm" >"$dir/config.yaml"
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>"$dir/config.yaml"
	must init_tree
	sed -i "s/$vip/10.9.0.1/" "$tree$KUBECONFIG" # the VIP comes only with the agent
}
probes() { grep -o '"requestURI":"/readyz?verbose[^"]*' "$dir/audit"; }
has_probed() { (($(probes | wc -l) >= $1)); }
ports() { nft list set ip probes "$1" | sed -n '/elements/,$p' | grep -Eo '[0-9]+' | sort; }

printf '%s\n' --- '{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived], rules: [{level: Metadata}]}' >"$dir/policy"
start_master --audit-policy-file "$dir/policy" --audit-log-path "$dir/audit"
create '{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {conditions: [{type: Ready, status: "True"}]}}'
mkdir /run/triarch-dns
spawn agent "$triarch" agent
spawn dns "$triarch" upkeep dns
spawn reconcile "$triarch" reconcile --follow
start_watch
must wait_for 180 prints_line "$vip" ip address
must wait_for 180 has_probed 2

# Collects the clients' ports. The loopback interface does not split what a program writes at once.
must nft -f - <<-END
	table ip probes {
		set requests { type inet_service; flags dynamic; }
		set responses { type inet_service; flags dynamic; }
		chain output {
			type filter hook output priority 0
			tcp dport 6443 meta length >= 1500 add @requests { tcp sport }
			tcp sport 6443 meta length >= 1500 add @responses { tcp dport }
		}
	}
END
truncate -s 0 "$dir"/{etcd,kube-apiserver}.log
pause 70 # longer than the lifetime of the probes' connections, and the server's timeout for an idle one
check "the probes have full frames in both directions" test "$(comm -12 <(ports requests) <(ports responses) | wc -l)" -ge 6
invoke status
invoke certs check-expiration

out=$(grep -vE 'took too long|traceutil|request stats|slow fdatasync' "$dir/etcd.log") # a busy machine causes those
expect "etcd logs nothing" '!.'
out=$(grep -v 'Trace\[' "$dir/kube-apiserver.log")
expect "the API server logs nothing" '!.'
out=$(grep '"k8s.io/deprecated"' "$dir/audit" | grep -v '"username":"system:apiserver"')
expect "no request uses a deprecated API" '!.'

out=$(probes | tail -n 6)
if is_case ecdsa; then
	expect "the URL pads the response" 'exclude=0{1500}'
else
	expect "the audit log has no padding" readyz '!0000'
fi
