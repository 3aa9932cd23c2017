#!/bin/bash
# While the kernel's RTNL lock is held for about 4 s, as it is when many pods are deleted, no address moves, the agents feed
# systemd's watchdog, and no request fails. A holder that loses its lease meanwhile cannot remove the VIP, and reports that.
#
# Hosts 1 to 3 lease a VIP and Service addresses of both families. Hosts 4 and 5 run plain VRRP with a virtual MAC, and have
# another group that keeps looking for its interface. Host 6 is the client. The lock is the machine's, so it stalls other tests.
# Level: ci, exclusive
. "$(dirname "$0")/agents.sh"
needs curl openssl python3 nft
isolate "$@"
build_hosts 6
hosts="1 2 3 4 5"
addresses=(10.77.0.100 fd77::100 10.77.0.200 10.77.0.201 fd77::200 fd77::201 fd77::202 fd77::203 10.77.0.110 fd77::110)
last_cpu=$(python3 -c 'import os; print(max(os.sched_getaffinity(0)))') # see rtnl.py
refresh_margin_ms=5000 # the lifetime of an address, less the time between two refreshes

make_key "$dir/vip.key"
overlay_etc
mkdir -p /etc/triarch
members_json 1 n 10.77.0. 3 >/etc/triarch/members.json
for i in 1 2 3; do
	must in_ns "$i" sysctl net.ipv{4,6}.conf.all.forwarding=1
	configure_default "$i" <<-END
		health: { apiServer: { enabled: false }, etcd: { enabled: false }, kubelet: { enabled: false }, clock: { enabled: false } }
		stateDir: $dir/a$i
		serviceAddresses: [10.77.0.200-10.77.0.201, "fd77::200-fd77::203"]
	END
	{
		echo ---
		kubeadm_config "n$i" "10.77.0.$i" 'kubernetesVersion: v1.34.3' \
			'networking: { podSubnet: "10.244.0.0/16,fd44::/48", serviceSubnet: "10.96.0.0/12,fd96::/112" }'
	} >>"$dir/a$i/config.yaml"
done
for i in 4 5; do
	configure "$i" <<-END
		vip:
		- { address: [10.77.0.110/24, "fd77::110/64"], interface: eth0, transport: ip, virtualRouterID: 7, virtualMAC: true,
		    advertisementInterval: 100ms }
		- { address: 10.78.0.110/24, interface: absent, transport: ip, virtualRouterID: 8 }
	END
done

helper() { spawn "$1" ip netns exec "h$2" python3 "$here/rtnl.py" "${@:3}"; must wait_for 20 grep -qs ready "$dir/$1.log"; } # NAME HOST ARGUMENT...
result() { kill "${pid[$1]}"; wait "${pid[$1]}"; out=$(tail -n 1 "$dir/$1.log"); }                                          # NAME
for i in $hosts; do
	helper "watchdog$i" "$i" watchdog "$dir/a$i/notify"
	NOTIFY_SOCKET=$dir/a$i/notify WATCHDOG_USEC=1000000 start_agent "$i"
	ip netns exec "h$i" taskset -c "$last_cpu" chrt --rr 1 python3 "$here/service_client.py" serve "n$i" 6443 &
	disown
done

placement() { local one; for one in "${addresses[@]}"; do one_owner "$one" && owners "$one" || return; done; }
is_steady() { local before; before=$(placement) && pause 2.5 && [ "$(placement)" = "$before" ]; }
transitions() { cat "$dir"/a?/log | grep -E -- '(-> active|active ->)'; }
late_removals() { in_ns "$1" curl -s http://127.0.0.1:7645/metrics | awk '$1 == "triarch_lease_late_removals_total" { print $2 }'; } # I
must wait_for 30 is_steady

# The time for a number of pairs varies, so each attempt corrects the last one. It grows a little faster than that number.
pairs=3000 held_ms=0 all_held=
pairs_for() { awk -v ms="$1" -v n="$pairs" -v took="$held_ms" 'BEGIN { f = (ms / (took + 1)) ^ 0.8; printf "%d", n * (f < 3 ? f : 3) }'; } # MS
hold_for_4_s() {
	for _ in 1 2 3 4; do
		must python3 "$here/rtnl.py" hold "$pairs"
		held_ms=${out##*$'\n'}
		all_held+=" $held_ms"
		[ "$held_ms" -lt 3300 ] || return 0
		pairs=$(pairs_for 4000)
	done
}

monitors=()
for i in $hosts; do
	ip -n "h$i" -o monitor address >>"$dir/events" &
	monitors+=($!)
done
# The packet filter of the Service addresses admits only Services, so the client asks the VIPs.
helper client 6 client 10.77.0.100 fd77::100 10.77.0.110 fd77::110
before=$(transitions) placed=$(placement)
hold_for_4_s
pause 0.5
check "the lock was held for longer than a lease and the watchdog's period" [ "$held_ms" -gt 1500 ]
is "no address moves (lock held for$all_held ms)" "$(diff <(echo "$before") <(transitions) | head -n 4)$(placement)" "$placed"
kill "${monitors[@]}"
# A machine that is slower than calculated may hold the lock for longer than the addresses can outlast.
[ "$held_ms" -ge $refresh_margin_ms ] || is "no address expires" "$(grep -c ^Deleted "$dir/events")" 0
result client
[ "$held_ms" -ge $refresh_margin_ms ] || expect "no request fails (${out% *} requests)" '^[1-9][0-9]+ 0$'
for i in $hosts; do
	result "watchdog$i"
	check "n$i feeds the watchdog (longest gap: $out ms)" below "$out" 1000
done

# The voters stop while the lock is held.
read -r owner _ <<<"$(owners)"
voters=$(for i in 1 2 3; do [ "$i" = "$owner" ] || echo "${agent[$i]}"; done)
is "no late removal so far" "$(late_removals "$owner")" 0
spawn hold python3 "$here/rtnl.py" hold "$(pairs_for 1800)"
must wait_for 60 grep -qs held "$dir/hold.log"
xargs kill -STOP <<<"$voters"
wait "${pid[hold]}"
check_within 5 "a lease that expires meanwhile: the log names the cause" \
	grep -Eq '^triarch-agent: the kernel took [0-9]+ ms to remove the VIP, .* after its lease had expired. Its RTNL lock' "$dir/a$owner/log"
is "the metric counts it" "$(late_removals "$owner")" '[1-7]'
is "the VIP has been removed" "$(owners)" ''
xargs kill -CONT <<<"$voters"
check_within 10 "every address has one holder again" placement
