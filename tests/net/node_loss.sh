# shellcheck shell=bash disable=SC2034,SC2154 # the caller sets bin, dir and triarch, and reads the process IDs
# Sourced after hosts.sh and agents.sh: a real control plane on host 1, Nodes with Leases, and members that run `triarch upkeep dns`.
# It mounts an overlay on /etc, so the caller needs own_namespaces.

pki=/etc/kubernetes/pki
member=()

k() { in_ns 1 "$bin/kubectl" --kubeconfig /etc/kubernetes/admin.conf --cache-dir "$dir/cache" -n kube-system "$@"; }
api() { # POST PATH YAML | PATCH PATH JSON: cheaper than kubectl. PATH may have curl's {a,b}
	local type=yaml
	[ "$1" = POST ] || type=strategic-merge-patch+json
	in_ns 1 curl -sS --fail-with-body --noproxy '*' --cacert $pki/ca.crt --cert "$dir/admin.pem" -X "$1" -H "Content-Type: application/$type" \
		--data-binary "$3" "https://10.77.0.1:6443/$2"
}
must() { "$@" >"$dir/out" 2>&1 || { bad "$*" "$(tail -n 5 "$dir/out" "$dir"/*.log)"; exit 1; }; }
expect() { # WHAT COMMAND...
	if wait_for 60 "${@:2}"; then ok "$1"; else bad "$1" "${*:2}: $(k get pods,nodes -A -o wide; tail -n 40 "$dir"/member*.log)"; exit 1; fi
}
serve() { # PROGRAM ARGUMENT...: on $host, by default 1
	ip netns exec "h${host:-1}" "$bin/$1" "${@:2}" >"$dir/$1${host:-}.log" 2>&1 &
}

configure_member() { # I MODE [FIELDS OF THE AgentConfiguration]
	mkdir -p "$dir/member$1"
	cat >"$dir/member$1/new" <<-END
		{ apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.33.4, controlPlaneEndpoint: 10.77.0.1,
		  encryptionAlgorithm: ECDSA-P256, apiServer: { certSANs: [10.77.0.2] } }
		---
		{ apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: { advertiseAddress: 10.77.0.$1 }, nodeRegistration: { name: n$1 } }
		---
		{ apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, nodeFailover: $2, ${3:-} }
	END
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

start_api_server() { # 1 or 2
	host=$1 serve kube-apiserver --advertise-address "10.77.0.$1" --service-cluster-ip-range 10.96.0.0/12 --etcd-servers https://10.77.0.1:2379 \
		--etcd-cafile $pki/etcd/ca.crt --client-ca-file $pki/ca.crt --tls-cert-file $pki/apiserver.crt --tls-private-key-file $pki/apiserver.key \
		--service-account-issuer https://kubernetes.default.svc --service-account-key-file $pki/sa.pub --authorization-mode RBAC \
		--service-account-signing-key-file $pki/sa.key --disable-admission-plugins TaintNodesByCondition,ServiceAccount
}
create_credentials() {
	local phase
	configure_member 1 report
	mkdir -p "$dir/root/etc/triarch" "$dir/kubelets"
	for phase in certs kubeconfig; do
		must in_ns 1 "$triarch" init phase "$phase" all --root "$dir/root" --config "$dir/member1/config.yaml"
	done
	must mount -t overlay -o "lowerdir=$dir/root/etc:/etc" over /etc
	sed -n 's/^ *client-.*-data: //p' /etc/kubernetes/super-admin.conf | base64 -d >"$dir/admin.pem"
}
start_api_with_etcd() {
	create_credentials
	serve etcd --data-dir "$dir/etcd" --unsafe-no-fsync --listen-client-urls https://127.0.0.1:2379,https://10.77.0.1:2379 \
		--advertise-client-urls https://10.77.0.1:2379 --cert-file $pki/etcd/server.crt --key-file $pki/etcd/server.key
	start_api_server 1
	must wait_for 180 in_ns 1 curl -sf --noproxy '*' --cacert $pki/ca.crt https://10.77.0.1:6443/readyz
	must k --kubeconfig /etc/kubernetes/super-admin.conf create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins
}
start_control_plane() { # OPTION...: of the controller manager
	start_api_with_etcd
	serve kube-controller-manager --kubeconfig /etc/kubernetes/admin.conf --leader-elect=false --secure-port 0 "$@"
	controller_manager=$!
	renew_leases >/dev/null 2>&1 &
}
etcd_has_deleted() { # API servers delete in transactions, so this is triarch's request
	in_ns 1 curl -s --noproxy '*' --cacert $pki/etcd/ca.crt https://127.0.0.1:2379/metrics | grep -q '^grpc_server_handled_total.*"OK".*"DeleteRange".* [1-9]'
}
master_leases() { # prints their number
	in_ns 1 curl -s --noproxy '*' --cacert $pki/etcd/ca.crt https://127.0.0.1:2379/v3/kv/range \
		-d "{\"key\": \"$(printf /registry/masterleases/ | base64)\", \"range_end\": \"$(printf /registry/masterleases0 | base64)\"}" | grep -oP '"count":\s*"\K\d+'
}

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
