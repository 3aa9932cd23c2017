#!/bin/bash
# The rotation of all CAs and of the service account key on a master that the oldest release has created, with a worker that
# syncs: the stages, joins between them, what blocks finish, undo, --same-key and snapshots. tests/lab/test_life_rotate.sh has
# the rollouts.
# Level: long, untimed
. "$(dirname "$0")/rotation.sh"
. "$here/samples.sh"
needs containerd zstd
isolate "$@"

create_master() { unpack_sample eda9edc7 "$tree" no-vip; }

cas_in() { kubectl -n "$1" get configmap "$2" -o "jsonpath={.data.$3}" | count; }
pods_get() { [ "$(cas_in default kube-root-ca.crt 'ca\.crt')" = "$1" ]; }
conf_cas() { sed -n 's/.*certificate-authority-data: *//p' "$1" | base64 -d | count; }
trusted_by() { openssl verify -CAfile "$1" -untrusted "$2" "$2" 2>&1; } # CA CHAIN
legacy_token() { out=$(kubectl get secret legacy -o 'jsonpath={.data.token}' | base64 -d) && [ -n "$out" ]; }

join() { # hostN ROLE WORDS: up to the point at which the machine would need a kubelet
	local address=10.9.0.${1#host} last=manifests/etcd.yaml
	[ "$2" = master ] || last=kubelet.conf
	must ip addr add "$address/24" dev eth0
	join_tree "$1" "$address" "$2" "/etc/kubernetes/$last" "$3"
}

start_cluster
create_worker

must etcd_call put /triarch/declared/adoption 0 '{}'
rotate --yes --no-wait
expect "no change begins during adopt --finish" 'switching from VRRP to the lease'
must etcd_call delete /triarch/declared/adoption

must kubectl create -f - <<-END
	{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
	 "metadata": {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}}}
	{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "hook"},
	 "webhooks": [{"name": "a.b.example", "sideEffects": "None", "admissionReviewVersions": ["v1"],
	               "clientConfig": {"url": "https://127.0.0.1:1", "caBundle": "$(base64 -w0 "$pki"/ca.crt)"}}]}
END
wait_for 120 legacy_token
must "$triarch" snapshot save "$dir/before"
must etcd_ctl snapshot save "$dir/before.db"

rotate
expect "the preview names the stages" '^generation 2 -> 3: cluster CA, etcd CA, front proxy CA, service account key \(issue\)'
is "and creates no key" "$(find "$pki" -name 'ring*')" ''
rotate undo
expect "there is nothing to undo" 'no rotation to undo'

begin
enter
must rotatestage back
restart "$out"
is "a rollback restores every file" "$(diff -r -x ring -x '*.conf' "$old" /etc/kubernetes)" ''
old_join=$(join_words)

# ---- accept and issue ----
begin
mkdir "$dir/other" && cp "$pki"/sa.key "$dir/other"
wait_for 120 run rotatestage fetch "$dir/other"
is "another master fetches the keys" "$(find "$dir/other/ring" -name '*.key' -perm 600 | wc -l)" 8
is "which are in none of etcd's files" "$(for f in "$pki"/ring/*.key; do grep -rlaF -e "$(sed -n 2p "$f")" /var/lib/etcd; done)" ''
stage
is "accept leaves etcd and the kubelet alone" "$restarted" 'kube-apiserver kube-controller-manager kube-scheduler'
wait_for 300 pods_get 2
is "pods get both CAs" $? 0
stage
is "the API server has a certificate of the new CA" "$(issuer "$pki"/apiserver.crt)" 'kubernetes-[0-9]{8}-[0-9a-f]{4}'
is "etcd accepts it without a restart" "${restarted/*etcd*/etcd}$(etcd_ctl get / -w json | grep -c revision)" 'kube-apiserver.*kubelet1'
is "the old kubeconfig works" "$(old_admin)" namespace/default
is "the old token works" "$(with_token "$old_token")" 200
new_token=$(kubectl create token default)

kubeadm certs renew apiserver --config "$dir/config.yaml" >/dev/null 2>&1
rotate status
expect "status notices that kubeadm has removed the cross certificate" 'lacks its cross certificate'
expect "and does not advise finish while it lists dependents" '^note: the rotation cannot be finished yet'
run "$triarch" certs renew --due --root "$tree"
expect "the renewal adds it again" '^repaired apiserver'
is "once" "$(count <"$pki"/apiserver.crt)" 2

# ---- joins between the stages ----
start_enrollment 10.9.0.1
join host2 master "$old_join"
expect "a join token from before the rotation is refused" 'has the hash|invalid token'
join host3 worker "$(join_words --worker)"
is "a worker that joins accepts both CAs" "$(conf_cas "$dir/host3/etc/kubernetes/kubelet.conf") $(count <"$dir/host3$pki/ca.crt")" '2 2'
join host4 master "$(join_words)"
is "a master that joins gets the key ring" "$(diff -r "$dir/other/ring" "$dir/host4$pki/ring" 2>&1)" ''
is "and serves the cross certificate" "$(trusted_by "$old/pki/ca.crt" "$dir/host4$pki/apiserver.crt")" '.*: OK'
stop enroll
for id in $(etcd_ctl member list | awk -F', ' '$NF == "true" { print $1 }'); do must etcd_ctl member remove "$id"; done

# ---- finish ----
mkdir -p "$worker/etc/cni/net.d"
echo "token: $(kubectl get secret legacy -o jsonpath='{.data.token}' | base64 -d)" >"$worker/etc/cni/net.d/kubeconfig"
rotate finish --yes
expect "finish names the worker" '^    w1$'
expect "the legacy token" '^    default/legacy$'
expect "the webhook" '^    ValidatingWebhookConfiguration hook$'
expect "and the time at which the pods have new tokens" '^    20[0-9-]+T'
rotate finish --yes --force
expect "--force does not abandon a worker" 'name them with --without'
sync_worker issue
is "the worker has a certificate of the new CA" "$(issuer "$worker/var/lib/kubelet/pki/kubelet-client-current.pem")" 'kubernetes-.*'
kubectl patch secret legacy --type json -p '[{"op": "remove", "path": "/data/token"}]' >/dev/null
kubectl delete validatingwebhookconfiguration hook >/dev/null
wait_for 120 legacy_token
rotate finish --yes
expect "finish names a CNI plugin's token on the worker" '^    w1:/etc/cni/net.d/kubeconfig$'
echo "token: $(kubectl get secret legacy -o jsonpath='{.data.token}' | base64 -d)" >"$worker/etc/cni/net.d/kubeconfig"
must on_worker "$triarch" node sync --root "$worker"
run "$triarch" certs rotate-ca status -o json
is "only the wait for the tokens is left" "$(python3 -c 'import json, sys; print(*(d["type"] for d in json.load(sys.stdin)["dependents"]))' <<<"$out")" freshTokens
begin finish --force
run rotatestage enter
run rotatestage verify
expect "a server that has not restarted is noticed" 'etcd on port 2379 still accepts'
restart etcd apiserver controller
wait_for 120 run rotatestage verify || bad "the servers drop the old keys" "$out"
run python3 -c 'import socket, subprocess, sys
with socket.create_server(("", 10250)):
    subprocess.run(sys.argv[1:])' "$BUILD/tests/rotatestage" verify
expect "a kubelet that hangs does not count as verified" 'cannot verify the keys of the kubelet on port 10250: .*timed out'
run python3 -c 'import http.server, ssl, subprocess, sys, threading
server, tls = http.server.HTTPServer(("", 10250), http.server.BaseHTTPRequestHandler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(sys.argv[1] + ".crt", sys.argv[1] + ".key")
server.socket = tls.wrap_socket(server.socket, server_side=True)
threading.Thread(target=server.serve_forever, daemon=True).start()
subprocess.run(sys.argv[2:])' "$pki/apiserver" "$BUILD/tests/rotatestage" verify
expect "nor does one that reports an error of its own" 'cannot verify the keys of the kubelet on port 10250: HTTP 501'
must rotatestage publish
is "the old kubeconfig is rejected" "$(old_admin | tail -n 1)" '.*(Unauthorized|logged in).*'
is "the old token is rejected" "$(with_token "$old_token")" 401
is "etcd rejects the old certificates on both ports" "$(old_member 2379) $(old_member 2380)" '000 000'
is "a client that trusts only the old CA works with a new token" "$(with_token "$new_token")" 200
is "aggregated API servers get only the new CAs" "$(cas_in kube-system extension-apiserver-authentication '*')" 2
sync_worker finished
is "the worker has only the new CA" "$(cmp "$pki"/ca.crt "$worker$pki/ca.crt" && on_worker kubectl --kubeconfig "$worker/etc/kubernetes/kubelet.conf" get node w1 -o name)" node/w1

# ---- undo, a second rotation, and --same-key ----
first=$(issuer "$pki"/apiserver.crt)
begin undo cluster
stage
is "undo accepts the old CA again, but the new one issues" "$(old_admin) $(issuer "$pki"/apiserver.crt)" "namespace/default $first"
begin finish --without w1
stage
begin
stage
stage
begin undo
stage
begin finish --force --without "w0, w1"
stage
is "a second rotation is undone" "$(count <"$pki"/ca.crt) $(issuer "$pki"/apiserver.crt) $(with_token "$new_token")" "1 $first 200"
begin --same-key
stage
is "--same-key restarts everything once" "$restarted" 'etcd kube-apiserver kube-controller-manager kube-scheduler kubelet'
is "and keeps the clients working" "$(with_token "$new_token")" 200

# ---- snapshots ----
must "$triarch" snapshot save "$dir/after"
mkdir "$dir"/bare{1,2}
must "$triarch" recover --root "$dir/bare1" --from "$dir/after"
is "a new machine gets the key ring from a snapshot" "$(diff -r "$pki"/ring "$dir/bare1$pki/ring" 2>&1)" ''
must "$triarch" recover --root "$dir/bare2" --from "$dir/before"
expect "or a warning that the old keys return" 'the old keys return, and every worker must join again'
stop kube-controller-manager kube-apiserver etcd watch
cp "$pki"/ca.crt "$dir/ca.crt"
must "$triarch" recover --root "$tree" --from "$dir/before.db"
must "$triarch" recover --root "$tree" --from "$dir/before"
is "recover accepts an older backup or snapshot, and keeps the new CA" "$(cmp "$pki"/ca.crt "$dir/ca.crt" 2>&1)" ''
restart etcd apiserver
is "the old keys stay rejected" "$(with_token "$old_token") $(old_member 2379)" '401 000'
