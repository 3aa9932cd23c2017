#!/bin/bash
# Transport ip, whose priorities alone tell who is fit: two agents with groups of many kinds. Each address has one owner, and
# leaves a node whose API server hangs whatever the priorities are and whoever may preempt; also where both hung and one is
# well again. Nobody becomes deaf by an MTU that was small for a while.
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
. "$here/services.sh"
needs ip openssl python3
isolate "$@"
build_hosts 2
make_ca

group() { # ADDRESS VRID PRIORITY MORE...
	printf '%s\n' "- address: $1" "  virtualRouterID: $2" "  priority: $3" '  transport: ip' '  election: priority' \
		'  advertisementInterval: 200ms'
	printf '  %s\n' "${@:4}"
}
# A macvlan can carry no virtual MAC; an IPv6 member has no way to another from the virtual MAC's interface.
for i in $hosts; do
	make_certificate $i
	ip -n h$i link add mv0 link eth0 type macvlan mode bridge && ip -n h$i link set mv0 up && ip -n h$i addr add 10.78.0.$i/24 dev mv0 || exit 1
	{
		printf 'vip:\n'
		p=(x 110 100) && group 10.77.0.101/24 1 ${p[i]} 'interface: eth0' 'preempt: health'
		p=(x 200 100) && group 10.77.0.102/24 2 ${p[i]} 'interface: eth0' 'preempt: always'
		p=(x 110 100) && group 10.77.0.103/24 3 ${p[i]} 'interface: eth0' 'preempt: never'
		p=(x 254 40) && group 10.77.0.104/24 4 ${p[i]} 'interface: eth0' 'preempt: health'
		p=(x 200 100) && group '"fd77::105/64"' 5 ${p[i]} 'interface: eth0' 'preempt: health'
		group '"fd77::106/64"' 6 ${p[i]} 'interface: eth0' 'preempt: health' 'virtualMAC: true' 'unicast: true' \
			'members: [{ name: n1, address: "fd77::1" }, { name: n2, address: "fd77::2" }]'
		group 10.78.0.107/24 7 ${p[i]} 'interface: mv0' 'preempt: health' 'virtualMAC: true'
		printf 'health:\n  apiServer: { endpoint: "https://10.77.0.%s:6443/livez", caFile: %s }\n' $i "$dir/ca.crt"
	} | configure $i
	start_service $i
done
everything="10.77.0.101 10.77.0.102 10.77.0.103 10.77.0.104 fd77::105 fd77::106 10.78.0.107"
has_all() { local a; for a in $everything; do owner_is $1 $a || return; done; } # I
where() { local a; for a in $everything; do echo "$a: n$(owners $a)"; done | xargs; }
all_at() { # WHAT I
	wait_for 20 has_all $2 && ok "$1" "n$2" || bad "$1" "wanted n$2: $(where); $(classes)"
}

start_agent 1
all_at "alone it has all" 1
start_agent 2
wait_for 10 is_class 2 healthy || bad "the second" "$(classes)"
pause 1.5 # a second owner would be there after less than four intervals
all_at "the second takes none" 1
echo 60 >"$dir/a1/slow"
all_at "its API server hangs: all are at the other" 2
echo 60 >"$dir/a2/slow"
wait_for 20 is_class 2 degraded || bad "both" "$(classes)"
rm "$dir/a1/slow"
all_at "both hang, one is well again: it has all" 1

# Below 1280 the kernel takes IPv6 off an interface, with its addresses and groups.
rm "$dir/a2/slow"
ip -n h2 link set eth0 mtu 1200
pause 0.5
ip -n h2 link set eth0 mtu 1500
ip -n h2 addr add fe80::2/64 dev eth0 nodad && ip -n h2 addr add fd77::2/64 dev eth0 nodad
wait_for 10 is_class 2 healthy || bad "the MTU" "$(classes)"
pause 2
all_at "a backup's MTU was small for a while: it still hears the owner" 1
