#!/bin/bash
# The rotation of all CAs and of the service account key with a real etcd, API server and controller manager, and a worker
# that syncs. No kubelet runs, so rotatestage performs the steps. tests/lab/test_life_rotate.sh has the rollouts.
# TEST_LONG=1: also a rollback, a second rotation with undo, and --same-key.
# shellcheck disable=SC2317 # until_ok calls functions by name
set -u
here=$(dirname "$0")
# shellcheck source=tests/net/alone.sh
. "$here/alone.sh"
needs python3 curl containerd openssl
programs=$("$here/../lab/programs" 1.33) || exit 1
alone "$@"
# shellcheck source=tests/net/secrets.sh
. "$here/secrets.sh"

old=$dir/old worker=$dir/worker api=https://10.9.0.1:6443
has() { # WHAT PATTERN
	if grep -Eq -- "$2" <<<"$out"; then ok "$1"; else bad "$1" "wanted $2, got: $out"; fi
}
is() { out=$2; expect "$1" "^$3\$"; }
rotatestage() { "$BUILD/tests/rotatestage" "$@"; }
answered() { run "$triarch" certs rotate-ca "$@" </dev/null; ! grep -Eq 'did not respond|at the same time' <<<"$out"; }
rotate() { until_ok 300 answered "$@"; }
begin() {
	rotate "$@" --yes --no-wait --settle 1s
	grep -q 'continues in the background' <<<"$out" || { bad "rotate-ca $* begins" "$out"; exit 1; }
}
# Without an election, a new process need not wait for the lease of the one that was killed.
kube-controller-manager() { exec "$programs/kube-controller-manager" "$@" --leader-elect=false; }
restart() { # POD...
	[[ $* != *etcd* ]] || { stop kube-apiserver && start etcd; }
	[[ $* != *apiserver* ]] || start_api_server
	[[ $* != *controller* ]] || start kube-controller-manager
}
enter() {
	must rotatestage enter
	restarted=$(xargs <<<"$out")
	restart "$restarted"
	until_ok 120 run rotatestage verify || { bad "the servers have the keys of the stage" "$out"; exit 1; }
}
stage() { enter && must rotatestage publish; }
count() { grep -c 'BEGIN CERT'; }
cas_in() { kubectl -n "$1" get configmap "$2" -o "jsonpath={.data.$3}" | count; }
pods_get() { [ "$(cas_in default kube-root-ca.crt 'ca\.crt')" = "$1" ] || { sleep 0.5 && false; }; }
code() { curl -s -m 20 -o /dev/null -w '%{http_code}' "$@"; }
old_admin() { kubectl --kubeconfig "$old/super-admin.conf" get namespace default -o name 2>&1; }
with_token() { code --cacert "$old/pki/ca.crt" -H "Authorization: Bearer $1" $api/api; }
old_member() { code -k --cert "$old/pki/etcd/peer.crt" --key "$old/pki/etcd/peer.key" "https://10.9.0.1:$1/version"; }
issuer() { openssl x509 -noout -issuer -nameopt compat -in "$1" | sed 's/.*CN=//'; }
legacy_token() { out=$(kubectl get secret legacy -o 'jsonpath={.data.token}' | base64 -d) && [ -n "$out" ]; }

# ---- a worker, of which only `triarch node sync` is real ----

create_worker() {
	local certs=$worker/var/lib/kubelet/pki
	mkdir -p "$certs" "$worker$pki"
	cp $pki/ca.crt "$worker$pki"
	cp /var/lib/kubelet/{config.yaml,kubeadm-flags.env} "$worker/var/lib/kubelet"
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O=system:nodes/CN=system:node:w1 -CA $pki/ca.crt -CAkey $pki/ca.key \
		-addext basicConstraints=CA:FALSE -keyout "$dir/w1.key" -out "$dir/w1.crt" 2>/dev/null
	cat "$dir"/w1.{crt,key} >"$certs/kubelet-client-2020-01-01-00-00-00.pem"
	ln -s kubelet-client-2020-01-01-00-00-00.pem "$certs/kubelet-client-current.pem"
	cp /etc/kubernetes/kubelet.conf "$worker/etc/kubernetes"
	must kubectl create -f - <<-END
		{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "w1"},
		 "status": {"conditions": [{"type": "Ready", "status": "True"}], "nodeInfo": {"kubeletVersion": "v1.33.4"}}}
		{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "w1", "namespace": "kube-node-lease"}}
	END
}
# kubelet.conf names the certificate by its absolute path, which is the master's in this namespace.
# shellcheck disable=SC2016 # the inner shell expands them
on_worker() { unshare --mount sh -c 'mount --bind "$0/var/lib/kubelet" /var/lib/kubelet && exec "$@"' "$worker" "$@"; }
beat() {
	kubectl -n kube-node-lease patch lease w1 --type merge -p "{\"spec\": {\"renewTime\": \"$(date -u +%FT%T.%6NZ)\"}}"
	kubectl patch node w1 --subresource status -p '{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}'
}
has_synced() {
	run on_worker "$triarch" node sync --root "$worker"
	echo "$out" >>"$dir/worker.log"
	kubectl get node w1 -o 'jsonpath={.metadata.annotations.triarch\.dev/sync}' | grep -q "\"ca\":\"$1:" || { sleep 0.5 && false; }
}
sync_worker() { # STAGE
	while beat; do sleep 1; done >/dev/null 2>&1 &
	pid[beat]=$!
	run on_worker "$triarch" node sync --root "$worker"
	while "$triarch" node coordinate; do sleep 1; done >>"$dir/coordinator.log" 2>&1 &
	pid[coordinator]=$!
	until_ok 300 has_synced "$1" || { bad "the worker syncs" "$(tail -n 5 "$dir"/{worker,coordinator}.log)"; exit 1; }
	stop beat
	stop coordinator
}

start_master
must "$triarch" init phase upload-config all
must "$triarch" init phase bootstrap-token
start kube-controller-manager
create_worker
cp -a /etc/kubernetes "$old"
until_ok 300 run kubectl get serviceaccount default
must kubectl create -f - <<-END
	{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
	 "metadata": {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}}}
	{"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "hook"},
	 "webhooks": [{"name": "a.b.example", "sideEffects": "None", "admissionReviewVersions": ["v1"],
	               "clientConfig": {"url": "https://127.0.0.1:1", "caBundle": "$(base64 -w0 $pki/ca.crt)"}}]}
END
until_ok 120 legacy_token
old_token=$(kubectl create token default)
must "$triarch" snapshot save "$dir/before"

rotate
has "the preview names the stages" '^generation 2 -> 3: cluster CA, etcd CA, front proxy CA, service account key \(issue\)'
is "and creates no key" "$(find $pki -name 'ring*')" ''
rotate undo
has "there is nothing to undo" 'no rotation to undo'

if [ -n "${TEST_LONG:-}" ]; then
	begin
	enter
	must rotatestage back
	restart "$out"
	is "a rollback restores every file" "$(diff -r -x ring -x '*.conf' "$old" /etc/kubernetes)" ''
fi

# ---- accept and issue ----
begin
mkdir "$dir/other" && cp $pki/sa.key "$dir/other"
until_ok 120 run rotatestage fetch "$dir/other"
is "another master fetches the keys" "$(find "$dir/other/ring" -name '*.key' -perm 600 | wc -l)" 8
is "which are in none of etcd's files" "$(for f in "$pki"/ring/*.key; do grep -rlaF -e "$(sed -n 2p "$f")" /var/lib/etcd; done)" ''
stage
is "accept leaves etcd and the kubelet alone" "$restarted" 'kube-apiserver kube-controller-manager kube-scheduler'
until_ok 300 pods_get 2
is "pods get both CAs" $? 0
stage
is "the API server has a certificate of the new CA" "$(issuer $pki/apiserver.crt)" 'kubernetes-[0-9]{8}-[0-9a-f]{4}'
is "etcd accepts it without a restart" "${restarted/*etcd*/etcd}$(ctl get / -w json | grep -c revision)" 'kube-apiserver.*kubelet1'
is "the old kubeconfig works" "$(old_admin)" namespace/default
is "the old token works" "$(with_token "$old_token")" 200
new_token=$(kubectl create token default)

kubeadm certs renew apiserver --config "$dir/config.yaml" >/dev/null 2>&1
rotate status
has "status notices that kubeadm has removed the cross certificate" 'lacks its cross certificate'
run "$triarch" certs renew --due --root "$tree"
has "the renewal adds it again" '^repaired apiserver'
is "once" "$(count <$pki/apiserver.crt)" 2

# ---- finish ----
rotate finish --yes
has "finish names the worker" '^    w1$'
has "the legacy token" '^    default/legacy$'
has "the webhook" '^    ValidatingWebhookConfiguration hook$'
has "and the time at which the pods have new tokens" '^    20[0-9-]+T'
rotate finish --yes --force
has "--force does not abandon a worker" 'name them with --without'
sync_worker issue
is "the worker has a certificate of the new CA" "$(issuer "$worker/var/lib/kubelet/pki/kubelet-client-current.pem")" 'kubernetes-.*'
kubectl patch secret legacy --type json -p '[{"op": "remove", "path": "/data/token"}]' >/dev/null
kubectl delete validatingwebhookconfiguration hook >/dev/null
until_ok 120 legacy_token
rotate status -o json
is "only the wait for the tokens is left" "$(python3 -c 'import json, sys; print(*(d["type"] for d in json.load(sys.stdin)["dependents"]))' <<<"$out")" freshTokens
begin finish --force
run rotatestage enter
run rotatestage verify
has "a server that has not restarted is noticed" 'etcd on port 2379 still accepts'
restart etcd apiserver controller
until_ok 120 run rotatestage verify || bad "the servers drop the old keys" "$out"
must rotatestage publish
is "the old kubeconfig is rejected" "$(old_admin | tail -n 1)" '.*(Unauthorized|logged in).*'
is "the old token is rejected" "$(with_token "$old_token")" 401
is "etcd rejects the old certificates on both ports" "$(old_member 2379) $(old_member 2380)" '000 000'
is "a client that trusts only the old CA works with a new token" "$(with_token "$new_token")" 200
is "aggregated API servers get only the new CAs" "$(cas_in kube-system extension-apiserver-authentication '*')" 2
sync_worker finished
is "the worker has only the new CA" "$(cmp $pki/ca.crt "$worker$pki/ca.crt" && on_worker kubectl --kubeconfig "$worker/etc/kubernetes/kubelet.conf" get node w1 -o name)" node/w1

if [ -n "${TEST_LONG:-}" ]; then
	first=$(issuer $pki/apiserver.crt)
	begin undo cluster
	stage
	is "undo accepts the old CA again, but the new one issues" "$(old_admin) $(issuer $pki/apiserver.crt)" "namespace/default $first"
	begin finish --without w1
	stage
	begin
	stage
	stage
	begin undo
	stage
	begin finish --force --without w1
	stage
	is "a second rotation is undone" "$(count <$pki/ca.crt) $(issuer $pki/apiserver.crt) $(with_token "$new_token")" "1 $first 200"
	begin --same-key
	stage
	is "--same-key restarts everything once" "$restarted" 'etcd kube-apiserver kube-controller-manager kube-scheduler kubelet'
	is "and keeps the clients working" "$(with_token "$new_token")" 200
fi

# ---- the data from before the rotation ----
for process in kube-controller-manager kube-apiserver etcd watch; do stop $process; done
cp $pki/ca.crt "$dir/ca.crt"
must "$triarch" recover --root "$tree" --from "$dir/before"
is "recover accepts an older snapshot, and keeps the new CA" "$(cmp $pki/ca.crt "$dir/ca.crt" 2>&1)" ''
restart etcd apiserver
is "the old keys stay rejected" "$(with_token "$old_token") $(old_member 2379)" '401 000'
exit $failed
