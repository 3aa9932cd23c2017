#!/bin/bash
# The handover of a master's roles at its shutdown and in a rollout, with a real etcd, API server, scheduler and controller manager.
# The master n2 has an etcd member and a controller manager of its own, and n1's API server answers at its address.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
isolate "$@"
controllers=kube-controller-manager
manifests=/etc/kubernetes/manifests
# No Lease expires during the test.
election=(--leader-elect-lease-duration 600s --leader-elect-renew-deadline 500s --leader-elect-retry-period 500ms)

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' 'apiServer: {certSANs: [10.9.0.2]}' \
		'etcd: {local: {serverCertSANs: [10.9.0.2], peerCertSANs: [10.9.0.2]}}' \
		'controllerManager: {extraArgs: [{name: leader-elect-resource-name, value: own}, {name: controllers, value: namespace}]}' >"$dir/config.yaml"
	echo 'nodeFailover: disabled' >>"$dir/config.yaml"
	must init_tree
	sed -i 's/10.9.0.100/10.9.0.1/' "$tree"/etc/kubernetes/*.conf # no agent runs
}

etcd_at() { etcdctl --endpoints "https://$1:2379" --cacert "$etcd_pki/ca.crt" --cert "$etcd_pki/peer.crt" --key "$etcd_pki/peer.key" "${@:2}"; }
at_n1() { etcd_at 10.9.0.1 "$@"; }
n1_leads_etcd() { at_n1 endpoint status | awk -F', ' '{ print $5 }'; }
holder() { kubectl -n kube-system get lease "$1" -o 'jsonpath={.spec.holderIdentity}' | sed 's/_.*//'; } # LEASE
runs() { [ -L "/run/systemd/units/invocation:pod-$1" ]; }                                                # COMPONENT
shut_down() { invoke upkeep node-shutdown; }
# A step may reach its limit on a busy machine.
shutdown_says() { check_within 60 "$1" prints_line "$2" "$triarch" upkeep node-shutdown; } # WHAT REGEX
set_boot_id() { must kubectl patch node n1 --subresource status -p "{\"status\": {\"nodeInfo\": {\"bootID\": \"$1\"}}}"; }

# The containers are those of the lab's cri.py, which stops them with systemctl.
start_runtime() {
	mkdir -p /run/{systemd/units,containerd} "$dir/bin"
	install /dev/stdin "$dir/bin/systemctl" <<-'END'
		#!/bin/bash
		link=/run/systemd/units/invocation:${2%.service}
		process=$(readlink "$link")
		kill "$process"
		timeout 1 tail -s 0.02 -f /dev/null --pid "$process" || kill -KILL "$process"
		rm "$link"
	END
	spawn runtime env PATH="$dir/bin:$PATH" "$BUILD/tests/standin-cri" /run/containerd/containerd.sock "$here/../lab/cri.py"
	must wait_for 60 test -S /run/containerd/containerd.sock
}

start_container() { # COMPONENT
	start_pod "$1" "${election[@]}"
	ln -sfn "${pid[$1]}" "/run/systemd/units/invocation:pod-$1"
}

add_n2() {
	must ip address add 10.9.0.2/24 dev eth0
	must wait_for 60 at_n1 member add n2 --peer-urls https://10.9.0.2:2380
	spawn n2 etcd --name n2 --data-dir "$dir/n2" --unsafe-no-fsync --initial-cluster-state existing \
		--initial-cluster n1=https://10.9.0.1:2380,n2=https://10.9.0.2:2380 --{listen,initial-advertise}-peer-urls=https://10.9.0.2:2380 \
		--{listen,advertise}-client-urls=https://10.9.0.2:2379 --{,peer-}trusted-ca-file="$etcd_pki/ca.crt" \
		--{,peer-}cert-file="$etcd_pki/peer.crt" --{,peer-}key-file="$etcd_pki/peer.key"
	must wait_for 120 at_n1 endpoint health --cluster
	must wait_for 60 lead_etcd
	must wait_for 120 kubectl get --raw /readyz
}

start_follower() {
	# shellcheck disable=SC2016
	spawn follower unshare --uts sh -c 'hostname n2 && exec "$@"' - $controllers --kubeconfig "$KUBECONFIG" --secure-port 0 \
		--controllers namespace --leader-elect-resource-name own "${election[@]}"
}

lead_etcd() {
	prints true n1_leads_etcd && return
	etcd_at 10.9.0.2 move-leader "$(at_n1 endpoint status | awk -F', ' '{ print $2 }')"
}

announce_n2() { # NAMES
	printf '{"updated": %s, "failover": "enabled", "members": 2, "total": 2, "notReady": 0, "unreachable": 0, "tooLarge": false,
		"failures": [], "shuttingDown": [%s]}' "$EPOCHSECONDS" "$1" >/run/triarch-dns/nodes.json
}

expect_kept() { # WHAT REASON
	shutdown_says "$1" "failed to release the Lease of $controllers: $2"
	check "n1 still holds it" prints n1 holder own
}

start_master
start_runtime
start_units
ln -s "$dir/units/bus" /run/systemd/private
mkdir /run/triarch-dns
create '{apiVersion: v1, kind: Node, metadata: {name: n1}}'
boot=$(</proc/sys/kernel/random/boot_id)
set_boot_id "$boot"
start_container $controllers
start_container kube-scheduler
eventually "n1 has the controller manager's Lease" prints n1 holder own
eventually "and the scheduler's" prints n1 holder kube-scheduler

section='single master'
touch "$dir/units/stopping"
shut_down
expect "a shutdown has nothing to hand over" '^status 0$' '!Lease|leadership|warning'
run "$BUILD/tests/handover"
check "a rollout stops nothing that the kubelet would restart" runs $controllers
mv "$manifests/$controllers.yaml" "$manifests/.$controllers.yaml.restarting"
eventually "with a hidden manifest, it succeeds" "$BUILD/tests/handover"
check "and has released the Lease that the manifest names" prints '' holder own
check "the scheduler keeps running" runs kube-scheduler
mv "$manifests/.$controllers.yaml.restarting" "$manifests/$controllers.yaml"
start_container $controllers
eventually "the new process leads" prints n1 holder own

add_n2
section='no shutdown'
rm "$dir/units/stopping"
shut_down
check "a restart of the unit stops nothing" runs $controllers
check "and moves nothing" prints true n1_leads_etcd
touch "$dir/units/stopping"

section='nobody stays'
announce_n2 '"n2"'
shutdown_says "n1 keeps etcd's leadership" 'n1 keeps the etcd leadership'
shutdown_says "its Leases" 'n1 keeps its Leases'
check "and its processes" runs $controllers
announce_n2 ''

section='hung member'
kill -STOP "${pid[n2]}"
began=$SECONDS
shut_down
expect "gets no role" '!transferred|released' '^status 0$'
check "and delays the shutdown by seconds at most" test $((SECONDS - began)) -le 20
kill -CONT "${pid[n2]}"
must wait_for 60 lead_etcd
must wait_for 120 kubectl get --raw /readyz

section='unknown container'
create '{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: apiserver-n2, namespace: kube-system,
  labels: {apiserver.kubernetes.io/identity: kube-apiserver}}, spec: {renewTime: "2100-01-01T00:00:00.000000Z", leaseDurationSeconds: 3600}}'
rm "/run/systemd/units/invocation:pod-$controllers"
shutdown_says "etcd's leadership moves" '^transferred the etcd leadership to n2$'
check "as etcd confirms" prints false n1_leads_etcd
expect_kept "the Lease of a process that still runs is kept" 'its process may still be running'
check "the scheduler has stopped, and its Lease is empty" prints '' holder kube-scheduler

section='same host name'
stop $controllers
set_boot_id of-the-original
expect_kept "a clone keeps the Lease" 'this machine has not run the Node n1'
set_boot_id "$boot"
must kubectl -n kube-system label lease apiserver-n2 apiserver.kubernetes.io/identity-
expect_kept "so does a master whose host name may not be unique" 'another master may have the host name n1 too'
must kubectl -n kube-system label lease apiserver-n2 apiserver.kubernetes.io/identity=kube-apiserver

section=shutdown
shutdown_says "the Lease is released" "^released the Lease of $controllers"
start_container $controllers
eventually "a new process takes it" prints n1 holder own

section='external etcd'
must wait_for 60 lead_etcd
must at_n1 put /triarch/masters '[{"id": "0000000000000001", "name": "n1", "url": "https://10.9.0.1:2380"},
	{"id": "0000000000000002", "name": "n2", "url": "https://10.9.0.2:2380"}]'
master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' "etcd: {external: {endpoints: ['https://10.9.0.1:2379'],
  caFile: $etcd_pki/ca.crt, certFile: $etcd_pki/peer.crt, keyFile: $etcd_pki/peer.key}}" >/etc/triarch/config.yaml
echo 'nodeFailover: report' >>/etc/triarch/config.yaml
start_follower
shutdown_says "the Lease is released" "^released the Lease of $controllers"
check "etcd's leadership stays" prints true n1_leads_etcd
eventually "the other controller manager becomes active" grep -i 'successfully acquired lease' "$dir/follower.log"
start_container $controllers
await_port :10257
shut_down
expect "another master's Lease is not touched" '!released'
check "and stays there" prints n2 holder own
check "the local follower has stopped" test ! -L "/run/systemd/units/invocation:pod-$controllers"
