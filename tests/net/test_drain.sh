#!/bin/bash
# The sequence that takes a node out, in an upgrade, in the workers' rollout, in a removal and in maintenance, with a real etcd and API server.
# The test plays the kubelets and the controllers, so pods have no grace period.
# Level: ci, untimed
. "$(dirname "$0")/workers.sh"
needs containerd ctr dpkg-deb
released=$("$here/../lab/released" latest) || exit
isolate "$@"
cd "$dir" || exit 1

create_master() { # with an etcd that needs no intermediate version
	sed -i '/^kind: ClusterConfiguration/a etcd: {local: {imageTag: 3.5.32-0}}' config.yaml
	agent_config 'flannel: {networkPolicies: false}' >>config.yaml # the previous release reads the file too
	must init_tree
}
lock_holder() { etcd_ctl get /triarch/upkeep/turn --print-value-only | json 's["node"]'; }
give_lock() { # NODE: "" releases it
	printf '{"number": 1, "node": "%s", "id": "0000000000000001", "boot": "b", "step": "maintenance", "stops": "machine", "since": 0, "held": false, "refuted": []}' \
		"$1" | etcd_put /triarch/upkeep/turn
}
is_cordoned() { prints true kubectl get node "$1" -o 'jsonpath={.spec.unschedulable}'; }
is_schedulable() { prints '' kubectl get node "$1" -o 'jsonpath={.spec.unschedulable}'; }
exists() { run kubectl get "$@"; }
is_deleted() { says NotFound kubectl get "$@"; }
logs() { prints_line "$2" cat "$1.log"; } # NAME REGEX
set_status() { must kubectl patch "$1" --subresource status --type merge -p "status: {$2}"; } # OBJECT FIELDS
set_ready() { set_status "pod/$1" "phase: Running, conditions: [{type: Ready, status: '$2'}]"; } # POD STATUS

node() { create "{apiVersion: v1, kind: Node, metadata: {name: $1, labels: {${2:-}}}, status: {nodeInfo: {kubeletVersion: v1.33.4}, conditions: [{type: Ready, status: 'True'}]}}"; }
pod() { # APPLICATION-NUMBER NODE [CONTROLLER]
	local owner="{apiVersion: apps/v1, kind: ${3:-}, name: ${1%-*}, uid: ${1%-*}, controller: true}"
	create "{apiVersion: v1, kind: Pod, metadata: {name: $1, ownerReferences: [${3:+$owner}]},
  spec: {nodeName: $2, terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}]}}"
	set_ready "$1" True
}

import_images() {
	local names
	mapfile -t names < <(for version in v1.33.4 v1.34.3; do "$triarch" config images list --config config.yaml --kubernetes-version $version; done | sort -u)
	must python3 "$here/../lab/images.py" images.tar 1.33 "${names[@]}"
	must ctr -n k8s.io images import --no-unpack images.tar
}
# Lets a drain have lasted for that long. A pod that is newer than the drain would stay.
backdate_drain() { # NODE MINUTES POD...
	local name
	for name in "${@:3}"; do
		etcd_ctl get "/registry/pods/default/$name" --print-value-only | sed 's/"creationTimestamp":"[0-9]*/"creationTimestamp":"2000/' >pod.json
		must etcd_put "/registry/pods/default/$name" <pod.json
	done
	must kubectl annotate node "$1" --overwrite "triarch.dev/drained-since=$(date -u -d "-$2 minutes" +%FT%TZ)" triarch.dev/stopping-at-
}
pod_requests() { kubectl get --raw /metrics | awk '/^apiserver_request_total.*resource="pods".*verb="LIST"/ { n += $NF } END { print n }'; }
has_listed_pods() { [ "$(pod_requests)" -ge "$1" ]; } # TIMES
keeps_draining() {
	wait_for 60 has_listed_pods $(($(pod_requests) + 3)) && omits 'gave up' "$triarch" rollout status && is_cordoned n1
}
verdict() { "$triarch" status | head -n 1; }

upgrade() {
	section=upgrade
	pod debug n1
	pod web-1 n1 ReplicaSet
	create "{apiVersion: v1, kind: Pod, spec: {nodeName: n1, terminationGracePeriodSeconds: 7200, containers: [{name: c, image: c}]},
  metadata: {name: runner, ownerReferences: [{apiVersion: example.com/v1, kind: Runner, name: runner, uid: runner, controller: true}]}}"
	starting_pod web-0 elsewhere ReplicaSet
	ask_master upgrade plan v1.34.3
	expect "the plan names the wait" 'n1 would now have to wait for applications: ReplicaSet default/web has 1 of 2 pods ready'
	must kubectl delete pod web-0 --force
	give_lock n2
	ask_master upgrade apply v1.34.3 --yes --no-wait --application-timeout 20m
	expect "it starts" '^status 0' || exit 1
	touch upgrading
	while [ -e upgrading ]; do "$triarch" upkeep run; sleep 0.5; done >upkeep.log 2>&1 & # stands in for the timer
	eventually "it waits for another master's lock" prints_line 'n2.* lock|lock.* n2' "$triarch" rollout status
	check "without a cordon" is_schedulable n1
	check "and without an eviction" exists pod web-1

	give_lock ''
	eventually "the verdict names a pod without a controller" prints_line 'drain of n1 is waiting: pod default/debug' verdict
	expect "the advice concerns only that pod" 'kubectl delete pod -n default debug' '!disable-eviction'
	check "the drain holds the lock" prints n1 lock_holder
	check "and has evicted the other pod" is_deleted pod web-1

	backdate_drain n1 60 debug runner
	check "a pod within its grace period extends the drain" keeps_draining
	must kubectl delete pod runner --force
	check "and a blocked pod then gets the whole limit" keeps_draining
	backdate_drain n1 16
	check "--application-timeout raises that limit" keeps_draining
	backdate_drain n1 21
	run timeout 180 "$triarch" rollout status --watch
	expect "a blocked drain ends" 'rollout failed on n1: gave up after at least 20 minutes of draining: pod default/debug'
	check "the master is uncordoned" is_schedulable n1
	check "the verdict keeps the cause" prints_line 'drain of n1 was blocked.*default/debug' verdict
	eventually "the lock is released" prints '' lock_holder
	rm upgrading
	must kubectl delete pod debug
	pod web-2 elsewhere ReplicaSet # replaces the evicted pod
}

sync_worker() { "$triarch" node sync --root "$dir/$1" "${@:2}" >>"$1.log" 2>&1; } # WORKER [OPTION]
is_published() { prints_line "\"generation\": $1," kubectl -n kube-system get configmap triarch-workers -o yaml; }
prepare_workers() { # GENERATION
	local name
	spawn coordinator "$triarch" node coordinate
	must wait_for 120 is_published "$1"
	for name in w1 w2; do sync_worker $name; done
}

workers() {
	section="workers, without a drain"
	must kubectl -n kube-system delete configmap kubeadm-config kubelet-config # they would differ from the generation below
	must "$BUILD/tests/simworkers" create "$dir" 2
	spawn kubelets "$BUILD/tests/simworkers" kubelets "$dir" 2
	pod orders-1 w1 Database
	pod orders-2 w2 Database
	sync_worker w1
	sync_worker w2
	prepare_workers 1
	wait "${pid[coordinator]}"
	generation 3 '' 'maxPods: 50'
	prepare_workers 3
	eventually "the first worker leaves" is_cordoned w1
	set_ready orders-1 False
	sync_worker w1 --wait
	eventually "the next waits for an operator's own kind" prints_line '^w2: waiting for applications: Database default/orders has 1 of 2 pods ready' "$triarch" node list
	check "without a cordon" is_schedulable w2
	set_ready orders-1 True
	eventually "and then leaves" is_cordoned w2
	sync_worker w2 --wait
	wait "${pid[coordinator]}"
}

# Marks a pod as node failover does.
lose_pod() { # POD TIME
	set_status "pod/$1" "startTime: '2001-01-01T00:00:00Z', conditions: [{type: ContainersReady, status: 'True'},
  {type: Ready, status: 'False', lastTransitionTime: '$(date -u -d "$2" +%FT%TZ)'}]"
}

recovery() {
	local number
	section="after an unplanned outage"
	for number in 1 2 3; do
		node r$number
		pod queue-$number r$number Queue
	done
	lose_pod queue-3 now
	spawn removal "$triarch" node remove r1
	eventually "a node waits for a replica that recovers" logs removal 'Queue default/queue has 2 of 3 pods ready, and queue-3 is still recovering'
	check "without a cordon" is_schedulable r1
	set_ready queue-3 True
	eventually "and then leaves" is_deleted node r1
	pod queue-4 r2 Queue
	lose_pod queue-3 '-16 minutes'
	pod queue-5 r3 Queue
	run timeout 120 "$triarch" node remove r2
	expect "an old failure delays nothing" 'was removed' '!recovering'
}

# The pod has no status, like one that its kubelet has not started yet.
starting_pod() { # APPLICATION-NUMBER NODE CONTROLLER
	create "{apiVersion: v1, kind: Pod, metadata: {name: $1, ownerReferences: [{apiVersion: apps/v1, kind: $3, name: ${1%-*}, uid: ${1%-*}, controller: true}]},
  spec: {nodeName: $2, containers: [{name: c, image: c}]}}"
}
stateful_set() { # NAME
	create "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: $1}, spec: {replicas: 3, selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: c}]}}}}"
}

recreation() {
	local number
	section="a recreated replica"
	stateful_set store
	set_status statefulset/store 'replicas: 4, readyReplicas: 3'
	for number in 0 1 2 3; do node s$number; done
	for number in 0 1 3; do pod store-$number s$number StatefulSet; done
	starting_pod store-2 s2 StatefulSet
	spawn store "$triarch" node remove s0
	eventually "is awaited, and a surplus pod does not replace it" logs store \
		'StatefulSet default/store has 2 of 3 pods ready, and store-2 is still recovering \(until [0-9:]{8} UTC at most\)'
	must kubectl delete pod store-2 --wait=false
	set_ready store-2 True
	run timeout 120 "$triarch" node remove s1 --application-timeout 3s
	expect "a terminating one is awaited until the limit" 'warning: s1 no longer waits .*store-2 is still recovering' 'was removed'
	check "and the first node still waits" is_schedulable s0
	stop store
}

interruptions() {
	local name
	section=interruptions
	for name in INT TERM HUP KILL; do
		node "held-${name,,}"
		node "next-${name,,}"
		pod "bare-${name,,}" "held-${name,,}"
		pod "shop${name,,}-1" "held-${name,,}" Shop
		pod "shop${name,,}-2" "next-${name,,}" Shop
		spawn held env --default-signal "$triarch" node remove "held-${name,,}"
		must wait_for 60 is_deleted pod "shop${name,,}-1"
		pod "shop${name,,}-3" elsewhere Shop
		kill "-$name" "${pid[held]}" && sleep 0.002 # twice, as timeout(1) does
		signal=$name stop held
		run timeout 60 "$triarch" node remove "next-${name,,}"
		if [ $name = KILL ]; then
			expect "a killed removal delays the next only for seconds" 'held-kill is not back' 'was removed' '!warning'
		else
			expect "SIG$name of a removal delays no other" 'was removed' '!waiting for applications|warning'
			check "and its node is uncordoned" is_schedulable "held-${name,,}"
		fi
	done
}

caches_left() { [ "$(kubectl get nodes -l cache -o name | wc -l)" = "$1" ]; }
two_have_waited_20_s() { [ "$(grep -lE 'waiting to begin \([2-9][0-9] s elapsed' cache-?.log | wc -l)" = 2 ]; }
at_once() {
	local number
	section="removals at once"
	for number in 1 2 3; do
		node cache-$number 'cache: yes-'$number
		pod cache-$number cache-$number Cache
	done
	for number in 1 2 3; do spawn cache-$number "$triarch" node remove cache-$number --timeout 19s; done
	eventually "one node leaves" caches_left 2
	must wait_for 60 two_have_waited_20_s
	check "and the others wait for longer than their --timeout" caches_left 2
	pod cache-4 elsewhere Cache
	eventually "the second leaves" caches_left 1
	pod cache-5 elsewhere Cache
	for number in 1 2 3; do wait "${pid[cache-$number]}" || bad "removal $number" "$(<cache-$number.log)"; done
	check "all succeed" caches_left 0
}

absence() { etcd_ctl get /triarch/upkeep/absence --print-value-only | json "$1"; } # EXPRESSION
maintenance() {
	local name
	section=maintenance
	stateful_set db
	for name in first empty last; do node $name; done
	pod db-0 first StatefulSet
	pod db-1 n1 StatefulSet
	pod db-2 last StatefulSet
	pod single-1 n1 ReplicaSet
	pod exporter-1 n1 DaemonSet
	must "$triarch" node remove first
	invoke node remove empty
	expect "a node without applications does not wait" 'was removed' '!waiting|warning'

	set_status node/n1 'volumesInUse: [kubernetes.io/csi/d^data]'
	spawn begin "$triarch" maintenance begin --drain -o json
	eventually "it waits for the previous node's application" logs begin 'StatefulSet default/db has 2 of 3 pods ready after the work on first'
	expect "and has named what will be down" '"note".*warning: .*ReplicaSet default/single \(n1\)' '"event":"disruptions".*"downUntilReplaced".*"single"'
	check "without the lock" prints '' lock_holder
	check "and without a cordon" is_schedulable n1
	pod db-0 elsewhere StatefulSet
	eventually "the drain waits for a volume" logs begin 'volume kubernetes.io/csi/d\^data is still mounted'
	expect "and the work has not begun" '!"result"'
	check "under the lock" prints n1 lock_holder
	check "after the eviction" is_deleted pod db-1
	set_status node/n1 'volumesInUse: null'
	eventually "the work begins" logs begin '"result".*"ok":true'
	check "the record has the master and its database" prints "['n1'] [3]" absence \
		'[a["node"] for a in s["absences"] if a["out"]], [a["ready"] for a in s["applications"] if a["name"] == "db"]'
}

limit() {
	section=limit
	invoke node remove last --application-timeout 1x
	expect "an invalid one is refused" 'invalid duration "1x"' '^status 3'
	run timeout 120 "$triarch" node remove last --application-timeout 2s
	expect "it ends the wait for a master that is out" 'warning: last no longer waits for applications: n1 is not back' 'was removed'
	pod exporter-2 w1 DaemonSet
	run timeout 120 "$triarch" node remove w1
	expect "a node that shares only a DaemonSet with that master does not wait" 'was removed' '!waiting for applications|warning'
	must dpkg-deb -x "$released" previous
	run timeout 120 previous/usr/bin/triarch node remove w2 --application-timeout 2s
	expect "the previous release reads the record of that removal" 'Database default/orders has 1 of 2 pods ready after the work on w1' 'was removed'
}

start_master --disable-admission-plugins ServiceAccount --storage-media-type application/json
must wait_for 60 "$triarch" init phase upload-config all
start_services
mkdir /var/lib/triarch-agent
spawn agent "$triarch" agent
import_images
node n1 "node-role.kubernetes.io/control-plane: ''"
upgrade
workers
recovery
recreation
interruptions
at_once
maintenance
limit
