#!/bin/bash
# A master that `kubeadm upgrade` moved on, while /etc/triarch/config.yaml has what init was given: who joins gets the
# version, images, arguments and names that are in force, as the ConfigMaps say, or the static pods while the API server is
# down; a second init puts nothing back. Runs the real etcd and kube-apiserver.
# Level: ci, untimed
set -u
. "$(dirname "$0")/alone.sh"
needs curl openssl
programs=$("$(dirname "$0")/../lab/programs" 1.34) || exit 1
alone "$@"
for i in 4 5 6 7; do ip address add 172.18.0.15$i/22 dev lo; done
a=$dir/a

config() { # VERSION
	cat <<-END
		apiVersion: triarch.dev/v1alpha1
		kind: AgentConfiguration
		nodeName: host1
		vip: { address: 172.18.0.192/22, interface: lo }
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: $1
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		localAPIEndpoint: { advertiseAddress: 172.18.0.154 }
	END
}
config v1.33.4 >"$dir/old.yaml"
config v1.34.3 >"$dir/new.yaml"
init() { out=$("$triarch" init --root "$1" --config "$dir/$2.yaml" --skip-token-print 2>&1); }
mkdir "$a" "$dir/new"
init "$a" old || { echo "FAILED  $out"; exit 1; }

# ---- what kubeadm leaves: newer manifests (the same text, tests/unit/golden), and its own kubelet's flags ----
cp -r "$a/etc" "$dir/new/"
rm -r "$dir/new/etc/kubernetes/manifests" "$dir/new/etc/triarch/config.yaml"
init "$dir/new" new || { echo "FAILED  $out"; exit 1; }
cp "$dir/new/etc/kubernetes/manifests/"* "$a/etc/kubernetes/manifests/"
state() { (cd "$a" && find etc var -type f -exec sha256sum {} + | sort); }
init "$a" old # the runtime's pause image follows
before=$(state)
init "$a" old
expect "a second init says what runs" '^\[init\] this machine now runs Kubernetes v1.34.3, not v1.33.4\. Existing files are kept'
[ "$(state)" = "$before" ] && ok "and changes nothing" || bad "a second init" "$(diff <(echo "$before") <(state))"
rm "$a/etc/kubernetes/manifests/kube-apiserver.yaml"
out=$("$triarch" init phase control-plane apiserver --root "$a" --config "$dir/old.yaml" 2>&1)
[ "$(state)" = "$before" ] && ok "what is missing is made as it runs elsewhere" || bad "a phase" "$out $(diff <(echo "$before") <(state))"

# ---- who joins ----
pki=$a/etc/kubernetes/pki/etcd
"$programs/etcd" --name host1 --data-dir "$dir/etcd" --listen-client-urls https://127.0.0.1:2379,https://172.18.0.154:2379 --client-cert-auth \
	--advertise-client-urls https://172.18.0.154:2379 --listen-peer-urls https://172.18.0.154:2380 \
	--initial-advertise-peer-urls https://172.18.0.154:2380 --initial-cluster host1=https://172.18.0.154:2380 \
	--cert-file "$pki/server.crt" --key-file "$pki/server.key" --trusted-ca-file "$pki/ca.crt" --peer-cert-file "$pki/peer.crt" \
	--peer-key-file "$pki/peer.key" --peer-trusted-ca-file "$pki/ca.crt" --peer-client-cert-auth >"$dir/etcd.log" 2>&1 &
"$triarch" enroll --root "$a" --listen 172.18.0.154:7644 --idle-timeout 3600 >"$dir/enroll.log" 2>&1 &
listens() { (: </dev/tcp/172.18.0.154/7644) 2>/dev/null; }
until_ok 60 listens || { cat "$dir/enroll.log"; exit 1; }

join() { # NAME ROLE FILE: until it has made FILE, for some of what it waits for runs on no tree
	local name=$1 role=$2 made=$dir/$1$3 line log=$dir/$1.log
	mkdir "$dir/$name"
	line=$("$triarch" token create --root "$a" --print-join-command ${role/#master/} 2>&1)
	"$client" enrol "$dir/$name" "$name" "172.18.0.15${name#host}" "${role#--}" 172.18.0.154 \
		"$(grep -o '[a-z0-9]\{6\}\.[a-z0-9]\{16\}' <<<"$line" | head -n 1)" "$(grep -o 'sha256:[0-9a-f]*' <<<"$line" | head -n 1)" >"$log" 2>&1 &
	joining=$!
	has_made() { [ -f "$made" ] || ! kill -0 $joining 2>/dev/null; }
	until_ok 120 has_made
	[ -f "$made" ] || bad "join of $name" "$(cat "$log")"
	kill $joining 2>/dev/null
	wait $joining 2>/dev/null
	out=$(grep -E 'kubernetesVersion|api.example|audit' "$dir/$name/var/lib/triarch/join/config.yaml" 2>&1)
}
# The API server is down: its manifest says what it is.
join host5 master /etc/kubernetes/manifests/etcd.yaml
expect "while the API server is down: the version of its static pod" '^kubernetesVersion: v1.34.3$'
out=$(grep image: "$dir/host5/etc/kubernetes/manifests/etcd.yaml" 2>&1)
expect "and its etcd" 'image: registry.k8s.io/etcd:3.6.5-0$'

mapfile -t flags < <(python3 - "$a" <<'PYTHON'
import sys, yaml
with open(sys.argv[1] + "/etc/kubernetes/manifests/kube-apiserver.yaml") as file:
    pod = yaml.safe_load(file)
print(*(word.replace("=/etc/", "=" + sys.argv[1] + "/etc/") for word in pod["spec"]["containers"][0]["command"][1:]), sep="\n")
PYTHON
)
"$programs/kube-apiserver" "${flags[@]}" >"$dir/apiserver.log" 2>&1 &
serves() { curl -sk --max-time 2 https://172.18.0.154:6443/readyz | grep -qx ok; }
until_ok 180 serves || { cat "$dir/apiserver.log"; exit 1; }
python3 - "$a" <<'PYTHON' || exit 1
import base64, http.client, json, ssl, sys, tempfile, yaml
root = sys.argv[1]
with open(root + "/etc/kubernetes/super-admin.conf") as file:
    user = yaml.safe_load(file)["users"][0]["user"]
context = ssl.create_default_context(cafile=root + "/etc/kubernetes/pki/ca.crt")
with tempfile.NamedTemporaryFile() as pair:
    pair.write(b"".join(base64.b64decode(user[f]) for f in ("client-certificate-data", "client-key-data")))
    pair.flush()
    context.load_cert_chain(pair.name)
def put(path, body):
    connection = http.client.HTTPSConnection("172.18.0.154", 6443, context=context)
    connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
    reply = connection.getresponse()
    if reply.status != 201:
        sys.exit(f"FAILED  {path}: {reply.status} {reply.read()}")
cluster = """apiServer:
  certSANs:
  - api.example.org
  extraArgs:
  - name: audit-log-maxage
    value: "7"
apiVersion: kubeadm.k8s.io/v1beta4
caCertificateValidityPeriod: 87600h0m0s
certificateValidityPeriod: 8760h0m0s
certificatesDir: /etc/kubernetes/pki
clusterName: kubernetes
controlPlaneEndpoint: 172.18.0.192:6443
controllerManager: {}
dns: {}
encryptionAlgorithm: ECDSA-P256
etcd:
  local:
    dataDir: /var/lib/etcd
imageRepository: registry.k8s.io
kind: ClusterConfiguration
kubernetesVersion: v1.34.1
networking:
  dnsDomain: cluster.local
  podSubnet: 10.244.0.0/16
  serviceSubnet: 10.96.0.0/12
proxy: {}
scheduler: {}
"""
put("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
    "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "kubeadm:cluster-admins"},
    "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
    "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "kubeadm:cluster-admins"}]})
put("/api/v1/namespaces/kube-system/configmaps", {
    "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kubeadm-config", "namespace": "kube-system"},
    "data": {"ClusterConfiguration": cluster}})
PYTHON
join host6 master /var/lib/triarch/join/config.yaml
expect "the newer of ConfigMap and static pod" '^kubernetesVersion: v1.34.3$'
expect "the names of the ConfigMap" '^ *- api.example.org$'
expect "and its arguments" 'audit-log-maxage'
join host7 --worker /var/lib/triarch/join/config.yaml
expect "a worker: the same version" '^kubernetesVersion: v1.34.3$'
[[ $out != *audit-log-maxage* ]] && ok "and nothing of the control plane" || bad "a worker" "$out"
exit $failed
