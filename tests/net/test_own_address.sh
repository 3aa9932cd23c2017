#!/bin/bash
# A virtual address that is on the interface already, put there by something else: it may be the host's own. Neither the
# agent nor `vip flush` removes it, ends its life, or takes others away with it; the agent says that it is there. What a
# killed agent has left goes.
# Level: ci, timed
. "$(dirname "$0")/fixture.sh"
needs ip
isolate "$@"

addresses() { ip -o addr show dev eth0 scope global | awk '{ print $4, / (dynamic|valid_lft [0-9]+sec)/ ? "for a while" : "for ever" }' | sort; }
agent() { # PATTERN [COMMAND...]: once it has said so; all that it says is in out
	local agent
	rm -f "$dir/log" # the last agent's: it may say the same
	"$triarch" agent --config "$dir/config.yaml" >"$dir/log" 2>&1 &
	agent=$!
	wait_for 10 grep -Eqs -- "$1" "$dir/log" || bad "the agent" "$(cat "$dir/log")"
	"${@:2}"
	kill $agent 2>/dev/null
	wait $agent 2>/dev/null
	out=$(cat "$dir/log")
}
has_stayed() {
	[ "$(addresses)" = "$before" ] || bad "$1" "was $before, is $(addresses)"
}

put() { # ADDRESS...: each perhaps with more of ip's words
	local a
	for a; do ip addr add $a dev eth0 $([[ $a != *:* ]] || echo nodad) 2>/dev/null; done
}

# WHAT VIP SAYS ADDRESS...: the interface has these, in this order; they are there ever after. more: of the configuration
stays() {
	local what=$1 vip=$2 says=$3
	own=("${@:4}")
	ip link del eth0 2>/dev/null
	ip link add eth0 type veth peer name other && ip link set other up && ip link set eth0 addrgenmode none up
	echo 0 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries
	put "${own[@]}"
	printf '%s\n' 'apiVersion: triarch.dev/v1alpha1' 'kind: AgentConfiguration' 'nodeName: n1' "socket: $dir/sock" "stateDir: $dir" 'vip:' \
		"  address: \"$vip\"" '  interface: eth0' '  transport: ip' '  election: priority' '  advertisementInterval: 100ms' ${more:+"  $more"} >"$dir/config.yaml"
	before=$(addresses)
	agent "$says"
	expect "$what: told of" "is already on eth0|has no node IP in the VIP's network"
	has_stayed "$what: the agent"
	"$triarch" vip flush --config "$dir/config.yaml" >"$dir/log" 2>&1 || bad "$what: vip flush" "$(cat "$dir/log")"
	has_stayed "$what: vip flush"
}
# As whoever configures the interface anew does it.
comes_back() { # WHAT SAYS
	anew() { ip addr flush dev eth0 2>/dev/null; sleep 0.1; put "${own[@]}"; sleep 0.5; }
	agent "$2" anew
	has_stayed "$1: gone for a moment while the agent runs"
}

stays "the interface's only address" 10.1.0.2/24 "has no node IP in the VIP's network" 10.1.0.2/24
stays "one of two" 10.1.0.3/24 "backup -> active" 10.1.0.2/24 10.1.0.3/24
comes_back "one of two" "backup -> active"
stays "the one that the host's own goes with" 10.1.0.3/24 "backup -> active" 10.1.0.3/24 10.1.0.2/24
stays "without a network" 10.1.0.3/24 "failed to add the VIP: Address already in use" 10.1.0.2/24 10.1.0.3/32
stays "IPv6" fd00:1::3/64 "failed to add the VIP: Address already in use" fd00:1::2/64 fd00:1::3/64 fe80::2/64
comes_back IPv6 "is already on eth0"
stays "as a DHCP client has it" 10.1.0.3/24 "failed to add the VIP: Address already in use" 10.1.0.2/24 \
	"10.1.0.3/32 noprefixroute valid_lft 3600 preferred_lft 3600"
more="virtualMAC: true" stays "beside a virtual MAC" 10.1.0.3/24 "failed to add the VIP: Address already in use" 10.1.0.2/24 10.1.0.3/24
stays "IPv6 without a network" fd00:1::3/64 "failed to add the VIP: Address already in use" fd00:1::2/64 fd00:1::3/128 fe80::2/64

ip addr del fd00:1::3/128 dev eth0
before=$(addresses)
kill_it() { kill -KILL $(</proc/$agent/task/$agent/children) $agent; } # with its cleaner
agent "backup -> active" kill_it
[ "$(addresses)" != "$before" ] || bad "the killed agent" "had no address"
agent "initialize -> backup"
expect "left by a killed agent: removed" "removed stale VIP fd00:1::3"
has_stayed "the agent after it"
