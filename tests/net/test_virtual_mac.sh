#!/bin/bash
# A host whose default router is a virtual one of two, over IPv6 and IPv4, with the virtual MAC. The backup discards what is
# sent to that MAC; the active says to be a router and advertises from its link-local address.
# Level: ci, timed
set -u
. "$(dirname "$0")/alone.sh"
needs ip tcpdump python3
alone "$@"

in_ns() { ip netns exec "$@"; }
hosts="a b c" # c is the client; each of a and b has another network behind it
mkdir -p /run/netns
for h in 0 $hosts; do ip netns add $h && ip -n $h link set lo up || exit 1; done
ip -n 0 link add br0 type bridge mcast_snooping 0 && ip -n 0 link set br0 up
i=0
for h in $hosts; do
	i=$((i + 1))
	ip -n 0 link add port$h type veth peer name eth0 netns $h && ip -n 0 link set port$h master br0 up && ip -n $h link set eth0 up
	ip -n $h addr add 10.1.0.$i/24 dev eth0 && ip -n $h addr add fd01::$i/64 dev eth0 nodad || exit 1
done
for h in a b; do
	ip -n $h link add out type veth peer name behind && ip -n $h link set out up && ip -n $h link set behind up
	ip -n $h addr add 10.2.0.1/24 dev out && ip -n $h addr add fd02::1/64 dev out nodad
	in_ns $h sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding; echo 0 >/proc/sys/net/ipv6/conf/eth0/forwarding'
done
reached() { # ADDRESS: it answers, though nothing listens there
	in_ns c python3 -c 'import socket, sys
try:
    socket.create_connection((sys.argv[1], 1), 2)
except ConnectionRefusedError:
    pass' $1 2>"$dir/reached"
}
start() { # HOST PRIORITY ADDRESS ADDRESS: those of a and b
	mkdir "$dir/$1"
	{
		printf '%s\n' 'apiVersion: triarch.dev/v1alpha1' 'kind: AgentConfiguration' "nodeName: $1" "socket: $dir/$1/sock" "stateDir: $dir/$1" 'metrics: 127.0.0.1:7645' 'vip:'
		for address in 10.1.0.9/24 '"fd01::9/64", "fe80::9/64"'; do
			printf '%s\n' "- address: [$address]" '  interface: eth0' '  virtualRouterID: 7' '  transport: ip' '  election: priority' \
				"  priority: $2" '  advertisementInterval: 200ms' '  virtualMAC: true' "  members: [{name: a, address: \"$3\"}, {name: b, address: \"$4\"}]"
			set -- "$1" "$2" fd01::1 fd01::2
		done
	} >"$dir/$1/config.yaml"
	in_ns $1 "$triarch" agent --config "$dir/$1/config.yaml" >"$dir/$1/log" 2>&1 &
}
in_ns c tcpdump -Z root -i eth0 -vnl "icmp6[0] == 136 or proto 112 or ip6 proto 112" >"$dir/heard" 2>/dev/null &
until_ok 10 grep -q . "/proc/$!/net/packet" || exit 1
start a 200 10.1.0.1 10.1.0.2
actives() { [ "$(grep -c 'backup -> active' "$dir/a/log")" = 2 ]; }
until_ok 10 actives || bad "no active" "$(cat "$dir/a/log")"
start b 100 10.1.0.1 10.1.0.2
until_ok 10 grep -q "initialize -> backup: fd01::9" "$dir/b/log" || bad "no backup" "$(cat "$dir/b/log")"

ip -n c route add default via 10.1.0.9
ip -n c route add default via fe80::9 dev eth0
for address in 10.1.0.9 fd01::9 10.2.0.1 fd02::1; do
	reached $address && ok "the client reaches $address" || bad "$address" "$(tail -n 1 "$dir/reached")"
done
out=$(grep -A2 "advertisement.* tgt is fe80::9" "$dir/heard" | head -n 1)
expect "the active says to be a router" 'Flags \[router, override\]'
out=$(grep -o "[^ ]* > ff02::12" "$dir/heard" | sort -u)
expect "it advertises from its link-local address" '^fe80::[^ ]* > ff02::12$'

# To the virtual MAC, by way of the switch that does not know where it is: for a network behind both.
in_ns b tcpdump -Z root -i out -ntl "arp or icmp6[0] == 135" >"$dir/forwarded" 2>/dev/null &
until_ok 10 grep -q . "/proc/$!/net/packet" || exit 1
ip -n 0 link set porta down # who has it must not be the one who answers
in_ns c python3 - <<'PYTHON'
import socket
import struct

s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
s.bind(("eth0", 0))
own = s.getsockname()[4]


def checksum(data):
    n = sum(struct.unpack(f">{len(data) // 2}H", data))
    n = (n >> 16) + (n & 0xFFFF)
    return ~(n + (n >> 16)) & 0xFFFF


udp = struct.pack(">HHHH", 9, 9, 8, 0)
ends = socket.inet_aton("10.1.0.3") + socket.inet_aton("10.2.0.99")
head = struct.pack(">BBHHHBB", 0x45, 0, 28, 1, 0, 64, 17)
head += struct.pack(">H", checksum(head + b"\0\0" + ends)) + ends
s.send(bytes.fromhex("00005e000107") + own + b"\x08\x00" + head + udp)
ends = socket.inet_pton(socket.AF_INET6, "fd01::3") + socket.inet_pton(socket.AF_INET6, "fd02::99")
udp = udp[:6] + struct.pack(">H", checksum(ends + struct.pack(">II", 8, 17) + udp))
s.send(bytes.fromhex("00005e000207") + own + b"\x86\xdd" + struct.pack(">IHBB", 0x60000000, 8, 17, 64) + ends + udp)
PYTHON
sleep 0.3 # a neighbour is asked for at once
out=$(grep -cE "10\.2\.0\.99|fd02::99" "$dir/forwarded")
expect "the backup forwards nothing that is sent to the virtual MAC" '^0$'
became() { [ "$(grep -c 'backup -> active' "$dir/b/log")" = 2 ]; }
until_ok 10 became || bad "no successor" "$(cat "$dir/b/log")"
for address in fd01::9 fd02::1; do
	reached $address && ok "then it is the active one: $address answers" || bad "$address" "$(tail -n 1 "$dir/reached")"
done
exit $failed
