#!/bin/bash
# What the previews say about applications, with a real API server: the pods that no longer fit, and the effect of drains.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
needs containerd
isolate "$@"
cd "$dir" || exit 1

create_master() { # without a reserve, as older releases did
	printf '%s\n' --- 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' \
		'featureGates: {KubeletEnsureSecretPulledImages: true}' >>config.yaml # the default from 1.35
	must init_tree
	sed -i '/^\(kube\|system\)Reserved:/,+1d' "$tree"/{etc/triarch,var/lib/kubelet}/config.yaml
}
node() { # NAME MIB [METADATA]: with the kubelet's defaults
	create "{apiVersion: v1, kind: Node, metadata: {name: $1, ${3:-}}, status: {nodeInfo: {kubeletVersion: v1.33.4}, conditions: [{type: Ready, status: 'True'}],
  capacity: {memory: $2Mi, cpu: 4, ephemeral-storage: 100Gi, pods: 110}, allocatable: {memory: $(($2 - 100))Mi, cpu: 4, ephemeral-storage: 90Gi, pods: 110}}}"
}
container() { echo "{name: $1, image: c, resources: {requests: {$2}}, ${3:-}}"; } # NAME REQUESTS [FIELDS]
pod() { # APPLICATION-NUMBER NODE CONTROLLER REQUESTS [SPEC]
	local owner="{apiVersion: apps/v1, kind: $3, name: ${1%-*}, uid: ${1%-*}, controller: true}"
	create "{apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {app: ${1%-*}}, ownerReferences: [${3:+$owner}]},
  spec: {nodeName: $2, containers: [$(container c "$4")], ${5:-}}}"
	must kubectl patch pod "$1" --subresource status -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'
}
with_kubelet() { sed "/^kind: KubeletConfiguration/a $1" now.yaml >change.yaml; } # SETTING
with_init() { sed "/^kind: InitConfiguration/a $1" now.yaml >change.yaml; }       # SETTING
preview() { ask_master config diff -f change.yaml; }
reads() { # RESOURCES: the number of requests so far
	kubectl get --raw /metrics | awk "/^apiserver_request_total.*[{,]resource=\"($1)\".*verb=\"(GET|LIST)\"/ { n += \$NF } END { print n + 0 }"
}

start_master --disable-admission-plugins ServiceAccount
must wait_for 60 "$triarch" init phase upload-config all
start_services
syncs="annotations: {triarch.dev/sync: '{}'}"
node n1 4000 "labels: {node-role.kubernetes.io/control-plane: ''}"
node big 4000 "$syncs, labels: {disk: big}"
node small 1000 "$syncs"
pod web-1 n1 ReplicaSet 'memory: 100Mi'
pod web-2 small ReplicaSet 'memory: 800Mi'

section="sound cluster"
ask_master config diff --reserve-memory
expect "the reserve fits, and a small worker gets none" 'restarts kubelet' '!^(warning|error)' 'status 0'
echo KUBELET_EXTRA_ARGS=--enforce-node-allocatable=pods,system-reserved >/etc/default/kubelet
ask_master config diff --reserve-memory
expect "a master's own flag would make it a limit" '^error: .* on n1 would enforce the default memory reserve'
rm /etc/default/kubelet
ask_master upgrade plan v1.34.3 -o json
expect "replicas on two nodes survive the drains" '"disruptions": ?\[\]' '!failed to check'
ask_master upgrade plan v1.34.3 --download
expect "--download keeps the check of pull credentials" '^next: ' '!NeverVerify'
touch images.tar
ask_master upgrade plan v1.34.3 --images images.tar
expect "an offline upgrade turns it off" 'gets imagePullCredentialsVerificationPolicy: NeverVerify'
"$triarch" config show >now.yaml
sed -i '/^nodeRegistration:/,/^[a-z-]/{/^nodeRegistration:/d;/^  /d}' now.yaml

section=overflow
pod orders-1 n1 Database 'memory: 3400Mi, cpu: 2500m'
pod ledger-0 big StatefulSet 'memory: 1Gi, ephemeral-storage: 80Gi' "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}],
  initContainers: [$(container sidecar 'memory: 0.5Gi' 'restartPolicy: Always'), $(container restore 'memory: 3000Mi')]"
requested=$(kubectl describe node big | awk '$1 == "memory" { print $2 }')
ask_master config apply --reserve-memory --yes --no-wait
expect "the advised reserve stops no pod" 'on n1 will no longer fit \(memory: 3500Mi requested, 3388Mi allocatable\)' 'nothing was changed' 'status 2'
expect "a worker's requests are those that kubectl shows" "on big will .*memory: $requested requested.*stopped: default/ledger-0$"
while IFS='|' read -r setting pattern; do
	with_kubelet "$setting"
	preview
	expect "$setting" "^warning: the pods on $pattern" 'status 0'
done <<'END'
systemReserved: {memory: 200Mi}|small will .*700Mi allocatable
reservedSystemCPUs: 0-1|n1 will .*cpu: 2500m requested, 2000m
evictionHard: {nodefs.available: 25%}|big will .*ephemeral-storage: 81920Mi requested, 76800Mi
maxPods: 1|n1 will .*pods: 2 requested, 1 allocatable
END
echo KUBELET_EXTRA_ARGS=--max-pods=110 >/etc/default/kubelet
preview
expect "a master's own flag overrides the change" '!no longer fit' 'status 0'
rm /etc/default/kubelet
with_init 'nodeRegistration: {kubeletExtraArgs: [{name: eviction-hard, value: "nodefs.available<5%,memory.available<1Gi"}]}'
preview
expect "a flag changes only the masters" 'on n1 will .*2976Mi allocatable' '!pods on big'
mkdir patches
echo 'kubeReserved: {cpu: "2"}' >patches/kubeletconfiguration.yaml
with_init "patches: {directory: $dir/patches}"
check "a patch, in the JSON output" prints "[('n1', ['default/orders-1'])]" \
	json_of '[(o["node"], o["pods"]) for o in s["overflows"]]' "$triarch" config diff -f change.yaml

section=drains
pod debug big '' ''
create '{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: primary}, spec: {minAvailable: 1, selector: {matchLabels: {app: orders}}}}' \
	'{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], local: {path: /data},
  claimRef: {namespace: default, name: data}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [big]}]}]}}}}'
ask_master upgrade plan v1.34.3
expect "a minor upgrade names all three kinds" '^warning: .*allow no eviction.*: default/primary \(pod orders-1 on n1\)' \
	'^warning: .*no controller.*: default/debug \(big\)' '^warning: .*down until it is back: StatefulSet default/ledger \(big\)$' '!default/web'
ask_master upgrade apply v1.34.3 --skip-workers
expect "skipped workers are not drained" 'orders-1' '!default/(debug|ledger)'
ask_master upgrade apply v1.34.3 --disable-eviction
expect "--disable-eviction says what it drops" 'overrides .*default/primary' 'deleted permanently: default/debug'

section=cost
admin_pem >admin.pem
must python3 "$here/large_cluster.py" admin.pem create 60 2
before=$(reads pods)
ask_master upgrade plan v1.33.5
expect "a patch upgrade drains nothing" 'v1.33.5' '!default/'
with_kubelet 'maxPods: 200'
preview
is "neither it nor a higher limit lists pods" $(($(reads pods) - before)) 0
kinds='pods|nodes|poddisruptionbudgets|persistentvolumes'
before=$(reads $kinds)
ask_master upgrade plan v1.34.3
is "63 nodes and 125 pods need fewer than 20 requests" $(($(reads $kinds) - before)) '1?[0-9]'
node zeta 4000 "$syncs"
pod queue-0 zeta Queue ''
pod queue-1 elsewhere Queue ''
must kubectl patch pod queue-1 --subresource status -p 'status: {conditions: [{type: Ready, status: "False"}]}'
ask_master upgrade plan v1.34.3
expect "the plan also names the wait of the last node" 'zeta would now have to wait for applications: Queue default/queue has 1 of 2'

section=rollback
with_kubelet 'evictionHard: {memory.available: 10Mi}'
ask_master config apply -f change.yaml --yes --no-wait
expect "a change raises the allocatable memory" '!no longer fit' 'status 0'
record=$(etcd_ctl get --print-value-only /triarch/declared/state | json '__import__("json").dumps(s | {"stage": "masters", "touched": ["n1"]})')
must etcd_ctl put /triarch/declared/state "$record" # n1 has applied it
must kubectl patch node n1 --subresource status -p 'status: {allocatable: {memory: 3990Mi}}'
pod web-3 n1 ReplicaSet 'memory: 450Mi'
invoke rollout undo --no-wait
expect "its rollback names the node that has used it" '^warning: the pods on n1 .*3950Mi requested, 3900Mi allocatable' '!pods on (small|big)' 'status 0'
