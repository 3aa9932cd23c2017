#!/bin/bash
# A real kube-apiserver and etcd, started with the commands of triarch's manifests: the kubelet's probes in verification
# and in the health status, a drain of pods that are large or contain a NUL character, and the wait for add-ons.
# Level: ci, timed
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
"$triarch" certs kubeconfig --ttl 1h >"$dir/new.conf" 2>"$dir/new.log" || bad "certs kubeconfig" "$(<"$dir/new.log")"
is_admin() { out=$(kubectl --kubeconfig "$dir/new.conf" auth can-i '*' '*' 2>&1); }
until_ok 60 is_admin # the authorizer may not know the binding yet
expect "a new kubeconfig has an administrator's rights" '^yes$'
all_evicted() {
	check drain
	[ "$(kubectl get pods --no-headers | grep -c Terminating)" = 6 ]
}
until_ok 120 all_evicted || bad "the drain" "$out: $(kubectl get pods 2>&1)"
expect "all pods are listed and evicted" '^pod default/web-[0-9]+ has not terminated yet$'

# --- the add-ons. The controller manager is real; this test reports the state of the pods, as a kubelet would.
for addon in coredns kube-proxy; do
	"$triarch" init phase addon "$addon" --config /etc/triarch/config.yaml >"$dir/addon.log" 2>&1 || { bad "$addon is installed" "$(<"$dir/addon.log")"; exit 1; }
done
kubectl create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1", "labels": {"kubernetes.io/os": "linux"}}}' >/dev/null
kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
	--controllers daemonset,deployment,replicaset >"$dir/controllers.log" 2>&1 &
pods() { kubectl -n kube-system get pods -l "k8s-app=$1" -o "jsonpath={range .items[*]}{.metadata.name} {.spec.containers[0].image}{'\n'}{end}"; }
has_pods() { [ "$(pods "$1" | grep -c "$2")" -ge "${3:-1}" ]; } # LABEL IMAGE [COUNT]
report() { # LABEL IMAGE READY STATE
	local name image
	while read -r name image; do
		kubectl -n kube-system patch pod "$name" --subresource status --type merge -p '{"status": {"phase": "Running",
			"conditions": [{"type": "Ready", "status": "'"$3"'", "lastTransitionTime": "2020-01-01T00:00:00Z"}],
			"containerStatuses": [{"name": "c", "image": "'"$image"'", "imageID": "", "ready": false, "restartCount": 0, "state": '"$4"'}]}}'
	done < <(pods "$1" | grep "$2") >/dev/null
}
until_ok 120 has_pods kube-proxy registry.k8s.io && until_ok 120 has_pods kube-dns registry.k8s.io 2 || bad "the add-ons get pods" "$(tail -n 3 "$dir/controllers.log")"
report kube-proxy . True '{"running": {}}'
sed 's|^kind: ClusterConfiguration$|&\nimageRepository: mirror.example|; /^imageRepository:/d' /etc/triarch/config.yaml >"$dir/next.yaml"

"$BUILD/tests/podcheck" publish "$dir/next.yaml" 300 >"$dir/publish.log" 2>&1 &
waiting=$!
until_ok 120 has_pods kube-proxy mirror.example || bad "kube-proxy is updated" "$(<"$dir/publish.log")"
report kube-proxy mirror.example False '{"waiting": {"reason": "ImagePullBackOff", "message": "Back-off pulling image"}}'
until_ok 120 grep -q 'waiting for kube-proxy: 1 of 1 pods' "$dir/publish.log" || bad "the rollout waits for kube-proxy" "$(uniq "$dir/publish.log")"
report kube-proxy mirror.example True '{"running": {}}'
wait "$waiting"
out=$(grep -v upload-config "$dir/publish.log" | uniq)
expect "the wait ends when kube-proxy is ready" '^ready$'
expect "a CoreDNS that has never started is only mentioned" '^note: CoreDNS was not checked'

report kube-dns . False '{"terminated": {"reason": "Error", "exitCode": 1}}'
report kube-proxy . False '{"terminated": {"reason": "Error", "exitCode": 1}}'
is_unavailable() { [ "$(kubectl -n kube-system get daemonset kube-proxy -o 'jsonpath={.status.numberUnavailable}')" = 1 ]; }
until_ok 120 is_unavailable
check publish "$dir/next.yaml" 1
out=$(uniq <<<"$out")
expect "a kube-proxy that crashes is reported" '^note: kube-proxy did not become ready: 1 of 1 pods are updated, 0 available. Pod kube-proxy-[a-z0-9]+ is not ready: Error'
expect "so is CoreDNS" '^note: CoreDNS did not become ready: .* of 2 pods .*kubectl -n kube-system get pods'
expect "and the rollout is marked" '^failed$'

kubectl -n kube-system delete deployment coredns >/dev/null
kubectl -n kube-system get pods -l k8s-app=kube-proxy -o name | xargs -I{} kubectl -n kube-system get {} -o json |
	python3 -c 'import json, sys; print(json.dumps({"apiVersion": "v1", "kind": "Binding", "target": {"name": "n1"},
		"metadata": {"name": json.load(sys.stdin)["metadata"]["name"]}}))' | kubectl -n kube-system create -f - >/dev/null
kubectl patch node n1 --subresource status --type merge -p '{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}' >/dev/null
check publish "$dir/next.yaml" 1
out=$(uniq <<<"$out")
expect "a node that is powered off is named" '^note: kube-proxy has 1 of 1 pods updated, and waits for node n1'
expect "and does not fail the rollout" '^ready$'
exit "$failed"
