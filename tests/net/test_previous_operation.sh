#!/bin/bash
# COMPAT(0.7.0): uses of that release that the new findings, exit statuses, waits and limits could break. Delete this test with the next version.
# 0.7.0 creates two masters, each in its own namespaces. One keeps that release, the other runs this version, and both get the same trials.
# Level: long, untimed
. "$(dirname "$0")/master.sh"
needs dpkg-deb strace
released=$("$here/../lab/released" latest) || exit
isolate "$@"
cd "$dir" || exit 1

if [ $# = 0 ]; then
	must dpkg-deb -x "$released" previous
	export SHARED=$dir
	cd "$OLDPWD" && side_by_side old new
	for list in metrics fields; do
		check "0.7.0 has $(wc -l <"$dir/old.$list") $list" test -s "$dir/old.$list"
		check "and none of them is gone" prints '' comm -23 "$dir"/{old,new}.$list
	done
	exit
fi
release=$1 old=$SHARED/previous/usr/bin/triarch
[ "$release" = new ] || triarch=$old
must cp "$triarch" triarch # for other users

either() { if [ "$release" = old ]; then echo "$1"; else echo "$2"; fi; } # OLD NEW
gate() { run "$triarch" status --check; exited "$@"; }                    # STATUS [REGEX]
gives() { check_within 120 "$release: $1: $(either "$2" "$3")" gate "$(either "$2" "$3")" "$(either '' "${4:-}")"; } # WHAT OLD NEW [NEW_REGEX]
keeps() { check "$release: $1: still 0 after $2 s" never_fails "$2"; }    # WHAT SECONDS
never_fails() { ! wait_for "$1" eval '! gate 0'; }                        # SECONDS
get() { curl -s "http://127.0.0.1:7645$1" "${@:2}"; }                     # PATH [OPTION...]
system() { kubectl -n kube-system "$@"; }

vip='address: 10.9.0.100/24, interface: eth0'
settings=('stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}')
create_master() {
	{ master_config n1 10.9.0.1 "$vip" 'kubernetesVersion: v1.33.4' && printf '%s\n' "${settings[@]}"; } >config.yaml
	must env -i "$old" init --root "$tree" --config config.yaml --ignore-preflight-errors all
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree"/etc/kubernetes/*.conf # the VIP comes only with the agent
}
restart_services() {
	signal=TERM stop agent dns watch
	rm -f /run/triarch-{dns,watch}/*.json # as systemd does
	spawn agent "$triarch" agent
	spawn dns "$triarch" upkeep dns
	start_watch
}
ready_node() { # NAME ADDRESS [LABELS]
	create "{apiVersion: v1, kind: Node, metadata: {name: $1, labels: {${3:-}}},
		status: {addresses: [{type: InternalIP, address: $2}], conditions: [{type: Ready, status: 'True'}]}}"
}

interfaces() {
	local body
	must wait_for 60 says 'triarch_rollout_state' get /metrics
	get /metrics | sed -En 's/^(triarch_[^ ]*).*/\1/p' | sed -E 's/(version|reason|result|state)="[^"]*"/\1/g' | sort -u >"$SHARED/$release.metrics"
	json_of '"\n".join((f := lambda o, p: [x for k, v in o.items() for x in [p + k] + f(v, p + k + ".")] if type(o) is dict
		else [x for v in o for x in f(v, p)] if type(o) is list else [])(s, ""))' "$triarch" status | sort -u >"$SHARED/$release.fields"
	check "$release: a bookmark of the page" says '^200$' get '/?range=1h&refresh=off' -o page.html -w '%{http_code}'
	check "$release: it does not reload itself" omits 'http-equiv="refresh"' cat page.html
	check "$release: curl finds the verdict in the page" says '<h1>Control plane is healthy' get /
	check "$release: its title $(either has lacks) the verdict" says "<title>$(either 'Healthy · ' '')n1 · triarch" get /
	for body in 5000 100000; do
		check "$release: a request of $body bytes is too large" says ' 413$' \
			curl -s --unix-socket /run/triarch/agent.sock -w ' %{http_code}' -d "$(printf "%${body}s" '{}')" http://agent/v1/vip/move
	done
	chmod 666 /run/triarch/agent.sock
	check_within 60 "$release: a monitor without root gets 0" setpriv --reuid nobody --regid nogroup --clear-groups ./triarch status --check
}

workers() {
	ready_node edge 10.9.0.77
	[ "$release" = new ] || keeps "a Ready worker behind NAT" 15
	gives "a Ready worker behind NAT" 0 1 'edge is Ready, but does not answer'
	must kubectl label node edge triarch.dev/node-failover=disabled
	gives "with the label" 0 0
	must kubectl delete node edge
}

daemon_set_is_ready() { # NAMESPACE NAME
	must kubectl -n "$1" patch daemonset "$2" --subresource status --type merge \
		-p 'status: {observedGeneration: 1, desiredNumberScheduled: 1, numberReady: 1, numberAvailable: 1, updatedNumberScheduled: 1}'
}
addons() {
	must "$old" init phase addon coredns
	must system delete deployment coredns
	gives "CoreDNS's Deployment is deleted" 0 1 'Deployment kube-system/coredns is missing'
	create '{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: kube-system, name: dns, labels: {k8s-app: kube-dns}},
		spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: c}]}}}}'
	gives "another DNS server replaces it" 0 0

	must "$old" init phase addon flannel
	daemon_set_is_ready kube-flannel kube-flannel-ds
	create '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: own}, spec: {podSelector: {}}}'
	gives "a NetworkPolicy of the user" 1 1 ' 1 NetworkPolicy has no effect'
	create '{apiVersion: apps/v1, kind: DaemonSet, metadata: {namespace: kube-system, name: kube-network-policies}, spec: {selector: {matchLabels: {a: c}},
		template: {metadata: {labels: {a: c}}, spec: {containers: [{name: kube-network-policies, image: c}]}}}}'
	daemon_set_is_ready kube-system kube-network-policies
	gives "the user's own kube-network-policies" 0 0
}

credentials() {
	must mv "$pki/ca.key" .
	keeps "the CA's key is kept offline" 5
	must mv ca.key "$pki"
	must kubectl delete clusterrolebinding admins kubeadm:cluster-admins --ignore-not-found
	must wait_for 60 eval '! kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes &>/dev/null'
	gives "admin.conf is revoked" 0 1 'admin.conf has no permissions'
	authorize_admins
}

# No controller runs, so the StatefulSet's update stays where it is.
resting_update() { # NAME STRATEGY: only its last pod is updated
	local i
	ready_node "$1" 10.9.0.1
	create "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: $1}, spec: {replicas: 3, minReadySeconds: 600, updateStrategy: {$2},
		selector: {matchLabels: {a: $1}}, template: {metadata: {labels: {a: $1}}, spec: {containers: [{name: c, image: c}]}}}}"
	must kubectl patch statefulset "$1" --subresource status --type merge \
		-p 'status: {observedGeneration: 1, replicas: 3, readyReplicas: 3, updatedReplicas: 1, currentRevision: r0, updateRevision: r1}'
	for i in 0 1 2; do
		create "{apiVersion: v1, kind: Pod, metadata: {name: $1-$i, labels: {a: $1, controller-revision-hash: r$((i / 2))},
			ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: $1, uid: $1, controller: true}]},
			spec: {nodeName: $1${i#0}, terminationGracePeriodSeconds: 0, containers: [{name: c, image: c}]}}"
		must kubectl patch pod "$1-$i" --subresource status --type merge \
			-p "status: {phase: Running, conditions: [{type: Ready, status: 'True', lastTransitionTime: '$(date -u -d '-10 min' +%FT%TZ)'}]}"
	done
	run timeout 35 "$triarch" node remove "$1"
}
waits() {
	resting_update canary 'type: RollingUpdate, rollingUpdate: {partition: 2}'
	expect "$release: a canary delays no node" 'was removed' '!waiting for applications'
	resting_update manual 'type: OnDelete'
	expect "$release: nor does OnDelete" 'was removed' '!waiting for applications'
	resting_update slow 'type: RollingUpdate'
	check "$release: an update with minReadySeconds: 600 does $(either 'only briefly' 'for longer')" exited "$(either 0 124)" 'waiting for applications'
	must kubectl delete node slow --ignore-not-found
}

stopped_watcher() {
	stop watch
	rm /run/triarch-watch/*.json
	[ "$release" = new ] || keeps "triarch-watch.service is masked" 50
	gives "triarch-watch.service is masked" 0 3 'systemctl restart triarch-watch'
}

# A fact that is only late would turn 0 into 3 after 45 s, but the JSON lists it from the start.
is_checked() { # WHAT
	[ "$release" = old ] || check_within 180 "new: $1: nothing is unknown" prints '[]' json_of 's["unknown"]' "$triarch" status
	gives "$1" 0 0
}
is_checked_with() { # WHAT < CONFIGURATION
	{ cat && printf '%s\n' "${settings[@]}"; } >/etc/triarch/config.yaml
	restart_services
	is_checked "$1"
}
other_clusters() {
	local version='kubernetesVersion: v1.33.4'
	is_checked_with "behind a load balancer, without node failover" < <(
		kubeadm_config n1 10.9.0.1 "$version" 'controlPlaneEndpoint: 10.9.0.1:6443' && agent_config 'nodeFailover: disabled')
	is_checked_with "with an external etcd, and the defaults of an adopted cluster" < <(
		master_config n1 10.9.0.1 "$vip" "$version" "etcd: {external: {endpoints: ['https://10.9.0.1:2379'],
			caFile: $etcd_pki/ca.crt, certFile: $etcd_pki/peer.crt, keyFile: $etcd_pki/peer.key}}" | tr '\t' ' ' && echo 'cni: none')
}

# A unit of the user that drains the node at a shutdown needs the kubelet.
shutdown_without_failover() {
	start_units
	mkdir -p /run/systemd
	ln -s "$dir/units/bus" /run/systemd/private
	touch units/stopping
	must strace -f -s 300 -e sendmsg -o calls "$triarch" upkeep node-shutdown
	check "$release: with nodeFailover: report, a shutdown $(either 'leaves the kubelet alone' 'kills the kubelet')" \
		prints "$(either 0 1)" grep -c 'KillUnit.*kubelet' calls
}

start_master --disable-admission-plugins ServiceAccount
election=(--leader-elect-lease-duration 600s --leader-elect-renew-deadline 500s) # neither exits on a busy machine
sed -i 's/--controllers=.*/--controllers=namespace/' /etc/kubernetes/manifests/kube-controller-manager.yaml
start_pod kube-controller-manager "${election[@]}"
start_pod kube-scheduler "${election[@]}"
mkdir /run/triarch-dns
ready_node n1 10.9.0.1 "node-role.kubernetes.io/control-plane: ''"
restart_services
must wait_for 120 says 'has_leader.*manager". 1.*has_leader.*scheduler". 1' get /metrics
is_checked "a healthy master"
interfaces
workers
addons
credentials
waits
stopped_watcher
other_clusters
shutdown_without_failover
