#!/bin/bash
# A connection whose first SYN went to a dead endpoint reaches a live one after the withdrawal. Host 1 is a node with rules like
# kube-proxy's, host 2 a client, host 3 the live endpoint, and host 4 the dead one. lab/node_loss covers the real kube-proxy, and workers.
# Level: ci, timed
. "$(dirname "$0")/node_loss.sh"
needs nft
isolate "$@"
build_hosts 4

show_state() { in_ns 1 cat /proc/net/nf_conntrack; }
forward_to() { # I
	must in_ns 1 nft "flush chain inet proxy service; add rule inet proxy service tcp dport 80 dnat ip to 10.77.0.$1:8080
		add rule inet proxy service tcp dport 80 dnat ip6 to [fd77::$1]:8080"
}
connect() { # I ADDRESS PORT: stays connected
	ip netns exec "h$1" bash -c "exec 3<>/dev/tcp/$2/$3 && exec sleep 600" &
}
has_entries() { # COUNT STATE PORT SECONDS: with more time left than that
	[ "$(in_ns 1 cat /proc/net/nf_conntrack | awk "/ $2 .* dport=$3 / && \$5 >= $4" | wc -l)" = "$1" ]
}
has_policies() { [ "$(in_ns 1 nft list ruleset | grep -c "$2")" = "$1" ]; } # COUNT REGEX

must in_ns 1 sysctl net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
must in_ns 1 nft 'table inet proxy {
	chain service { }
	chain in { type nat hook prerouting priority -100; jump service; }
	chain own { type nat hook output priority -100; jump service; }
	chain out { type nat hook postrouting priority 100; meta l4proto tcp masquerade fully-random; }
}'
must in_ns 4 nft 'table inet dead { chain in { type filter hook input priority 0; meta l4proto tcp drop; }; }'
ip netns exec h3 python3 -c 'import signal, socket
s = socket.create_server(("", 8080), family=socket.AF_INET6, dualstack_ipv6=True); print(flush=True); signal.pause()' >"$dir/listening" &
configure_member 1 report
create_credentials "$dir/member1/config.yaml"
start_member 1 enabled
must wait_for 60 test -s "$dir/listening"
wait_for 30 has_policies 2 'ct timeout set'

forward_to 4
for i in 1 2; do
	for address in 10.77.0.1 fd77::1; do connect $i $address 80; done
done
connect 1 10.77.0.4 443
check_within 30 "forwarded and local connections of both families hang" has_entries 4 SYN_SENT 80 0
forward_to 3
check_within 30 "after the withdrawal, they reach the live endpoint" has_entries 4 ESTABLISHED 80 3600
check_within 30 "other connections keep the host's timeout" has_entries 1 SYN_SENT 443 30

must in_ns 1 sysctl net.netfilter.nf_conntrack_tcp_timeout_close_wait=47
configure_member 1 enabled # saves the wait for the next check
check_within 30 "the policy follows the sysctls that kube-proxy sets" has_policies 2 'close_wait *: 47'
in_ns 1 nft list table ip triarch_failover >"$dir/saved"
check_within 30 "nft can load a saved copy of the table" in_ns 2 nft -f "$dir/saved"
configure_member 1 report
check_within 30 "another mode removes the tables" has_policies 0 triarch_failover
check_within 30 "established connections are untouched" has_entries 4 ESTABLISHED 80 3600
