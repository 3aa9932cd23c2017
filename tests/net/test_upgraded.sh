#!/bin/bash
# A master that `kubeadm upgrade` moved on, while /etc/triarch/config.yaml has what init was given: who joins gets the
# version, images, arguments and names that are in force, as the ConfigMaps say, or the static pods while the API server is
# down; a second init puts nothing back. Runs the real etcd and kube-apiserver.
# Level: long, untimed
minor=1.34
. "$(dirname "$0")/master.sh"
isolate "$@"
for i in 4 5 6 7; do ip address add 172.18.0.15$i/22 dev lo; done
a=$tree

config() { master_config host1 172.18.0.154 'address: 172.18.0.192/22, interface: lo' "kubernetesVersion: $1"; } # VERSION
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
etcd_pki=$a$pki/etcd
start_etcd host1 172.18.0.154 --listen-client-urls https://127.0.0.1:2379,https://172.18.0.154:2379
await_etcd
start_enrollment 172.18.0.154

join() { # NAME ROLE FILE: until it has made FILE, for some of what it waits for runs on no tree
	join_tree $1 172.18.0.15${1#host} ${2#--} $3 "$(join_words ${2/#master/})"
	[ -f "$dir/$1$3" ] || bad "join of $1" "$out"
	out=$(grep -E 'kubernetesVersion|api.example|audit' "$dir/$1/var/lib/triarch/join/config.yaml" 2>&1)
}
older=$(openssl rand -hex 32)
echo "$older" >"$a$pki/ring/encryption-k$(python3 -c 'import hashlib; print(hashlib.sha256(bytes.fromhex(input())).hexdigest()[:16])' <<<"$older").key"
# The API server is down: its manifest says what it is.
join host5 master /etc/kubernetes/manifests/etcd.yaml
expect "while the API server is down: the version of its static pod" '^kubernetesVersion: v1.34.3$'
out=$(grep image: "$dir/host5/etc/kubernetes/manifests/etcd.yaml" 2>&1)
expect "and its etcd" 'image: registry.k8s.io/etcd:3.6.5-0$'
check "it gets the key ring, with the keys of older backups" diff -r {"$a","$dir/host5"}"$pki/ring"

overlay_etc
cp -a "$a/etc/kubernetes" /etc
sed -i s/172.18.0.192/172.18.0.154/ "$KUBECONFIG" # no agent holds the VIP
start_api_server
authorize_admins
must kubectl -n kube-system create configmap kubeadm-config --from-file ClusterConfiguration=/dev/stdin <<'END'
apiServer:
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
END
join host6 master /var/lib/triarch/join/config.yaml
expect "the newer of ConfigMap and static pod" '^kubernetesVersion: v1.34.3$'
expect "the names of the ConfigMap" '^ *- api.example.org$'
expect "and its arguments" 'audit-log-maxage'
join host7 --worker /var/lib/triarch/join/config.yaml
expect "a worker: the same version" '^kubernetesVersion: v1.34.3$'
[[ $out != *audit-log-maxage* ]] && ok "and nothing of the control plane" || bad "a worker" "$out"

# ---- a worker's name ----
set_worker() { # READY
	must kubectl patch node host7 --subresource status --type merge -p "{\"status\": {\"nodeInfo\": {\"bootID\": \"b\"},
  \"addresses\": [{\"type\": \"InternalIP\", \"address\": \"172.18.0.157\"}], \"conditions\": [{\"type\": \"Ready\", \"status\": \"$1\"}]}}"
}
joined=/var/lib/triarch/join/config.yaml
join_as_host7() { rm -r "$dir/host7" && join_tree host7 "$1" worker $joined "$(join_words --worker)"; } # NODE_IP
create '{apiVersion: v1, kind: Node, metadata: {name: host7}}'
set_worker Unknown
join_as_host7 172.18.0.156
expect "another machine cannot take the name of a worker that reboots" 'host7 had another address.*triarch node remove host7'
check "and gets nothing" test ! -e "$dir/host7$joined"
set_worker True
(wait_for 60 grep -qs 'still Ready' "$dir/host7.log" && set_worker Unknown) &
join_as_host7 172.18.0.157
expect "a reinstalled worker waits until its Node has timed out" 'still Ready'
check "and then joins" test -e "$dir/host7$joined"
