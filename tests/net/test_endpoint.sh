#!/bin/bash
# What the agents observe for the decision about the VIP: an endpoint that is a name, a load balancer on each master, the KMS and the
# default route; and how `vip status` explains the decision.
# Small servers stand in for the API servers. sim/decision checks the decision itself.
#
# usage: test_endpoint.sh [PART...]    (default: all, in parallel)
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
. "$here/sealed.sh"
. "$here/services.sh"
needs nft openssl python3 haproxy
isolate "$@"
[ $# != 0 ] || set -- name balancer kms route stuck
[ $# = 1 ] || { side_by_side "$@"; exit; }
build_hosts 3

status_of() { ctl "$1" status --config "$dir/none"; }
show_state() { status_of 1; tail -n 15 "$dir"/a?/log; }
drop() { in_ns "$1" nft "table inet fault { chain in { type filter hook input priority 0; ${*:2} drop; }; }"; } # I MATCH...

# Checks `vip status` on one member, and keeps its output in the log.
explains() { # I WHAT REGEX
	check_within 10 "$2" says "$3" ctl "$1" vip status
	printf 'n%s# triarch vip status\n%s\n' "$1" "$out"
}

start_masters() { # PORT [LINE_OF_THE_VIP]
	overlay_etc
	mkdir -p /etc/triarch
	members_json 1 n 10.77.0. 3 >/etc/triarch/members.json
	make_ca
	make_key "$dir/vip.key"
	for i in $hosts; do
		make_certificate "$i"
		printf '  %s\n' 'advertisementInterval: 300ms' "${2:-}" | configure_default "$i"
		cat >>"$dir/a$i/config.yaml" <<-END
			stateDir: $dir/a$i
			health: { apiServer: { caFile: $dir/ca.crt, certFile: $dir/a$i/crt, keyFile: $dir/a$i/key },
			          etcd: { enabled: false }, kubelet: { enabled: false }, clock: { enabled: false } }
			---
			{ apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, controlPlaneEndpoint: "api.example.test:$1" }
			---
			{ apiVersion: kubeadm.k8s.io/v1beta4, kind: InitConfiguration, localAPIEndpoint: { advertiseAddress: 10.77.0.$i } }
		END
		start_service "$i"
		on_host=$i await_port :6443
	done
	observe 10.77.0.100 1 2 3
	for i in $hosts; do start_agent "$i"; done
}

settle_masters() {
	settled 30
	old=$owner next=$((owner % 3 + 1)) last=$(((owner + 1) % 3 + 1))
}

part_name() {
	for i in $hosts; do drop "$i" ip daddr 10.77.0.100; done
	start_masters 6443
	check_within 40 "a VIP that has never worked is an outage" says '^[^:]*unavailable.*through the VIP.*withheld: the VIP has just' status_of 1
	read -r owner _ <<<"$(owners)"
	in_ns "$owner" nft 'table inet pages { chain out { type filter hook output priority 0; udp dport 7644 @th,584,8 8 counter; }; }'
	check_within 10 "the failing holder lists its clients more than once a second" says 'packets [0-9]{3}' in_ns "$owner" nft list table inet pages
	next=$((owner % 3 + 1))
	explains "$next" "a backup shows the next attempt and the penalties" \
		"n$next +impaired +too soon after the last move .[0-9.]+ s left.*penalty  the VIP failed on n$next, [a-z ]* another"
	check "the move has its cause" grep -q 'active -> backup: apiServer: clients cannot use .* through the VIP' "$dir/a$next/log"
}

# Every balancer sends its connections to a machine that is down.
part_balancer() {
	printf '%s\n' defaults 'timeout '{connect,client,server}' 10s' 'listen api' 'bind :8443' 'server lost 10.77.0.9:6443' >"$dir/haproxy.cfg"
	for i in $hosts; do
		on_host=$i spawn "haproxy$i" haproxy -n 100 -f "$dir/haproxy.cfg"
		on_host=$i await_port :8443
	done
	start_masters 8443 'balancerPort: 8443'
	settle_masters
	check "a dead backend is not the holder's fault" stays "$old" 10
	stop "haproxy$next"
	check_within 10 "a backup without its balancer is degraded" says "n$next is degraded.*load balancer on this master" status_of "$old"
	drop "$old" ip daddr 10.77.0.100 tcp dport 8443
	check_within 15 "the VIP leaves a balancer that clients cannot reach" owner_is "$last"
}

part_kms() {
	for i in $hosts; do mkdir -p "$dir/a$i" && echo + >"$dir/a$i/kms"; done
	start_masters 6443
	settle_masters
	echo - | tee "$dir/a$old/kms" >"$dir/a$next/kms"
	explains "$old" "the holder shows when the VIP moves" "n$last +good +the holder's fault may be brief .[0-9.]+ s left"
	check_within 10 "a failing KMS degrades its master" says "^Control plane is degraded.*n$next [^:]*degraded[^:]*: its KMS" status_of "$last"
	check "the VIP stays while another master may have a cached result" stays "$old" 20
	check_within 15 "then it moves to the master whose KMS works" owner_is "$last"
}

part_stuck() {
	start_masters 6443
	settle_masters
	explains "$next" "a healthy holder keeps the VIP" "decision n$old keeps the VIP: it has no fault"
	must ctl "$last" vip standby on
	kill "${service[$next]}"
	check_within 10 "a backup is down" is_class "$next" failed
	echo 9 >"$dir/a$old/slow"
	explains "$last" "a backup shows why a hung holder keeps the VIP" 'keeps the VIP: no other master is healthier.*not serving'
	expect "with each rank and its cause" "n$old +not serving .* no response" "n$next +down +not healthier.*refused" "n$last +not eligible .* in standby"
	check "and so does the JSON" says '"rank": "notServing",[^}]*"reason": "noneBetter"' ctl "$last" vip status -o json
	check_within 5 "the holder logs its reason" grep -q 'keeps the VIP: no other master is healthier. Fault: apiServer' "$dir/a$old/log"
	rm "$dir/a$old/slow"
	check_within 15 "and its change" says 'is healthier. Fault: apiServer: no resp.*keeps the VIP: it has no fault' cat "$dir/a$old/log"
}

part_route() {
	start_masters 6443
	settle_masters
	in_ns "$next" ip route add default via 10.77.0.254
	check "a default route on one master moves nothing" stays "$old" 9
	check "and degrades no master" all_healthy
	in_ns "$last" ip route add default via 10.77.0.254
	check_within 15 "the VIP leaves the only master without one" taken
	check "status names the cause" says "n$old [^:]*degraded[^:]*link: no default route" status_of "$next"
	in_ns "$old" ip route add default via 10.77.0.254
	for i in $old $next; do in_ns "$i" ip route add default via fe80::fe dev eth0; done
	check_within 15 "the master recovers" is_class "$old" healthy
	check_within 15 "IPv6 is judged separately" says 'no IPv6 default route' reason "$last"
}

"part_$1"
never_two
