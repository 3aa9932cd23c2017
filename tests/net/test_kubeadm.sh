#!/bin/bash
# Compatibility with the real kubeadm of every minor version that tests/lab/programs installs, in both directions:
# triarch adopts the files of `kubeadm init phase ...`, and kubeadm accepts the files of `triarch init --root`.
# No cluster runs. kubeadm works in a directory tree (--rootfs), in private network, mount and UTS namespaces.
#
# usage: test_kubeadm.sh [MINOR...]    KEEP=1: keep the trees
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/fixture.sh"
needs openssl python3 unshare

minors=$("$here/../lab/programs" --minors)
is_case full || minors=$(sed -n '1p;$p' <<<"$minors") # the oldest and the newest
# shellcheck disable=SC2086 # a list of words
[ $# -gt 0 ] || set -- $minors
for minor; do bin=$("$here/../lab/programs" "$minor") || exit 1; done
isolate "$@"
[ $# = 1 ] || { side_by_side "$@"; exit; }
hostname node1
add_interface eth0 192.168.1.11/24
must ip route add default via 192.168.1.1

pki=etc/kubernetes/pki

# The functions below work on $root, a tree, with $bin/kubeadm of $version.

new_tree() { # NAME [CLUSTER-CONFIGURATION-LINE...]
	local api=v1beta4
	[[ $version != v1.29.* && $version != v1.30.* ]] || api=v1beta3
	root=$dir/$version-$1
	mkdir -p "$root"/{proc,etc/keepalived,etc/ca-certificates}
	mount --bind /proc "$root/proc"
	echo node1 >"$root/etc/hostname"
	printf '%s\n' 'vrrp_instance API {' 'interface eth0' 'virtual_router_id 7' 'priority 90' \
		'virtual_ipaddress {' 192.168.1.100/24 '}' '}' >"$root/etc/keepalived/keepalived.conf"
	printf '%s\n' "apiVersion: kubeadm.k8s.io/$api" 'kind: InitConfiguration' 'nodeRegistration: {name: node1}' \
		'localAPIEndpoint: {advertiseAddress: 192.168.1.11}' --- "apiVersion: kubeadm.k8s.io/$api" 'kind: ClusterConfiguration' \
		"kubernetesVersion: $version" 'controlPlaneEndpoint: 192.168.1.100:6443' "${@:2}" >"$root/kubeadm.yaml"
}

kubeadm() { # ARGUMENT...
	"$bin/kubeadm" "$@" --rootfs "$root" --config /kubeadm.yaml
}

kubeadm_phases() { # PHASE...
	local phase
	for phase; do
		# shellcheck disable=SC2086 # a phase has one or two words
		kubeadm init phase $phase || return
	done
}
manifest_phases=("etcd local" "control-plane all" kubelet-start)

adopt() { "$triarch" adopt --root "$root" --kubeadm-config "$root/kubeadm.yaml" "$@"; }
init() { # without the defaults that kubeadm lacks
	{ with_plain_secrets "$root/kubeadm.yaml" && echo 'kubeletServingCertificates: unmanaged'; } >"$dir/triarch.yaml"
	"$triarch" init --root "$root" --config "$dir/triarch.yaml" --vip 192.168.1.100/24 --interface eth0
}
checksums() { (cd "$root" && find etc/kubernetes var/lib/kubelet -type f -exec sha256sum {} + | sort); }
subject() { openssl x509 -noout -subject -in "$root/$pki/$1.crt"; }

same() { check "$1" diff <(echo "$2") <(echo "$3"); } # WHAT EXPECTED ACTUAL

# RSA is kubeadm's default. Generating its keys takes seconds, so only the oldest version uses it.
key_setting() {
	case $version in
	v1.29.*) ;;
	v1.30.*) echo 'featureGates: {PublicKeysECDSA: true}' ;;
	*) echo 'encryptionAlgorithm: ECDSA-P256' ;;
	esac
}

triarch_adopts() {
	local before
	new_tree kubeadm 'networking: {podSubnet: 10.244.0.0/16}' "$(key_setting)"
	check "kubeadm creates a master" kubeadm_phases "certs all" "kubeconfig all" "${manifest_phases[@]}"
	cp -a "$root/etc/kubernetes" "$dir/$version-files"
	before=$(checksums)
	https_proxy=http://192.168.1.3:3128 check "triarch adopts it, whatever proxy its shell has" run adopt
	same "adopt reports no finding" "" "$(grep -E 'WARNING|ERROR' <<<"$out")"
	same "adopt changes no file of Kubernetes" "$before" "$(checksums)"
	out=$(cat "$root/etc/triarch/config.yaml")
	expect "the key algorithm is kubeadm's" "encryptionAlgorithm: $([ -n "$(key_setting)" ] && echo ECDSA-P256 || echo RSA-2048)"
	check "init accepts kubeadm's certificates" "$triarch" init phase certs all --root "$root"
	check "init accepts kubeadm's static pods" "$triarch" init phase control-plane all --root "$root"
	before=$(subject apiserver-kubelet-client)
	sed -i 's/\(certificateValidityPeriod:\).*/\1 17520h/' "$root/etc/triarch/config.yaml"
	check "triarch renews kubeadm's certificates" run "$triarch" certs renew --root "$root"
	expect "kubeadm's kubeconfigs are among them" '^renewed admin.conf'
	same "the API server keeps its rights on the kubelets" "$before" "$(subject apiserver-kubelet-client)"
}

# A second master with the certificates of the first, created behind a proxy, with an external CA, on a LAN inside the pod network.
triarch_adopts_special() {
	new_tree special 'networking: {podSubnet: 192.168.0.0/16}'
	cp -a "$dir/$version-files" "$root/etc/kubernetes"
	rm "$root/$pki/ca.key"
	https_proxy=http://192.168.1.3:3128 NO_PROXY=192.168.0.0/16 check "kubeadm creates an unusual master" kubeadm_phases "${manifest_phases[@]}"
	check "triarch adopts it" run adopt
	expect "the external CA is a warning" 'WARNING ExternalCA'
	expect "the overlap is a warning" 'WARNING NetworkOverlap'
	check "a signing request is written" openssl req -noout -verify -in "$root/etc/triarch/pki/enroll.csr"
	check "the configuration allows the overlap" grep -x 'allowNetworkOverlap: true' "$root/etc/triarch/config.yaml"
	check "the configuration is valid" "$triarch" config validate "$root/etc/triarch/config.yaml"
	sed -i 's/^\( *\)- name: https_proxy/\1- {name: GOGC, value: "50"}\n&/' "$root/etc/kubernetes/manifests/kube-scheduler.yaml"
	out=$(adopt --dry-run 2>&1)
	expect "a variable that was added manually is named" 'env\[[0-9]\]: is .GOGC., would be removed'
}

# Prints the static pods as canonical JSON, without the null fields of kubeadm up to 1.33.
pods() {
	python3 - "$root"/etc/kubernetes/manifests/*.yaml <<-'EOF'
		import json, sys, yaml
		for name in sys.argv[1:]:
		    pod = yaml.safe_load(open(name))
		    pod["metadata"].pop("creationTimestamp", None)
		    print(json.dumps(pod, indent=1, sort_keys=True))
	EOF
}

kubeadm_accepts() {
	local before
	new_tree triarch 'networking: {podSubnet: 10.244.0.0/16}' "$([[ $version = v1.29.* ]] && echo 'featureGates: {PublicKeysECDSA: true}' || key_setting)"
	check "triarch creates a master" init
	before=$(checksums)
	check "kubeadm accepts its certificates and kubeconfigs" kubeadm_phases "certs all" "kubeconfig admin" "kubeconfig super-admin"
	same "kubeadm replaces none of them" "$before" "$(checksums)"
	before=$(pods)
	rm "$root"/etc/kubernetes/manifests/*
	check "kubeadm writes the static pods again" kubeadm_phases "etcd local" "control-plane all"
	same "they equal triarch's" "$before" "$(pods)"
	check "kubeadm renews triarch's certificates" run kubeadm certs renew all
	same "kubeadm misses none" "" "$(grep MISSING <<<"$out")"
	check "triarch accepts the renewed files" init
}

version=$("$bin/kubeadm" version -o short) || exit 1
section=$version
triarch_adopts
triarch_adopts_special
kubeadm_accepts
