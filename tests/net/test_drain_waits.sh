#!/bin/bash
# The wait for applications beside the real controllers: a StatefulSet's update, a quota, and an application that has long been broken.
# In Kubernetes 1.34, a parallel update deletes a pod while a lower one is down. The test plays the kubelets and the scheduler.
# Level: ci, untimed
# shellcheck disable=SC2034 # control_plane.sh uses it
minor=1.34
. "$(dirname "$0")/master.sh"
isolate "$@"
cd "$dir" || exit 1

nodes() { # NAME...
	local name all=()
	for name; do all+=("{apiVersion: v1, kind: Node, metadata: {name: $name}, status: {conditions: [{type: Ready, status: 'True'}]}}"); done
	create "${all[@]}"
}
application() { # KIND NAME [SPEC]: in a namespace of that name
	create "{apiVersion: v1, kind: Namespace, metadata: {name: $2}}" \
		"{apiVersion: apps/v1, kind: $1, metadata: {namespace: $2, name: $2}, spec: {replicas: 3, selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}}, spec: {terminationGracePeriodSeconds: 0, containers: [{name: c, image: old}]}}, ${3:-}}}"
}
unbound_pod() { kubectl -n "$1" get pods --field-selector spec.nodeName= -o name | head -n 1 | grep -o '[^/]*$'; } # APPLICATION
report() { # APPLICATION POD READY TIME [STATE]
	kubectl -n "$1" patch pod "$2" --subresource status --type merge -p "status: {phase: Running,
  conditions: [{type: Ready, status: '$3', lastTransitionTime: '$(date -u -d "$4" +%FT%TZ)'}],
  containerStatuses: [{name: c, image: c, imageID: c, ready: ${3,,}, restartCount: 30, state: {${5:-running: {\}}}}]}"
}
start_pod_on() { # APPLICATION NODE READY TIME: the first pod that has no node
	local pod
	must wait_for 120 capture pod unbound_pod "$1"
	create "{apiVersion: v1, kind: Binding, metadata: {namespace: $1, name: $pod}, target: {name: $2}}"
	must report "$1" "$pod" "$3" "$4"
}
# Creates an application with one old pod on each of the nodes NAME-0, NAME-1 and NAME-2.
install_application() { # KIND NAME READY [SPEC]
	local number
	nodes "$2"-{0,1,2}
	application "$1" "$2" "${4:-}"
	must wait_for 120 prints 3 kubectl -n "$2" get "$1" "$2" -o 'jsonpath={.status.replicas}'
	for number in 0 1 2; do start_pod_on "$2" "$2-$number" "$3" '-2 hours'; done
}
is_schedulable() { prints '' kubectl get node "$1" -o 'jsonpath={.spec.unschedulable}'; }
is_replaced() { prints "$2" unbound_pod "$1"; } # APPLICATION POD

update() {
	section=update
	install_application StatefulSet db True 'podManagementPolicy: Parallel, minReadySeconds: 30'
	must kubectl -n db set image statefulset/db c=new
	start_pod_on db db-2 True now
	spawn removal "$triarch" node remove db-0
	eventually "a removal names it" prints_line 'StatefulSet db/db has 3 of 3 pods ready, and its update is about to replace another' cat removal.log
	eventually "the controller takes the next pod after its pause" is_replaced db db-1
	check "and the node has waited for that" is_schedulable db-0
	stop removal

	section=rollback
	start_pod_on db db-1 True now
	must kubectl -n db set image statefulset/db c=old
	start_pod_on db db-2 True now
	run timeout 120 "$triarch" node remove db-0 --application-timeout 2s
	expect "it is an update too" 'warning: db-0 no longer waits .* its update is about to replace another'
}

quota() { # KIND NAME [SPEC]
	section="quota of a $1"
	install_application "$1" "$2" True "${3:-}"
	must kubectl -n "$2" create quota small --hard pods=2
	must wait_for 120 prints 3 kubectl -n "$2" get quota small -o 'jsonpath={.status.used.pods}'
	must "$triarch" node remove "$2-0"
	run timeout 120 "$triarch" node remove "$2-1"
	expect "it is named, and the wait is short" "warning: .*$1 $2/$2 has 2 of 3 pods ready .*cannot create a pod: exceeded quota: small" 'was removed'
}

keep_restarting() { while report broken broken-1 False now 'terminated: {exitCode: 1}'; do sleep 4; done; }
broken() {
	section="broken application"
	install_application StatefulSet broken False 'podManagementPolicy: Parallel'
	spawn restarts keep_restarting
	must wait_for 60 prints_line patched cat restarts.log
	run timeout 120 "$triarch" node remove broken-0
	expect "its restarts do not renew the wait" 'StatefulSet broken/broken has 0 of 3 pods ready.* at most, or [0-9:]{8} if pods change' 'was removed'
	is "and all lines have one deadline" "$(grep -Eo 'until [0-9:]{8}' <<<"$out" | sort -u | wc -l)" 1
	check "although they went on" kill -0 "${pid[restarts]}"
	stop restarts
}

create_master() { # with the etcd that is installed
	sed -i -e 's/v1.33.4/v1.34.3/' -e '/^kind: ClusterConfiguration/a etcd: {local: {imageTag: 3.5.32-0}}' config.yaml
	must init_tree
}
start_master --disable-admission-plugins ServiceAccount,TaintNodesByCondition
start_controllers statefulset,deployment,replicaset,resourcequota
parts=()
update & parts+=($!)
quota StatefulSet store 'podManagementPolicy: Parallel' & parts+=($!)
quota Deployment web & parts+=($!)
broken & parts+=($!)
wait "${parts[@]}"
