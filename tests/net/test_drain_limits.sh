#!/bin/bash
# The limits of drains, with a real etcd and API server: a pod that does not exit, a broken CoreDNS, and an operator that does not replace its pod.
# The test plays the kubelets and the scheduler, and backdates the drains of rollouts.
# Level: long, timed
. "$(dirname "$0")/workers.sh"
needs containerd ctr
isolate "$@"
cd "$dir" || exit 1

create_master() { # with an etcd that needs no intermediate version
	sed -i '/^kind: ClusterConfiguration/a etcd: {local: {imageTag: 3.5.32-0}}' config.yaml
	must init_tree
}
node() { # NAME [READY ADDRESS]: the default address answers
	create "{apiVersion: v1, kind: Node, metadata: {name: $1}, status: {nodeInfo: {kubeletVersion: v1.33.4},
  addresses: [{type: InternalIP, address: ${3:-10.9.0.1}}], conditions: [{type: Ready, status: '${2:-True}'}]}}"
}
report_pod() { must kubectl patch --subresource status -p "status: {phase: Running, conditions: [{type: Ready, status: '$1'}]}" "${@:2}"; } # READY POD...
pod() { # APPLICATION-NUMBER NODE CONTROLLER GRACE_PERIOD
	create "{apiVersion: v1, kind: Pod, metadata: {name: $1, ownerReferences: [{apiVersion: v1, kind: $3, name: ${1%-*}, uid: ${1%-*}, controller: true}]},
  spec: {nodeName: $2, terminationGracePeriodSeconds: $4, containers: [{name: c, image: c}]}}"
	report_pod True "pod/$1"
}
is_schedulable() { prints '' kubectl get node "$1" -o 'jsonpath={.spec.unschedulable}'; }
takes() { # WHAT MIN_SECONDS MAX_SECONDS ARGUMENT...: invokes triarch
	local begin=$SECONDS
	invoke "${@:4}"
	local lasted=$((SECONDS - begin))
	((lasted >= $2 && lasted <= $3)) && exited "${wanted:-0}" && ok "$1" "$lasted s" || bad "$1" "$lasted s: $out"
}

# ---- a pod that does not exit, and has a grace period of a week

slow_pod() { pod "$1-1" "$1" Job 604800; } # NODE
backdate_drain() { # NODE MINUTES: and its pod, because one that is newer than the drain would stay
	etcd_ctl get "/registry/pods/default/$1-1" --print-value-only | sed 's/"creationTimestamp":"[0-9]*/"creationTimestamp":"2000/' >pod.json
	must etcd_put "/registry/pods/default/$1-1" <pod.json
	must kubectl annotate node "$1" --overwrite "triarch.dev/drained-since=$(date -u -d "-$2 minutes" +%FT%TZ)"
}
pod_lists() { kubectl get --raw /metrics | awk '/^apiserver_request_total.*resource="pods".*verb="LIST"/ { n += $NF } END { print n }'; }
has_listed_pods() { [ "$(pod_lists)" -ge "$1" ]; } # TIMES
await_passes() { must wait_for 180 has_listed_pods $(($(pod_lists) + 8)); }

removal() {
	section="removal"
	node slow
	slow_pod slow
	wanted=1 takes "--timeout ends the drain within the grace period" 10 25 node remove slow --timeout 10s
	expect "the error names the pod" 'failed to drain slow in 1[0-9] s: pod default/slow-1 has not terminated'
	check "the node is uncordoned" is_schedulable slow
	must kubectl delete node/slow pod/slow-1 --force
}

upgrade() {
	local names
	section="upgrade"
	mapfile -t names < <(for version in v1.33.4 v1.34.3; do "$triarch" config images list --config config.yaml --kubernetes-version $version; done | sort -u)
	must python3 "$here/../lab/images.py" images.tar 1.33 "${names[@]}"
	must ctr -n k8s.io images import --no-unpack images.tar
	slow_pod n1
	ask_master upgrade apply v1.34.3 --yes --no-wait
	expect "it starts" '^status 0' || exit 1
	touch upgrading
	while [ -e upgrading ]; do "$triarch" upkeep run; sleep 0.5; done >upkeep.log 2>&1 & # stands in for the timer
	eventually "it waits for the pod" prints_line 'default/n1-1 has not terminated' "$triarch" status
	backdate_drain n1 16
	await_passes
	check "it still waits after 16 minutes" prints_line 'drain of n1 is waiting: .*n1-1 .*grace period ends at' "$triarch" status
	backdate_drain n1 $((24 * 60 + 1))
	run timeout 120 "$triarch" rollout status --watch
	check "it fails after 24 hours" exited 1 'rollout failed on n1: gave up after .*default/n1-1'
	eventually "the master is uncordoned" is_schedulable n1
	eventually "the lock is released" prints_line '"node": ?""' etcd_ctl get /triarch/upkeep/turn
	rm upgrading
	must kubectl delete pod n1-1 --force
}

sync_workers() { for name in w1 w2; do "$triarch" node sync --root "$dir/$name" >>"$name.log" 2>&1; done; }
publish() { # GENERATION
	spawn coordinator "$triarch" node coordinate
	must wait_for 120 prints_line "\"generation\": $1," kubectl -n kube-system get configmap triarch-workers -o yaml
	sync_workers
}
workers() {
	section="workers"
	must kubectl -n kube-system delete configmap kubeadm-config kubelet-config # they would differ from the generation below
	must "$BUILD/tests/simworkers" create "$dir" 2
	sync_workers
	publish 1
	must wait_for 60 test ! -d "/proc/${pid[coordinator]}"
	must kubectl patch node w1 --subresource status -p 'status: {nodeInfo: {kubeletVersion: v1.32.0}}' # so that it is drained
	slow_pod w1
	generation 3 '' 'maxPods: 50'
	publish 3
	eventually "the first waits for the pod" prints_line 'w1-1 has not terminated' "$triarch" node list
	stop coordinator
	backdate_drain w1 16
	etcd_ctl get /triarch/workers/state --print-value-only | sed -E "s/(\"sinceS\": ?)[0-9]+/\1$(date -d '-16 minutes' +%s)/" >state.json
	must etcd_put /triarch/workers/state <state.json
	spawn coordinator "$triarch" node coordinate
	await_passes
	check "it is not deferred after 16 minutes" prints_line '^w1 .*draining' "$triarch" node list
	check "and the second still waits" is_schedulable w2
	must kubectl delete pod w1-1 --force
	eventually "until the pod is deleted by force" prints_line 'updating w1' "$triarch" node list
	stop coordinator
}

# ---- no CoreDNS pod is ready

pending_dns() { kubectl -n kube-system get pods --field-selector spec.nodeName= -o 'jsonpath={.items[0].metadata.name}'; }
broken_dns() { # NODE: sets dns to a pod that runs there
	must wait_for 60 pending_dns
	dns=$(pending_dns)
	create "{apiVersion: v1, kind: Binding, metadata: {namespace: kube-system, name: $dns}, target: {name: $1}}"
	report_pod False -n kube-system "pod/$dns"
}
dns_deletion() { kubectl -n kube-system get pod "$dns" -o 'jsonpath={.metadata.deletionTimestamp}'; }
stop_dns_pod() { wait_for 60 prints_line . dns_deletion && sleep 5 && kubectl -n kube-system delete pod "$dns" --force; } # 5 s are the Corefile's lameduck
add_master() { # ADDRESS READY: a learner that has never started. Only a master with an application is drained
	must wait_for 60 etcd_ctl member add "$1" --learner --peer-urls "https://$1:2380"
	must ip address add "$1/24" dev eth0
	node "$1" "$2" "$1"
	pod backup-1 "$1" Job 0
	broken_dns "$1"
}

master_removal() { # WHAT ADDRESS READY
	section=$1
	add_master "$2" "$3"
	if [ "$3" = False ]; then
		takes "a master's removal does not wait" 0 30 master remove "$2" --timeout 1m
		check "and does not evict CoreDNS" omits . dns_deletion
		must kubectl -n kube-system delete pod "$dns" --force
	else
		spawn kubelet stop_dns_pod
		takes "a master's removal waits until the pod has stopped" 5 45 master remove "$2" --timeout 1m
		check "which it has evicted" wait "${pid[kubelet]}"
	fi
}

maintenance() {
	section="broken CoreDNS with a budget"
	broken_dns n1
	must kubectl -n kube-system create poddisruptionbudget coredns --selector k8s-app=kube-dns --min-available 1
	must wait_for 60 prints 1 kubectl -n kube-system get poddisruptionbudget coredns -o 'jsonpath={.status.desiredHealthy}'
	add_master 10.9.0.4 True
	takes "the budget does not block a removal" 0 30 master remove 10.9.0.4 --timeout 1m
	takes "maintenance begins" 0 30 maintenance begin --drain
}

operator() {
	section="a pod that its operator never replaces"
	for name in 1 2 3; do
		node o$name
		pod runner-$name o$name Runner 0
	done
	takes "the first node leaves at once" 0 30 node remove o1
	takes "the next waits for a minute, despite --timeout" 55 90 node remove o2 --timeout 30s
	expect "for that pod" 'Runner default/runner has 2 of 3 pods ready after the work on o1'
	takes "--application-timeout shortens the wait" 0 30 node remove o3 --application-timeout 5s
}

start_master --disable-admission-plugins ServiceAccount --storage-media-type application/json
must wait_for 60 "$triarch" init phase upload-config all
start_services
mkdir /var/lib/triarch-agent
spawn agent "$triarch" agent
node n1
must kubectl label node n1 node-role.kubernetes.io/control-plane=
removal
upgrade
workers
start_controllers deployment,replicaset,disruption
must kubectl apply -f "$here/../unit/golden/addon/coredns-deployment.yaml"
master_removal "no pod network" 10.9.0.2 False
master_removal "broken CoreDNS" 10.9.0.3 True
operator
maintenance
