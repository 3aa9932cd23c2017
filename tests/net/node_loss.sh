# A real control plane on host 1, Nodes with Leases, and members that run `triarch upkeep dns`.
# shellcheck disable=SC2034 # the tests use member
. "$(dirname "${BASH_SOURCE[0]}")/api_host.sh"

api_host=1
etcd_pki=$pki/etcd
api_options=(--service-cluster-ip-range 10.96.0.0/12 --disable-admission-plugins 'TaintNodesByCondition,ServiceAccount'
	--etcd-cafile "$pki/etcd/ca.crt" --etcd-certfile "$pki/apiserver-etcd-client.crt" --etcd-keyfile "$pki/apiserver-etcd-client.key")
member=()

k() { in_ns 1 kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system "$@"; }
api() { # POST PATH YAML | PATCH PATH JSON: cheaper than kubectl. PATH may have curl's {a,b}
	local type=yaml
	[ "$1" = POST ] || type=strategic-merge-patch+json
	in_ns 1 curl -sS --fail-with-body --cacert "$pki/ca.crt" --cert "$dir/admin.pem" -X "$1" -H "Content-Type: application/$type" \
		--data-binary "$3" "https://10.77.0.1:6443/$2"
}
show_state() { k get pods,nodes -A -o wide; }
logged() { grep -q "$1" "$dir"/member*.log; }
recorded() { k get nodes -o 'jsonpath={.items[?(@.metadata.annotations.triarch\.dev/withdrawn)].metadata.name}'; } # the withdrawn nodes

configure_member() { # I MODE [LINE...]
	mkdir -p "$dir/member$1"
	kubeadm_config "n$1" "10.77.0.$1" 'kubernetesVersion: v1.33.4' 'controlPlaneEndpoint: 10.77.0.1' 'apiServer: { certSANs: [10.77.0.2] }' >"$dir/member$1/new"
	agent_config "nodeFailover: $2" "${@:3}" >>"$dir/member$1/new"
	mv "$dir/member$1/new" "$dir/member$1/config.yaml"
}
start_member() { # as configure_member. A host without an API server uses that of host 1
	configure_member "$@"
	mkdir -p "$dir/run$1/triarch-dns"
	# shellcheck disable=SC2016 # for the inner shell
	ip netns exec "h$1" sh -c 'mount --bind "$1" /etc/triarch && mount --bind "$2" /run && exec "$3" upkeep dns' \
		sh "$dir/member$1" "$dir/run$1" "$triarch" >"$dir/member$1.log" 2>&1 &
	member[$1]=$!
}

# Host 3 sends to host 2 through a link of 2 Mbit/s with a queue of 3 s. No node may get a verdict.
download_slowly() { # SECONDS
	local megabytes delay_ms
	must ip -n h3 link set eth0 gso_max_segs 1
	must in_ns 0 tc qdisc add dev port2 root tbf rate 2mbit burst 4kb latency 3s
	on_host=2 spawn receiver python3 "$here/../net/downloads.py" receive
	on_host=2 await_port :5000
	read -r megabytes delay_ms < <(in_ns 3 python3 "$here/../net/downloads.py" send 10.77.0.2 "$1")
	check "$megabytes MB of downloads have delayed handshakes by up to $delay_ms ms" test "$delay_ms" -gt 1500
	check "no verdict in $1 s" prints '' grep 'is down' "$dir/member1.log"
}

start_api_with_etcd() {
	mkdir "$dir/kubelets"
	configure_member 1 report
	start_api_host "$dir/member1/config.yaml"
}
start_control_plane() { # CONTROLLERS [OPTION...]
	start_api_with_etcd
	on_host=1 start_controllers "$@"
	renew_leases >/dev/null 2>&1 &
}
etcd_has_deleted() { # API servers delete in transactions, so this is triarch's request
	in_ns 1 curl -s --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/peer.crt" --key "$etcd_pki/peer.key" https://127.0.0.1:2379/metrics |
		grep -q '^grpc_server_handled_total.*"OK".*"DeleteRange".* [1-9]'
}
master_leases() { on_host=1 etcd_ctl get --prefix --keys-only /registry/masterleases/ | grep -c .; }

leases=apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases
add_node() { # I: its Lease is renewed while the file $dir/kubelets/nI exists
	must api POST api/v1/nodes "{metadata: {name: n$1, labels: {kubernetes.io/os: linux, kubernetes.io/hostname: n$1}},
		status: {capacity: {cpu: '2', memory: 2Gi, pods: '10'}, addresses: [{type: InternalIP, address: 10.77.0.$1}], conditions: [{type: Ready, status: 'True'}]}}"
	must api POST $leases "{metadata: {name: n$1}, spec: {leaseDurationSeconds: 8}}"
	touch "$dir/kubelets/n$1"
}
renew_leases() {
	while sleep 2; do
		api PATCH "$leases/{$(find "$dir/kubelets" -type f -printf '%f\n' | paste -sd ,)}" "{\"spec\": {\"renewTime\": \"$(date -u +%FT%T.%6NZ)\"}}"
	done
}
