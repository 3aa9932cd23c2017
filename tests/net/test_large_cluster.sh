#!/bin/bash
# The warnings of `triarch status` about the pod network and default limits, with a real API server and hundreds of Node objects.
# The four real programs run with the limits of each example for large clusters, and `config diff` plans that change.
# Level: ci, timed
source "$(dirname "$0")/alone.sh"
needs python3 curl
programs=$("$(dirname "$0")/../lab/programs" 1.33) || exit 1
examples=$(dirname "$0")/../../docs/examples
alone "$@"
PATH=$programs:$PATH
export KUBECONFIG=/etc/kubernetes/super-admin.conf KUBECACHEDIR=$dir/kubectl
pids=()

mkdir -p /run/over/{upper,work} /run/triarch /run/triarch-watch
mount -t overlay -o lowerdir=/etc,upperdir=/run/over/upper,workdir=/run/over/work over /etc && mount -t tmpfs lib /var/lib &&
	ip link add eth0 type veth peer name eth1 && ip addr add 172.18.0.154/22 dev eth0 && ip link set eth0 up && ip link set eth1 up || exit 1

# Renders an example for the programs' version. The machine has no kubelet and no chronyd.
render() { # EXAMPLE
	mkdir "$dir/$1"
	sed 's/^kubernetesVersion:.*/kubernetesVersion: v1.33.4/; /^kind: AgentConfiguration/a health: {clock: {enabled: false}, kubelet: {enabled: false}}' \
		"$examples/$1.yaml" >"$dir/$1.yaml"
	out=$("$triarch" init --root "$dir/$1" --config "$dir/$1.yaml" --node-name n1 --apiserver-advertise-address 172.18.0.154 \
		--ignore-preflight-errors all 2>&1) || { bad "init accepts $1" "$out"; exit 1; }
}
start() { # EXAMPLE POD...
	local command pod
	for pod in "${@:2}"; do
		mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "$dir/$1/etc/kubernetes/manifests/$pod.yaml")
		"${command[@]}" >"$dir/$pod.log" 2>&1 &
		pids+=($!)
	done
}
says() { out=$("${@:2}" 2>&1); out=$(grep -Eo -m1 -- "$1" <<<"$out"); } # PATTERN COMMAND...
must() { if until_ok 300 says "${@:2}"; then ok "$1" "$out"; else bad "$1" "$("${@:3}" 2>&1 | tail) $(tail -n 3 "$dir"/*.log)"; exit 1; fi; }
seats() { kubectl get --raw /metrics | awk '/^apiserver_flowcontrol_nominal_limit_seats/ { n += $2 } END { print int(n / 100) * 100 }'; }
metrics_of() { curl -sk --noproxy '*' --cert /run/admin.pem "https://127.0.0.1:$1"; } # PORT/PATH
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
	must "status counts $1 nodes" "\"nodes\": ?$1," "$triarch" status -o json
	out=$("$triarch" status 2>&1)
}
no_warning() { if grep -q "^warning\|^nodes *[0-9]" <<<"$out"; then bad "$1" "$out"; else ok "$1"; fi; }

shows() { out=$(grep -E "$2" <<<"$out" || echo "$out"); expect "$@"; } # WHAT PATTERN
# The manifests of every example find the certificates in /etc.
run_example() { # EXAMPLE SEATS QPS
	start "$1" etcd kube-apiserver
	must "$1: the API server has $2 seats" "^$2$" seats
	start "$1" kube-controller-manager kube-scheduler
	must "etcd has its quota" 'quota_backend_bytes 8.589934592e\+09' curl -s --noproxy '*' http://127.0.0.1:2381/metrics
	must "the scheduler has its rate" "\"QPS\":$3,\"Burst\":$3" metrics_of 10259/configz
	must "the controller manager runs" '^ok$' metrics_of 10257/healthz
}

for example in minimal 1000-nodes 5000-nodes; do render $example; done
cp -a "$dir"/minimal/etc/{kubernetes,triarch} /etc/
sed -n 's/^ *client-\(certificate\|key\)-data: //p' $KUBECONFIG | while read -r data; do base64 -d <<<"$data"; done >/run/admin.pem
"$triarch" agent 2>"$dir/agent.log" &
run_example 1000-nodes 1500 100
{ kill -KILL "${pids[@]:2}"; wait "${pids[@]:2}"; } 2>/dev/null # they would only react to the new nodes
"$triarch" upkeep watch 2>"$dir/watch.log" &
kubectl create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins >/dev/null || exit 1

# --- the installed manifests have the default limits, and the /16 has room for 256 nodes
add_nodes 1 199
status_with 199
no_warning "199 nodes need no warning"
add_nodes 200 204
status_with 204
grep -q "pod CIDR" <<<"$out" && bad "204 of 256 ranges are below 80%" "$out"
shows "204 nodes with default limits" 'default limits are in use for kube-apiserver, kube-controller-manager, kube-scheduler, etcd\.'
add_nodes 205 205
status_with 205
shows "205 of 256 ranges" 'only 51 more nodes can get a pod CIDR'
add_nodes 206 260
status_with 260
shows "more nodes than ranges" 'no further node can get a pod CIDR'
must "the first line says so" '^Control plane needs attention .*: the pod network is running out of node ranges' "$triarch" status

# --- each example as a change of this cluster, whose pod network stays. --overwrite: the manifests were rendered below --root.
for example in 1000-nodes 5000-nodes; do
	sed 's,podSubnet: [^ ]*,podSubnet: 10.244.0.0/16,' "$dir/$example.yaml" >"$dir/change.yaml"
	out=$("$triarch" config diff --overwrite -f "$dir/change.yaml" 2>&1)
	shows "$example: config diff plans the change" 'n1: restarts etcd, kube-apiserver, kube-controller-manager, kube-scheduler'
done

cp "$dir"/5000-nodes/etc/kubernetes/manifests/* /etc/kubernetes/manifests/
cp "$dir/5000-nodes/etc/triarch/config.yaml" /etc/triarch/
status_with 260
no_warning "with the example installed, 260 nodes need no warning"
{ kill -KILL "${pids[@]}"; wait "${pids[@]}"; } 2>/dev/null
run_example 5000-nodes 3000 200
exit "$failed"
