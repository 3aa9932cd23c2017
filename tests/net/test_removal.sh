#!/bin/bash
# The applications and local volumes of a node that is removed, with a real etcd and API server. No kubelet runs, so pods have no grace period.
# The other masters are etcd learners that have never started, and are therefore named after their addresses.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
needs script
isolate "$@"

running=10.9.0.2 dead=10.9.0.3 serving=10.9.0.4

create_master() { # whose API server also answers for another master
	sed -i "/^kind: ClusterConfiguration/a apiServer: {certSANs: [$serving]}" "$dir/config.yaml"
	must init_tree
}

exists() { run kubectl get "$@"; }
is_deleted() { says NotFound kubectl get "$@"; }
lock_holder() { etcd_ctl get /triarch/upkeep/turn --print-value-only | json 's.get("node", "")'; }
answer() { run script -qec "$triarch ${*:2}" /dev/null <<<"$1"; } # TEXT ARGUMENT...: at a terminal

report() { # NODE READY [HEARTBEAT]
	must kubectl patch node "$1" --subresource status -p "status: {conditions: [{type: Ready, status: '$2', reason: Test${3:+, lastHeartbeatTime: \"$3\"}}]}"
}

# Creates a ready node with the pod db-ID, whose claim data-ID is on a local volume.
add_node() { # NAME ADDRESS ID
	local affinity="{required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$1]}]}]}}"
	create "{apiVersion: v1, kind: Node, metadata: {name: $1, labels: {kubernetes.io/hostname: $1}},
  status: {addresses: [{type: InternalIP, address: $2}], conditions: [{type: Ready, status: 'True'}]}}" \
		"{apiVersion: v1, kind: PersistentVolume, metadata: {name: pv-$3}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
  claimRef: {namespace: default, name: data-$3}, hostPath: {path: /opt/$3, type: DirectoryOrCreate}, nodeAffinity: $affinity}}" \
		"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-$3},
  spec: {volumeName: pv-$3, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}" \
		"{apiVersion: v1, kind: Pod, metadata: {name: db-$3, labels: {app: $3}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: x, controller: true}]},
  spec: {nodeName: $1, terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}], volumes: [{name: v, persistentVolumeClaim: {claimName: data-$3}}]}}"
	must kubectl patch pod "db-$3" --subresource status -p 'status: {phase: Running}'
}

report_fault() { # NODE MESSAGE
	must kubectl patch node "$1" --subresource status -p "status: {conditions: [{type: Ready, status: 'False', message: '$2'}]}"
}

add_master() { # ADDRESS ID
	must wait_for 60 etcd_ctl member add "$1" --learner --peer-urls "https://$1:2380"
	add_node "$1" "$@"
}

bare_node() { # NAME ADDRESS READY
	create "{apiVersion: v1, kind: Node, metadata: {name: $1}, status: {addresses: [{type: InternalIP, address: $2}], conditions: [{type: Ready, status: '$3'}]}}"
}
add_pod() { # NAME NODE [CONTROLLER [VOLUME]]
	local owner="{apiVersion: apps/v1, kind: ${3:-}, name: $1, uid: x, controller: true}"
	create "{apiVersion: v1, kind: Pod, metadata: {name: $1, ownerReferences: [${3:+$owner}]},
  spec: {nodeName: $2, terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}], volumes: [${4:-}]}}"
}

# Runs triarch at a terminal until it asks.
open_prompt() { # ARGUMENT...
	exec {answers}<> <(:)
	rm -f "$dir/prompt.log"
	spawn prompt at_terminal "$@"
	must wait_for 120 grep -qs 'Continue?' "$dir/prompt.log"
}
at_terminal() { script -qefc "$triarch $*" /dev/null <&"$answers"; }
say_yes() { echo y >&"$answers"; }
prompt_ends() { wait "${pid[prompt]}"; status=$? out="$(<"$dir/prompt.log")"$'\n'"status $status"; }

two_writers='does not answer. Make sure that it is powered off: if it is only disconnected, two pods may write to one volume'

cut_off_workers() {
	bare_node w7 $dead Unknown
	add_pod web w7 ReplicaSet '{name: v, emptyDir: {}}'
	add_pod agent w7 DaemonSet '{name: v, persistentVolumeClaim: {claimName: shared}}'
	invoke node remove w7
	expect "a cut-off worker with stateless pods is removed unasked" '^status 0' '!warning'

	bare_node w8 $dead Unknown
	add_pod queue w8 StatefulSet
	must kubectl patch pod queue -p 'metadata: {finalizers: [example.com/keep]}'
	must kubectl delete pod queue --wait=false
	add_pod wiki w8 ReplicaSet '{name: v, persistentVolumeClaim: {claimName: shared}}'
	invoke node remove w8
	expect "one with stateful pods needs --yes" '^status 3' "^w8 $two_writers" '^  default/queue' '^  default/wiki' 'Use --yes'
	invoke node out-of-service w8
	expect "as node out-of-service does" '^status 3' "^w8 $two_writers"
	open_prompt node remove w8
	add_pod shell w8
	say_yes
	prompt_ends
	expect "an answer covers only the pods that were named" '^status 1' 'would now delete the pod default/shell'
	must kubectl taint node w8 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
	invoke node remove w8
	expect "a worker that is out of service is removed unasked" '^status 0' '!warning'

	bare_node w9 $dead Unknown
	add_pod tool w9
	invoke node remove w9
	expect "a pod without a controller needs --yes too" '^status 3' 'no controller recreates' '^  default/tool' '!two pods'
	invoke node remove w9 --yes
	expect "which answers the question" '^status 0' '^  default/tool'
}

has_aged() { (($(date +%s) > $1)); } # TIME

# A pod that is created after the cordon is not evicted.
late_pod() {
	bare_node w10 $running True
	add_pod slow w10 ReplicaSet
	must kubectl patch pod slow -p 'metadata: {finalizers: [example.com/keep]}'
	spawn late "$triarch" node remove w10
	must wait_for 120 is_terminating slow
	must wait_for 5 has_aged "$(date +%s)"
	add_pod latecomer w10
	must kubectl patch pod slow --type merge -p 'metadata: {finalizers: null}'
	wait "${pid[late]}"
	check "a pod that appears during a drain stops the removal" grep 'delete the pod default/latecomer.*was not removed\. ' "$dir/late.log"
	check "and the worker is uncordoned" omits SchedulingDisabled kubectl get node w10
	must kubectl delete node w10
}

workers() {
	add_node w1 $running a
	answer n node remove w1
	expect "a terminal is asked about a local volume" 'default/data-a \(volume pv-a in /opt/a\)' 'named w1, they start with an empty directory' canceled
	report w1 Unknown
	invoke node remove w1
	expect "a running worker without a kubelet stays" '^status 1' 'default/db-a cannot be stopped'
	check "and so does its pod" exists node/w1 pod/db-a
	report w1 False
	answer n node remove w1 '| cat'
	expect "a pipeline is not asked" data-a 'w1 was removed' '!Continue'
	check "a kubelet that reports a fault is drained" is_deleted pod db-a

	add_node w2 $dead b
	report w2 Unknown
	answer y node remove w2
	expect "a dead worker is not drained" data-b '!data-a' 'Continue' 'not drained' 'w2 was removed'
}

broken_workers() {
	add_node w6 $running k
	must kubectl patch pod db-k -p 'metadata: {finalizers: [example.com/keep]}'
	report_fault w6 'PLEG is not healthy: pleg was last seen active 3m1s ago; threshold is 3m0s'
	spawn flapping "$triarch" node remove w6
	check_within 60 "a broken runtime is named at once" prints_line 'warning: .*PLEG.*power the machine off' cat "$dir/flapping.log"
	report w6 True
	must kubectl patch pod db-k --type merge -p 'metadata: {finalizers: null}'
	check "and the removal succeeds when it returns" wait "${pid[flapping]}"

	add_node w3 $running f
	must kubectl patch pod db-f -p 'metadata: {finalizers: [example.com/keep]}'
	report_fault w3 'container runtime is down'
	invoke node remove w3 --timeout 1s
	expect "otherwise it fails with the remedy" '^status 1' 'failed to drain.*runtime is down.*power the machine off'

	report w3 Unknown
	add_node w4 $running g
	report w4 Unknown
	invoke node remove w3
	expect "another Node at its address proves nothing while that is silent too" '^status 1' 'cannot be stopped'
	report w4 True
	create '{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: w3, namespace: kube-node-lease}, spec: {leaseDurationSeconds: 4}}'
	invoke node out-of-service w3 --yes
	expect "a dead worker whose address was reused can be confirmed as off" 'w3 is out of service'
	invoke node remove w3
	expect "and removed" 'not drained' 'w3 was removed'
}

job_is_counted() { prints_line job-tracking kubectl get pod backup -o 'jsonpath={.metadata.finalizers}'; }

job() {
	create "{apiVersion: v1, kind: Pod, spec: {nodeName: w4, terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}]},
  metadata: {name: backup, labels: {app: backup}, finalizers: [batch.kubernetes.io/job-tracking],
    ownerReferences: [{apiVersion: batch/v1, kind: Job, name: backup, uid: x, controller: true}]}}"
	must kubectl patch pod backup --subresource status -p 'status: {phase: Running}'
	must kubectl create poddisruptionbudget backup --selector app=backup --min-available 1
	must kubectl patch poddisruptionbudget backup --subresource status -p 'status: {observedGeneration: 1, desiredHealthy: 1}'
	must kubectl get pod backup -o 'jsonpath={.metadata.resourceVersion}'
	local version=$out
	invoke node remove w4 --timeout 1s
	expect "a budget protects a Job's pod" '^status 1' 'budget backup'
	check "which was never changed" prints "$version" kubectl get pod backup -o 'jsonpath={.metadata.resourceVersion}'
	invoke node remove w4 --timeout 1s --disable-eviction
	check "--disable-eviction overrides the budget" is_terminating backup
	check "and leaves the pod to its Job" job_is_counted
	must kubectl patch pod backup --type merge -p 'metadata: {finalizers: null}'
	invoke node remove w4 --timeout 60s --disable-eviction
	expect "after which the node is removed" 'w4 was removed'
}

is_terminating() { prints_line . kubectl get pod "$1" -o 'jsonpath={.metadata.deletionTimestamp}'; }
pod_on_w5() { # NAMESPACE NAME CONTROLLER VOLUMES
	create "{apiVersion: v1, kind: Pod, spec: {nodeName: w5, terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}], volumes: [$4]},
  metadata: {namespace: $1, name: $2, ownerReferences: [{apiVersion: apps/v1, kind: $3, name: $2, uid: x, controller: true}]}}"
}

# A finalizer stands for a pod that is slow to stop.
slow_pods() {
	add_node w5 $running h
	must kubectl patch pod db-h -p 'metadata: {finalizers: [example.com/keep]}'
	invoke node remove w5 --timeout 1s
	expect "a drain waits for a pod that it has evicted" '^status 1' 'failed to drain.*db-h has not terminated'
	check "which is terminating" is_terminating db-h

	must kubectl create namespace storage
	pod_on_w5 storage driver DaemonSet '{name: v, hostPath: {path: /var/lib/kubelet/plugins_registry}}'
	pod_on_w5 storage engine Engine ''
	pod_on_w5 default disk Disk '{name: v, hostPath: {path: /dev}}'
	pod_on_w5 default client Client '{name: v, nfs: {server: files, path: /}}, {name: w, hostPath: {path: /etc/localtime}}'
	invoke node remove w5 --timeout 1s --disable-eviction
	expect "so does a drain with --disable-eviction" '^status 1' 'failed to drain.*db-h has not terminated'
	check "which has deleted a client of the storage" is_deleted pod client
	check "but not yet a pod with a disk" exists pod disk
	check "or one beside a CSI driver" exists pod engine -n storage
	must kubectl patch pod db-h --type merge -p 'metadata: {finalizers: null}'
	invoke node remove w5 --timeout 60s --disable-eviction
	expect "it ends when the pod has stopped" 'w5 was removed'
	check "and has deleted the storage pods" is_deleted pod engine -n storage
}

running_master() {
	add_master $running c
	invoke master replace $running
	expect "a replacement names the claim" default/data-c '^triarch join'
	report $running Unknown
	invoke master remove $running
	expect "a running master without a kubelet stays" '^status 1' 'default/db-c cannot be stopped'
	report $running True
	must kubectl create poddisruptionbudget keep --selector app=c --min-available 1
	must kubectl patch poddisruptionbudget keep --subresource status -p 'status: {observedGeneration: 1, desiredHealthy: 1}'
	invoke master remove $running --dry-run
	expect "a dry run names the claim and the budget" default/data-c default/keep 'would be removed'
	invoke master remove $running --timeout 1s
	expect "the budget blocks the drain" '^status 1' 'failed to drain.*budget keep'
	check "the master is uncordoned" omits SchedulingDisabled kubectl get node $running
	check "and the lock is free" prints '' lock_holder

	add_pod debug $running
	invoke master remove $running
	expect "a pod without a controller needs --yes" '^status 3' 'no controller recreates' '^  default/debug' '!two pods'
	invoke master replace $running
	expect "also in a replacement" '^status 3' '^  default/debug' '!^triarch join'
	open_prompt master remove $running
	add_pod early $running
	say_yes
	prompt_ends
	expect "an answer covers no later pod" '^status 1' 'would now delete the pod default/early'
	check "and nothing is evicted" exists pod debug early

	open_prompt master remove $running
	say_yes
	eventually "a pod that was named is evicted" is_deleted pod debug
	check "under the maintenance lock" prints $running lock_holder
	check "the Node outlives its pods" exists node $running
	add_pod later $running
	must kubectl delete poddisruptionbudget keep
	eventually "the drain waits for a pod that was not named" grep 'delete the pod default/later' "$dir/prompt.log"
	must kubectl delete pod later
	prompt_ends
	expect "the removal then completes" '^status 0' 'was removed'
	check "after the drain" is_deleted pod db-c
}

dead_master() {
	add_master $dead d
	answer n master remove $dead --yes
	expect "a dead master is not drained, even while it is Ready" default/data-d '!drain' '!Continue' 'was removed'
}

before_join() { run "$BUILD/tests/removestep" before-join "$1"; } # MASTER

cut_off_master() {
	add_master $dead l
	invoke master replace $dead
	expect "a local volume cannot get a second writer" '^status 0' default/data-l '!two pods' '^triarch join'
	add_pod ledger $dead StatefulSet
	before_join $dead
	check "the join of a replacement frees no pod unasked" exited 1 "free the stateful pod default/ledger.*triarch master remove $dead"
	invoke master remove $dead
	expect "a cut-off master with stateful pods needs --yes" '^status 3' "$two_writers" '^  default/ledger'
	invoke master remove $dead --dry-run
	expect "a dry run only names them" '^status 0' '^  default/ledger'
	invoke master replace $dead
	expect "its replacement needs --yes too" '^status 3' "$two_writers" '!^triarch join'
	invoke master replace $dead --old-machine-destroyed
	expect "unless it is destroyed" '^status 0' '!two pods'
	mv /etc/kubernetes/admin.conf "$dir"
	invoke master remove $dead
	expect "pods that cannot be listed need --yes" '^status 3' 'failed to list the pods'
	mv "$dir/admin.conf" /etc/kubernetes

	answer y master replace $dead
	before_join $dead
	check "the join has the answer to the replacement" exited 0 'is no longer a member'
	invoke master remove $dead
	expect "a removal that has begun does not ask again" '^status 0' 'was removed'
	check "and deletes the answer" prints '' etcd_ctl get --prefix /triarch/upkeep/consent/
}

# The member is gone, and the command was interrupted before it deleted the Node.
old_removal() {
	local record='{"id": "0000000000000007", "name": "again", "address": "10.9.0.7", "witness": false, "destroyed": false}'
	add_node again 10.9.0.7 z
	must etcd_ctl put /triarch/leaving/0000000000000007 "$record"
	invoke master remove again --yes
	expect "an old removal keeps a machine that is a worker now" '^status 0' 'kept the Node again'
	must kubectl label node again node-role.kubernetes.io/control-plane=
	must etcd_ctl put /triarch/leaving/0000000000000007 "$record"
	invoke master remove again --yes
	check "but deletes the master's own Node" is_deleted node again
}

serving_master() {
	must ip address add $serving/24 dev eth0
	add_master $serving i
	report $serving Unknown
	add_node twin $serving j
	invoke master remove $serving --dry-run
	expect "a master that responds is running, even if another Node has its address" '^status 1' 'default/db-i cannot be stopped'
}

own_reset() {
	add_node n1 10.9.0.1 e
	answer n reset
	expect "reset names the claim before it asks" default/data-e canceled
	mv /etc/kubernetes/admin.conf "$dir"
	answer n reset
	expect "also with only the kubelet's credentials" default/data-e 'A worker cannot list' canceled
	mv "$dir/admin.conf" /etc/kubernetes
}

reset_worker() {
	must "$client" not-ready "$tree" n1
	must kubectl get node n1 -o 'jsonpath={..lastHeartbeatTime}'
	local heartbeat=$out
	report n1 Unknown 2099-01-01T00:00:00Z
	invoke node remove n1
	expect "a reset does not count once a kubelet has reported again" '^status 1' 'cannot be stopped'
	report n1 Unknown "$heartbeat"
	invoke node remove n1
	expect "a worker that was reset is removed although it answers" 'not drained' '^status 0'
}

start_master --disable-admission-plugins ServiceAccount
must ip address add $running/24 dev eth0
must ip route add unreachable $dead
workers
cut_off_workers
late_pod
broken_workers
job
slow_pods
running_master
dead_master
cut_off_master
old_removal
own_reset
reset_worker
serving_master
