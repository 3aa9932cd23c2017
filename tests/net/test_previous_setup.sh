#!/bin/bash
# COMPAT(0.7.0): what its manual lets users do to set up, change and remove nodes, with the outcome in 0.7.0 and in this version.
# Each part runs once with each release. No kubelet runs, so a join is followed only until it has written its credentials.
# Level: long, untimed
# shellcheck disable=SC2016 # in patterns and inner shells
. "$(dirname "$0")/containerd.sh"
. "$here/ansible.sh"
. "$here/manifests.sh"
. "$here/tables.sh"
needs ansible-playbook dpkg-deb etcd git
released=$("$here/../lab/released" latest) || exit
isolate "$@"
if [ $# = 0 ]; then
	for part in {files,mirror,cluster,role}\ {old,new}; do side_by_side "$part"; done
	exit
fi
release=$2 section="$1, $2"
[ "$1" != role ] || enter_project
cd "$dir" || exit 1
must dpkg-deb -x "$released" previous
old=$dir/previous/usr/bin/triarch new=$triarch
triarch=${!release}

# Checks the whole of $out against the pattern for this release. Without NEW, both releases have the same outcome.
outcome() { # WHAT OLD [NEW]
	local pattern=$2
	[ "$release" = old ] || pattern=${3:-$2}
	if [[ $out =~ $pattern ]]; then ok "$1" "$pattern"; else bad "$1" "wanted $pattern, got: $out"; fi
}

# ---- files

init_root() { # ROOT [OPTION...]
	mkdir -p "$1"
	invoke init --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11 --node-name n1 --root "$@"
}
defaults_of() { # ROOT: adds those of a new cluster to out
	out+="; defaults: [$(grep -Eo 'active: k|Certificates: verified|networkPolicies: true' "$1/etc/triarch/config.yaml" | sort | xargs)]"
}
all_defaults='status 0; defaults: \[Certificates: verified active: k networkPolicies: true\]' no_defaults='status 0; defaults: \[\]'

configurations() {
	local example
	for example in previous/usr/share/doc/triarch/docs/examples/{*-nodes,air-gapped,calico,cilium,dual-stack,external-etcd,minimal,plain-vrrp}.yaml; do
		invoke config validate "$example"
		outcome "the example ${example##*/}" 'status 0$'
	done
	"$old" config print-defaults | sed 's/172.18.0.192/192.0.2.100/' >defaults.yaml
	init_root defaults --config defaults.yaml && defaults_of defaults
	outcome "init with the defaults that 0.7.0 printed" "$no_defaults" "$all_defaults"
	init_root defaults --config defaults.yaml
	outcome "the same command again" 'nothing was changed.*status 0$'
	init_root dry --dry-run
	out+="; files: [$(find dry -type f)]"
	outcome "a dry run" 'status 0; files: \[\]' 'Secrets are encrypted.*status 0; files: \[\]'
	kubeadm_config n1 192.0.2.11 'apiServer: {extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/pki/own.yaml},' \
		'  {name: kubelet-certificate-authority, value: /etc/kubernetes/pki/ca.crt}]}' >own.yaml
	agent_config 'cni: none' >>own.yaml
	init_root own --config own.yaml && defaults_of own
	outcome "the operator's own encryption, kubelet CA and pod network" "$no_defaults"
	mkdir -p restored/var/lib/etcd/member
	init_root restored --ignore-preflight-errors all && defaults_of restored
	outcome "init on restored etcd data" "$no_defaults"
	invoke reset --yes --root defaults
	out+="; files: [$(find defaults -type f ! -name triarch.lock)]"
	outcome "reset of a tree" 'has been reset.*status 0; files: \[\]'
}

bundles() {
	run "$triarch" config images list --root "$dir"
	outcome "the default images" 'apiserver:v1.36.7.*flannel:v0.28.10.*-flannel3$' 'apiserver:v1.37.4.*flannel:v0.28.11.*kube-network-policies:v1.2.0$'
	make_bundle "$old" old.tar v1.36.7
	init_root from-old --bundle old.tar && defaults_of from-old
	outcome "init with a bundle of 0.7.0" "$no_defaults" 'bundle lacks the image.*status 0; defaults: \[Certificates: verified active: k\]'
	expect "it has all images" '!does not contain'
	make_bundle "$new" new.tar v1.37.4
	init_root from-new --bundle new.tar && defaults_of from-new
	outcome "init with a bundle of this version" "$no_defaults" "$all_defaults"
	expect "it has all images" '!does not contain'
}

validate() { # SHAPE COUNT [FILE]
	python3 "$here/costly_inputs.py" "$1" "$2" >"${3:-large.yaml}"
	invoke config validate large.yaml
}
limits() {
	validate kubelet-arguments 2600
	outcome "2,600 arguments" 'status 0$'
	validate kubelet-arguments 4000
	outcome "4,000 arguments" 'status 0$' 'the limit is 8192.*status 3$'
	validate keys 0
	agent_config "manifests: [$dir/manifest.yaml]" >>large.yaml
	validate definitions 20 manifest.yaml
	outcome "12 MB of CustomResourceDefinitions" 'status 0$'
	validate maps 260000 manifest.yaml
	outcome "a list of 260,000 entries" 'status 0$' 'the limit is 250000.*status 3$'
}

files() {
	add_interface eth0 192.0.2.11/24
	configurations
	bundles
	limits
}

# ---- a mirror with the required images of the release, such as a public one

images() { invoke config images "$@" --image-repository 127.0.0.1:5000/k8s --kubernetes-version v1.36.7 --cri-socket "unix://$dir/node/c.sock"; }

mirror() {
	local names
	images list
	mapfile -t names < <(sed -n '/kube-network-policies/d; s|^127.0.0.1:5000/||p' <<<"$out")
	LAYER_BYTES=2000 must python3 "$here/registry.py" make registry 1 "${names[@]}"
	spawn registry python3 "$here/registry.py" serve registry 127.0.0.1:5000
	await_port :5000
	start_containerd node
	images pull
	outcome "config images pull" 'status 0$' 'warning: skipped [^ ]*kube-network-policies.*status 0$'
	images save images.tar
	outcome "config images save" 'wrote 9 images.*status 0$' 'warning: skipped [^ ]*kube-network-policies.*wrote 9 images.*status 0$'
	agent_config 'flannel: {networkPolicies: true}' >required.yaml
	images pull --config required.yaml
	outcome "a pull for a file that asks for NetworkPolicies" 'networkPolicies.*status 3$' 'failed to pull 1 of 10.*status 1$'
	add_interface eth0 192.0.2.11/24
	spawn other python3 -m http.server -b 127.0.0.1 7649
	await_port :7649
	invoke init --dry-run --vip 192.0.2.100/24 --interface eth0 --apiserver-advertise-address 192.0.2.11 --image-repository 127.0.0.1:5000/k8s \
		--kubernetes-version v1.36.7 --cri-socket "unix://$dir/node/c.sock" --ignore-preflight-errors all
	out="ports: [$(grep -o '[A-Z]* Port-[0-9]*' <<<"$out")] $out"
	outcome "another program listens on port 7649" '^ports: \[\].*status 0$' '^ports: \[WARNING Port-7649\].*status 0$'
}

# ---- a cluster that the release has created from a file of 0.7.0

create_master() {
	kubeadm_config n1 10.9.0.1 'kubernetesVersion: v1.33.4' 'controlPlaneEndpoint: 10.9.0.1:6443' 'encryptionAlgorithm: ECDSA-P256' \
		'networking: {podSubnet: 10.244.0.0/16}' >config.yaml
	agent_config 'kubeletServingCertificates: verified' >>config.yaml
	getent group triarch >/dev/null || echo triarch:x:64999: >>/etc/group
	must env -i "$triarch" init --root "$tree" --config config.yaml --ignore-preflight-errors all
	must cp -a "$tree/var/lib/triarch" /var/lib
}

# Joins the machine $dir/NAME, until it has a kubeconfig. The host and the runtime stay unchanged.
join_with() { # PROGRAM NAME ADDRESS [--worker]
	local words
	mapfile -t words < <(join_words "${@:4}")
	rm -f "$2.log"
	mkdir -p "$2"/{etc/{kubernetes,triarch},var/lib,run}
	ip address replace "$3/32" dev eth0
	spawn "$2" unshare --mount sh -c 'for d in etc/kubernetes etc/triarch var/lib run; do mount --bind "$0/$d" "/$d" || exit; done; exec "$@"' "$dir/$2" \
		"$1" join 10.9.0.1 --token "${words[0]}" --discovery-token-ca-cert-hash "${words[1]}" --node-name "$2" --apiserver-advertise-address "$3" \
		--skip-phases preflight,host,runtime,images "${@:4}"
	must wait_for 120 has_joined "$2/etc/kubernetes/kubelet.conf" "$2"
	stop "$2"
	out="$(<"$2.log")"$'\n'"kubeconfig: [$(find "$2/etc/kubernetes" -name kubelet.conf -printf %f)]"
}
silent_node() { # NAME ADDRESS
	create "{apiVersion: v1, kind: Node, metadata: {name: $1}, status: {nodeInfo: {bootID: b}, addresses: [{type: InternalIP, address: $2}],
  conditions: [{type: Ready, status: Unknown}]}}"
}
add_pod() { # NODE CONTROLLER
	create "{apiVersion: v1, kind: Pod, metadata: {name: on-$1, ownerReferences: [{apiVersion: apps/v1, kind: $2, name: a, uid: a, controller: true}]},
  spec: {nodeName: $1, containers: [{name: c, image: c}]}}"
}

commands() {
	run json_of 's["turn"]' "$triarch" upkeep status
	outcome "the role of 0.7.0 reads the lock" '^None$'
	invoke upkeep resume
	outcome "upkeep resume" 'status 0$' 'maintenance.*status 3$'
	ask_master config adopt --yes
	outcome "config adopt" 'status 0$' 'config accept.*status 3$'
	(umask 022 && "$triarch" token create --worker >secret)
	run stat -c %a secret
	outcome "a token in a file" '^644$' '^600$'
}

previews() {
	ask_master config diff -f config.yaml
	outcome "the first file is no change" 'nothing to change.*status 0$'
	sed /^kubeletServingCertificates:/d config.yaml >omits.yaml
	ask_master config diff -f omits.yaml
	outcome "a file without kubeletServingCertificates" 'generation 1 -> 2.*status 0$' 'nothing to change.*status 0$'
	"$triarch" config show | sed '/^kind: ClusterConfiguration/a scheduler: {extraArgs: [{name: v, value: "1"}]}' >change.yaml
	run json_of '*sorted(s["masters"][0])' "$triarch" config diff -f change.yaml
	outcome "the fields of a master's preview" 'keyRing .*nodeFailover restarts rotatesKeys' 'keyRing .*nodeFailover release restarts rotatesKeys'
	make_bundle "$old" next.tar v1.34.9
	ask_master upgrade plan --bundle next.tar
	out+="; named: [$(grep -o 'does not contain the image [^ ]*/etcd:[^ ]*' <<<"$out")]"
	outcome "a bundle without the intermediate etcd" 'status 0; named: \[\]' 'status 0; named: \[.*etcd:3.5.32-0\]'
}

workers() {
	local joined='kubeconfig: \[kubelet.conf\]'
	join_with "$old" w1 10.9.0.21 --worker
	outcome "a worker with 0.7.0 joins" "$joined"
	silent_node w2 10.9.0.22
	join_with "$old" w2 10.9.0.22 --worker
	outcome "a reinstalled worker" "$joined"
	silent_node w3 10.9.0.23
	join_with "$old" w3 10.9.0.33 --worker
	outcome "one with a new address" "$joined" 'triarch node remove w3.*kubeconfig: \[\]'
	must ip route add unreachable 10.9.0.23
	add_pod w3 ReplicaSet
	invoke node remove w3 </dev/null
	outcome "node remove of a lost worker" 'status 0$'
	silent_node w4 10.9.0.23
	add_pod w4 StatefulSet
	invoke node remove w4 </dev/null
	outcome "of one with a StatefulSet's pod" 'status 0$' 'Use --yes.*status 3$'
}

masters() {
	local id
	join_with "$old" n2 10.9.0.2
	outcome "a master with 0.7.0 joins" 'kubeconfig: \[kubelet.conf\]' 'networkPolicies.*kubeconfig: \[\]'
	if [ "$release" = new ]; then
		join_with "$new" n2 10.9.0.2
		expect "it continues after an upgrade of its package" 'kubeconfig: \[kubelet.conf\]'
	fi
	for id in $(etcd_ctl member list | awk -F, '/true$/ { print $1 }'); do must etcd_ctl member remove "$id"; done
	spawn reset "$triarch" reset --yes
	for id in kube-apiserver etcd; do # in place of the kubelet
		must wait_for 120 test ! -e /etc/kubernetes/manifests/$id.yaml
		stop $id
	done
	wait "${pid[reset]}"
	out="status $?; kept: [$(ls /var/lib/triarch/snapshots 2>/dev/null)]; $(<reset.log)"
	outcome "reset of the only master" '^status 0; kept: \[\]' '^status 0; kept: \[n1-[^ ]*-extra-[^ ]*tar.zst\]'
	[ ! -d /var/lib/triarch ] || must cp -a /var/lib/triarch "$tree/var/lib"
	invoke init --root "$tree" --config config.yaml --ignore-preflight-errors all
	outcome "and a new init" 'status 0$'
}

cluster() {
	start_master --disable-admission-plugins ServiceAccount
	start_units
	start_services
	must "$triarch" init phase upload-config all
	start_enrollment 10.9.0.1
	commands
	previews
	workers
	masters
}

# ---- the release's Ansible role, with a package whose program only records its arguments

role() {
	if [ "$release" = old ]; then
		git -C "$here/../.." archive "$("$here/../lab/released" --list | tail -n 1)" packaging/ansible | tar -x
		playbook=$dir/packaging/ansible/site.yml
	fi
	printf '#!/bin/sh\necho "$1" >>/ran\nexit 1\n' | install -D /dev/stdin package/usr/bin/triarch
	package triarch 1 .
	machine m1
	printf '[masters]\nm1\n[workers]\noff\n' >inventory
	play 1 --limit m1
	out="ran: [$(cat m1/ran 2>/dev/null)] $out"
	outcome "a worker is still off" '^ran: \[init\]' '^ran: \[\].*unreachable'
	rm -rf m1/ran m1/var/lib/triarch-ansible
	spawn etcd etcd --data-dir "$dir/m1/var/lib/etcd"
	await_port :2379
	printf '[masters]\nm1\n' >inventory
	play 1
	out="ran: [$(cat m1/ran 2>/dev/null)] $out"
	outcome "an external etcd runs on the master" '^ran: \[init\]'
}

"$1"
