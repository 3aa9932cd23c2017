#!/bin/bash
# A restore on a new machine whose programs are missing, or differ from those of the cluster.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
. "$here/tables.sh"
needs etcd etcdctl zstd
isolate "$@"
cd "$dir" || exit 1
version=v1.33.4 self=10.9.0.1 config=etc/triarch/config.yaml etcd_pki=$dir/old/etc/kubernetes/pki/etcd
remedy="triarch init phase install --download --kubernetes-version $version"

install_bundle() { # ROOT FILE [OPTION...]
	mkdir -p "$1"
	must "$triarch" init phase install --root "$dir/$1" --bundle "${@:2}"
}
restore() { invoke recover --root "$dir/$1" --from snapshot; } # ROOT
missing() { must "$BUILD/tests/aftermath" missing "$dir/$1"; } # ROOT

hostname n1
add_interface eth0 $self/24
make_bundle "$triarch" newer.tar v1.34.3
make_bundle "$triarch" patch.tar v1.33.5
runc=7.1.11 make_bundle "$triarch" other.tar $version
make_bundle "$triarch" same.tar $version
id=$("$triarch" bundle check same.tar | grep -Po '^ID: \Ksha256:\w+')
mkdir old empty
must "$triarch" init --root "$dir/old" --vip 10.9.0.100/24 --interface eth0 --apiserver-advertise-address $self --bundle same.tar
sed -i "/^kind: AgentConfiguration/a bundle: {id: '$id', previous: 'sha256:$(printf %064d 0)'}" old/$config
start_etcd n1 $self --data-dir "$dir/old/var/lib/etcd" --{listen,advertise}-client-urls=https://127.0.0.1:2379
await_etcd
must etcd_ctl put /registry/pods/a b
must "$triarch" snapshot save snapshot --root "$dir/old"
stop n1

run "$triarch" snapshot check snapshot
expect "the check shows the node IP and the interface" "node IP $self, interface eth0"

section=bundle.id
install_bundle same same.tar
restore same
expect "the cluster's own bundle needs no remark" 'status 0' '!triarch: warning|bundle\.id' '!did not come back'
expect "the token is for two masters" 'print-join-command --uses 2$'
check "the field stays" grep -q "$id" same/$config
install_bundle other other.tar
restore other
expect "a lost bundle is forgotten" 'status 0' 'removing bundle\.id' '!triarch: warning'
check "and nothing else changes" diff <(grep -v '^bundle:' old/$config) other/$config
missing other
expect "but it stays on the list" "\[Recovery\] .*lacks the cluster's bundle $id.*config apply --bundle"
install_bundle other same.tar --kubernetes-version $version
missing other
expect "until the master has it" '!.'
rm -r same/var/lib/triarch/bundles
missing same
expect "a bundle that is deleted later is named" "\[Bundle\] .*is missing.*phase install --bundle FILE --kubernetes-version $version"
install_bundle same same.tar --kubernetes-version $version
missing same
expect "and the remedy restores it" '!.'

section=version
install_bundle corrected newer.tar
install_bundle corrected same.tar --kubernetes-version $version
restore corrected
expect "a second installation corrects the first" 'status 0' '!triarch: warning'
install_bundle patch patch.tar
restore patch
expect "another patch release cannot supply other nodes" 'status 0' "warning: .*no bundle for Kubernetes $version.*$remedy" \
	"\[Recovery\] .*no bundle for Kubernetes $version"
install_bundle newer newer.tar
restore newer
expect "a newer kubelet is reported" 'status 0' "warning: .*v1.34.3\) is newer .*$remedy"
install_bundle newer same.tar --kubernetes-version $version
check "the remedy works after the recovery" prints "Kubernetes $version" newer/usr/local/bin/kubelet
missing newer
expect "and completes the item" '!.'
invoke init phase install --root "$dir/patch" --download --kubernetes-version $version --dry-run
expect "and accepts --download" 'status 0' "downloaded Kubernetes $version"
install_bundle packaged newer.tar
rm -r packaged/var/lib/triarch
restore packaged
expect "no bundle is advised for the operator's kubelet" 'status 0' "warning: .*is newer .*Install kubelet $version" '!phase install'

section=missing
restore empty
expect "a tree gets a warning" 'status 0' "warning: kubelet.service does not exist.*$remedy"
overlay_etc
for d in /var/lib /{etc,usr/lib,lib}/systemd/system; do must mount -t tmpfs none "$d"; done
invoke recover --check --from snapshot
expect "--check works on any machine" 'status 0' '!kubelet'
for unit in kubelet containerd; do
	invoke recover --from snapshot
	expect "a machine without $unit is refused" 'status 2' "$unit.service does not exist.*$remedy"
	echo '[Service]' >/etc/systemd/system/$unit.service
done
check "nothing was written" prints '' find /var/lib /run/etc/upper -type f
