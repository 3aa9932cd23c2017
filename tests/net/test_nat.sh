#!/bin/bash
# A master that advertises a 1:1 NAT address is not its own clone, but a copy of it is. The router is the machine's own nftables.
# Level: ci, untimed
# shellcheck source=tests/net/master.sh
. "$(dirname "$0")/master.sh"
needs nft openssl
isolate "$@"
cd "$dir" || exit 1
public=10.8.0.1

create_master() {
	cat >config.yaml <<-END
		{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, kubernetesVersion: v1.33.4, encryptionAlgorithm: ECDSA-P256,
		 controlPlaneEndpoint: "$public:6443", etcd: {local: {extraArgs: [
		  {name: listen-client-urls, value: "https://0.0.0.0:2379"}, {name: listen-peer-urls, value: "https://0.0.0.0:2380"}]}}}
		---
		{apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: {advertiseAddress: $public},
		 nodeRegistration: {name: n1, kubeletExtraArgs: [{name: node-ip, value: 10.9.0.1}]}}
	END
	must init_tree
}
translate_to() { # ADDRESS
	must nft "flush ruleset; table ip nat { chain out { type nat hook output priority -100; ip daddr $public dnat to $1; }; }"
}
set_node_ip() { sed -i "/name: node-ip/{n;s/value: .*/value: $1/}" /etc/triarch/config.yaml; } # ADDRESS
kubelet=(openssl s_server -quiet -www -accept 10250 -cert kubelet.crt -key kubelet.key)

expect_genuine() {
	check "takes its daily snapshot" "$triarch" snapshot save --daily
	sleep 1 # the next snapshot needs another name, which has the time in seconds
	check "shows its configuration" "$triarch" config show
	check "creates a token" "$triarch" token create
}
expect_refused() { # REGEX
	invoke snapshot save --daily
	expect "takes no snapshot" "no longer has its node IP $public" 'status 1'
	invoke token create
	expect "creates no token" "$1" '!status 0'
}

install_master
mkdir_tmpfs /var/lib/triarch
must ip route add "$public" dev eth0
translate_to 10.9.0.1
start_pod etcd --unsafe-no-fsync
await_port :2379
must wait_for 120 curl -sf http://127.0.0.1:2381/health
must openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=n1@1 -keyout kubelet.key -out kubelet.crt

section="the log of init"
install -m 644 -o nobody /dev/null init.log
setpriv --bounding-set -fowner "$triarch" init phase show-join-command --config config.yaml >>init.log
out="status $? $(<init.log)"
expect "gets no token if it stays readable" 'status 0' 'no token was created' '!--token '
"$triarch" init phase show-join-command --config config.yaml >>init.log
out="$(stat -c %a init.log) $(<init.log)"
expect "otherwise becomes private" '^600 ' '--token '

section="by node-ip"
expect_genuine
spawn kubelet "${kubelet[@]}"
await_port :10250
check "its own kubelet is not an original" "$triarch" token create

section="by a connection to itself"
set_node_ip 10.9.0.77
expect_genuine

# The original is another host now, and this machine has a copy of its files and a kubelet of the same name.
section="a clone"
must ip netns add original
must ip link set eth0-peer netns original
must ip -n original address add 10.9.0.77/24 dev eth0-peer
must ip -n original link set eth0-peer up
spawn original ip netns exec original "${kubelet[@]}"
must wait_for 60 prints_line :10250 ip netns exec original ss -ltn
translate_to 10.9.0.77
expect_refused 'is a copy of the node n1'

section="a clone with the same private address"
set_node_ip 10.9.0.1
must ip -n original address add 10.9.0.1/32 dev eth0-peer
invoke master repair --automatic
expect "does not repair the member" 'another machine also has the node IP 10.9.0.1'
must ip -n original address del 10.9.0.1/32 dev eth0-peer

section="a clone that keeps a second network"
sed -i "s|listen-peer-urls=.*|listen-peer-urls=https://$public:2380|" /etc/kubernetes/manifests/etcd.yaml
expect_refused 'is a copy of the node n1'
run "$client" reset "$tree"
expect "its reset spares the cluster" 'The cluster was not changed'

section="the original"
sed -i "s|listen-peer-urls=.*|listen-peer-urls=https://0.0.0.0:2380|" /etc/kubernetes/manifests/etcd.yaml
stop kubelet
translate_to 10.9.0.1
check "its reset does not take it for a copy" omits 'The cluster was not changed' "$client" reset "$tree"
