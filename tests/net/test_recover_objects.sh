#!/bin/bash
# A recovery gives restored objects the master's version and configuration, and keeps the operator's edits. Here the objects stay as
# in the snapshot while the master's files change. tests/lab/test_way_back.sh has a real upgrade and restore.
# Level: ci, untimed
. "$(dirname "$0")/master.sh"
isolate "$@"

config=/etc/triarch/config.yaml
catch_up() { must "$BUILD/tests/catchup" "$dir/$1"; }
objects() { must kubectl get -A configmaps,daemonsets,deployments -o yaml; }
set_version() { sed -Ei "s/v1\.3[23]\.[0-9]+/$1/" "${@:2}" /etc/kubernetes/manifests/kube-*.yaml; } # VERSION [FILE]
edit_map() { must kubectl replace -f - < <(kubectl -n kube-system get configmap "$1" -o yaml | sed "$2"); }

create_master() {
	sed -i s/v1.33.4/v1.32.3/ "$dir/config.yaml"
	must init_tree
}

start_master
mkdir -p /var/lib/triarch/recover
for phase in 'upload-config all' bootstrap-token 'addon all'; do
	# shellcheck disable=SC2086 # words
	must "$triarch" init phase $phase
done
must kubectl -n kube-system set env daemonset/kube-proxy OPERATOR=kept
must "$triarch" snapshot save "$dir/first"
catch_up first
expect "current objects are left alone" '!.'

set_version v1.33.4
install -D /dev/stdin /var/lib/triarch/upkeep/turn.json <<-EOF
	{"phase": "proving", "step": "new-apiserver", "change": "generation 2", "can_take_back": true, "by_command": false, "again": false,
	"reboots": false, "last_week": false, "id": "0000000000000001", "boot": "", "outcome": "open", "tries": 0, "standby": false, "seen": 0}
EOF
catch_up first
objects
expect "a version that may still be rolled back is not published" kube-proxy:v1.32.3 '!v1.33.4'
rm /var/lib/triarch/upkeep/turn.json
set_version v1.32.3

sed -i 's/^controlPlaneEndpoint: .*/controlPlaneEndpoint: 10.9.0.2:6443/' $config
install -D /dev/stdin /var/lib/triarch/readdress/journal.json <<-EOF
	{"id": "1", "previous": "", "stage": "done", "mapping": "10.9.0.1 10.9.0.2", "node": "", "witness": false, "masters": [],
	"members": 1, "lost": 0, "failure": ""}
EOF
edit_map kubelet-config 's/^    kind: KubeletConfiguration/&\n    maxPods: 76/'
catch_up first
objects
expect "a move keeps the operator's edit of a ConfigMap" 'maxPods: 76'

set_version v1.33.4 $config
sed -i 's/^kind: KubeletConfiguration$/&\nmaxPods: 77/' $config
printf '%s\n' --- '{apiVersion: kubeproxy.config.k8s.io/v1alpha1, kind: KubeProxyConfiguration, mode: nftables}' >>$config
catch_up first
expect "older objects are updated" 'updating .* from Kubernetes v1.32.3' '!warning'
objects
expect "to the version" kube-proxy:v1.33.4 coredns:v1.12.0 'kubernetesVersion: v1.33.4' '!v1.32.3'
expect "to the endpoint" 'server: https://10.9.0.2:6443' '!10.9.0.1:6443'
expect "to the components' settings" 'maxPods: 77' 'mode: "?nftables'
expect "the operator's edit stays" OPERATOR
before=$out
catch_up first
objects
check "a resumed run changes nothing" diff <(echo "$before") <(echo "$out")

# The watcher stores a record for a master that has a generation's patches.
patches=/etc/triarch/generations/000000000000
mkdir -p $patches
echo 'spec: {minReadySeconds: 11}' >$patches/kubeproxydaemonset.yaml
sed -i "/^kind: InitConfiguration/a patches: {directory: $patches}" $config
catch_up first
start_watch
must wait_for 60 prints_line minReadySeconds etcd_ctl get /triarch/declared/state
stop watch
must etcd_ctl snapshot save "$dir/recorded.db"
sed -i s/11/12/ $patches/*
sed -i 's/maxPods: 77/maxPods: 78/' $config
set_version v1.33.3 $config
catch_up recorded.db
expect "etcd's own backup has the generation too" '!warning'
objects
expect "its patches, settings and later patch release are replaced" 'minReadySeconds: 12' 'maxPods: 78' '!v1.33.4'

must etcd_ctl del /triarch/declared/state
edit_map kubelet-config 's/maxPods: 78/maxPods: 79/'
must etcd_ctl snapshot save "$dir/plain.db"
set_version v1.33.5 # as `kubeadm upgrade` does
catch_up plain.db
expect "without a generation, drift is reported" 'warning: .*triarch config diff'
objects
expect "only the version changes" kube-proxy:v1.33.5 'kubernetesVersion: v1.33.5' 'maxPods: 79'
