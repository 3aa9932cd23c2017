#!/bin/bash
# `triarch certs renew` on the files that operators leave behind. Each certificate must be renewed or reported as a failure.
# Every case works on its own copy of one master's tree, and openssl verifies the results.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs openssl
isolate "$@"
cd "$dir" && mkdir master || exit 1
"$triarch" init --root master --vip 192.0.2.100/24 --interface eth0 --node-name node1 --apiserver-advertise-address 192.0.2.11 \
	--apiserver-cert-extra-sans first.example >log 2>&1 || { cat log; exit 1; }
kube=root/etc/kubernetes pki=root/etc/kubernetes/pki kubelet=root/var/lib/kubelet/pki
year=$((364 * 86400))

begin() { # CASE
	section=$1
	rm -rf root && cp -a master root
}
renew() { # STATUS PATTERN ARGUMENT...
	run "$triarch" certs renew --root "$dir/root" "${@:3}"
	check "$2" exited "$1" "$2"
}
field() { sed -n "s/.* $1: *//p" "$2" | tail -n 1 | base64 -d; } # NAME KUBECONFIG
set_field() { sed -i "s|\( $1:\) .*|\1 $(base64 -w0 "$3")|" "$2"; } # NAME KUBECONFIG FILE
lasts() { openssl x509 -noout -checkend "$1" -in "$2"; }           # SECONDS FILE
is_valid() {                                                       # CERTIFICATE KEY
	openssl verify -CAfile "$pki/ca.crt" "$1" && lasts "$year" "$1" && cmp <(openssl x509 -noout -pubkey -in "$1") <(openssl pkey -pubout -in "$2")
}
has_valid_client() { # KUBECONFIG
	field client-certificate-data "$1" >client.crt && field client-key-data "$1" >client.key && is_valid client.crt client.key
}
new_ca() { # NAME COMMON-NAME
	openssl req -x509 -config /dev/null -addext basicConstraints=critical,CA:TRUE -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
		-subj "/CN=$2" -days 3650 -keyout "$1.key" -out "$1.crt" 2>log
}
issue() { # SUBJECT FROM TO [CA]: writes issued.crt and issued.key; the times are in the words of date(1)
	local ca=${4:-$pki/ca}
	: >index
	printf '%s\n' '[ca]' default_ca=d '[d]' database=index rand_serial=yes serial=serial new_certs_dir=. default_md=sha256 policy=p '[p]' \
		'[e]' extendedKeyUsage=clientAuth >ca.cnf
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "$1" -keyout issued.key 2>log |
		openssl ca -batch -notext -config ca.cnf -preserveDN -extensions e -cert "$ca.crt" -keyfile "$ca.key" -in /dev/stdin -out issued.crt \
			-startdate "$(date -ud "$2" +%Y%m%d%H%M%SZ)" -enddate "$(date -ud "$3" +%Y%m%d%H%M%SZ)" 2>log || { cat log; exit 1; }
}
issue_expired() { issue "$1" '400 days ago' '35 days ago' "${@:2}"; }
embed() { set_field client-certificate-data "$1" issued.crt && set_field client-key-data "$1" issued.key; }
extend_ca() { openssl x509 -in $pki/ca.crt -signkey $pki/ca.key -days 9000 -out longer.crt 2>log && cp longer.crt $pki/ca.crt; }

begin "new SAN"
openssl x509 -in $pki/apiserver.crt -x509toreq -signkey $pki/apiserver.key -copy_extensions copy -ext subjectAltName -out long.csr &&
	openssl x509 -req -in long.csr -copy_extensions copy -CA $pki/ca.crt -CAkey $pki/ca.key -days 2000 -out $pki/apiserver.crt 2>log || exit 1
renew 0 '^kept apiserver' apiserver
sed -i s/first.example/second.example/ root/etc/triarch/config.yaml
renew 0 'apiserver.crt: .*missing the SAN DNS:second.example.*certs renew apiserver' --due
renew 0 '"result": ?"outdated"' --due -o json
renew 0 '^renewed apiserver' apiserver
renew 0 '^no certificates are due' --due
check "the certificate has it" openssl verify -CAfile $pki/ca.crt -verify_hostname second.example $pki/apiserver.crt
check "the long validity stays" lasts $((1999 * 86400)) $pki/apiserver.crt

begin "new SAN, external CA"
rm $pki/ca.key && touch -d yesterday $pki/apiserver.crt
renew 0 '^requested apiserver' apiserver
sed -i s/first.example/second.example/ root/etc/triarch/config.yaml
renew 0 'missing the SAN DNS:second.example' --due
renew 0 '^requested apiserver' apiserver
check "the pending request has it" grep second.example <(openssl req -noout -text -in $pki/apiserver.csr)

begin "extended CA"
extend_ca
cp master/etc/kubernetes/pki/ca.crt $kube/copy.crt
sed -i 's|certificate-authority-data: .*|certificate-authority: copy.crt|' $kube/super-admin.conf
new_ca proxy proxy && cat proxy.crt master/etc/kubernetes/pki/ca.crt >both.crt && set_field certificate-authority-data $kube/admin.conf both.crt
renew 0 '^renewed scheduler.conf' --due
for name in scheduler controller-manager kubelet; do
	check "$name.conf has it" cmp $pki/ca.crt <(field certificate-authority-data $kube/$name.conf)
done
check "a copy in a file has it" cmp $pki/ca.crt $kube/copy.crt
check "an unrelated CA stays" cmp <(cat $pki/ca.crt proxy.crt) <(field certificate-authority-data $kube/admin.conf)
check "the previous kubeconfig is saved" cmp master/etc/kubernetes/scheduler.conf root/var/lib/triarch/certs/scheduler.conf
renew 0 '^no certificates are due' --due

begin "a kubeconfig is ahead of ca.crt"
set_field certificate-authority-data $kube/scheduler.conf longer.crt
renew 0 '^no certificates are due' --due

begin "extended external CA"
extend_ca && rm $pki/ca.key
renew 0 '^requested scheduler.conf' scheduler.conf
check "the kubeconfig has it" cmp $pki/ca.crt <(field certificate-authority-data $kube/scheduler.conf)

begin "CA rotation"
new_ca next kubernetes && cat next.crt master/etc/kubernetes/pki/ca.crt >$pki/ca.crt && cp next.key $pki/ca.key
renew 0 '^renewed apiserver:'
check "the new CA has signed" openssl verify -CAfile next.crt $pki/apiserver.crt
check "kubeconfigs trust both" cmp $pki/ca.crt <(field certificate-authority-data $kube/admin.conf)

for files in '*' current.pem '2*'; do
	begin "kubelet-client-$files deleted"
	# shellcheck disable=SC2086 # a pattern
	rm $kubelet/kubelet-client-$files
	renew 0 '^renewed kubelet.conf' --due
	check "the kubelet has a pair" is_valid $kubelet/kubelet-client-current.pem $kubelet/kubelet-client-current.pem
	check "it is this node's" grep 'O = system:nodes, CN = system:node:node1' \
		<(openssl x509 -noout -subject -nameopt oneline -in $kubelet/kubelet-client-current.pem)
done

begin "kubelet's pair deleted, external CA"
rm $kubelet/kubelet-client-* $pki/ca.key
renew 1 'kubelet-client-current.pem: failed to issue a certificate' --due

for file in pki/apiserver.crt pki/etcd/ca.crt scheduler.conf; do
	begin "$file deleted"
	rm $kube/$file
	renew 1 "$file: the (file|CA certificate|kubeconfig) is missing" --due
done

begin "super-admin.conf deleted"
rm $kube/super-admin.conf
renew 0 '^no certificates are due' --due

begin "files by path"
issue_expired /O=system:nodes/CN=system:node:node1 && cp issued.crt issued.key $kubelet
sed -i 's|\(client-certificate:\) .*|\1 /var/lib/kubelet/pki/issued.crt|; s|\(client-key:\) .*|\1 /var/lib/kubelet/pki/issued.key|' $kube/kubelet.conf
issue_expired /CN=system:kube-scheduler && cat issued.key issued.crt >$pki/scheduler.pem
sed -i -E 's,(client-(certificate|key))-data: .*,\1: pki/scheduler.pem,' $kube/scheduler.conf
issue_expired /CN=system:kube-controller-manager && embed $kube/controller-manager.conf && cp issued.key $kube/manager.key
sed -i 's,client-key-data: .*,client-key: manager.key,' $kube/controller-manager.conf
renew 0 '^renewed kubelet.conf: /var/lib/kubelet/pki/issued.crt' --due
check "two files" is_valid $kubelet/issued.crt $kubelet/issued.key
check "one file with a relative path" is_valid $pki/scheduler.pem $pki/scheduler.pem
field client-certificate-data $kube/controller-manager.conf >client.crt
check "only the key in a file" is_valid client.crt $kube/manager.key
rm $pki/scheduler.pem
renew 1 'scheduler.conf: the kubeconfig refers to .*scheduler.pem, which is missing' --due

new_ca other kubernetes
for user in token other-cluster other-user none; do
	begin "current context: $user"
	issue_expired /O=kubeadm:cluster-admins/CN=kubernetes-admin && embed $kube/admin.conf
	case $user in
	other-cluster) issue /CN=kubernetes-admin yesterday '1 year' other ;;
	*) issue /CN=jane yesterday '1 year' ;;
	esac
	entry="{client-certificate-data: $(base64 -w0 issued.crt), client-key-data: $(base64 -w0 issued.key)}"
	[ $user != token ] || entry='{token: abc}'
	sed -i -e 's/^current-context: .*/current-context: mine/' -e '/^contexts:/a- {name: mine, context: {cluster: kubernetes, user: me}}' \
		-e "/^users:/a- {name: me, user: $entry}" $kube/admin.conf
	[ $user != none ] || sed -i /^current-context/d $kube/admin.conf
	renew 0 '^renewed admin.conf' --due
	check "the administrator's certificate is valid" has_valid_client $kube/admin.conf
	check "the other user stays" grep -F -- "$entry" $kube/admin.conf
done

begin "wrong key in a kubeconfig"
set_field client-key-data $kube/scheduler.conf other.key
renew 0 '^renewed scheduler.conf' --due
check "the pair matches" has_valid_client $kube/scheduler.conf

begin "not yet valid"
issue /CN=system:kube-scheduler '1 year' '2 years' && embed $kube/scheduler.conf
renew 0 '^renewed scheduler.conf' scheduler.conf
check "it is valid now" has_valid_client $kube/scheduler.conf

begin "another CA's certificate"
issue /CN=system:kube-scheduler '340 days ago' '25 days' other && embed $kube/scheduler.conf
renew 0 'scheduler.conf: expires in 2[45] days' --due
issue_expired /CN=system:kube-scheduler other && embed $kube/scheduler.conf
renew 1 'scheduler.conf: expired 35 days ago' --due

begin "expired, external CA"
issue_expired /CN=system:kube-scheduler && embed $kube/scheduler.conf && rm $pki/ca.key
renew 1 '"overdue": ?true' --due -o json
