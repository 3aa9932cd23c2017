# The rotation of CAs on the master of master.sh, with a controller manager. rotatestage performs the steps of a rollout.
# shellcheck disable=SC2034 # the tests use old_token
. "$(dirname "${BASH_SOURCE[0]}")/master.sh"

old=$dir/old worker=$dir/worker api=https://10.9.0.1:6443
rotatestage() { "$BUILD/tests/rotatestage" "$@"; }
rotate() { ask_master certs rotate-ca "$@"; }
begin() {
	rotate "$@" --yes --no-wait --settle 1s
	grep -q 'continues in the background' <<<"$out" || fatal "rotate-ca $* begins" "$out"
}
# Without an election, a new process need not wait for the lease of the one that was killed.
kube-controller-manager() { exec "$programs/kube-controller-manager" "$@" --leader-elect=false; }
restart() { # POD...
	[[ $* != *etcd* ]] || { stop kube-apiserver && start_pod etcd; }
	[[ $* != *apiserver* ]] || start_api_server
	[[ $* != *controller* ]] || start_pod kube-controller-manager
}
enter() {
	must rotatestage enter
	restarted=$(xargs <<<"$out")
	restart "$restarted"
	wait_for 120 run rotatestage verify || fatal "the servers have the keys of the stage" "$out"
}
stage() { enter && must rotatestage publish; }
count() { grep -c 'BEGIN CERT'; }
code() { curl -s -m 20 -o /dev/null -w '%{http_code}' "$@"; }
old_admin() { kubectl --kubeconfig "$old/super-admin.conf" "$@" get namespace default -o name 2>&1; }
with_token() { code --cacert "$old/pki/ca.crt" -H "Authorization: Bearer $1" $api/api; }
old_member() { code -k --cert "$old/pki/etcd/peer.crt" --key "$old/pki/etcd/peer.key" "https://10.9.0.1:$1/version"; }
issuer() { openssl x509 -noout -issuer -nameopt compat -in "$1" | sed 's/.*CN=//'; }

new_ca() { # FILE-WITHOUT-ENDING NAME [OPENSSL-OPTION...]
	must openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$2" -days 3650 \
		-addext "basicConstraints=critical,CA:TRUE${pathlen:+,pathlen:$pathlen}" -addext keyUsage=keyCertSign -keyout "$1.key" -out "$1.crt" "${@:3}"
}

# ---- a worker, of which only `triarch node sync` is real ----

worker_certs=$worker/var/lib/kubelet/pki
worker_pair() { # client|server [OPENSSL-OPTION...]
	must openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O=system:nodes/CN=system:node:w1 \
		-CA "$pki"/ca.crt -CAkey "$pki"/ca.key -addext basicConstraints=CA:FALSE -keyout "$dir/w1.key" -out "$dir/w1.crt" "${@:2}"
	cat "$dir"/w1.{crt,key} >"$worker_certs/kubelet-$1-2020-01-01-00-00-00.pem"
	ln -s "kubelet-$1-2020-01-01-00-00-00.pem" "$worker_certs/kubelet-$1-current.pem"
}
create_worker() {
	mkdir -p "$worker_certs" "$worker$pki"
	cp "$pki"/ca.crt "$worker$pki"
	cp /var/lib/kubelet/{config.yaml,kubeadm-flags.env} "$worker/var/lib/kubelet"
	worker_pair client
	cp /etc/kubernetes/kubelet.conf "$worker/etc/kubernetes"
	must kubectl create -f - <<-END
		{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "w1"},
		 "status": {"conditions": [{"type": "Ready", "status": "True"}], "nodeInfo": {"kubeletVersion": "v1.33.4"},
		            "addresses": [{"type": "InternalIP", "address": "10.9.0.21"}]}}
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
	kubectl get node w1 -o 'jsonpath={.metadata.annotations.triarch\.dev/sync}' | grep -q "\"ca\":\"$1:"
}
sync_worker() { # STAGE
	while beat; do sleep 1; done >/dev/null 2>&1 &
	pid[beat]=$!
	run on_worker "$triarch" node sync --root "$worker"
	while "$triarch" node coordinate; do sleep 1; done >>"$dir/coordinator.log" 2>&1 &
	pid[coordinator]=$!
	wait_for 300 has_synced "$1" || fatal "the worker syncs" "$(tail -n 5 "$dir"/{worker,coordinator}.log)"
	stop beat coordinator
}

start_cluster() {
	start_master
	start_services
	must "$triarch" init phase upload-config all
	must "$triarch" init phase bootstrap-token
	start_pod kube-controller-manager
	cp -a /etc/kubernetes "$old"
	must wait_for 300 kubectl get serviceaccount default
	old_token=$(kubectl create token default)
}
