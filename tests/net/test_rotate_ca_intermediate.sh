#!/bin/bash
# The rotation of an intermediate CA with pathlen:0, which cannot sign a cross certificate, in a cluster with the hardened
# profile. The worker gets its serving certificate from the real approver.
# Level: long, untimed
. "$(dirname "$0")/rotation.sh"
needs containerd
isolate "$@"

create_master() {
	mkdir -p "$tree$pki"
	new_ca "$dir/root" root
	pathlen=0 new_ca "$tree$pki/ca" first -CA "$dir/root.crt" -CAkey "$dir/root.key"
	pathlen=0 new_ca "$dir/next" second -CA "$dir/root.crt" -CAkey "$dir/root.key"
	must init_tree --profile hardened
}
serving=$worker_certs/kubelet-server-current.pem

start_cluster
create_worker
worker_pair server -addext subjectAltName=DNS:w1,IP:10.9.0.21
chmod 600 "$worker$pki/ca.crt"
"$triarch" upkeep approver >"$dir/approver.log" 2>&1 &
must "$triarch" node approve w1 --yes

rotate --yes
expect "triarch does not replace it with a root CA" 'another CA has signed the cluster CA.*--cert and --key'
rotate cluster --cert "$dir/next.crt" --key "$dir/root.key" --yes
expect "a wrong key is named" "$dir/root.key"

begin cluster --cert "$dir/next.crt" --key "$dir/next.key"
stage
is "the trust stage also restarts the kubelet and the agent" "$restarted" 'kube-apiserver kube-controller-manager kube-scheduler kubelet triarch-agent'
is "and the old CA still issues" "$(issuer "$pki"/apiserver.crt) $(count <"$pki"/ca.crt)" 'first 2'
rotate status
expect "status names the next step" 'has no cross certificate. Restart all pods'
rotate cluster --yes
expect "the issue stage waits for the worker" '^    w1$'
sync_worker trust
is "which accepts both CAs, and keeps its certificate" "$(count <"$worker$pki/ca.crt") $(issuer "$serving")" '2 first'

begin cluster
stage
is "the new CA issues, without a cross certificate" "$(issuer "$pki"/apiserver.crt) $(count <"$pki"/apiserver.crt)" 'second 1'
is "the old certificate works for a client that has both CAs" "$(old_admin --certificate-authority "$pki"/ca.crt)" namespace/default
sync_worker issue
out=$(<"$dir/approver.log")
expect "the approver accepts the worker's request" '^approved the serving certificate of w1 \(w1-serving-'
run openssl verify -partial_chain -CAfile "$dir/next.crt" -purpose sslserver -verify_ip 10.9.0.21 -verify_hostname w1 "$serving"
expect "the new serving certificate has the old names" ': OK$'

begin finish cluster
stage
is "the old certificate is rejected" "$(old_admin --certificate-authority "$pki"/ca.crt | tail -n 1)" '.*(Unauthorized|logged in).*'
sync_worker finished
is "the worker has only the new CA" "$(cmp "$dir/next.crt" "$worker$pki/ca.crt" 2>&1)" ''
is "no file has become readable for others" \
	"$(find "$pki"/ring "$pki"/*.key /etc/kubernetes/*.conf "$worker$pki/ca.crt" "$serving" -follow -perm /077 2>&1)" ''
