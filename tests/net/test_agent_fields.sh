#!/bin/bash
# What three fields of a configuration file do between agents on one network: clusterName, election, accept. The
# transport is sealed, and all have the same key, members and port.
# Level: ci, timed
. "$(dirname "$0")/agents.sh"
needs openssl python3
isolate "$@"
build_hosts 3

stop_all() {
	for i in $hosts; do
		runs $i || continue
		stop_agent $i
		unset "agent[$i]"
	done
}
sessions() { field $1 'sorted(m["name"] for m in s["members"] if m.get("session"))'; } # I
sessions_are() { [ "$(sessions $1)" = "$2" ]; }
dropped() { in_ns $1 awk 'NR > 1 { n += $NF } END { print n + 0 }' /proc/net/udp; } # I: by the filter of its sockets
drops() { [ "$(dropped $1)" -ge $2 ]; }                                            # I AT-LEAST
finds() { ip -n h$1 neigh show "$2" dev eth0 | grep -q lladdr; }                         # I ADDRESS
other_than() { for i in $hosts; do [ $i = $1 ] || { echo $i; return; }; done; }

make_key "$dir/vip.key"

# --- clusterName: n1 is of another cluster, though it has all that the others have
for i in $hosts; do
	configure_default $i </dev/null
	echo "clusterName: $([ $i = 1 ] && echo one || echo two)" >>"$dir/a$i/config.yaml"
	start_agent $i
done
of_the_others() { one_owner && ! owner_is 1; }
wait_for 10 of_the_others && wait_for 10 sessions_are 2 "['n3']" && wait_for 10 sessions_are 3 "['n2']" || bad clusterName "owners: $(owners), n2 hears $(sessions 2)"
wait_for 10 drops 1 20 && field_is 1 's["transports"][0]["received"]' 0 && sessions_are 1 '[]' && of_the_others &&
	ok "clusterName: two hear each other, and the third hears neither" "n1 dropped $(dropped 1) datagrams; n$(owners)has the address" ||
	bad clusterName "n1 dropped $(dropped 1) datagrams: $(field 1 's["transports"]')"
stop_agent 1
sed -i 's/^clusterName: .*/clusterName: two/' "$dir/a1/config.yaml"
start_agent 1
wait_for 10 sessions_are 1 "['n2', 'n3']" && of_the_others && ok "n1 with their name: it is one of them" || bad clusterName "n1 hears $(sessions 1)"
owner=$(owners)
other=$(other_than $owner)
for a in 10.77.0.100 fd77::100; do reaches $other $a || bad "accept: true" "$a does not answer"; done
stop_all

# --- election: priority: nobody is asked
for i in $hosts; do echo '  election: priority' | configure_default $i; done
start_agent 2
wait_for 10 owner_is 2 && ok "election: priority: alone of three members, and it has the address" || bad "election: priority" "$(owners)"
start_agent 3
wait_for 10 sessions_are 3 "['n2']" && wait_for 10 sessions_are 2 "['n3']" && owner_is 2 || bad "election: priority, two of three" "$(owners)"
stop_agent 2
wait_for 10 owner_is 3 && ok "the other one is alone then, and has it" || bad "election: priority, after SIGTERM" "$(owners)"
stop_all

# --- accept: false: neighbours find the address, and packets to it are not for this host
for i in $hosts; do echo '  accept: false' | configure_default $i; done
for i in $hosts; do start_agent $i; done
# A stall of the machine ends the lease, and moves the VIP during the three seconds of the probe.
resolves_but_drops() { # VIP
	wait_for 10 one_owner || return
	owner=$(owners)
	owner=${owner% }
	other=$(other_than $owner)
	ip -n h$other neigh flush dev eth0
	reaches $other 10.77.0.$owner || bad "accept: false" "n$owner's own address does not answer"
	! reaches $other $1 3 || fatal "accept: false" "$1 answers"
	finds $other $1 && owner_is $owner
}
for a in 10.77.0.100 fd77::100; do
	judged resolves_but_drops $a && ok "accept: false: $a is found, and takes no packets" ||
		bad "accept: false" "$a: $(ip -n h$other neigh show $a dev eth0), $(owners)"
done
