#!/bin/bash
# The holder sends new connections to the other API servers while only its own reads stall, and gives up the VIP if that lasts.
# It resets a diverted connection if its target fails. Host 4 is a client, and the holder's firewall does not admit host 5.
# tests/bench/gaps and lab/sick have the real API servers.
# Level: ci, timed
# Case ipv6: ci, timed
. "$(dirname "$0")/stalls.sh"
isolate "$@"

# Uses conntrack and the netfilter queue 98 like kube-network-policies, queues a packet, and gives no verdict.
queue_packet() {
	must in_ns "$owner" iptables -A OUTPUT -p udp --dport 9 -j NFQUEUE --queue-num 98
	must in_ns "$owner" nft "table inet policies { chain tracking { ct state new; }; }"
	in_ns "$owner" python3 -c '
import socket, struct, sys, time
queue = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, 12)
for kind, value in (1, struct.pack("!BxH", 1, 0)), (2, struct.pack("!IBxxx", 128, 2)):  # bind; copy packets
    body = struct.pack("!BBH", 0, 0, 98) + struct.pack("HH", 4 + len(value), kind) + value
    queue.send(struct.pack("IHHII", 16 + len(body), 3 << 8 | 2, 1, 0, 0) + body)
socket.socket(type=socket.SOCK_DGRAM).sendto(b"x", ("127.0.0.1", 9))
time.sleep(30)' &
	must wait_for 5 is_queued
}
is_queued() { in_ns "$owner" grep -E '^ *98 +[0-9]+ +1 ' /proc/net/netfilter/nfnetlink_queue; }

start_masters
must in_ns "$owner" nft "table inet firewall { chain in { type filter hook input priority 10; $family saddr ${prefix}5 tcp dport 6443 drop; }; }"
check "the holder serves its clients itself" prints "n$owner" client 4

# shellcheck disable=SC2086 # a list
reads_take 5 $hosts
pause 4
check "a stall of all API servers diverts nothing" lacks_table
check "and moves nothing" prints "$owner" holders
# shellcheck disable=SC2086
reads_take 0 $hosts
must wait_for 10 lacks_table
pause 2

reads_take 0.7 "$owner"
check_within 3 "while only the holder's reads are slow, a client reaches another master" is_diverted 4
client 4 hold >"$dir/held" &
check "a client that the holder's firewall rejects does not" prints $'broken\nbroken' eval 'client 5; client 5'
check "the members still reach the holder" prints "n$owner"$'\n'"n$owner" eval "client $((owner % 3 + 1)); client $((owner % 3 + 1))"
pause 2
reads_take 0 "$owner"
check_within 3 "the diversion ends with the stall" prints "n$owner" client 4
pause 3
check "the VIP has stayed" prints "$owner" holders
check "the rules stay for the open connection" has_table
check "which is unbroken" says '^n[0-9]$' xargs -a "$dir/held"

reads_take 60 "$owner"
check_within 5 "the VIP moves when no read completes" has_moved
check_within 3 "and the next holder resets the diverted connection" grep -q broken "$dir/held"
check_within 3 "the former holder has no rules" lacks_table

reads_take 0 "$owner"
must wait_for 60 all_healthy
owner=$(holders)
reads_take 0.7 "$owner"
must wait_for 5 has_table
queue_packet
reads_take 0 "$owner"
check_within 6 "without an open connection, the rules are removed" lacks_table
check "a packet that waits for a policy controller's verdict has not been dropped" is_queued

for verdict in drop reject; do
	must in_ns "$owner" nft "table inet router { chain forward { type filter hook forward priority 0; counter $verdict; }; }"
	reads_take 0.7 "$owner"
	must wait_for 5 has_table
	pause 0.5 # until both other masters are targets
	out=$(for _ in 1 2 3; do timeout=2.5 client 4; done | xargs)
	expect "a holder that ${verdict}s forwarded packets serves the clients" "^n$owner n$owner n$owner\$"
	check "after it has tried to divert them" says 'packets [1-9]' in_ns "$owner" nft list table inet router
	reads_take 0 "$owner"
	must in_ns "$owner" nft delete table inet router
	must wait_for 10 lacks_table
done

backup=$((owner % 3 + 1)) third=$(((owner + 1) % 3 + 1))
reads_take 0.7 "$backup"
pause 1.5 # until it reports that
reads_take 0.7 "$owner"
must wait_for 5 is_diverted 4
check "no connection goes to a master that stalls too" prints "n$third n$third n$third" eval 'for _ in 1 2 3; do client 4; done | xargs'
reads_take 0 "$backup"

hold_diverted
must ip -n h0 link set "port$target" down
check_within 5 "the holder resets a diverted connection when its target loses power" grep -q broken "$dir/held"
check "and keeps the VIP" prints "$owner" holders
check_within 3 "and logs the reset" grep -q 'reset 1 diverted connection' "$dir/a$owner/log"
