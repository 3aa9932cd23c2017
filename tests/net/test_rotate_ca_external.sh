#!/bin/bash
# The rotation of an external cluster CA, whose key is on no master, in a cluster with an external etcd. The test follows
# the manual.
# Level: long, untimed
. "$(dirname "$0")/rotation.sh"
needs containerd
isolate "$@"

requests() { find "$tree/etc" -name '*.csr'; }
sign_requests() { # CA DAYS
	local csr
	for csr in $(requests); do
		must openssl x509 -req -in "$csr" -copy_extensions copy -CA "$1.crt" -CAkey "$1.key" -days "$2" -out "${csr%.csr}.crt"
		rm "$csr"
	done
}
etcd_pki=$dir/admin/pki/etcd
create_master() {
	must "$client" certs "$dir/admin" etcd1 127.0.0.1
	start_etcd external 127.0.0.1
	new_ca "$dir/first" first
	new_ca "$dir/second" second
	install -D -m 644 "$dir/first.crt" "$tree$pki/ca.crt"
	install -D -m 644 "$etcd_pki/ca.crt" "$tree$pki/etcd/ca.crt"
	cp "$etcd_pki/healthcheck-client.crt" "$tree$pki/apiserver-etcd-client.crt"
	cp "$etcd_pki/healthcheck-client.key" "$tree$pki/apiserver-etcd-client.key"
	echo "etcd: {external: {endpoints: ['https://127.0.0.1:2379'], caFile: $pki/etcd/ca.crt,
	  certFile: $pki/apiserver-etcd-client.crt, keyFile: $pki/apiserver-etcd-client.key}}" >>"$dir/config.yaml"
	must "$triarch" certs generate-csr --root "$tree" --config "$dir/config.yaml"
	sign_requests "$dir/first" 730
	must init_tree
}

start_cluster
must wait_for 120 "$client" reconcile "$tree" once # it adds this master to the list in etcd

rotate etcd --yes
expect "the CA of an external etcd is left to its administrator" 'etcd is external'
rotate --yes
expect "an external CA needs --cert" 'the cluster CA is external.*--cert'
rotate cluster --cert "$dir/second.crt" --key "$dir/second.key" --yes
expect "and stays external" '[Oo]mit --key'

begin cluster --cert "$dir/second.crt"
stage
begin
stage
stage
rotate status
expect "the new CA issues" '^cluster +issue .*\(external\)$'
expect "and so do the other new keys" '^front-proxy +issue'
is "but the old certificates still serve" "$(issuer "$pki"/apiserver.crt) $(old_admin)" 'first namespace/default'
rotate finish --force --yes
expect "finish names a certificate that the operator must replace" 'the certificate apiserver is signed by the cluster CA that would be dropped'

run "$triarch" certs renew all --root "$tree" # it reports the client certificate for etcd as not its own
is "the renewal writes a CSR for each certificate" "$(requests | wc -l)" 9
sign_requests "$dir/second" 365
run "$triarch" certs renew all --root "$tree"
expect "and installs a certificate that expires before the old one" '^renewed admin.conf'
restart apiserver controller

begin finish --force
stage
is "the old certificate is rejected" "$(old_admin --certificate-authority "$pki"/ca.crt | tail -n 1)" '.*(Unauthorized|logged in).*'
is "the master's kubeconfig works" "$(kubectl --kubeconfig /etc/kubernetes/admin.conf get namespace default -o name 2>&1)" namespace/default

must openssl x509 -in "$dir/second.crt" -signkey "$dir/second.key" -days 7300 -out "$dir/extended.crt"
begin cluster --same-key --cert "$dir/extended.crt"
stage
is "the CA is extended with a certificate from its owner" "$(cmp "$dir/extended.crt" "$pki"/ca.crt 2>&1)" ''
is "no key of the CA is on the master" "$(grep -rlF -e "$(sed -n 2p "$dir/second.key")" /etc/kubernetes; find "$pki" -name ca.key)" ''
is "the files for etcd are unchanged" "$(diff -r "$old/pki/etcd" "$pki"/etcd; cmp {"$old/pki","$pki"}/apiserver-etcd-client.crt)" ''
