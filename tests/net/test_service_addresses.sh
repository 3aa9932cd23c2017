#!/bin/bash
# serviceAddresses with real agents, allocators, an API server and kube-proxy in both modes; see pool.sh.
# The full case adds what needs the product's long delays, and thousands of Services.
# Level: ci, untimed
# Case full: long, untimed
. "$(dirname "$0")/pool.sh"
needs nft iptables curl systemd-sysusers
isolate "$@"

show_state() { for i in 1 2 3; do ctl "$i" services; done; k get services; }
events() { k get events -o 'custom-columns=:involvedObject.name,:reason,:message' --no-headers; }
has_events() { # PATTERN...
	local all one
	all=$(events)
	for one; do grep -Eq -- "^$one" <<<"$all" || return 1; done
}
is_placed() { [ "$(placement "${2:-}")" = "$1" ]; } # OWNERS [I]
# Counts the handovers. A lease that expires, because this machine stood still, may go to any master and then be handed over,
# so such a time says nothing.
releases() { cat "$dir"/agent?.log | grep 'Service address .* active -> backup' | grep -c "$1"; } # REASON
mark() { moves=$(releases .) expiries=$(releases 'could not be renewed'); }
unmoved() { [ "$(releases .)" = "$moves" ] || [ "$(releases 'could not be renewed')" != "$expiries" ]; }
reconfigure() { # POOL [LINE]
	for i in 1 2 3; do
		stop_master $i
		write_config $i "$@"
		start_master $i
		eventually "n$i restarts" one_owner 10.77.0.100
	done
}
a=10.77.0.200 b=10.77.0.201 c=10.77.0.202 d=10.77.0.203 six=fd77::200
pool="$a-$d, \"$six\""

start_cluster "$pool"
for i in 1 2 3; do
	ip netns exec h$i python3 "$client_program" serve "master$i" 22 2379 8443 &
	disown
done
eventually "the addresses are spread before any Service exists" is_placed "n1 n2 n3 n1 n2"
eventually "the allocator runs as its own user" prints_line ' triarch services allocate' pgrep -a -u triarch-services

# --- allocation
apply <<-END
	$(service_yaml local 'externalTrafficPolicy: Local' "metallb.universe.tf/loadBalancerIPs: ' $b '")
	$(service_yaml legacy "loadBalancerIP: $c" 'metallb.io/allow-shared-ip: one')
	$(service_yaml tenant '' "kube-vip.io/loadbalancerIPs: $d")
	$(service_yaml web 'ipFamilyPolicy: PreferDualStack, loadBalancerClass: triarch.dev/load-balancer')
	$(service_yaml other 'loadBalancerClass: example.com/other')
	$(slice_yaml web 8080 10.244.2.2@2)
	$(slice_yaml web 8080 fd44:0:0:1::2@1)
	$(slice_yaml legacy 22 10.244.1.2@1)
	$(slice_yaml tenant 8443 10.77.0.1@1)
END
eventually "a Service gets an address of each family" has web "$a $six"
eventually "it answers through iptables" answers $a pod2
eventually "and over IPv6, through nftables" answers $six pod1
answers_on_owner() { answers "$1" pod2 80 "$(owner_of "$1")"; }
eventually "also on the master that holds the address" answers_on_owner $a
eventually "spec.loadBalancerIP is honored, and a pod may use port 22" answers $c pod1
eventually "a pod on the host network answers" answers $d master1
check "the Role that release 0.7.0 also applies has only that release's rule" \
	prints_line '^configmaps$' k -n kube-system get role triarch-services -o 'jsonpath={.rules[*].resources[*]}'
apply <<-END
	$(service_yaml full)
	$(service_yaml vip 'loadBalancerIP: 10.77.0.100')
	$(service_yaml taken '' "metallb.io/loadBalancerIPs: $a")
	$(service_yaml garbage '' "metallb.io/loadBalancerIPs: \"\\0\\e[2J$(head -c 200000 /dev/zero | tr '\0' ,)\"")
END
eventually "each refusal is an event" has_events "full .*AllocationFailed .*all addresses" "vip .*10.77.0.100 is not in serviceAddresses" \
	"taken .*$a is assigned to another" "garbage .*not a valid IP address" "web .*IPAllocated .*$six"
eventually "three allocators write it once, and none for another class" [ "$(events | grep -Ec '^(full|other) ')" = 1 ]
eventually "triarch services shows the owner" prints_line "^$a +default/web +Cluster +n[123] +the .*preferred master" ctl 2 services
eventually "and the refusals" prints_line "^default/full: all addresses" ctl 3 services
eventually "so do the metrics" prints_line "^triarch_service_address_info.address=\"$a\",service=\"default/web\",policy=\"Cluster\",owner=\"n[123]\"" \
	in_ns 2 curl -s http://127.0.0.1:7645/metrics
eventually "and the page" prints_line "$a.*default/web.*Cluster.*n[123].*preferred master" in_ns 2 curl -s http://127.0.0.1:7645/

# --- a shared address
apply <<-END
	$(service_yaml second '' 'triarch.dev/sharing-key: one' | sed 's/port: 80/port: 81/')
	$(slice_yaml second 8080 10.244.2.2@2)
END
eventually "a Service with the same sharing key answers on the same address" answers $c pod2 81
eventually "so does the first one" answers $c pod1
eventually "triarch services shows both" prints_line "shared with default/second" ctl 2 services
eventually "so does the page" prints_line "$c.*default/legacy.*default/second" in_ns 2 curl -s http://127.0.0.1:7645/
k delete service legacy >/dev/null
eventually "the address stays with the remaining Service" has second $c

# --- externalTrafficPolicy: Local
eventually "a Local Service without a pod is reported" prints_line "^  $b +default/local +Local .*traffic is dropped" ctl 1 status
! is_case full || eventually "and gets an event" has_events "local .*NoLocalPod"
slice_yaml local 8080 10.244.3.2@3 | apply
eventually "its address moves to the pod, which sees the client" answers $b "pod3 10.77.0.4"
slice_yaml local 8080 10.244.1.2@1 | apply
eventually "and follows it" answers $b "pod1 10.77.0.4"

# --- what a tenant cannot do
with_external_ip() { service_yaml evil "externalIPs: [\"$1\"]" | k create --dry-run=server --validate=false -f -; }
forge() { k patch service other --subresource status --dry-run=server -p "{\"status\": {\"loadBalancer\": {\"ingress\": [{\"ip\": \"$1\"}]}}}"; }
for ip in 10.77.0.100 010.077.0.100 FD77:0::0200; do
	eventually "externalIPs: $ip is denied" prints_line "externalIPs must not contain" with_external_ip $ip
done
eventually "another address is not" with_external_ip 10.77.0.20
eventually "a forged status with the VIP is denied" prints_line "status must not contain" forge 10.77.0.100
eventually "and one with an address of the pool" prints_line "status must not contain" forge $a
eventually "another load balancer can write its own" forge 10.77.0.20

# One Service has an allowed port, and one for each way to a protected port. All are programmed at once.
# The API server gives other Services random NodePorts from 30086 on.
targets=(10.77.0.1:8443 10.77.0.1:2379 10.77.0.2:22 10.244.2.1:2379)
apply <<-END
	{ apiVersion: v1, kind: Service, metadata: { name: tenant, annotations: { kube-vip.io/loadbalancerIPs: $d } }, spec: { type: LoadBalancer,
	  ports: [$(for i in "${!targets[@]}"; do echo "{ name: p$i, port: 9$i, nodePort: 3001$i },"; done | xargs)] } }
	$(for i in "${!targets[@]}"; do
		slice_yaml tenant "${targets[i]#*:}" "${targets[i]%:*}@1" | sed "s/name: a,/name: p$i,/; s/tenant-ipv4/tenant-$i/"
	done)
END
for i in "${!targets[@]}"; do eventually "control: ${targets[i]} answers on the node IP's NodePort" answers 10.77.0.1 master "3001$i"; done
eventually "control: the allowed port answers on the Service address" answers $d master1 90
asking=()
for port in 22 2379 91 92 93 30011 30012; do
	ask_address $d $port >>"$dir/exposed" &
	asking+=($!)
done
wait "${asking[@]}"
eventually "no port of a master's own programs is reachable there" [ ! -s "$dir/exposed" ]
k delete service tenant >/dev/null
eventually "a released address goes to a waiting Service" has full $d

# --- planned moves
post() { curl -sf --unix-socket "$dir/a$1/agent.sock" -d "$3" "http://agent$2"; }
holds_only() { field_is "$1" "'=' + ' '.join(a['address'] for a in $pool_field if a['owner'] in ('n$1', ''))" "=$2"; } # I ADDRESSES
both_have_pods() { for i in 1 3; do field_is "$i" "{a['class'] for a in $pool_field}" "{'healthy'}" || return 1; done; }
k cordon n1 >/dev/null
eventually "a drain moves the addresses, but not away from the only pod" holds_only 1 $b
k uncordon n1 >/dev/null
slice_yaml local 8080 10.244.1.2@1 10.244.3.2@3 | apply
eventually "two masters are healthy for all addresses" both_have_pods
must wait_for 60 one_owner $c
owner=$(owner_of $c)
mark
must post "$owner" /v1/vip/standby '{"on": true, "upkeep": true, "force": true}'
eventually "the standby for a static pod's restart moves none" unmoved
must post "$owner" /v1/vip/standby '{"on": false, "upkeep": true}'
must post "$owner" /v1/upkeep '{"on": true, "services": true}'
eventually "a maintenance that may stop the machine moves all" holds_only "$owner" ""
mark
must post "$owner" /v1/upkeep '{"on": false}'
if is_case full; then sleep 35; else sleep 2; fi # serviceFailback would wait 30 s, and an unassigned address 0.5 s
eventually "they stay where they are afterwards" unmoved
if is_case full; then
	reconfigure "$pool" "serviceFailback: true"
	eventually "with serviceFailback, they return to their preferred masters" is_placed "n1 n3 n3 n1 n2"
	mark
	kill "${proxy[1]}"
	sleep 3
	eventually "a short outage of kube-proxy moves nothing" unmoved
	eventually "a long one does" holds_only 1 ""
	start_proxy 1
	eventually "and the address returns" owner_is 1 $a
fi

# --- without IP forwarding
has_moved() { one_owner "$1" && ! owner_is "$owner" "$1"; } # ADDRESS
for pair in "$a net.ipv4.ip_forward" "$a net/ipv4/conf/eth0/forwarding" "$six net.ipv6.conf.all.forwarding"; do
	read -r ip key <<<"$pair"
	must wait_for 60 one_owner "$ip"
	owner=$(owner_of "$ip")
	must in_ns "$owner" sysctl -w "$key=0"
	eventually "$ip leaves a master with $key=0" has_moved "$ip"
	eventually "which prints the remedy" prints_line "sysctl -w $key=1" ctl "$owner" status
	must in_ns "$owner" sysctl -w "$key=1"
done

# --- without kube-proxy. Its rules stay, and forward like a replacement that has no health port.
class_is() { field_is "$1" "[a['class'] + ': ' + a['classReason'] for a in $pool_field][0].startswith('$2')" True; } # I TEXT
must k -n kube-system delete daemonset kube-proxy
kill "${proxy[@]}"
for i in 1 2 3; do eventually "n$i is healthy without kube-proxy" class_is $i "healthy: the cluster has no kube-proxy"; done
must wait_for 60 one_owner $a
owner=$(owner_of $a)
must k cordon "n$owner"
eventually "and a drain still moves an address" has_moved $a
must k uncordon "n$owner"
create_proxy_daemon_set
for i in 1 2 3; do eventually "with the DaemonSet, n$i misses kube-proxy" field_is $i "all(a['class'] != 'healthy' for a in $pool_field)" True; done
for i in 1 2 3; do start_proxy $i; done
for i in 1 2 3; do eventually "n$i recovers" class_is $i "healthy: this master can forward"; done
! is_case full || eventually "and all addresses return" is_placed "n1 n3 n3 n1 n2"

# --- without an API server
eventually "both masters with a pod are healthy again" both_have_pods
from=$(stall_now)
observe $b 1 2 3
mark
stop api5
is_unhealthy() { for i in 1 2 3; do field_is "$i" 's["class"] != "healthy"' True || return 1; done; }
eventually "the masters notice the loss of the API server" is_unhealthy
eventually "no Service address has moved" unmoved
eventually "and the masters are still healthy for them" both_have_pods
has_pod_owner() { first=$(owner_of "$1") && [[ $first = [13] ]]; }
must wait_for 60 has_pod_owner $b
second=$((4 - first))
partition "$first"
eventually "in a partition, the other master with a pod takes over" answers $b "pod$second 10.77.0.4"
observed
exclusive() { [ "$two" = 0.000 ] || stalled "$from"; } # a frozen owner cannot remove its address
eventually "and the address never had two owners" exclusive
reconnect "$first"
stop_master "$first"
start_master "$first"
eventually "a restarted agent still knows the Services" has local $b "$first"
eventually "and its pod" both_have_pods
ip -n h0 link set "port$second" down
stop_master "$second" KILL
eventually "after a power loss, it takes over" answers $b "pod$first 10.77.0.4"
ip -n "h$first" -batch - <<-END
	link add br-ex up type bridge
	link set eth0 master br-ex
	addr del 10.77.0.$first/24 dev eth0
	addr add 10.77.0.$first/24 dev br-ex
	addr del fd77::$first/64 dev eth0
	addr add fd77::$first/64 dev br-ex nodad
	route replace default dev br-ex
END
eventually "the address follows the node IP to a bridge" prints_line " $b/32 " ip -n "h$first" addr show dev br-ex
eventually "and answers there" answers $b "pod$first 10.77.0.4"
resolves() (exec_on "$first" "$triarch" certs generate-csr --config /etc/triarch/config.yaml)
eventually "commands accept the outdated vip.interface" resolves
is_case full || exit 0

# --- a changed configuration, lost claims, and many Services
ip -n h0 link set "port$second" up
spawn_api_server 5
start_master "$second"
on_host=5 await_api_server
k -n kube-system delete configmap triarch-services >/dev/null
reconfigure "10.77.0.190-10.77.0.191, $pool" "serviceClassOnly: true"
eventually "the claims are restored from the Services" prints_line "$b.*default/local" k -n kube-system get configmap triarch-services -o yaml
{ service_yaml classless; service_yaml new 'loadBalancerClass: triarch.dev/load-balancer'; } | apply
eventually "a new address is assigned, but only with the class" has new 10.77.0.190
eventually "the others keep theirs" [ "$(address_of web), $(address_of full), $(address_of classless)" = "$a $six, $d, " ]
for i in 1 2 3; do kill -STOP "${proxy[$i]}"; done # they would take the processors
for i in $(seq 2000); do
	service_yaml "many-$i" "allocateLoadBalancerNodePorts: false, loadBalancerClass: triarch.dev/load-balancer, loadBalancerIP: $a"
done >"$dir/many.yaml"
must k create --validate=false -f "$dir/many.yaml"
service_yaml last 'loadBalancerClass: triarch.dev/load-balancer' | apply
eventually "2000 refused Services do not stop the allocator" has last 10.77.0.191
eventually "and are counted" prints_line "^and 1984 more" ctl 1 services
reconfigure ""
no_objects() { [[ $(k get validatingadmissionpolicies,clusterroles,roles,serviceaccounts,configmaps -A -o name) != *triarch-services* ]]; }
eventually "without a pool, its objects are deleted" no_objects
eventually "and no master has an address or a filter" [ -z "$(owners $a; in_ns 1 nft list tables | grep triarch)" ]
