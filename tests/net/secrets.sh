# One master with a real etcd and API server, for the tests of keys; sourced after `alone`. No kubelet runs, so
# keystage performs the steps of a rollout. The caller has set `programs`.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of alone.sh

PATH=$programs:$PATH
export KUBECONFIG=/etc/kubernetes/super-admin.conf KUBECACHEDIR=$dir/kubectl
tree=$dir/tree pki=/etc/kubernetes/pki manifest=/etc/kubernetes/manifests/kube-apiserver.yaml
declare -A pid=()

run() { out=$("$@" 2>&1); }
must() { run "$@" || { bad "$*" "$out"; exit 1; }; }
keystage() { "$BUILD/tests/keystage" "$@"; }
ctl() {
	etcdctl --dial-timeout 60s --command-timeout 120s --endpoints https://127.0.0.1:2379 \
		--cacert $pki/etcd/ca.crt --cert $pki/etcd/peer.crt --key $pki/etcd/peer.key "$@"
}

stop() { # POD
	[ -z "${pid[$1]:-}" ] || { kill -KILL "${pid[$1]}" && wait "${pid[$1]}"; } 2>/dev/null
	pid[$1]=
}
start() { # POD
	local command
	stop "$1"
	mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "/etc/kubernetes/manifests/$1.yaml")
	"${command[@]}" >>"$dir/$1.log" 2>&1 &
	pid[$1]=$!
}
serves() { curl -sf --cacert $pki/ca.crt https://10.9.0.1:6443/readyz >/dev/null || { sleep 0.2 && false; }; }
start_api_server() {
	start kube-apiserver
	until_ok 300 serves || { bad "the API server starts" "$(tail -n 3 "$dir/kube-apiserver.log")"; exit 1; }
}
start_watch() { # PROGRAM
	stop watch
	"$1" upkeep watch 2>"$dir/watch.log" &
	pid[watch]=$!
}

create_master() { # writes the tree. A test may define its own
	must env -i "$triarch" init --root "$tree" --config "$dir/config.yaml" --ignore-preflight-errors all
}

# The tree's directories are also mounted at their usual places, so commands work with and without --root.
start_master() {
	local d
	mkdir -p /run/over/{upper,work} /run/triarch{,-watch}
	mount -t overlay -o lowerdir=/etc,upperdir=/run/over/upper,workdir=/run/over/work over /etc && mount -t tmpfs lib /var/lib &&
		ip link add eth0 type veth peer name eth1 && ip addr add 10.9.0.1/24 dev eth0 && ip link set eth0 up && ip link set eth1 up || exit 1
	for d in /etc/ca-certificates /etc/pki/ca-trust /etc/pki/tls/certs /usr/{,local/}share/ca-certificates; do
		[ ! -d "$d" ] || mkdir -p "$tree$d" # the manifests mount those that exist
	done
	cat >"$dir/config.yaml" <<-END
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		localAPIEndpoint: {advertiseAddress: 10.9.0.1}
		nodeRegistration: {name: $(hostname)}
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: v1.33.4
		controlPlaneEndpoint: 10.9.0.1:6443
	END
	create_master
	for d in /etc/{kubernetes,triarch} /var/lib/{etcd,kubelet}; do
		mkdir -p "$d" "$tree$d" && mount --bind "$tree$d" "$d" || exit 1
	done
	# A preview requires a container runtime.
	printf '%s\n' 'version = 2' '[plugins."io.containerd.internal.v1.opt"]' "path = '$dir/opt'" \
		'[plugins."io.containerd.grpc.v1.cri".cni]' "conf_dir = '$dir/cni'" >"$dir/containerd.toml"
	containerd -c "$dir/containerd.toml" >"$dir/containerd.log" 2>&1 &
	[ ! -f /etc/kubernetes/manifests/etcd.yaml ] || start etcd
	start_api_server
	must until_ok 120 kubectl get namespace default kube-system
	must kubectl create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins
	start_watch "$triarch"
}

create_secrets() { # PREFIX COUNT BYTES [FIELD]: each value begins with "plain-text"
	python3 -c '
import json, sys
prefix, count, size, fields = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
print(json.dumps({"apiVersion": "v1", "kind": "List", "items": [
    {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": f"{prefix}-{i}"}, **dict.fromkeys(fields, True),
     "stringData": {"value": "plain-text".ljust(size, "x")}} for i in range(count)]}))' "$@" | kubectl create --validate=false -f - >/dev/null
}

# Begins a change. On a busy machine the master can miss the deadline for its answer. The watcher also stores a
# missing record, possibly at the same time.
begins() { run "$triarch" secrets-encrypt "$1" --yes --no-wait || ! grep -Eq 'did not respond|at the same time' <<<"$out"; }
begin_change() { # VERB
	ctl del /triarch/declared/state >/dev/null # without a record, this master's configuration is the current one
	until_ok 300 begins "$1"
	grep -q 'continues in the background' <<<"$out" || { bad "$1 begins" "$out"; exit 1; }
}
