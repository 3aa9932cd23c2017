#!/bin/bash
# The cluster identity check with a real etcd and API server: a prefix that triarch cannot read from the manifest is no fault.
# In the case "restore", another cluster's snapshot is restored with etcdutl, and `status` says how to keep it.
# Level: long, untimed
# Case restore: long, untimed
# shellcheck source=tests/net/master.sh
. "$(dirname "$0")/master.sh"
isolate "$@"
result=/run/triarch-watch/identity

# The kubeconfig names the VIP, which is not always there.
kubectl() { command kubectl --server https://10.9.0.1:6443 "$@"; }
identity_is() { grep -q "^$1" $result; }
has_vip() { [ -n "$(ip -o address show to 10.9.0.100)" ]; }
lacks_vip() { ! has_vip; }

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' >"$dir/config.yaml"
	must init_tree
}

# The prefix is an option of the process, and not in its manifest.
other_prefix() {
	start_master --etcd-prefix=/prod
	start_watch
	eventually "the identity is verified" identity_is verified
	pause 5 # two more rounds
	check "and stays verified" identity_is verified
	stop watch kube-apiserver
	rm $result
	start_watch
	eventually "without the API server, a missing key proves nothing" identity_is unverified
}

replace_data() { # COMMAND...
	stop kube-apiserver etcd
	rm -r /var/lib/etcd/member
	must "$@"
	start_pod etcd --unsafe-no-fsync
	start_api_server
}

restore_snapshot() {
	local url=https://10.9.0.1:2380

	etcdutl snapshot restore "$dir/old.db" --data-dir "$dir/restored" --name n1 --initial-cluster n1=$url --initial-advertise-peer-urls $url &&
		mv "$dir/restored/member" /var/lib/etcd
}

restore() {
	local command

	start_master
	must kubectl create namespace shop
	must etcdctl --cacert "$pki/etcd/ca.crt" --cert "$pki/etcd/peer.crt" --key "$pki/etcd/peer.key" --endpoints https://127.0.0.1:2379 snapshot save "$dir/old.db"
	replace_data true
	must "$triarch" reconcile
	spawn agent "$triarch" agent
	start_watch
	eventually "the new installation is verified" identity_is verified
	eventually "and has the VIP" has_vip
	replace_data restore_snapshot
	eventually "the restored data is a fault" identity_is otherEtcd
	eventually "the VIP is released" lacks_vip
	invoke status
	expect "status begins with the remedy that keeps the data" 'is wrong \([^.]*\)' 'If you restored this data on purpose, keep it: run .rm /etc/triarch/cluster.uid.'
	read -ra command < <(grep -Eo 'rm /etc/[a-z/.]+' <<<"$out")
	must "${command[@]}"
	eventually "after that command, the data is verified" identity_is verified
	eventually "the VIP returns" has_vip
	check "it is the restored data" kubectl get namespace shop
}

if is_case restore; then restore; else other_prefix; fi
