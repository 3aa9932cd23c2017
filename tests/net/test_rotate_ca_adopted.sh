#!/bin/bash
# A master that kubeadm has created with RSA keys, and that triarch has adopted. Its CAs are about to expire, and then do.
# The test extends them as the manual says, and rotates all keys. kubeadm must accept the result.
# Level: long, untimed
. "$(dirname "$0")/rotation.sh"
needs containerd
isolate "$@"

cas=(ca etcd/ca front-proxy-ca)
kubeadm() { "$programs/kubeadm" "$@" --rootfs "$tree" --config /kubeadm.yaml; }
sign_again() { # DAYS
	local ca
	for ca in "${cas[@]}"; do
		must openssl x509 -in "$tree$pki/$ca.crt" -signkey "$tree$pki/$ca.key" -days "$1" -out "$dir/new.crt"
		cp "$dir/new.crt" "$tree$pki/$ca.crt"
	done
}
create_master() {
	local phase
	mkdir -p "$tree"/{proc,etc/keepalived} && mount --bind /proc "$tree/proc" && ip addr add 10.9.0.100/24 dev eth0 && ip route add default dev eth0 || exit 1
	hostname >"$tree/etc/hostname"
	printf '%s\n' 'vrrp_instance API {' 'interface eth0' 'virtual_router_id 7' 'virtual_ipaddress {' 10.9.0.100/24 '}' '}' >"$tree/etc/keepalived/keepalived.conf"
	sed 's/10.9.0.1:6443/10.9.0.100:6443/' "$dir/config.yaml" >"$tree/kubeadm.yaml"
	for phase in 'certs all' 'kubeconfig all' 'etcd local' 'control-plane all' kubelet-start; do
		# shellcheck disable=SC2086 # a phase has one or two words
		must kubeadm init phase $phase
	done
	must "$triarch" adopt --root "$tree" --kubeadm-config "$tree/kubeadm.yaml"
}
renew() { run "$triarch" certs renew --due --root "$tree"; }
key_type() { openssl x509 -noout -text -in "$1" | sed -n 's/.*Public Key Algorithm: //p'; }
has_expired() { [ "$(date +%s)" -gt "$1" ]; } # TIME

start_cluster
sign_again 366
renew
is "more than a year ahead, the daily run says nothing about the CAs" "$(grep -c rotate-ca <<<"$out")" 0
sign_again 364
renew
is "then it warns about each" "$(grep -c 'expires in 36. days.*rotate-ca --same-key' <<<"$out")" 3

# ---- too late ----
sign_again 0
must wait_for 60 has_expired "$(date +%s)"
rotate --same-key --yes
expect "the command names the remedy for an expired CA" 'the cluster CA expired on .* follow docs/operations/ca-rotation.md'
renew
expect "and so does the daily run" 'ca.crt: expired .* follow docs/operations/ca-rotation.md'
sign_again 30
must renew
restart etcd apiserver controller
begin --same-key --skip-workers
stage
for ca in "${cas[@]}"; do
	run openssl x509 -noout -checkend $((3649 * 86400)) -in "$pki/$ca.crt"
	expect "$ca has ten more years" 'will not expire'
done
is "no other certificate was replaced" "$(cmp {"$old/pki","$pki"}/apiserver.crt; cmp {"$old/pki","$pki"}/etcd/peer.crt)" ''
is "the old kubeconfig and token work" "$(old_admin) $(with_token "$old_token")" 'namespace/default 200'

# ---- new keys ----
begin
stage
stage
is "the new keys are RSA keys too" "$(key_type "$pki"/ca.crt) $(key_type "$pki"/apiserver.crt)" 'rsaEncryption rsaEncryption'
is "the old kubeconfig and token still work" "$(old_admin) $(with_token "$old_token")" 'namespace/default 200'
must kubeadm certs renew all
renew
restart apiserver controller
is "also after kubeadm has renewed every certificate" "$(old_admin) $(old_member 2379)" 'namespace/default 200'
begin finish --force
stage
is "finish rejects them" "$(with_token "$old_token") $(old_member 2379) $(old_member 2380)" '401 000 000'
run kubeadm init phase certs all
is "kubeadm accepts the files" "$? $(grep -c Generating <<<"$out")" '0 0'
