#!/bin/bash
# What is deleted on a running master is put back, or `status` names it with a remedy. What may be deleted on purpose is never restored
# unasked. etcd, the API server and triarch's services are real. lab/removals also has what needs a kubelet or systemd.
# CI removes a sample of the objects, etcd keys and certificates (tests/removals.py), and the case "full" all of them.
# Level: ci, untimed
# Case full: long, untimed
# shellcheck disable=SC2016 # in patterns
. "$(dirname "$0")/master.sh"
needs script
isolate "$@"
PATH=${triarch%/*}:$PATH # for the remedies
config=/etc/triarch/config.yaml ignored=/etc/triarch/ignored-checks

create_master() {
	master_config n1 10.9.0.1 'address: 10.9.0.100/24, interface: eth0' 'kubernetesVersion: v1.33.4' 'networking: {podSubnet: 10.244.0.0/16}' \
		'encryptionAlgorithm: ECDSA-P256' >"$dir/config.yaml"
	printf '%s\n' 'stateDir: /run/triarch' 'health: {clock: {enabled: false}, kubelet: {enabled: false}}' >>"$dir/config.yaml"
	getent group triarch >/dev/null || echo triarch:x:64999: >>/etc/group
	install -D /etc/group "$tree/etc/group"
	encrypted=yes must init_tree
	sed -i s/10.9.0.100/10.9.0.1/ "$tree$KUBECONFIG" # the VIP comes only with the agent
}

says_of() { triarch status | grep -E -A1 "$1"; true; } # REGEX
named() { check_within 30 "$1" prints_line "$2" says_of "$2"; } # WHAT REGEX
silent() { check_within 30 "$1" prints '' says_of "$2"; }       # WHAT REGEX
has_seen() { prints_line "$1" kubectl get node n1 -o 'jsonpath={.metadata.annotations.triarch\.dev/seen}' || { triarch status; false; }; } # WORD
as_admin() { kubectl --kubeconfig /etc/kubernetes/admin.conf --server https://10.9.0.1:6443 "$@"; }

start_master
mkdir -p /run/triarch-dns /var/tmp
must mount -t tmpfs none /var/tmp
must kubectl delete clusterrolebinding admins
must triarch init phase upload-config all
create '{apiVersion: v1, kind: Node, metadata: {name: n1, labels: {node-role.kubernetes.io/control-plane: ""}}}'
spawn agent triarch agent
spawn reconcile triarch reconcile --follow
spawn dns triarch upkeep dns
start_watch
eventually "the master is healthy" prints_line '^n1 .* healthy ' triarch status
eventually "and has checked the cluster" has_seen kubelet-config
check "what init has skipped is not missing" prints '' says_of 'Object-|add-on'
must triarch init phase bootstrap-token
must triarch init phase addon all
eventually "the add-ons are noted" has_seen flannel

section=each
"$BUILD/tests/inventory" $config >"$dir/list"
only='object (?!.*cluster-admins).*|key .*|file /etc/(kubernetes/(pki/(?!ring|sa\.|[a-z/-]*ca\.).*\..*|(admin|scheduler|controller-manager)\.conf)|triarch/pki/.*)'
if is_case full; then
	start_controllers namespace
	options=(--only "$only")
else
	options=(--only "(?!object Namespace)($only)" --sample 10)
fi
must wait_for 60 kubectl get flowschema triarch-node-loss-probe
"$here/../removals.py" "$dir/list" --master 'n1 10.9.0.1' "${options[@]}" || bad "not everything is put back or named"

section=add-on
must kubectl -n kube-system delete deployment coredns
named "a deleted CoreDNS counts as failing" '^add-on +CoreDNS is failing.*Deployment kube-system/coredns is missing'
named "with the setting that accepts it" 'Object-coredns.*`dns.disabled: true`'
must kubectl delete -n kube-system {serviceaccount,configmap,clusterrole,clusterrolebinding}/{,system:}coredns service/kube-dns --ignore-not-found
start_watch
named "also if none of its objects is left, and after a restart" 'Object-coredns.*ServiceAccount.*Deployment'
echo Object-coredns >$ignored
silent "the check can be silenced" 'Object-coredns|CoreDNS'
check "and nothing has restored it" prints '' kubectl -n kube-system get deployment coredns --ignore-not-found

create '{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: cilium, namespace: kube-system}, spec: {selector: {matchLabels: {a: b}},
  template: {metadata: {labels: {a: b}}, spec: {hostNetwork: true, volumes: [{name: cni, hostPath: {path: /etc/cni/net.d}}],
  containers: [{name: agent, image: cilium}]}}}}'
must kubectl -n kube-system delete {daemonset,configmap}/kube-proxy
named "kube-proxy beside Cilium" 'Object-kube-proxy.*If cilium replaces kube-proxy, set `proxy.disabled: true`'
silent "gets no command to paste, and is not failing" 'Run on.*kube-proxy|kube-proxy is failing'
cp -p $config "$dir/first.yaml"
sed -i '/^proxy:/,+1d; /^kind: ClusterConfiguration/a proxy: {disabled: true}' $config
silent "the setting accepts it" kube-proxy

section="CA key"
mv "$pki/ca.key" "$dir"
named "is named" "CAKey.*$pki/ca.key is missing.*add the line CAKey"
echo CAKey >>$ignored
silent "unless that is accepted" CAKey
mv "$dir/ca.key" "$pki"

section=kubelet
restores() { # WHAT REGEX FILE
	named "$1" "$2"
	must sh -c "$(sed -n 's/^ *Run on n1: //p' <<<"$out")"
	check "and its remedy restores it" test -s "$3"
}
install -m 644 /dev/null /etc/kubernetes/scheduler.conf
restores "the empty file that it creates for a lost kubeconfig" 'scheduler.conf is missing or empty' /etc/kubernetes/scheduler.conf
start_units
rm -r /var/lib/kubelet/pki
restores "its directory of certificates" 'KubeletFiles.*kubelet-client-current.pem' /var/lib/kubelet/pki/kubelet-client-current.pem

section="key ring"
mkdir -p /var/lib/triarch/snapshots
must triarch snapshot save /var/lib/triarch/snapshots/n1-00000000-20260101T000000Z.tar.zst
for file in "$pki"/ring/*.{yaml,key} "$pki/ring"; do
	mv "$file" "$dir/away"
	named "${file##*[./]} is named" "FileRequired.*$file is missing"
	expect "with a remedy" 'Run on n1: triarch recover$'
	mv "$dir/away" "$file" # test_recover_files.sh runs the remedy
done

section=manifest
mv /etc/kubernetes/manifests/etcd.yaml "$dir"
named "is named as the cause" '^cause +etcd does not run, because /etc/kubernetes/manifests/etcd.yaml is missing'
eventually "and published for the other masters" prints_line 'StaticPod.*etcd.yaml is missing.*triarch recover' \
	kubectl get node n1 -o 'jsonpath={.metadata.annotations}'
mv "$dir/etcd.yaml" /etc/kubernetes/manifests

section="admin.conf"
mv "$KUBECONFIG" "$dir" # as on a master that has joined
KUBECONFIG=$dir/super-admin.conf
for object in clusterrolebinding/kubeadm:cluster-admins clusterrole/cluster-admin; do
	must kubectl delete $object
	named "without the $object" '^warning  n1 .AdminAccess.*Forbidden'
	remedy=$(sed -n 's/^ *Run on n1: //p' <<<"$out")
	named "the command finds that too" '^problem .*Forbidden.*upload-config kubeadm'
	if [[ $object = *binding* ]]; then
		must triarch snapshot save "$dir/snapshot"
		mkdir -p /var/lib/triarch/recover
		create '{apiVersion: v1, kind: Node, metadata: {name: n2}}'
		check "a recovery completes its work in the API" "$BUILD/tests/aftermath" same "$dir/snapshot" n2
		check "so the lost master's Node is deleted" prints '' kubectl get node n2 --ignore-not-found
		check "but a revoked admin.conf stays revoked" says Forbidden as_admin get nodes
		rm -r /var/lib/triarch/recover
	fi
	check "the remedy needs only the CA key" sh -c "${remedy:-false}"
	check "and restores the permissions" as_admin get nodes
	silent "and clears the finding" Forbidden
done
check "the credential for the repair is not stored" test ! -e /etc/kubernetes/super-admin.conf
