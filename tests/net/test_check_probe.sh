#!/bin/bash
# The path probe of `triarch check` over IPv4 and IPv6: host 2 is healthy, host 3 silently drops large packets,
# and host 4 is behind a router that reports its small MTU. tests/lab/test_check.sh tests the whole command.
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
needs nft
isolate "$@"
build_hosts 4

reads() { # WHAT POSITION READING: of both families
	is "$1" "$(grep -o '[0-9][0-9,]*[0-9]' "$dir/results" | sed -n "$((2 * $2 - 1)),+1p" | xargs)" "$3 $3"
}

in_ns 3 nft 'table inet fault { chain input { type filter hook input priority 0; meta length > 1397 drop; }; }'
in_ns 1 sysctl -q net.ipv4.ping_group_range='0 0'
in_ns 2 sysctl -q net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
ip -n h2 link add narrow mtu 1300 up type veth peer name narrow mtu 1300 netns h4
ip -n h4 link set narrow up
in_ns 4 sysctl -q net.ipv4.conf.{all,narrow}.rp_filter=0
in_ns 1 sysctl -q net.ipv4.conf.{all,eth0}.rp_filter=0
for i in 2 4; do
	ip -n "h$i" addr add "10.78.0.$i/24" dev narrow
	ip -n "h$i" addr add "fe80::$i/64" dev narrow nodad
	ip -n "h$i" addr add "fd78::$i/64" dev narrow nodad
done
ip -n h1 route add 10.78.0.0/24 via 10.77.0.2
ip -n h1 route add fd78::/64 via fd77::2
for i in 2 3 4; do
	ip netns exec "h$i" "$triarch" check-probe --serve >"$dir/server$i" &
	wait_for 60 test -s "$dir/server$i" || bad "server $i" "it does not start"
done

probes=()
for address in 10.77.0.2 fd77::2 10.77.0.3 fd77::3 10.78.0.4 fd78::4; do probes+=(path "$address" 7648); done
in_ns 1 "$triarch" check-probe --results "$dir/results" "${probes[@]}" tcp 10.77.0.2 1 tcp fd77::2 1 newer a 0 newer b 0
reads "full-size packets get through" 1 1,1500,1500,1500
reads "a silent size limit is found exactly" 2 1,1500,1397,1500
reads "path MTU discovery is recognized" 3 1,1500,1300,1300
reads "a closed port is refused" 4 3,0,0,0
reads "a probe of a newer release stays untested" 5 0,0,0,0
