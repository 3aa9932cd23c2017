#!/bin/bash
# Three clusters share one external etcd. Each keeps its own masters and VIP key, the first keeps the keys where earlier
# releases put them, and resetting one cluster leaves the others alone. `status` does not expect the masters in etcd.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd etcdctl python3
isolate "$@"
add_interface uplink
start_etcd shared 127.0.0.1
await_etcd

master() { # N NAME PREFIX: sets up a first master with the node IP 10.78.0.N
	ip address add "10.78.0.$1/24" dev uplink
	mkdir "$dir/$1"
	master_config "$2" "10.78.0.$1" "address: 10.78.0.10$1/24, interface: uplink" >"$dir/$1.yaml" \
		"apiServer: { extraArgs: [ { name: etcd-prefix, value: $3 } ] }" 'etcd: { external: { endpoints: [ "http://127.0.0.1:2379" ] } }'
	must "$triarch" init --root "$dir/$1" --config "$dir/$1.yaml"
}
joiner() { # N NAME PREFIX: a joining master has neither a list nor a key of its own
	master "$@"
	rm "$dir/$1"/etc/triarch/{members.json,vip.key}
}
reconcile() { for n; do out=$("$triarch" reconcile --root "$dir/$n" 2>&1) || bad "reconcile $n" "$out"; done; }
addresses() { out=$(grep -o '10\.78\.0\.[0-9]*' <<<"$out" | xargs); }
listed() { run etcd_ctl get "$1masters" && addresses; }
place() { echo "/triarch/clusters/$(printf %s "$1" | sha256sum | cut -c1-16)/"; }

master 1 master1 /prod
master 2 master1 /registry
master 3 master1 /test/
reconcile 1
run etcd_ctl del /triarch/owner # as an earlier release leaves it
reconcile 2 1 3 2 1 3
listed /triarch/
expect "the first cluster stays in /triarch/" '^10.78.0.1$'
listed "$(place registry)"
expect "the second has a place of its own" '^10.78.0.2$'
listed "$(place test)"
expect "the third, too" '^10.78.0.3$'
out=$(cat "$dir"/[123]/etc/triarch/members.json)
addresses
expect "each VIP has its own voter" '^10.78.0.1 10.78.0.2 10.78.0.3$'
out=$(sha256sum "$dir"/[123]/etc/triarch/vip.key | cut -c1-64 | sort -u | wc -l)
expect "... and its own key" '^3$'

joiner 4 master2 /prod
joiner 5 master2 test
joiner 6 master1 /adopted
reconcile 4 5 6
listed /triarch/
expect "a master joins the first cluster" '^10.78.0.1 10.78.0.4$'
listed "$(place test)"
expect "a master joins the third cluster" '^10.78.0.3 10.78.0.5$'
listed "$(place adopted)"
expect "a master with another prefix joins none of them" '^10.78.0.6$'
out=$(cat "$dir/5/etc/triarch/members.json")
addresses
expect "a joiner gets the voters of its own cluster" '^10.78.0.3( 10.78.0.5)?$'

master 7 master1 /prod
reconcile 7 1 4
listed /triarch/
expect "a second init with the same prefix does not disturb the first cluster" '^10.78.0.1 10.78.0.4$'

run etcd_ctl get /triarch/ --prefix --keys-only
others=$(grep -vF -e "$(place adopted)" <<<"$out" | xargs)
out=$("$client" reset "$dir/6" 2>&1)
expect "reset names the objects of its own cluster" 'del /adopted/ --prefix$'
run etcd_ctl get /triarch/ --prefix --keys-only
[ "$(xargs <<<"$out")" = "$others" ] || bad "reset removes the keys of its own cluster and no others" "$out"

# The agent has no --root, so the second cluster's files are laid over /etc.
mount -t overlay -o "lowerdir=$dir/2/etc:/etc" over /etc && mount --bind "$dir/2/var/lib" /var/lib && mkdir -p /run/triarch || exit 1
"$triarch" agent >"$dir/agent.log" 2>&1 &
wait_for 60 "$triarch" status >/dev/null 2>&1 || { cat "$dir/agent.log"; exit 1; }
run json_of 'len(s["members"]), len(s["etcdMembers"]["members"]), s["etcdMembers"]["differ"]' "$triarch" status
expect "status does not compare the masters with an external etcd's members" '^1 1 None$'
out=$("$triarch" status | grep -c "VIP's member list")
expect "... nor does its text" '^0$'
