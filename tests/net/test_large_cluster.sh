#!/bin/bash
# The warnings of `triarch status` about the pod network and default limits, with a real API server and hundreds of Node objects.
# The four real programs run with the limits of each example for large clusters, and `config diff` plans that change.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
examples=$(dirname "$0")/../../docs/examples
isolate "$@"

# Renders an example for the programs' version. The machine has no kubelet and no chronyd.
render() { # EXAMPLE
	mkdir -p "$dir/$1"
	sed -e '/^kind: ClusterConfiguration/a kubernetesVersion: v1.33.4' -e '/^kind: AgentConfiguration/a health: {clock: {enabled: false}, kubelet: {enabled: false}}' \
		"$examples/$1.yaml" >"$dir/$1.yaml"
	out=$("$triarch" init --root "$dir/$1" --config "$dir/$1.yaml" --node-name n1 --apiserver-advertise-address 172.18.0.154 \
		--ignore-preflight-errors all 2>&1) || fatal "init accepts $1" "$out"
}
seats() { kubectl get --raw /metrics | awk '/^apiserver_flowcontrol_nominal_limit_seats/ { n += $2 } END { print int(n / 100) * 100 }'; }
metrics_of() { curl -sk --cert /run/admin.pem "https://127.0.0.1:$1"; } # PORT/PATH
add_nodes() { # FIRST LAST
	python3 - "$@" <<-'END' || exit 1
		import http.client, json, ssl, sys
		context = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
		context.load_cert_chain("/run/admin.pem")
		server = http.client.HTTPSConnection("172.18.0.154", 6443, context=context)
		for i in range(int(sys.argv[1]), int(sys.argv[2]) + 1):
		    server.request("POST", "/api/v1/nodes", json.dumps({"metadata": {"name": f"node-{i}"}}), {"Content-Type": "application/json"})
		    response = server.getresponse()
		    assert response.read() and response.status == 201, response.status
	END
}
status_with() { # NODES
	eventually "status counts $1 nodes" prints "$1" json_of 's["capacity"]["nodes"]' "$triarch" status
	out=$("$triarch" status 2>&1)
}

# The manifests of every example find the certificates in /etc.
run_example() { # EXAMPLE SEATS QPS
	local manifests=$dir/$1/etc/kubernetes/manifests
	start_pod etcd
	start_api_server
	eventually "$1: the API server has $2 seats" prints_line "^$2$" seats
	start_pod kube-controller-manager
	start_pod kube-scheduler
	eventually "etcd has its quota" prints_line 'quota_backend_bytes 8.589934592e\+09' curl -s http://127.0.0.1:2381/metrics
	eventually "the scheduler has its rate" prints_line "\"QPS\":$3,\"Burst\":$3" metrics_of 10259/configz
	eventually "the controller manager runs" prints_line '^ok$' metrics_of 10257/healthz
}

create_master() {
	must ip address add 172.18.0.154/22 dev eth0
	for example in minimal 1000-nodes 5000-nodes; do render $example; done
}
tree=$dir/minimal
install_master
admin_pem >/run/admin.pem
"$triarch" agent 2>"$dir/agent.log" &
run_example 1000-nodes 1500 100
start_idle_controller_manager # its controllers would only react to the new nodes
start_watch
authorize_admins

# --- the installed manifests have the default limits, and the /16 has room for 256 nodes
add_nodes 1 199
status_with 199
expect "199 nodes need no warning" '!^warning[^[]*$|^nodes *[0-9]'
add_nodes 200 204
status_with 204
grep -q "pod CIDR" <<<"$out" && bad "204 of 256 ranges are below 80%" "$out"
expect "204 nodes with default limits" 'default limits are in use for kube-apiserver, kube-controller-manager, kube-scheduler, etcd\.'
add_nodes 205 205
status_with 205
expect "205 of 256 ranges" 'only 51 more nodes can get a pod CIDR'
add_nodes 206 260
status_with 260
expect "more nodes than ranges" 'no further node can get a pod CIDR'
eventually "the first line says so" prints_line '^Control plane needs attention .*: the pod network is running out of node ranges' "$triarch" status

# --- the age of this cluster's version
run "$triarch" status
expect "status names the end of life" '^version  Kubernetes 1.33 reached its end of life on 2026-06-28'
must prints 2026-06-28 json_of 's["kubernetesEndOfLife"]' "$triarch" status
run curl -s http://127.0.0.1:7645/metrics
expect "so does a metric" "^triarch_kubernetes_end_of_life_timestamp_seconds $(date -u -d 2026-06-28 +%s)$"
run "$triarch" upgrade plan --overwrite
expect "and the plan, with the date of its tables" '^warning: Kubernetes 1.34 reached its end of life' 'tables of [0-9-]{10}$'

# --- each example as a change of this cluster, whose pod network stays. --overwrite: the manifests were rendered below --root.
for example in 1000-nodes 5000-nodes; do
	sed 's,podSubnet: [^ ]*,podSubnet: 10.244.0.0/16,' "$dir/$example.yaml" >"$dir/change.yaml"
	out=$("$triarch" config diff --overwrite -f "$dir/change.yaml" 2>&1)
	expect "$example: config diff plans the change" 'n1: restarts etcd, kube-apiserver, kube-controller-manager, kube-scheduler'
done

cp "$dir"/5000-nodes/etc/kubernetes/manifests/* /etc/kubernetes/manifests/
cp "$dir/5000-nodes/etc/triarch/config.yaml" /etc/triarch/
status_with 260
expect "with the example installed, 260 nodes need no warning" '!^warning[^[]*$|^nodes *[0-9]'
stop kube-apiserver
run_example 5000-nodes 3000 200
