#!/bin/bash
# Virtual routers of three makers in one group: triarch on host 1, keepalived on 2, FRR's vrrpd on 3; 4 is a client. Versions
# 2 and 3, IPv4 and IPv6 (FRR's version 2 has no IPv6, nor has the RFC's), multicast, unicast, virtual MACs; ours
# above the others, between them and below. All groups run at once, so that each step (start, stop, crash,
# return) is one for all of them. The bridge snoops: whoever is in no multicast group hears nothing of it.
#
# usage: test_interop.sh     KEEP=1: keep the logs
# Level: default, timed
. "$(dirname "$0")/groups.sh"
. "$here/makers.sh"
needs keepalived python3 tcpdump
[ -x /usr/lib/frr/vrrpd ] || { echo "skipped: needs frr"; exit 77; }
isolate "$@"

# below: another maker's router has it while that one is there; above: ours has.
below=() above=()
declare -A heir=() what=()
both() { # NAME VRID FAMILY VERSION [LINE...]: VRID ours below keepalived, VRID + 1 ours above
	group $2 $3 $4 "100 200 -" "preempt: always" "${@:5}"
	group $(($2 + 1)) $3 $4 "250 100 -" "preempt: always" "${@:5}"
	below+=($2) above+=($(($2 + 1))) heir[$2]=2 heir[$(($2 + 1))]=2 what[$2]=$1 what[$(($2 + 1))]=$1
}
three() { # NAME VRID FAMILY VERSION: of all makers
	group $2 $3 $4 "150 200 100" "preempt: always"
	group $(($2 + 1)) $3 $4 "150 100 200" "preempt: always"
	group $(($2 + 2)) $3 $4 "250 200 150" "preempt: always"
	group $(($2 + 3)) $3 $4 "250 150 200" "preempt: always"
	below+=($2 $(($2 + 1))) above+=($(($2 + 2)) $(($2 + 3)))
	heir[$2]=2 heir[$(($2 + 1))]=3 heir[$(($2 + 2))]=2 heir[$(($2 + 3))]=3
	for v in $2 $(($2 + 1)) $(($2 + 2)) $(($2 + 3)); do what[$v]=$1; done
}
three "v3 ipv4" 40 4 3
three "v3 ipv6" 44 6 3
three "v2 ipv4" 48 4 2
both "v3 ipv4 unicast" 60 4 3 "unicast: true" "$(members 4 1 2)"
both "v3 ipv6 unicast" 62 6 3 "unicast: true" "$(members 6 1 2)"
both "v2 ipv4 unicast" 64 4 2 "unicast: true" "$(members 4 1 2)"
both "v3 ipv4 virtual MAC" 66 4 3 "virtualMAC: true"
both "v3 ipv6 virtual MAC" 68 6 3 "virtualMAC: true"

others_have() { local v; for v; do has_group ${heir[$v]} $v || return 1; done; }
as_ranked() { others_have "${below[@]}" && now_has 1 "${above[@]}"; }
all_ours() { now_has 1 "${groups[@]}"; }
all_others() { others_have "${groups[@]}"; }
step() { # NAME COMMAND...: within what version 2 needs, with intervals of a second
	local v vips
	case=$1
	await 20 "${@:2}" && return
	for v in "${groups[@]}"; do
		vips_of $v
		printf '        %s %-22s priorities %s %s %s, sent by %s, on %s %s\n' $v "${what[$v]}" ${priority[1.$v]} ${priority[2.$v]} \
			${priority[3.$v]} ${speaks[$v]:--} ${has[${vips[0]}]:--} ${has[${vips[1]}]:--}
	done
	ip -n h1 neigh show dev eth0 | sed 's/^/        n1 knows /'
	ip -n h2 neigh show dev eth0 | sed 's/^/        n2 knows /'
	ip netns exec h0 bridge mdb show | sed 's/^/        /'
	fail "not every group has the owner it should"
}
# Why ours did what it did, in each of these groups since the mark.
each_says() { # REASON VRID...
	local v vips
	for v in "${@:2}"; do
		vips_of $v
		wait_for 5 said 1 ": ${vips[0]}: $1" || fail "$v ${what[$v]}: ours did not say \"$1\""
	done
}
none_says() { # TRANSITION VRID...
	local v vips
	for v in "${@:2}"; do
		vips_of $v
		! said 1 "$1: ${vips[0]}: " || fail "$v ${what[$v]}: ours went $1"
	done
}
silence() { rest 1; } # until every backup would have taken over: those of higher priority already have

start_others() { start_keepalived 2; start_frr 3; }
end_others() { end_agent 2; end_agent 3; } # as their makers end them, which sends priority 0
kill_others() {                            # their cables are cut first, so nothing they do is seen
	ip -n h0 link set port2 down
	ip -n h0 link set port3 down
	{ kill -KILL ${pid[2]} ${pid[3]} $(cat "$dir/vrrp2.pid"); wait ${pid[2]} ${pid[3]}; } 2>/dev/null
	unset "pid[2]" "pid[3]"
	ip -n h2 -4 address flush to 0.0.0.0/0 # keepalived may have died before it removed its addresses
	ip -n h2 -6 address flush to ::/0
}

# With virtual MACs on both sides the MAC that answers never changes.
vmacs=(66 67 68 69)
client_talks() { # as it sends, it asks who has the address
	local v vips
	for v in "${vmacs[@]}"; do vips_of $v; echo "${vips[1]}"; done | in_ns 4 python3 -c 'if True:
		import socket, sys
		for a in sys.stdin.read().split():
		    socket.socket(socket.AF_INET6 if ":" in a else socket.AF_INET, socket.SOCK_DGRAM).sendto(b"x", (a, 9))'
}
client_knows() {
	local v vips known
	known=$(ip -n h4 neigh show dev eth0)
	for v in "${vmacs[@]}"; do vips_of $v; grep -q "^${vips[1]} .*$(virtual_mac $v)" <<<"$known" || return 1; done
}
by_virtual_mac() { client_talks; wait_for 5 client_knows || fail "the client knows $(ip -n h4 neigh show dev eth0 | tr '\n' ';')"; }

build_hosts 4
ip -n h0 link set br0 type bridge mcast_snooping 1 mcast_querier 1 mcast_igmp_version 3 mcast_mld_version 2 mcast_startup_query_interval 50
configure 1
start_witness 1+ 2+ 3 || { bad witness "does not start"; exit 1; }
unseen=3 # its macvlans have the addresses always
start_zebra 3 || { bad FRR "zebra does not start"; exit 1; }

ip -n h4 route add 10.88.0.0/24 dev eth0
# keepalived leaves this to who runs it; else the interface speaks for its macvlans with its own MAC.
in_ns 2 sh -c 'cd /proc/sys/net/ipv4/conf/eth0 && echo 1 >arp_ignore && echo 2 >arp_announce'

# keepalived sends for its own virtual MACs from fe80::2, too: ours would learn one of these, and speak past its other groups.
ip -n h1 neigh replace fe80::2 lladdr "$(in_ns 2 cat /sys/class/net/eth0/address)" nud permanent dev eth0

start_others
step "keepalived and FRR elect" all_others
by_virtual_mac
ok "$case" "${#groups[@]} groups"

mark
start_agent 1
step "ours starts" as_ranked
each_says "the active router has a lower priority" "${above[@]}"
by_virtual_mac
silence
as_ranked || step "ours starts, later" as_ranked
none_says "-> active" "${below[@]}"
ok "$case" "preempts in ${#above[@]} groups, is backup in ${#below[@]}"

# Answers leave by the parent, whose own questions must not name the address as their sender: the client would learn
# another MAC from them.
ip -n h1 neigh flush dev eth0
by_virtual_mac
rest 1
client_knows || fail "the client has learned another MAC: $(ip -n h4 neigh show dev eth0 | tr '\n' ';')"
ok "virtual MACs answer, of either maker" "${#vmacs[@]} groups"

# The bridge forgets memberships with the cable: ours are told again, or nothing is heard any more.
mark
ip -n h0 link set port1 down
step "the cable of ours is cut" all_others
each_says "link down" "${groups[@]}"
ok "$case" "the others take over"
mark
cut=$(now)
ip -n h0 link set port1 up
step "it is back" as_ranked
silence
as_ranked || step "it is back, later" as_ranked
for v in "${below[@]}"; do
	has_line $v unicast || none_says "-> active" $v # a unicast sender first has to find ours again
done
for g in 224.0.0.18 ff02::12; do
	awk -v from=$cut -v g=$g '$1 > from && $2 == "joins" && $3 == 1 && $4 == g { n = 1 } END { exit !n }' "$dir/witness" || fail "$g was not joined again"
done
ok "$case" "joined again, and hears the others"

mark
end_others
step "keepalived and FRR stop" all_ours
each_says "the active router gave up (priority 0)" "${below[@]}"
by_virtual_mac
ok "$case" "ours takes over"

mark
start_others
step "they return" as_ranked
each_says "another router has a higher priority" "${below[@]}"
none_says "active -> backup" "${above[@]}"
ok "$case" "ours yields in ${#below[@]} groups, stays in ${#above[@]}"

end_agent 1 || fail "ours ended with status $?"
step "ours stops" all_others
[ -z "$(ip -n h1 -o link show type macvlan)" ] || fail "the macvlans were left behind"
ok "$case" "the others take over"

start_agent 1
step "ours returns" as_ranked
mark
kill_others
step "keepalived and FRR are killed" all_ours
each_says "no advertisement from an active router" "${below[@]}"
ok "$case" "ours takes over"

# Whoever is stricter than the other would complain.
case="nobody complains"
omits 'dropped:|advertises' cat "$dir/1" || fail "ours does: $out"
must grep -hv 'lower priority' "$dir/2" "$dir/3"
! grep -iE 'invalid|bogus|mismatch|checksum|unexpected|incorrect|discard' <<<"$out" || fail "another does"
ok "$case"
