#!/bin/bash
# A host whose default router is a virtual one of two, over IPv6 and IPv4, with the virtual MAC. The backup discards what is
# sent to that MAC; the active says to be a router and advertises from its link-local address.
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
needs ip tcpdump python3
isolate "$@"

build_hosts 3 # 3 is the client; each of 1 and 2 has another network behind it
for h in 1 2; do
	ip -n h$h link add out type veth peer name behind && ip -n h$h link set out up && ip -n h$h link set behind up
	ip -n h$h addr add 10.2.0.1/24 dev out && ip -n h$h addr add fd02::1/64 dev out nodad
	in_ns $h sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding; echo 0 >/proc/sys/net/ipv6/conf/eth0/forwarding'
done
start() { # HOST PRIORITY ADDRESS ADDRESS: those of 1 and 2
	{
		echo vip:
		for address in 10.77.0.9/24 '"fd77::9/64", "fe80::9/64"'; do
			printf '%s\n' "- address: [$address]" '  interface: eth0' '  virtualRouterID: 7' '  transport: ip' '  election: priority' \
				"  priority: $2" '  advertisementInterval: 200ms' '  virtualMAC: true' "  members: [{name: n1, address: \"$3\"}, {name: n2, address: \"$4\"}]"
			set -- "$1" "$2" fd77::1 fd77::2
		done
	} | configure $1
	start_agent $1
}
becomes() { must wait_for 10 field_is $1 '[v["state"] for v in s["vips"]]' "['$2', '$2']"; } # HOST STATE
in_ns 3 tcpdump --immediate-mode -Z root -i eth0 -vnl "icmp6[0] == 136 or proto 112 or ip6 proto 112" >"$dir/heard" 2>"$dir/tcpdump3.log" &
must wait_for 30 grep -qs listening "$dir/tcpdump3.log"
start 1 200 10.77.0.1 10.77.0.2
becomes 1 active
start 2 100 10.77.0.1 10.77.0.2
becomes 2 backup

ip -n h3 route add default via 10.77.0.9
ip -n h3 route add default via fe80::9 dev eth0
for address in 10.77.0.9 fd77::9 10.2.0.1 fd02::1; do
	check "the client reaches $address" reaches 3 $address
done
must wait_for 10 grep -q "advertisement.* tgt is fe80::9" "$dir/heard"
must wait_for 10 grep -q " > ff02::12" "$dir/heard"
out=$(grep -A2 "advertisement.* tgt is fe80::9" "$dir/heard" | head -n 1)
expect "the active says to be a router" 'Flags \[router, override\]'
out=$(grep -o "[^ ]* > ff02::12" "$dir/heard" | sort -u)
expect "it advertises from its link-local address" '^fe80::[^ ]* > ff02::12$'

# To the virtual MAC, by way of the switch that does not know where it is: for a network behind both.
in_ns 2 tcpdump --immediate-mode -Z root -i out -ntl "arp or icmp6[0] == 135" >"$dir/forwarded" 2>"$dir/tcpdump2.log" &
must wait_for 30 grep -qs listening "$dir/tcpdump2.log"
ip -n h0 link set port1 down # who has it must not be the one who answers
in_ns 3 python3 - <<'PYTHON'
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
ends = socket.inet_aton("10.77.0.3") + socket.inet_aton("10.2.0.99")
head = struct.pack(">BBHHHBB", 0x45, 0, 28, 1, 0, 64, 17)
head += struct.pack(">H", checksum(head + b"\0\0" + ends)) + ends
s.send(bytes.fromhex("00005e000107") + own + b"\x08\x00" + head + udp)
ends = socket.inet_pton(socket.AF_INET6, "fd77::3") + socket.inet_pton(socket.AF_INET6, "fd02::99")
udp = udp[:6] + struct.pack(">H", checksum(ends + struct.pack(">II", 8, 17) + udp))
s.send(bytes.fromhex("00005e000207") + own + b"\x86\xdd" + struct.pack(">IHBB", 0x60000000, 8, 17, 64) + ends + udp)
PYTHON
sleep 0.3 # a neighbour is asked for at once
out=$(grep -cE "10\.2\.0\.99|fd02::99" "$dir/forwarded")
expect "the backup forwards nothing that is sent to the virtual MAC" '^0$'
becomes 2 active
for address in fd77::9 fd02::1; do
	check "then it is the active one: $address answers" reaches 3 $address
done
