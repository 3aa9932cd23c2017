# One master with a real etcd and API server, for simulated workers (simworkers.c); sourced after alone.sh and `alone`, with the
# programs of tests/lab/programs on PATH.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of alone.sh

export KUBECONFIG=/etc/kubernetes/super-admin.conf KUBECACHEDIR=$dir/kubectl
simworkers=$BUILD/tests/simworkers

start_pod() { # NAME
	local command
	mapfile -t command < <(sed -n '/- command:/,/^    [a-z]/s/^    - //p' "/etc/kubernetes/manifests/$1.yaml")
	"${command[@]}" >>"$dir/$1.log" 2>&1 &
}

is_serving() { kubectl get --raw /readyz >/dev/null 2>&1 && kubectl get namespace kube-node-lease >/dev/null 2>&1; }

start_master() {
	mkdir -p /run/over/{upper,work} "$dir/tree"
	mount -t overlay -o lowerdir=/etc,upperdir=/run/over/upper,workdir=/run/over/work over /etc && mount -t tmpfs lib /var/lib &&
		ip link add eth0 type veth peer name eth1 && ip addr add 10.9.0.1/24 dev eth0 && ip link set eth0 up && ip link set eth1 up || exit 1
	cat >"$dir/config.yaml" <<-END
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		localAPIEndpoint: {advertiseAddress: 10.9.0.1}
		nodeRegistration: {name: n1}
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: v1.33.4
		controlPlaneEndpoint: 10.9.0.1:6443
	END
	"$triarch" init --root "$dir/tree" --config "$dir/config.yaml" --ignore-preflight-errors all >"$dir/init.log" 2>&1 || { cat "$dir/init.log"; exit 1; }
	cp -a "$dir"/tree/etc/{kubernetes,triarch} /etc/
	start_pod etcd
	start_pod kube-apiserver
	until_ok 300 is_serving || { tail -n 3 "$dir/kube-apiserver.log"; exit 1; }
	kubectl create clusterrolebinding admins --clusterrole cluster-admin --group kubeadm:cluster-admins >/dev/null
}

etcd_put() { # KEY: the value is on standard input
	etcdctl --endpoints https://127.0.0.1:2379 --cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/etcd/healthcheck-client.crt \
		--key /etc/kubernetes/pki/etcd/healthcheck-client.key put "$1" >/dev/null
}

# generation NUMBER SED_SCRIPT [KUBELET_SETTING]: records that the masters have rolled out the first generation with these changes.
generation() {
	[ -e "$dir/first.yaml" ] || "$triarch" config show | tail -n +2 >"$dir/first.yaml"
	{
		sed "$2" "$dir/first.yaml"
		[ -z "${3:-}" ] || printf '%s\n' --- 'apiVersion: kubelet.config.k8s.io/v1beta1' 'kind: KubeletConfiguration' "$3"
	} | python3 -c '
import json, sys
number = int(sys.argv[1])
record = dict.fromkeys("overwrite noEviction hold firstLeg back alone published passed".split(), False)
record.update({key: [] for key in "route order witnesses late done touched notes".split()})
record.update(last=number, id=number, round=0, settleUs=1000000, archive="", refuter="", why="", kind="config", stage="prepare",
              result="proven", proven={"number": number, "config": sys.stdin.read(), "by": "n1", "at": 0})
print(json.dumps(record), end="")' "$1" | etcd_put /triarch/declared/state
}
