# Three members, and $workers simulated workers with $services Services each (simnodes.py).
#
# The kernel of host 4 answers for all workers. No controller manager runs, so only the members change the objects. No agent
# runs and no Lease is renewed, so nothing but the probes keeps a node from a verdict.
# shellcheck disable=SC2154 # the caller sets workers, and may change services
. "$(dirname "${BASH_SOURCE[0]}")/../net/node_loss.sh"

simulator=$(realpath "$(dirname "${BASH_SOURCE[0]}")/simnodes.py")
services=10

simulate() { in_ns 4 python3 "$simulator" "$1" "$dir/admin.pem" "$workers" "$services"; } # COMMAND
members_watch() { [ "$(grep -ls 'watching the nodes' "$dir"/member?.log | wc -l)" = 3 ]; }

start_simulation() {
	local i
	build_hosts 4
	start_api_with_etcd
	must ip -n h4 route add local 10.78.0.0/16 dev lo
	must in_ns 4 nft 'add table ip power; add chain ip power off { type filter hook prerouting priority 0; }'
	must simulate create
	simulate run >"$dir/simulator.log" 2>&1 &
	for i in 1 2 3; do
		must ip -n "h$i" route add 10.78.0.0/16 via 10.77.0.4
		start_member "$i" enabled
	done
	must wait_for 300 members_watch
}

power_off() { # COUNT: the first workers
	must in_ns 4 nft add rule ip power off ip daddr "10.78.0.0-10.78.$((($1 - 1) / 250)).$((($1 - 1) % 250 + 1))" drop
}

are_withdrawn() { # COUNT: by the logs of the members
	[ "$(grep -hE 'is down: .*(are withdrawn|marked as not ready)' "$dir"/member?.log | cut -d' ' -f1 | sort -u | wc -l)" -ge "$1" ]
}
