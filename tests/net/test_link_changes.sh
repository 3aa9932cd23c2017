#!/bin/bash
# What others do to an interface while an agent owns addresses there: the address stays, or is back at once. With the
# virtual MAC, whose interface somebody sets down or deletes, on links of high numbers; and a link-local address on two links.
# Level: ci, timed
# Case full: long, timed
. "$(dirname "$0")/fixture.sh"
needs ip
isolate "$@"

for i in 0 1; do
	ip link add eth$i index $((100001 + i)) type veth peer name other$i && ip link set other$i up && ip link set eth$i addrgenmode none up
	ip addr add 10.1.$i.2/24 dev eth$i && ip addr add fe80::2/64 dev eth$i nodad || exit 1
done
# An owner waits two intervals for its interface's own address: long enough here for a slow machine, too.
group() { # INTERFACE VRID ADDRESS [LINE]
	printf '%s\n' "- address: [$3]" "  interface: $1" "  virtualRouterID: $2" '  transport: ip' '  election: priority' \
		'  advertisementInterval: 1s' ${4:+"  $4"}
}
{
	printf '%s\n' 'apiVersion: triarch.dev/v1alpha1' 'kind: AgentConfiguration' 'nodeName: n1' "socket: $dir/sock" "stateDir: $dir" 'vip:'
	group eth0 255 10.1.0.3/24 'virtualMAC: true'
	group eth0 254 10.1.0.4/24
	group eth0 253 '"fe80::9/64"'
	group eth1 253 '"fe80::9/64"'
	group eth1 8 10.1.1.5/24 'virtualMAC: true'
} >"$dir/config.yaml"
# What a killed keepalived has left: this group waits, the others do not.
ip link add vrrp.8 link eth1 address 00:00:5e:00:01:08 type macvlan mode private && ip link set vrrp.8 up || exit 1
"$triarch" agent --config "$dir/config.yaml" >"$dir/log" 2>&1 &

transitions() { json_of '[e["to"] for e in s["history"] if e["what"] == "state"]' "$triarch" status --socket "$dir/sock"; }
has() { ip -o addr show dev $1 up 2>/dev/null | grep -q " $2/"; }
all_there() { has vm4-ff-186a1 10.1.0.3 && has eth0 10.1.0.4 && has eth0 fe80::9 && has eth1 fe80::9; }
wait_for 10 all_there || bad "the start" "$(cat "$dir/log")"
out=$(ip -o link show type macvlan)
expect "VRID 255 on interface 100001: its macvlan has a name" 'vm4-ff-186a1.* 00:00:5e:00:01:ff'
out=$(ip -o addr show to fe80::9 | cut -d' ' -f2 | sort | xargs)
expect "one link-local address on two links" '^eth0 eth1$'
out=$(cat "$dir/log")
expect "another macvlan has the virtual MAC: named" "another macvlan interface already has the virtual MAC"
ip link del vrrp.8
freed() { has vmac4-8-100002 10.1.1.5 || has vm4-8-186a2 10.1.1.5 || has vm4-08-186a2 10.1.1.5; }
wait_for 20 freed && ok "it is gone: the group begins" || bad "it is gone" "$(ip -o link show type macvlan); $(tail -n 3 "$dir/log")"
changes=$(transitions) || exit 1

# The kernel's thread changes an address before the event loop logs that.
logged() { out=$(tail -n "$1" "$dir/log"); [[ $out =~ $2 ]]; } # LINES PATTERN
stays() { # WHAT PATTERN
	wait_for 5 all_there || bad "$1" "$(ip -o addr); $(tail -n 5 "$dir/log")"
	[ "$(transitions)" = "$changes" ] || bad "$1" "it moved: $(grep "state: " "$dir/log" | tail -n 3)"
	wait_for 5 logged 8 "$2"
	expect "$1" "$2"
}
ip link set vm4-ff-186a1 down
stays "the macvlan is set down: up again" "vm4-ff-186a1 was set down outside of triarch; it is up again"
# As a network manager does that configures the interface anew.
ip addr flush dev eth0
sleep 0.5 # half an interval
ip addr add 10.1.0.2/24 dev eth0
ip addr add fe80::2/64 dev eth0 nodad
stays "all addresses of the interface go and come back: no change of owner" "restored the VIP 10.1.0.4, which was missing from eth0"

ip link del vm4-ff-186a1
wait_for 10 all_there || bad "the macvlan is deleted" "$(cat "$dir/log")"
wait_for 5 logged 4 "the virtual MAC interface was removed"
expect "the macvlan is deleted: made again" "the virtual MAC interface was removed"

ip addr del 10.1.0.2/24 dev eth0
left() { ! has eth0 10.1.0.4; }
wait_for 5 left || bad "its own address is gone for good" "$(ip -o addr)"
wait_for 5 logged 4 "the interface has no primary address"
expect "its own address is gone for good: it leaves" "the interface has no primary address"
reported() { out=$("$triarch" status --socket "$dir/sock" -o json); [[ $out = *'"obstacle": "eth0 has no node IP'* ]]; }
wait_for 10 reported || bad "the group's obstacle" "$out"
expect "the groups on eth1 keep the node healthy" '^  "class": "healthy"'
is_case full || exit 0
kill $!
wait $!

# The kernel breaks off a long list of links when one comes or goes: `vip flush` asks again.
for i in $(seq 60); do ip link add a$i type veth peer name b$i || exit 1; done
(while :; do ip link add x0 type veth peer name x1 && sleep 0.01; ip link del x0; sleep 0.01; done) 2>/dev/null &
broken=0
for i in $(seq 150); do "$triarch" vip flush --config "$dir/config.yaml" >>"$dir/flush" 2>&1 || broken=$((broken + 1)); done
[ $broken = 0 ] && ok "links come and go: vip flush sees all of them" || bad "vip flush" "$broken of 150: $(grep triarch: "$dir/flush" | tail -n 1)"
