#!/bin/bash
# Host 4 takes both VIPs without announcing them, and all three agents name it until it gives them up. The proxy on host 5, and the
# second card of each member, answer the holder's probes all the time, but are not a conflict. Nor are the announcements of the holder's own cards.
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
needs ip curl openssl python3
isolate "$@"
build_hosts 5
hosts="1 2 3"
mac=fe:00:00:00:00:04 # above the others, because the lowest is reported

status_of() { ctl "$1" status --config "$dir/none" --check; } # I
page() { in_ns "$1" curl -fsS "http://127.0.0.1:7645/$2"; }   # I PATH
conflicts_are() { field_is "$1" '" ".join(c["address"] + "=" + c["mac"] for c in s["addressConflicts"])' "$2"; } # I TEXT
probes() { grep -c . "$dir/proxy.log"; }

must ip -n h4 link set eth0 address $mac
must ip -n h5 link set eth0 address 02:00:00:00:00:05
must in_ns 5 sysctl net.ipv6.conf.all.{forwarding,proxy_ndp}=1 net.ipv6.neigh.eth0.proxy_delay=0
must ip -n h5 neighbour add proxy fd77::100 dev eth0
on_host=5 spawn proxy python3 "$here/arp_proxy.py"
make_key "$dir/vip.key"
for i in $hosts; do
	must ip -n h0 link add "second$i" up master br0 type veth peer name eth1 address "02:00:00:00:01:0$i" netns "h$i"
	must in_ns "$i" sysctl net.ipv4.conf.eth1.rp_filter=1 # it then answers only probes
	must ip -n "h$i" link set eth1 up
	configure_default "$i" <<<"metrics: 127.0.0.1:7645"$'\n'"stateDir: $dir/a$i"
done
must ip -n h4 address add 10.77.0.100/24 dev eth0
must ip -n h4 address add fd77::100/64 dev eth0 nodad
for i in $hosts; do start_agent "$i"; done
begun=$SECONDS

for i in $hosts; do
	check_within 60 "n$i reports both VIPs" conflicts_are "$i" "10.77.0.100=$mac fd77::100=$mac"
	run status_of "$i"
	check "its verdict names the host" exited 1 "^VIP group is degraded.*MAC address $mac. answers for the VIP 10.77.0.100"
	expect "and the other VIP follows" "^problem .*$mac.* fd77::100"
	check "so does its metric" prints_line "^triarch_vip_conflict_info.vip=\"fd77::100\",mac=\"$mac\". 1" page "$i" metrics
	check "and its status page" prints_line "$mac. answers .* Remove" page "$i" ''
done
holder=$(owners)
check "the holder counts the conflict" prints_line '^triarch_vrrp_conflicts_total.* [1-9]' page "${holder% }" metrics

must ip -n h4 address flush dev eth0 scope global
for i in $hosts; do check_within 60 "n$i is healthy when the host has given them up" status_of "$i"; done
check "the metric is gone" omits vip_conflict_info page 1 metrics
check "no log names the proxy or a second card" omits '02:00:00:00:0' cat "$dir"/a?/log
check "the proxy has answered" grep -qx 10.77.0.100 "$dir/proxy.log"
check "$(probes) ARP probes in $((SECONDS - begun)) s" test "$(probes)" -le $((8 + (SECONDS - begun) / 5))

holder=$(owners | xargs)
counted() { page "$holder" metrics | awk '/^triarch_vrrp_conflicts_total/ { n += $NF } END { print n + 0 }'; }
counted_is() { [ "$(counted)" = "$1" ]; } # NUMBER
claim() { must in_ns "$1" python3 "$here/claim.py" "$2" 10.77.0.100 fd77::100; } # I INTERFACE

must ip -n "h$holder" link add late link eth1 address 02:00:00:00:02:00 type macvlan
must ip -n "h$holder" link set late address 02:00:00:00:02:01 up
before=$(counted)
claim "$holder" eth1
claim "$holder" late
check "the holder's own cards are not counted, not even a new one" counted_is "$before"
must ip -n "h$holder" link set late netns h4
must ip -n h4 link set late up
claim 4 late
check_within 10 "but the same card is on another host" counted_is $((before + 2))
