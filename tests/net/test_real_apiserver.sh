#!/bin/bash
# A real kube-apiserver and etcd, started with the commands of triarch's manifests: the kubelet's probes in verification
# and in the health status, a drain of pods that are large or contain a NUL character, and the wait for add-ons.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
isolate "$@"
manifest=/etc/kubernetes/manifests/kube-apiserver.yaml

set_anonymous() { # VALUE
	mkdir -p {"$dir/tree",}/etc/auth
	printf '%s\n' "apiVersion: apiserver.config.k8s.io/v1beta1" "kind: AuthenticationConfiguration" "anonymous: $1" |
		tee "$dir/tree/etc/auth/config.yaml" >/etc/auth/config.yaml
}
podcheck() { out=$("$BUILD/tests/podcheck" "$@" 2>&1); }
is_ready() { podcheck ready "$1" && [[ $out = ok:* ]]; }
reported() { json_of "s['$1']" "$triarch" status; } # FIELD

allowed='{enabled: true, conditions: [{path: /livez}, {path: /readyz}]}'

# --- the known cause is refused before anything is written
create_master() {
	cat >>"$dir/config.yaml" <<-END
		apiServer:
		  extraArgs: [{name: authentication-config, value: /etc/auth/config.yaml}]
		  extraVolumes: [{name: auth, hostPath: /etc/auth, mountPath: /etc/auth, readOnly: true}]
		$(agent_config 'health: {clock: {enabled: false}, kubelet: {enabled: false}}')
	END
	for value in '{enabled: false}' '{}'; do
		set_anonymous "$value"
		check "anonymous: $value is refused" prints_line '/etc/auth/config.yaml:3:[0-9]+: anonymous.enabled is false.*HTTP 401' init_tree
	done
	set_anonymous '{enabled: true, conditions: [{path: /livez}]}'
	check "so is a list without /readyz" prints_line 'anonymous.conditions does not list /readyz' init_tree
	set_anonymous "$allowed"
	must init_tree
	set_anonymous '{enabled: false}'
}

# --- the file has changed behind triarch's back
start_master
spawn agent "$triarch" agent
start_watch
wait_for 60 is_ready etcd || bad "etcd's probes succeed" "$out"
podcheck ready kube-apiserver
expect "verification sees what the kubelet sees" '^rejected: .*startupProbe \(https://10.9.0.1:6443/livez\) fails with HTTP 401'
eventually "so does the health status" says '^apiServer: .*startupProbe.*HTTP 401' reported reason

set_anonymous "$allowed"
start_api_server
wait_for 60 is_ready kube-apiserver || bad "the fixed API server is ready" "$out"
must wait_for 120 prints healthy reported class
eventually "without a VIP, status probes the endpoint" prints_line '^endpoint https://10.9.0.1:6443 is ready' "$triarch" status
sed 's/^controlPlaneEndpoint:.*/controlPlaneEndpoint: 10.9.0.1:8443/' /etc/triarch/config.yaml >"$dir/closed.yaml"
eventually "and reports a closed port" prints_line 'is unavailable .*:8443 fail' "$triarch" status --config "$dir/closed.yaml"
signal=TERM stop agent

# --- other faults of a manifest
cp "$manifest" "$dir/good.yaml"
with() { # SED_SCRIPT [BASELINE]
	sed "$1" "$dir/good.yaml" >"$manifest"
	podcheck ready kube-apiserver "${@:2}"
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
python3 - >"$dir/objects.json" <<-'END'
	import json
	owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1", "controller": True}
	items = [{"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}}]
	for i in range(6):
	    container = {"name": "c", "image": "web", "env": [{"name": "LARGE", "value": "<" * 500000}]}
	    items.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": f"web-{i}", "ownerReferences": [owner]},
	                  "spec": {"nodeName": "n1", "containers": [container]}})
	print(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
END
kubectl create --validate=false -f "$dir/objects.json" >/dev/null &&
	kubectl patch pod web-0 --subresource status -p '{"status": {"message": "core\u0000dumped"}}' >/dev/null || exit 1
"$triarch" certs kubeconfig --ttl 1h >"$dir/new.conf" 2>"$dir/new.log" || bad "certs kubeconfig" "$(<"$dir/new.log")"
check "a new kubeconfig has an administrator's rights" prints yes kubectl --kubeconfig "$dir/new.conf" auth can-i '*' '*'
all_evicted() {
	podcheck drain
	[ "$(kubectl get pods --no-headers | grep -c Terminating)" = 6 ]
}
wait_for 120 all_evicted || bad "the drain" "$out: $(kubectl get pods 2>&1)"
expect "all pods are listed and evicted" '^pod default/web-[0-9]+ has not terminated yet$'

# --- the add-ons. The controller manager is real; this test reports the state of the pods, as a kubelet would.
for addon in coredns kube-proxy; do
	"$triarch" init phase addon "$addon" --config /etc/triarch/config.yaml >"$dir/addon.log" 2>&1 || fatal "$addon is installed" "$(<"$dir/addon.log")"
done
kubectl create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1", "labels": {"kubernetes.io/os": "linux"}}}' >/dev/null
start_controllers daemonset,deployment,replicaset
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
wait_for 120 has_pods kube-proxy registry.k8s.io && wait_for 120 has_pods kube-dns registry.k8s.io 2 || bad "the add-ons get pods" "$(tail -n 3 "$dir/controllers.log")"
report kube-proxy . True '{"running": {}}'
sed 's|^kind: ClusterConfiguration$|&\nimageRepository: mirror.example|; /^imageRepository:/d' /etc/triarch/config.yaml >"$dir/next.yaml"

"$BUILD/tests/podcheck" publish "$dir/next.yaml" 300 >"$dir/publish.log" 2>&1 &
waiting=$!
wait_for 120 has_pods kube-proxy mirror.example || bad "kube-proxy is updated" "$(<"$dir/publish.log")"
report kube-proxy mirror.example False '{"waiting": {"reason": "ImagePullBackOff", "message": "Back-off pulling image"}}'
wait_for 120 grep -q 'waiting for kube-proxy: 1 of 1 pods' "$dir/publish.log" || bad "the rollout waits for kube-proxy" "$(uniq "$dir/publish.log")"
report kube-proxy mirror.example True '{"running": {}}'
wait "$waiting"
out=$(grep -v upload-config "$dir/publish.log" | uniq)
expect "the wait ends when kube-proxy is ready" '^ready$'
expect "a CoreDNS that has never started is only mentioned" '^note: CoreDNS was not checked'

report kube-dns . False '{"terminated": {"reason": "Error", "exitCode": 1}}'
report kube-proxy . False '{"terminated": {"reason": "Error", "exitCode": 1}}'
is_unavailable() { [ "$(kubectl -n kube-system get daemonset kube-proxy -o 'jsonpath={.status.numberUnavailable}')" = 1 ]; }
wait_for 120 is_unavailable
podcheck publish "$dir/next.yaml" 1
out=$(uniq <<<"$out")
expect "a kube-proxy that crashes is reported" '^note: kube-proxy did not become ready: 1 of 1 pods are updated, 0 available. Pod kube-proxy-[a-z0-9]+ is not ready: Error'
expect "so is CoreDNS" '^note: CoreDNS did not become ready: .* of 2 pods .*kubectl -n kube-system get pods'
expect "and the rollout is marked" '^failed$'

kubectl -n kube-system delete deployment coredns >/dev/null
kubectl -n kube-system get pods -l k8s-app=kube-proxy -o name | xargs -I{} kubectl -n kube-system get {} -o json |
	python3 -c 'import json, sys; print(json.dumps({"apiVersion": "v1", "kind": "Binding", "target": {"name": "n1"},
		"metadata": {"name": json.load(sys.stdin)["metadata"]["name"]}}))' | kubectl -n kube-system create -f - >/dev/null
kubectl patch node n1 --subresource status --type merge -p '{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}' >/dev/null
podcheck publish "$dir/next.yaml" 1
out=$(uniq <<<"$out")
expect "a node that is powered off is named" '^note: kube-proxy has 1 of 1 pods updated, and waits for node n1'
expect "and does not fail the rollout" '^ready$'
