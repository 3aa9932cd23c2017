#!/bin/bash
# A real kube-apiserver and etcd, started with the commands of triarch's manifests: the kubelet's probes in verification
# and in the health status, and a drain of pods that are large or contain a NUL character.
source "$(dirname "$0")/alone.sh"
needs python3
programs=$("$(dirname "$0")/../lab/programs" 1.33) || exit 1
alone "$@"
PATH=$programs:$PATH
export KUBECONFIG=/etc/kubernetes/admin.conf KUBECACHEDIR=$dir/kubectl
manifest=/etc/kubernetes/manifests/kube-apiserver.yaml

mkdir -p /run/over/{upper,work} /run/triarch /run/triarch-watch
mount -t overlay -o lowerdir=/etc,upperdir=/run/over/upper,workdir=/run/over/work over /etc && mount -t tmpfs lib /var/lib &&
	ip link add eth0 type veth peer name eth1 && ip addr add 10.9.0.1/24 dev eth0 && ip link set eth0 up && ip link set eth1 up || exit 1

cat >"$dir/config.yaml" <<-END
	apiVersion: kubeadm.k8s.io/v1beta4
	kind: InitConfiguration
	localAPIEndpoint: {advertiseAddress: 10.9.0.1}
	nodeRegistration: {name: n1}
	---
	apiVersion: kubeadm.k8s.io/v1beta4
	kind: ClusterConfiguration
	kubernetesVersion: v1.33.4
	controlPlaneEndpoint: 10.9.0.1:6443
	apiServer:
	  extraArgs: [{name: authentication-config, value: /etc/auth/config.yaml}]
	  extraVolumes: [{name: auth, hostPath: /etc/auth, mountPath: /etc/auth, readOnly: true}]
	---
	apiVersion: triarch.dev/v1alpha1
	kind: AgentConfiguration
	health: {clock: {enabled: false}, kubelet: {enabled: false}}
END
set_anonymous() { # VALUE
	mkdir -p {"$dir/tree",}/etc/auth
	printf '%s\n' "apiVersion: apiserver.config.k8s.io/v1beta1" "kind: AuthenticationConfiguration" "anonymous: $1" |
		tee "$dir/tree/etc/auth/config.yaml" >/etc/auth/config.yaml
}
init() { out=$("$triarch" init --root "$dir/tree" --config "$dir/config.yaml" --ignore-preflight-errors all 2>&1); }
start() { # POD
	local command
	mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "/etc/kubernetes/manifests/$1.yaml")
	"${command[@]}" >>"$dir/$1.log" 2>&1 &
}
check() { out=$("$BUILD/tests/podcheck" "$@" 2>&1); }
is_ready() { check ready "$1" && [[ $out = ok:* ]]; }
serves() { kubectl --kubeconfig /etc/kubernetes/super-admin.conf get --raw /readyz >/dev/null 2>&1; }
status_has() { out=$("$triarch" status -o json 2>&1); out=$(grep -E -m1 -- "$1" <<<"$out"); }
start_api_server() {
	start kube-apiserver
	api_server=$!
	until_ok 300 serves || { bad "the API server starts" "$(tail -n 3 "$dir/kube-apiserver.log")"; exit 1; }
}

# --- the known cause is refused before anything is written
for value in '{enabled: false}' '{}'; do
	set_anonymous "$value"
	init
	expect "anonymous: $value is refused" '/etc/auth/config.yaml:3:[0-9]+: anonymous.enabled is false.*HTTP 401'
done
set_anonymous '{enabled: true, conditions: [{path: /livez}]}'
init
expect "so is a list without /readyz" 'anonymous.conditions does not list /readyz'
allowed='{enabled: true, conditions: [{path: /livez}, {path: /readyz}]}'
set_anonymous "$allowed"
init || { bad "the probes' paths are enough" "$out"; exit 1; }
cp -a "$dir"/tree/etc/{kubernetes,triarch} /etc/

# --- the file changes behind triarch's back
set_anonymous '{enabled: false}'
start etcd
start_api_server
"$triarch" agent 2>"$dir/agent.log" &
agent=$!
"$triarch" upkeep watch 2>"$dir/watch.log" &
until_ok 60 is_ready etcd || bad "etcd's probes succeed" "$out"
check ready kube-apiserver
expect "verification sees what the kubelet sees" '^rejected: .*startupProbe \(https://10.9.0.1:6443/livez\) fails with HTTP 401'
until_ok 120 status_has '"reason": ?"apiServer: .*HTTP 401'
expect "so does the health status" 'startupProbe'

set_anonymous "$allowed"
kill -KILL "$api_server"
wait "$api_server" 2>/dev/null
start_api_server
until_ok 60 is_ready kube-apiserver || bad "the fixed API server is ready" "$out"
until_ok 120 status_has '"reason": ?"all checks pass' || bad "and healthy" "$("$triarch" status 2>&1)"
kill "$agent"

# --- other faults of a manifest
cp "$manifest" "$dir/good.yaml"
with() { # SED_SCRIPT [BASELINE]
	sed "$1" "$dir/good.yaml" >"$manifest"
	check ready kube-apiserver "${@:2}"
}
with 's|path: /readyz|path: /metrics|'
expect "a readiness probe of a protected path" '^rejected: .*readinessProbe .*/metrics\) fails with HTTP 401'
with 's|scheme: HTTPS|scheme: HTTP|'
expect "plain HTTP to a TLS port" '^rejected: .*HTTP 400'
with 's|^        port: .*|        port: 6444|'
expect "a closed port" '^unreachable: '
with 's|^        port: .*|        port: none|'
expect "an undeclared port name" '^rejected: .*does not declare'
with 's|httpGet:|tcpSocket:|; s|path: /readyz|path: /metrics|'
expect "TCP probes need only the port" '^ok: '
with 's|^  hostNetwork:|  - {name: kms, image: kms}\n&|'
expect "a sidecar that does not run" '^not ready: container kms is not running'
cp "$dir/good.yaml" "$manifest"

# --- a drain: 18 MB of pods, and a NUL in one termination message
export KUBECONFIG=/etc/kubernetes/super-admin.conf
python3 - >"$dir/objects.json" <<-'END'
	import json
	owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1", "controller": True}
	items = [{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}},
	         {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "admins"},
	          "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"}, "subjects": [{"kind": "Group", "name": "kubeadm:cluster-admins"}]}]
	for i in range(6):
	    container = {"name": "c", "image": "web", "env": [{"name": "LARGE", "value": "<" * 500000}]}
	    items.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"web-{i}", "ownerReferences": [owner]},
	                  "spec": {"nodeName": "n1", "containers": [container]}})
	print(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
END
kubectl create --validate=false -f "$dir/objects.json" >/dev/null &&
	kubectl patch pod web-0 --subresource status -p '{"status": {"message": "core\u0000dumped"}}' >/dev/null || exit 1
all_evicted() {
	check drain
	[ "$(kubectl get pods --no-headers | grep -c Terminating)" = 6 ]
}
until_ok 120 all_evicted || bad "the drain" "$out: $(kubectl get pods 2>&1)"
expect "all pods are listed and evicted" '^pod default/web-[0-9]+ has not terminated yet$'
exit "$failed"
