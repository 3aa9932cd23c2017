#!/bin/bash
# A master (host 1) and a worker (host 2) release their connections to the pods of a dead node, and no others. Both have rules like
# kube-proxy's, and host 3 is a client behind the worker. Node 4 stays up, the link of node 5 is down for 8 s, and node 6 loses power.
# lab/node_loss and the demo cover the real kube-proxy.
# Level: ci, timed
. "$(dirname "$0")/node_loss.sh"
needs nft openssl
isolate "$@"
build_hosts 6

cluster_ips=(10.96.0.9 fd96::9)
each_port=12 # connections: three clients, two address families, sending and idle
# The ports of the Service, by the pod that their connections reach.
interrupted=81 dead=82 reused=83 not_ready=84 unanswered=85 last=86 shared=87

show_state() { sort "$dir/connections" | uniq -c; in_ns 2 grep sport=8080 /proc/net/nf_conntrack; }
add_proxy() { # I
	must in_ns "$1" sysctl net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf.{all,eth0}.send_redirects=0
	must in_ns "$1" nft 'table inet proxy {
		chain service { }
		chain in { type nat hook prerouting priority -100; jump service; }
		chain own { type nat hook output priority -100; jump service; }
		chain out { type nat hook postrouting priority 100; ct status dnat masquerade fully-random; }
		chain across { type filter hook forward priority 0; ct state invalid drop; }
	}'
}
route_services() { # I GATEWAY
	must ip -n "h$1" route add "${cluster_ips[0]}" via "10.77.0.$2"
	must ip -n "h$1" route add "${cluster_ips[1]}" via "fd77::$2"
}
forward_to() { # POD
	local i
	for i in 1 2; do
		must in_ns "$i" nft "flush chain inet proxy service; add rule inet proxy service ip daddr ${cluster_ips[0]} tcp dport 80-89 dnat ip to 10.77.0.$1:8080
			add rule inet proxy service ip6 daddr ${cluster_ips[1]} tcp dport 80-89 dnat ip6 to [fd77::$1]:8080"
	done
}
add_pod() { # POD HOST NODE READY [SERVICE]: the pod's number is the last part of its addresses
	must ip -n "h$2" address add "10.77.0.$1/24" dev eth0
	must ip -n "h$2" address add "fd77::$1/64" dev eth0 nodad
	add_endpoints "$1" "$3" "$4" "${5:-web}" 8080
}
add_endpoints() { # POD NODE READY SERVICE PORT
	local family address=([4]="10.77.0.$1" [6]="fd77::$1")
	for family in 4 6; do
		must api POST apis/discovery.k8s.io/v1/namespaces/default/endpointslices "{addressType: IPv$family, ports: [{port: $5}],
			metadata: {name: $4-$1-$family, labels: {kubernetes.io/service-name: $4, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}},
			endpoints: [{addresses: ['${address[family]}'], nodeName: n$2, targetRef: {name: $4$1}, conditions: {ready: $3}}]}"
	done
}
start_worker() { # I
	local files=$dir/worker
	mkdir "$files"
	must openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$files/key" -out "$files/csr" -subj "/O=system:nodes/CN=system:node:n$1"
	must openssl x509 -req -in "$files/csr" -CA "$pki/ca.crt" -CAkey "$pki/ca.key" -out "$files/crt" -extfile <(echo extendedKeyUsage=clientAuth)
	sed "s|\(client-certificate-data:\).*|\1 $(base64 -w 0 "$files/crt")|; s|\(client-key-data:\).*|\1 $(base64 -w 0 "$files/key")|" \
		/etc/kubernetes/admin.conf >"$files/kubelet.conf"
	# shellcheck disable=SC2016 # for the inner shell
	on_host=$1 spawn worker sh -c 'mount --bind "$1" /etc/kubernetes && mount -t tmpfs empty /etc/triarch && exec "$2" node watch-images' sh "$files" "$triarch"
}
connect() { # PORT POD
	local i
	forward_to "$2"
	for i in 1 2 3; do ip netns exec "h$i" python3 "$here/held.py" "$1" "${cluster_ips[@]}" >>"$dir/connections" & done
}
all_are() { prints $each_port grep -c "^$2 $1" "$dir/connections"; } # STATE PORT
entries() { { in_ns 1 cat /proc/net/nf_conntrack; in_ns 2 cat /proc/net/nf_conntrack; } | grep -c "$1"; } # REGEX
is_untouched() { prints $each_port entries "ESTABLISHED .* dport=$1 src=[^ ]*$2 " && prints 0 grep -c "^$1 broken" "$dir/connections"; } # PORT POD
notice() { k get lease triarch-node-loss-addresses -o "jsonpath={.metadata.annotations.triarch\.dev/$1}"; }
watches() { k get --raw /metrics | awk '/^apiserver_longrunning_requests.*resource="leases",scope="resource".*WATCH/ { print $NF }'; }
tables() { in_ns 1 nft list tables; in_ns 2 nft list tables; }

start_api_with_etcd
renew_leases >/dev/null 2>&1 &
for i in 4 5 6; do
	add_node $i
	on_host=$i spawn "pods$i" python3 "$here/held.py" serve
done
must api PATCH "$leases/n5" '{"spec": {"leaseDurationSeconds": 40}}' # a kubelet's default
add_pod 104 4 4 true
add_pod 105 5 5 true
add_pod 106 6 6 true
add_pod 107 4 6 true
add_pod 108 4 4 false
add_pod 109 6 6 true db
add_pod 110 6 6 true
add_endpoints 110 6 true queue 5672 # two pods with one address, as with hostNetwork
for i in 1 2; do
	add_proxy $i
	route_services $i 4
done
route_services 3 2
for i in 4 5 6; do on_host=$i await_port :8080; done
for pair in $interrupted:105 $dead:106 $reused:107 $not_ready:108 $last:109 $shared:110; do
	connect "${pair%:*}" "${pair#*:}"
	must wait_for 60 all_are open "${pair%:*}"
done
forward_to 104
must in_ns 4 nft 'table inet stuck { chain in { type filter hook input priority 0; ip daddr 10.77.0.108 drop; ip6 daddr fd77::108 tcp dport 8080 drop; }; }'

must api POST apis/coordination.k8s.io/v1/namespaces/kube-system/leases \
	"{metadata: {name: triarch-node-loss-addresses, annotations: {triarch.dev/dead: 10.77.0.108, triarch.dev/serial: '1'}}}"
start_member 1 enabled
start_worker 2
eventually "the master and the worker watch the notice" prints 2 watches
check "they have added no table" prints $'table inet proxy\ntable inet proxy' tables
check "a worker cannot write the notice" says Forbidden k --kubeconfig "$dir/worker/kubelet.conf" delete lease triarch-node-loss-addresses
must wait_for 60 logged 'watching the nodes'
pause 2 # together with the next verdict, longer than the probe before a release

rm "$dir/kubelets/n5"
ip -n h0 link set port5 down
pause 8
ip -n h0 link set port5 up
touch "$dir/kubelets/n5"
check "a node whose link is down for 8 s is withdrawn" logged 'n5 is down: .* withdrawn'
eventually "the notice is cleared when it returns" prints '' notice silent
check "a notice that was left behind has had no effect" is_untouched $not_ready 108

must in_ns 2 ss -K dst 10.77.0.1:6443 # as when the VIP moves
rm "$dir/kubelets/n6"
must in_ns 6 nft 'table inet off { chain in { type filter hook input priority 0; meta l4proto tcp drop; }; }'
begun=$(now)
connect $unanswered 106
must wait_for 60 logged 'n6 is down: removed'
forward_to 104
check_within 30 "connections that began before the withdrawal reach a live pod" all_are open $unanswered
check_within 30 "open connections to the dead pod get an error, also idle ones" all_are broken $dead
ok "that took" "$(since "$begun") ms"
check "the Node was marked as not ready by then" logged 'n6 is down: .* marked as not ready'
check "the notice has the addresses of that node only" prints '10.77.0.6 10.77.0.106 10.77.0.107 fd77::106 fd77::107 10.77.0.110,8080 fd77::110,8080' notice dead
check_within 30 "a pod that shares its address with a Service's only pod is released" all_are broken $shared
check "a Service's only pod keeps its connections" is_untouched $last 109
check "an address that answers keeps its connections" is_untouched $reused 107
check "so does a silent pod that is merely not ready" is_untouched $not_ready 108
check "and the node whose link was down" is_untouched $interrupted 105

# The silent pod stands for the API server of a master that has just been withdrawn. A master repeats its notice, and so does this.
announce_api_server() {
	api PATCH apis/coordination.k8s.io/v1/namespaces/kube-system/leases/triarch-node-loss-addresses \
		"{\"metadata\": {\"annotations\": {\"triarch.dev/dead\": \"10.77.0.108,8080,api fd77::108,8080,api\", \"triarch.dev/serial\": \"$RANDOM\"}}}"
	all_are broken $not_ready
}
check_within 5 "open connections to a lost API server get an error at once, also idle ones" announce_api_server
