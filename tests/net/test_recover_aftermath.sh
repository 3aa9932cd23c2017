#!/bin/bash
# After a recovery, no key or record of the old cluster describes the new machine, and the operator's own settings stay or are listed.
# `status` shows each item that did not come back until it is done. etcd, the API server, the agent and the watcher are real.
# The objects stay in place instead of being restored. lab/restore_drill has a real recovery.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
needs zstd systemd-sysusers
isolate "$@"
PATH=${triarch%/*}:$PATH
config=/etc/triarch/config.yaml

# All keys below /triarch/, and why a recovery may omit them.
omitted=(
	vip/{members,keys,gone,seen/1,box/1,reserved/10.9.0.2}  # written again for the only master
	{removed,leaving}/1 learners/1 enroll/positions         # of members that no longer exist
	enroll/tokens/abcdef                                    # revoked on purpose
	upkeep/{turn,absence,node/n1,leaves/n1,consent/1}       # work and reports of the old machines
	upkeep/paused                                           # the recovery pauses, and says so
	declared/{state,outline,question/1,answer/1}            # the master's file is generation 1; an open rollout is named
	declared/keys/{request,answer}/1 declared/adoption      # messages between the old masters
	declared/workers workers/state                          # --skip-workers is written again, and the batch is released
	declared/shutdown                                       # the watcher removes the taints (net/shutdown)
	rotation readdress                                      # the files' times and the objects' annotations replace them
	none trial                                              # never stored
	masters owner                                           # only in an external etcd, which is not recovered
)
kept=declared/images
set=$(printf %032d 0)

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' >"$dir/config.yaml"
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>"$dir/config.yaml"
	must init_tree --skip-phases addon/coredns
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree$KUBECONFIG" # the VIP comes only with the agent
}

recovers() { must "$BUILD/tests/aftermath" "$@"; }
save() { must etcd_ctl snapshot save "$dir/$1"; }
show() { must kubectl get node "$1" -o yaml; }
warnings() { "$triarch" status | grep -E '^warning .*\[(Images|Manifests|Recovery|SnapshotCopy)\]'; true; }
shows() { check_within 30 "$1" prints_line "$2" warnings; } # WHAT REGEX
clears() { check_within 30 "$1" omits "$2" warnings; }      # WHAT REGEX
dismiss() { must sh -c "$(warnings | grep "$1" | cut -d'`' -f2)"; } # REGEX: runs the command in that finding
master() { echo "{apiVersion: v1, kind: Node, metadata: {name: $1, labels: {node-role.kubernetes.io/control-plane: '', kubernetes.io/hostname: $1, $2}}, spec: {$3}}"; }
worker() { echo "{apiVersion: v1, kind: Node, metadata: {name: $1, annotations: {$2}}, spec: {unschedulable: true}}"; } # NAME ANNOTATIONS
volume() { # CLAIM NODE
	echo "{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv-$1}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
  claimRef: {namespace: default, name: $1}, hostPath: {path: /opt/$1},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$2]}]}]}}}}"
}
manifests_part() { # SUFFIX
	echo "{apiVersion: v1, kind: Secret, metadata: {name: triarch-manifests-$set$1, namespace: kube-system, labels: {triarch.dev/manifests: set},
  annotations: {triarch.dev/parts: '2'}}}"
}

keys() {
	local key
	while read -r key; do
		[[ " ${omitted[*]} $kept" == *" $key"* ]] || bad "the table lacks /triarch/$key"
	done < <(grep -rhoE '("/triarch/|RECORD_PREFIX "|VIP_ETCD_PREFIX ")[a-z][a-z/]*' "$here/../../agent" |
		sed 's|"/triarch/||; s|RECORD_PREFIX "|declared/|; s|VIP_ETCD_PREFIX "|vip/|' | sort -u)
	for key in "${omitted[@]}" $kept; do must etcd_ctl put "/triarch/$key" x; done
	save keys.db
	check "only the key that announces the images is restored" prints "/triarch/$kept" "$BUILD/tests/aftermath" keys "$dir/keys.db"
	must etcd_ctl del --prefix /triarch/
}

create_old_cluster() {
	local role='{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}' since='triarch.dev/drained-since: "2026-01-01T00:00:00Z"' digest
	digest=sha256:$(printf %064d 1)
	create "$(master n1 'rack: a' "unschedulable: true, taints: [$role]")" \
		"$(master n2 'disk: ssd, triarch.dev/findings: ""' 'taints: [{key: dedicated, value: db, effect: NoSchedule}]')" \
		"$(master n3 'kubernetes.io/os: linux' "taints: [$role, {key: node.kubernetes.io/unreachable, effect: NoSchedule}]")" \
		"$(worker batch "$since, triarch.dev/cordoned: rollout, triarch.dev/apply: abc/1")" \
		"$(worker cordoned "$since, triarch.dev/apply: abc/1")" \
		"$(worker leaving "$since, triarch.dev/cordoned: removal")" \
		'{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: n2, namespace: kube-node-lease}}' \
		"$(volume data n1)" "$(volume ledger n2)"
	must kubectl -n kube-system create configmap triarch-images -o 'jsonpath={.metadata.resourceVersion}' --from-literal "images.json={
\"architecture\": \"$(dpkg --print-architecture)\",
\"images\": [{\"name\": \"example.org/app:1\", \"digest\": \"$digest\", \"archive\": \"$digest\", \"archiveSize\": 1, \"diskSize\": 1}]}"
	must kubectl annotate node n1 "triarch.dev/images={\"list\": \"$out\", \"state\": \"ready\"}" triarch.dev/shutting-down=2026-01-01T00:00:00Z \
		'triarch.dev/findings=[{"node": "n1", "check": "Swap", "message": "of the dead machine"}]'
	sed -i "/^kind: AgentConfiguration/a snapshotCopies: {directory: /run/share/triarch, sealTo: $("$triarch" snapshot new-key 2>&1 | grep -Eom 1 'seal-[0-9a-f]{8,}')}" $config
}

records() {
	must etcd_ctl put /triarch/declared/workers '{"round": 0, "maxUnavailable": 10, "percent": true, "noEviction": false, "skipFrom": 1, "skipTo": 1, "resumed": 0}'
	save skipped.db
	must etcd_ctl del /triarch/declared/workers
	recovers same "$dir/skipped.db" n3
	expect "a surviving master keeps its volumes, and a plain Node leaves no item" '!claim' '!Node n3'
	expect "--skip-workers is named" 'workers stay left out'
	check "and still holds" prints_line '"skipFrom":1,"skipTo":1' etcd_ctl get /triarch/declared/workers
	must etcd_ctl del /triarch/declared/workers

	save plain.db
	sed -i "/^kind: AgentConfiguration/a manifests: ['stored:$set']" $config
	recovers new "$dir/plain.db" n2
	recovers new "$dir/plain.db" n2 # as after an interruption
	expect "a recovery ends with what did not come back" '^These did not come back' '\[SnapshotCopy\] .*/run/share/triarch is missing' \
		'\[Images\] .*example.org/app:1' '\[Recovery\] .*default/data, .* n1 in /opt/data' '!workers stay' \
		'\[Recovery\] .*default/ledger, .* n2 in /opt/ledger' '\[Manifests\] .*with the manifests is missing' \
		'\[Recovery\] .*Node n2, which had: label disk=ssd, taint dedicated=db:NoSchedule, no taint node-role.kubernetes.io/control-plane\. '
	check "the lost masters' Nodes and Leases are gone" omits '/n[23]$' kubectl get nodes,leases -A -o name
	show n1
	expect "the dead machine's reports are gone" '!"ready"' '!dead machine' '!shutting-down'
	expect "the operator's label and cordon stay" 'rack: a' 'unschedulable: true'
	show batch
	expect "a worker of the dropped rollout is released" '!unschedulable: true' '!triarch.dev/'
	show cordoned
	expect "but keeps the operator's cordon" 'unschedulable: true' '!triarch.dev/'
	show leaving
	expect "and a worker that is being removed stays drained" 'unschedulable: true' 'cordoned: removal'
}

items() {
	spawn agent "$triarch" agent
	start_watch
	shows "status has the images" 'Images.*example.org/app:1'
	expect "and all other items" 'SnapshotCopy.*share' 'Node n2' default/data default/ledger 'Manifests.*config apply'
	check "so has its JSON" prints_line 'Images.*Manifests.*Recovery.*SnapshotCopy' json_of 'sorted(f["check"] for f in s["nodeFindings"])' "$triarch" status

	create "$(master n2 'disk: nvme' '')"
	shows "an item shrinks" 'Node n2, which had: taint dedicated=db:NoSchedule\. '
	must kubectl taint node n2 dedicated=db:NoSchedule
	clears "until the Node has everything" 'Node n2'
	must kubectl label node n2 disk-
	check "and then it does not return" omits 'Node n2' warnings
	dismiss default/data
	clears "the printed command dismisses an item" default/data
	must kubectl patch pv pv-ledger -p '{"metadata": {"finalizers": null}}'
	must kubectl delete pv pv-ledger
	clears "a lost master's volume is an item until it is deleted" default/ledger
	create "$(manifests_part '')"
	shows "manifests are missing while any part is" "Manifests.*$set-1 "
	create "$(manifests_part -1)"
	clears "and no longer" Manifests
	must "$triarch" images remove example.org/app:1
	clears "an image that is no longer wanted clears its item" Images

	mkdir /run/share
	must mount -t tmpfs share /run/share
	mkdir /run/share/triarch
	clears "so does the share" .
	must "$triarch" snapshot save --daily
	must umount /run/share
	shows "an unmounted share is found before the next copy" 'SnapshotCopy.*no longer mounted'
	expect "and only once" '!is missing'

	printf '%s\n' /registry/secrets/default/{a,b} >/var/lib/triarch/dropped-objects.txt
	shows "Secrets that were omitted are an item too" 'Recovery.*omitted objects'
	dismiss 'omitted objects'
	clears "until the operator deletes their list" 'omitted objects'

	echo '{"kubernetesVersion": "v1.33.4", "id": "sha256:1"}' >/var/lib/triarch/missing-bundle.json
	shows "so is a lost bundle" "Recovery.*lacks the cluster's bundle sha256:1"
}

# This master has an agent, so it serves for the one change of keys that no rollout makes.
new_vip_key() {
	local before
	before=$(</etc/triarch/vip.key)
	must systemd-sysusers "$here/../../packaging/triarch.sysusers"
	must "$triarch" reconcile
	invoke vip rotate-key
	expect "the VIP key is rotated" 'status 0' '!warning'
	check "and differs" [ "$before" != "$(</etc/triarch/vip.key)" ]
	check "the newest snapshot has it" cmp /etc/triarch/vip.key \
		<(tar --zstd -xOf "$(find /var/lib/triarch/snapshots -type f -name '*.zst' | sort | tail -n 1)" files/etc/triarch/vip.key)
}

open_rollout() {
	stop watch
	python3 - >"$dir/record" <<-EOF
		import json
		g = {"number": 1, "at": 1, "config": open("$config").read()}
		r = dict.fromkeys("order witnesses late done touched notes".split(), []) | dict.fromkeys("archive refuter why".split(), "")
		r |= dict.fromkeys("overwrite noEviction hold firstLeg back alone published passed".split(), False)
		r |= {"last": 2, "id": 1, "round": 0, "settleUs": 0, "kind": "config", "stage": "masters", "result": "open"}
		print(json.dumps(r | {"proven": g, "route": [g | {"number": 2}]}))
	EOF
	must etcd_ctl put /triarch/declared/state "$(<"$dir/record")"
	save open.db
	must etcd_ctl del /triarch/declared/state
	recovers same "$dir/open.db" n3
	expect "a rollout that is dropped is named" 'unfinished rollout'
}

start_master
mkdir -p /var/lib/triarch/recover
keys
create_old_cluster
records
items
new_vip_key
open_rollout
