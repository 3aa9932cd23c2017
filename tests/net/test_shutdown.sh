#!/bin/bash
# `cluster shutdown` with a real API server and StatefulSet controller: pods that depend on each other, admission webhooks
# that are down, and single objects that are in the way. The full case adds webhooks that hang, the waits of `check`, and workers that start long after the master.
# The case large has 80 nodes, slow writes, and a webhook that guards only some nodes.
# No kubelet runs, so a pod has no grace period unless it is meant to hang.
# Level: ci, untimed
# Case full: long, untimed
# Case large: long, untimed
. "$(dirname "$0")/workers.sh"
isolate "$@"

spec='terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}]'
claim='volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]'
closed_port=9001 silent_port=9002 guard_port=9003

get() { out=$(kubectl get "${@:2}" -o "jsonpath=$1" 2>&1); } # TEMPLATE ARGUMENT...
becomes() { get "${@:2}"; [[ $out =~ $1 ]]; } # REGEX TEMPLATE ARGUMENT...

pod() { # NAMESPACE/NAME OWNER FIELDS [METADATA]
	local owner="{apiVersion: apps/v1, kind: $2, name: x, uid: x, controller: true}"
	echo "{apiVersion: v1, kind: Pod, spec: {$spec, $3}, metadata: {namespace: ${1%/*}, name: ${1#*/}, ownerReferences: [${2:+$owner}], ${4:-}}}"
}

report() { # NODE READY BOOT_ID
	must kubectl patch node "$1" --subresource status -p '{"status": {"nodeInfo": {"bootID": "'"$3"'"}, "conditions": [{"type": "Ready", "status": "'"$2"'"}]}}'
}

add_node() { # NAME [TAINT]
	create "{apiVersion: v1, kind: Node, metadata: {name: $1}, status: {nodeInfo: {bootID: first}, conditions: [{type: Ready, status: 'True'}]}}"
	must kubectl taint node "$@" node.kubernetes.io/not-ready-
}

# The webhook also guards the ServiceAccount `default`, which shows when the API server has loaded it.
is_admitted() { kubectl --request-timeout 3s annotate serviceaccount default a=b --dry-run=server; }
is_guarded() { ! run is_admitted && [[ $out =~ $1 ]]; }
webhook_down() { # OPERATION RESOURCES [PORT [POLICY]]
	create "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: policy},
  webhooks: [{name: policy.example.com, sideEffects: None, admissionReviewVersions: [v1], failurePolicy: ${4:-Fail},
    clientConfig: {url: 'https://127.0.0.1:${3:-$closed_port}'},
    namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [other]}]},
    rules: [{apiGroups: [''], apiVersions: [v1], operations: [$1], resources: [$2]},
            {apiGroups: [''], apiVersions: [v1], operations: [UPDATE], resources: [serviceaccounts]}]}]}"
	must wait_for 120 is_guarded "webhook${3:+|imeout|deadline}"
}
webhook_gone() {
	must kubectl delete validatingwebhookconfiguration policy
	must wait_for 120 is_admitted
}

start_stateful_set() {
	local i
	create "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: mq}, spec: {replicas: 3, serviceName: mq,
  selector: {matchLabels: {app: mq}}, template: {metadata: {labels: {app: mq}}, spec: {$spec}}}}"
	for i in 0 1 2; do
		must wait_for 120 kubectl get pod "mq-$i"
		create "{apiVersion: v1, kind: Binding, metadata: {name: mq-$i}, target: {name: w1}}"
		must kubectl patch pod "mq-$i" --subresource status -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'
	done
}

set_running() { must kubectl patch pod "$@" --subresource status -p '{"status": {"phase": "Running"}}'; } # POD [OPTION...]

expose() { # POD CLUSTER_IP PORT
	get '{.metadata.uid}' pod "$1"
	create "{apiVersion: v1, kind: Service, metadata: {name: $1}, spec: {clusterIP: $2, ports: [{port: $3}]}}" \
		"{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, metadata: {name: $1, labels: {kubernetes.io/service-name: $1}},
  endpoints: [{addresses: [10.244.0.2], targetRef: {uid: $out}}]}"
}

create_storage() {
	create "$(pod default/nfs ReplicaSet 'nodeName: w1')" "$(pod other/disks ReplicaSet 'nodeName: w1')" \
		"$(pod other/driver DaemonSet 'nodeName: w1, volumes: [{name: v, hostPath: {path: /var/lib/kubelet/plugins_registry}}]')" \
		"$(pod default/unknown DaemonSet 'nodeName: w1')" "$(pod default/bare '' "nodeName: w1, $claim")"
	set_running bare
	expose nfs 10.96.0.50 2049
	create '{apiVersion: v1, kind: PersistentVolume, metadata: {name: data},
  spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteMany], nfs: {server: 10.96.0.50, path: /}}}'
}

open_rollout() {
	local record
	record=$(etcd_put() { cat; }; generation 2 '')
	python3 -c 'import json, sys; r = json.load(sys.stdin); print(json.dumps({**r, "route": [r["proven"]], "result": "open"}))' <<<"$record" |
		etcd_put /triarch/declared/state
}

dependencies() {
	local running
	create_storage
	start_stateful_set
	create "$(pod default/import Job 'nodeName: w1' 'finalizers: [example.com/keep, batch.kubernetes.io/job-tracking]')" \
		'{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: broken}, webhooks: [{name: broken.example.com,
  sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: other, name: broken}}}]}'
	open_rollout
	"$triarch" cluster shutdown --yes >"$dir/shutdown.log" 2>&1 &
	running=$!
	wait_for 120 becomes '^2' '{.metadata.deletionTimestamp} {.status.conditions[*].type} {.metadata.finalizers}' pod import
	expect "a Job's pod is marked as in a drain" DisruptionTarget
	expect "and keeps its finalizers" example.com/keep job-tracking
	must kubectl patch pod import --type merge -p '{"metadata": {"finalizers": null}}'
	wait "$running" || bad "the shutdown succeeds" "$(<"$dir/shutdown.log")"
	out=$(grep rollout "$dir/shutdown.log")
	expect "an open rollout is mentioned" 'blocks .triarch cluster readdress'
	out=$(grep webhook "$dir/shutdown.log")
	expect "so is a webhook without pods" 'broken.example.com has no ready pod'
	generation 2 ''
	wait_for 60 becomes mq-0 '{.items[*].metadata.name},{.items[*].spec.nodeName}' pods -l app=mq
	expect "each pod of an ordered StatefulSet has a replacement" '^mq-0 mq-1 mq-2,$'
	get '{.items[*].metadata.name}' pods -A --field-selector spec.nodeName=w1
	expect "storage keeps running under a mounted volume" '^bare nfs unknown disks driver$'
	get '{.metadata.annotations}' node w1
	expect "a schedulable node is marked as such" triarch.dev/shutdown-schedulable
}

resume_with_webhooks() {
	local running
	create "$(pod other/engine ReplicaSet '')"
	webhook_down UPDATE 'nodes, pods'
	"$triarch" cluster shutdown --cancel >"$dir/cancel.log" 2>&1 &
	running=$!
	wait_for 60 becomes first '{.spec.tolerations[?(@.key=="triarch.dev/shutdown")].value}' pod -n other engine
	expect "a webhook that guards the taint can start despite it" '^first$'
	kill "$running"
	webhook_gone

	webhook_down UPDATE pods
	invoke cluster shutdown --cancel
	expect "a webhook for pods does not fail the cancellation" '^status 0'
	get '{.spec.taints}{.metadata.annotations}' node w1
	expect "nor keep the taint or the annotation" '^$'
	webhook_gone
	start_watch
	wait_for 120 becomes 300 '{.spec.tolerations[*].tolerationSeconds}' pod bare
	expect "the master restores the tolerations later" '^300 300$'
}

# Updates the annotations of the objects in turn, as a client that reports its progress would.
start_updates() { # API_PATH...
	local part
	for part in certificate key; do sed -n "s/.*client-$part-data: //p" /etc/kubernetes/admin.conf | base64 -d; done >"$dir/admin.pem"
	spawn updates python3 -uc '
import http.client, itertools, json, ssl, sys, time
tls = ssl.create_default_context(cafile="/etc/kubernetes/pki/ca.crt")
tls.verify_flags = 0
tls.load_cert_chain(sys.argv[1])
api = http.client.HTTPSConnection("10.9.0.1", 6443, context=tls)
for i, path in enumerate(itertools.cycle(sys.argv[2:])):
    api.request("PATCH", path, json.dumps({"metadata": {"annotations": {"progress": str(i)}}}), {"Content-Type": "application/merge-patch+json"})
    response = api.getresponse()
    response.read()
    print(response.status)
    time.sleep(0.005)' "$dir/admin.pem" "$@"
	must wait_for 60 grep -qx 200 "$dir/updates.log"
}

is_locked() { ! kubectl label node locked a=b --dry-run=server; }
lock_node() {
	create "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: lock}, spec: {validations: [{expression: 'false'}],
  matchConstraints: {resourceRules: [{apiGroups: [''], apiVersions: [v1], operations: [UPDATE], resources: [nodes], resourceNames: [locked]}]}}}" \
		'{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: lock}, spec: {policyName: lock, validationActions: [Deny]}}'
	must wait_for 120 run is_locked
}

single_objects() {
	local running name
	for name in locked odd; do add_node "$name"; done
	report odd True 'not a boot ID'
	lock_node
	for name in db files unused; do create "$(pod "default/$name" ReplicaSet 'nodeName: odd' 'labels: {test: single}')"; done
	expose db 10.96.0.51 5432
	expose files 10.96.0.52 2049
	expose unused 10.96.0.53 2049
	create "$(pod default/held ReplicaSet 'nodeName: locked' 'labels: {test: single}')" \
		"$(pod other/busy '' 'nodeName: w1, volumes: [{name: a, nfs: {server: 10.96.0.51, path: /}}, {name: b, nfs: {server: 10.96.0.52, path: /}}]')" \
		"$(pod other/pending '' 'nodeName: w1, volumes: [{name: a, nfs: {server: 10.96.0.53, path: /}}]')"
	set_running busy -n other
	start_updates /api/v1/namespaces/other/pods/busy /api/v1/nodes/w1

	"$triarch" cluster shutdown --yes >"$dir/shutdown.log" 2>&1 &
	running=$!
	wait_for 120 becomes '^files held$' '{.items[*].metadata.name}' pods -l test=single
	expect "only a file server in use and the pod of an untainted node remain" '^files held$'
	must kubectl delete validatingadmissionpolicybinding lock
	wait "$running" || bad "the shutdown succeeds once that node accepts the taint" "$(<"$dir/shutdown.log")"
	out=$(<"$dir/shutdown.log")
	expect "the node is named, and its pod stops later" 'failed to taint node locked: .*Policy' '!default/held .*because' '!may delete pod'
	invoke cluster shutdown --cancel
	expect "objects that keep changing do not fail the cancellation" '^status 0' '!warning'
	stop updates
	must kubectl delete node locked odd
	must kubectl delete pod -n other busy pending
}

set_in_use() { must kubectl patch node "$1" --subresource status -p "status: {volumesInUse: [$2]}"; } # NODE VOLUMES

mounted_volumes() {
	local running csi=kubernetes.io/csi/example.com
	create '{apiVersion: v1, kind: PersistentVolume, metadata: {name: kept}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
  claimRef: {namespace: default, name: data}, csi: {driver: example.com, volumeHandle: kept}}}'
	add_node down
	report down Unknown first
	set_in_use down "$csi^lost"
	set_in_use w1 "$csi^kept, $csi^db"
	"$triarch" cluster shutdown --yes >"$dir/volumes.log" 2>&1 &
	running=$!
	eventually "the shutdown waits for an unmount" grep 'db is still mounted on w1' "$dir/volumes.log"
	check "before it advises the power-off" omits poweroff cat "$dir/volumes.log"
	if is_case full; then
		invoke cluster shutdown --yes --timeout 20s
		expect "the timeout ends that wait with a warning" '^status 0' 'stopped waiting for the volumes.*db is still'
	fi
	set_in_use w1 "$csi^kept"
	wait "$running"
	out=$(<"$dir/volumes.log")
	expect "but not for a pod that stays, or a node that is down" poweroff '!stopped waiting'
	must kubectl delete node down
	must "$triarch" cluster shutdown --cancel
}

failed_snapshot() {
	local snapshots=/var/lib/triarch/snapshots
	must mkdir -p $snapshots
	must mount -t tmpfs -o ro broken $snapshots
	invoke cluster shutdown --yes
	expect "a failed snapshot fails the command, but the applications stop" '^status 1' 'applications have stopped' 'snapshot or its copy failed'
	must umount --lazy $snapshots # the watch service may be listing it
	lock_file /var/lib/etcd/member
	invoke cluster shutdown --yes --timeout 12s
	expect "so does a snapshot that hangs" '^status 1' 'snapshot has not completed'
	unlock_file
	must "$triarch" cluster shutdown --cancel
}

unfinished() {
	local running
	create "$(pod default/stuck ReplicaSet 'nodeName: w1' 'finalizers: [example.com/keep]')"
	"$triarch" cluster shutdown --yes >"$dir/canceled.log" 2>&1 &
	running=$!
	must wait_for 120 becomes '^2' '{.metadata.deletionTimestamp}' pod stuck
	invoke cluster shutdown --yes --timeout 1s
	expect "a pod that still runs fails the shutdown" '^status 1' 'shutdown is incomplete' '!poweroff'
	must "$triarch" cluster shutdown --cancel
	wait "$running"
	out="status $?"$'\n'$(<"$dir/canceled.log")
	expect "and so does a cancellation" '^status 1' 'shutdown was canceled' '!poweroff'
	must kubectl patch pod stuck --type merge -p '{"metadata": {"finalizers": null}}'
}

timeout_names_the_rest() {
	local name
	create "$(pod default/slow1 ReplicaSet 'nodeName: w1' 'finalizers: [example.com/keep]')" \
		"$(pod default/slow2 ReplicaSet 'nodeName: w1' 'finalizers: [example.com/keep]')"
	invoke cluster shutdown --yes --timeout 20s
	expect "a timeout names every pod that still runs" '^status 1' 'slow1 on w1, because it is still terminating' 'slow2 on w1, because' 'default/bare on w1'
	for name in slow1 slow2; do must kubectl patch pod "$name" --type merge -p '{"metadata": {"finalizers": null}}'; done
	must "$triarch" cluster shutdown --cancel
}

job_with_webhook() {
	local running
	create "$(pod default/import Job 'nodeName: w1' 'finalizers: [batch.kubernetes.io/job-tracking]')"
	webhook_down UPDATE 'pods, pods/status'
	"$triarch" cluster shutdown --yes >"$dir/job.log" 2>&1 &
	running=$!
	check_within 60 "a Job's pod stops although it cannot be marked" becomes '^2' '{.metadata.deletionTimestamp}' pod import
	webhook_gone
	must kubectl patch pod import --type merge -p '{"metadata": {"finalizers": null}}'
	wait "$running"
	out="status $?"$'\n'$(<"$dir/job.log")
	expect "with a warning" '^status 0' 'DisruptionTarget on the pod default/import.*policy.example.com'
	must "$triarch" cluster shutdown --cancel
}

stop_with_webhooks() {
	create "$(pod default/import Job 'nodeName: w1')"
	webhook_down UPDATE nodes
	invoke cluster shutdown --yes --timeout 20s
	expect "a webhook that rejects the taint is named" 'incomplete.*policy.example.com'
	webhook_gone
	webhook_down UPDATE 'pods, pods/status' "$silent_port"
	invoke cluster shutdown --yes
	expect "the pods stop although their updates hang" '^status 0'
	webhook_gone
	webhook_down UPDATE nodes "$silent_port" Ignore
	invoke cluster shutdown --cancel
	expect "a webhook that hangs and then fails open is outlasted" '^status 0'
	webhook_gone
}

check_waits() {
	local running
	create "{apiVersion: apps/v1, kind: Deployment, metadata: {name: coredns, namespace: kube-system},
  spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {$spec}}}}"
	"$triarch" check --timeout 5m >"$dir/check.log" 2>&1 &
	running=$!
	must wait_for 120 test -s "$dir/check.log"
	out=$(tail -n 1 "$dir/check.log")
	expect "check waits for an add-on" '^Waiting for CoreDNS'
	must kubectl -n kube-system patch deployment coredns --subresource status -p '{"status": {"replicas": 1, "readyReplicas": 1}}'
	wait "$running"
	out=$(grep -E 'still not ready|^Running' "$dir/check.log" | head -n 1)
	expect "and continues when it is ready" '^Running the tests'

	webhook_down CREATE services "$silent_port"
	invoke check --timeout 1s
	expect "check names a webhook that hangs" 'an admission webhook is down.*policy.example.com'
	webhook_gone
	webhook_down DELETE services
	invoke check
	get '{.items[*].metadata.name}' jobs -A
	expect "one rejected deletion does not keep its Job" '^$'
	webhook_gone
}

late_workers() {
	add_node w2
	add_node n1 node-role.kubernetes.io/control-plane:NoSchedule
	invoke cluster shutdown --yes
	report w1 Unknown first
	report w2 Unknown first
	report n1 True second
	must wait_for 300 grep -q 'resuming after.* 1 of 3' "$dir/watch.log"
	report w1 True second
	sleep 25 # the master polls every 20 s
	get '{.items[*].spec.taints[*].value}' nodes
	expect "the first worker waits although the master has resumed" '^first first$'
	report w2 True second
	wait_for 60 becomes '^$' '{.items[*].spec.taints[*].value}' nodes
	expect "both workers resume together" '^$'
}

# A webhook that hangs and fails open adds its timeout to each write.
slow_down() { # OPERATION RESOURCE SECONDS
	create "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: slow},
  webhooks: [{name: slow.example.com, sideEffects: None, admissionReviewVersions: [v1], failurePolicy: Ignore, timeoutSeconds: $3,
    clientConfig: {url: 'https://127.0.0.1:$silent_port'}, rules: [{apiGroups: [''], apiVersions: [v1], operations: [$1], resources: [$2]}]}]}"
}
speed_up() { must kubectl delete validatingwebhookconfiguration slow; }
start_silent_server() { spawn silent python3 -c "import signal, socket; s = socket.create_server(('127.0.0.1', $silent_port)); signal.pause()"; }
is_deleted() { ! run kubectl get pod "$1"; }

# Slow writes are sent four at a time, so 80 of two seconds take longer than the limit for errors.
many_nodes() {
	local running
	admin_pem >"$dir/admin.pem"
	must python3 "$here/large_cluster.py" "$dir/admin.pem" create 80 2
	create "$(pod default/bare '' 'nodeName: w1')" "$(pod default/engine ReplicaSet '')"

	slow_down DELETE pods 1
	"$triarch" cluster shutdown --yes >"$dir/shutdown.log" 2>&1 &
	running=$!
	must wait_for 120 is_deleted application-0-0
	must "$triarch" cluster shutdown --cancel
	wait "$running"
	run kubectl get pods -o name
	check "a cancellation ends a long round of deletions" test "$(wc -l <<<"$out")" -gt 60
	speed_up

	slow_down UPDATE nodes 2
	invoke cluster shutdown --yes --timeout 3m
	expect "slow taints do not fail the shutdown" '^status 0'
	get '{.items[*].metadata.name}' pods
	expect "all applications have stopped" '^bare engine$'
	speed_up

	webhook_down UPDATE nodes
	spawn cancel "$triarch" cluster shutdown --cancel
	wait_for 120 becomes . '{.spec.tolerations[?(@.key=="triarch.dev/shutdown")].operator}' pod engine
	expect "a pending pod gets one toleration for all nodes" '^Exists$'
	stop cancel
	slow_down UPDATE nodes 2
	webhook_gone
	start_watch
	run timeout 180 "$triarch" cluster shutdown --cancel
	check "a slow cancellation succeeds while the master resumes too" exited 0
	get '{.items[*].spec.taints}' nodes
	expect "no taint remains" '^$'
	speed_up

	create '{apiVersion: v1, kind: Binding, metadata: {name: engine}, target: {name: w1}}'
	must "$triarch" cluster shutdown --yes
	check "that toleration does not exempt the pod from the next shutdown" is_deleted engine
}

# Starts a webhook for Nodes, which logs their names. Status 0 makes it hang.
start_guard() { # STATUS: a Python expression over `name`
	stop guard
	spawn guard python3 -uc '
import http.server, json, signal, ssl, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["request"]
        sys.stdout.write(request["name"] + "\n")
        code = eval(sys.argv[2], request) or signal.pause()
        response = {"uid": request["uid"], "allowed": code == 200, "status": {"code": code}}
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n")
        self.wfile.write(json.dumps({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}).encode())
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/pki/apiserver.key")
server = http.server.ThreadingHTTPServer(("10.9.0.1", int(sys.argv[1])), Handler)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.socket.listen(64)
server.serve_forever()' "$guard_port" "$1"
	await_port ":$guard_port"
}
is_second_round() { [ "$(grep -cx w9 "$dir/guard.log")" -ge 2 ]; }

# The cluster is shut down, and its nodes are listed as w0, w1, w10, ..., w9.
some_nodes_guarded() {
	stop watch
	start_guard '403 if name == "w0" else 409'
	create "$(pod default/pending ReplicaSet '')" "{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: guard},
  webhooks: [{name: guard.example.com, sideEffects: None, admissionReviewVersions: [v1],
    clientConfig: {url: 'https://10.9.0.1:$guard_port', caBundle: $(base64 -w 0 /etc/kubernetes/pki/ca.crt)},
    rules: [{apiGroups: [''], apiVersions: [v1], operations: [UPDATE], resources: [nodes]}]}]}"
	must wait_for 120 says denied kubectl label node w0 a=b --dry-run=server
	spawn cancel "$triarch" cluster shutdown --cancel
	must wait_for 120 is_second_round
	stop cancel
	get '{.spec.tolerations[?(@.key=="triarch.dev/shutdown")]}' pod pending
	expect "one failure among many conflicts changes no pod" '^$'

	start_guard '0 if name < "w2" else 200'
	spawn cancel "$triarch" cluster shutdown --cancel
	check_within 90 "a webhook that hangs for the first nodes does not block the others" becomes '^$' '{.spec.taints}' node w5
	stop cancel
}

if is_case large; then
	start_master --disable-admission-plugins TaintNodesByCondition
	must kubectl create serviceaccount default
	start_silent_server
	many_nodes
	some_nodes_guarded
	exit
fi
start_master
start_controllers statefulset
must wait_for 120 kubectl create serviceaccount default
create '{apiVersion: v1, kind: Namespace, metadata: {name: other}}' '{apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: other}}'
add_node w1
dependencies
resume_with_webhooks
single_objects
mounted_volumes
failed_snapshot
unfinished
job_with_webhook
if is_case full; then
	timeout_names_the_rest
	start_silent_server
	stop_with_webhooks
	check_waits
	late_workers
fi
