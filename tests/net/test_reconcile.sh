#!/bin/bash
# The list of the virtual address's members kept in step with a real etcd (lease rule 12): three masters' trees, whose
# members are three etcds. Who joins, who leaves, who is lost; a generation waits until the one before it has arrived.
# Level: ci, untimed
. "$(dirname "$0")/fixture.sh"
needs etcd openssl
isolate "$@"
for i in 1 2 3; do ip address add 10.78.0.$i/24 dev lo; done

call() { out=$("$client" reconcile "$dir/$1" "$2"); }
until_etcd() { wait_for 60 call_etcd "$@" || fatal "$*" "$out"; } # VERB ARGUMENT
start_member() { # N STATE MEMBER...: N listens at 10.78.0.N, the first for everybody's questions too
	etcd_pki=$dir/$1/pki/etcd start_etcd host$1 10.78.0.$1 --initial-cluster-state $2 $(initial_cluster host https://10.78.0. "${@:3}") \
		--listen-client-urls "https://10.78.0.$1:2379$([ $1 != 1 ] || echo ,https://127.0.0.1:2379)" \
		--strict-reconfig-check=false # it wants 5 s between two members
}
tree() { # N
	etcd_tree "$dir/$1" host$1 10.78.0.$1
	# All hosts' etcds dial from one address here, and etcd looks for the caller's in its certificate.
	openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$dir/$1/pki/etcd/peer.key" -subj "/CN=host$1" \
		-CA "$dir/$1/pki/etcd/ca.crt" -CAkey "$dir/$1/pki/etcd/ca.key" -x509 -days 2 -out "$dir/$1/pki/etcd/peer.crt" \
		-addext subjectAltName=IP:10.78.0.1,IP:10.78.0.2,IP:10.78.0.3 -addext extendedKeyUsage=serverAuth,clientAuth 2>/dev/null
	master_config host$1 10.78.0.$1 'address: 10.78.0.100/24, interface: lo' >"$dir/$1/etc/triarch/config.yaml"
}
gen() { python3 -c 'import json,sys; d=json.load(open(sys.argv[1])); print(d["gen"], *[m["name"] for m in d["members"]])' "$dir/$1/etc/triarch/members.json"; }

etcd_pki=$dir/1/pki/etcd
for i in 1 2 3; do tree $i; done
call 1 once
expect "etcd does not answer" '^EAGAIN: '
start_member 1 new 1
await_etcd
call 1 once
expect "no list anywhere: nothing to do" '^0$'
call 2 fetch
expect "a joiner finds no list yet" '^ENOENT: '
members_json 1 host 10.78.0. 1 >"$dir/1/etc/triarch/members.json"
call 1 once
expect "the first master's list goes to etcd" '^copied member list generation 1 from this machine to etcd'
call 1 once
expect "a second look changes nothing" '^0$'

join() { # N MEMBER...
	until_etcd add-learner "https://10.78.0.$1:2380"
	local id=$(sed -n 's/^added //p' <<<"$out")
	start_member "$1" existing "${@:2}"
	call "$1" enter
	expect "host$1, a learner, is not listed" '^0 this machine is not a voting etcd member'
	until_etcd promote "$id"
}
join 2 1 2
call 2 fetch
out=$(gen 2)
expect "host2 has the list as it is" '^1 host1$'
call 2 enter
expect "host2 enters" '^1$'
out=$(gen 2)
expect "and has it on disk" '^2 host1 host2$'
call 2 enter
expect "entering again changes nothing" '^1$'
out=$(gen 1)
expect "host1 does not know yet" '^1 host1$'

join 3 1 2 3
call 3 fetch
call 3 enter
expect "host3 waits: host1, the majority of generation 1, has it not" '^0 only 0 of the 1 members from before'
call 1 once
expect "host1 follows" 'now has 2 members \(generation 2\)'
call 3 enter
expect "host3 enters" '^1$'
call 2 leave
expect "host2 must wait: of generation 2 nobody has generation 3" '^0 only 0 of the 2 members from before'
call 1 once
call 2 leave
expect "one of two is enough: host2 is out, the others do not know" 'generation 4'
call 2 leave
expect "it waits until a majority of those that stay has the list" '^0 only 0 of the 2 remaining members'
call 1 once
call 2 leave
expect "one of two is not enough" '^0 only 1 of the 2 remaining members'
call 3 once
call 2 leave
expect "now it may go" '^1$'
out=$(gen 2)
expect "its own file says so" '^4 host1 host3$'

# The key, the same on both: host1's goes to etcd, host3 gets it; then a new one in three steps.
keys() { sha256sum "$dir"/[13]/etc/triarch/vip.key 2>/dev/null | cut -c1-64 | sort | uniq -c | awk '{ printf "%s ", $1 }'; cut -d' ' -f1,2 "$dir/$1/etc/triarch/vip.key" | tr '\n' ';'; }
first=$(openssl rand -hex 32)
(umask 027; echo "send 1 $first" >"$dir/1/etc/triarch/vip.key")
member_id() { python3 -c 'import json,sys; print(*(m["id"] for m in json.load(open(sys.argv[1]))["members"] if m["name"] == sys.argv[2]))' "$dir/1/etc/triarch/members.json" "$1"; }
etcd_call delete "/triarch/vip/box/$(member_id host3)" # as with a version that seals nothing
call 1 once
out=$(etcd_call get /triarch/vip/keys)
expect "the key goes to etcd, in plain text while somebody listed reads no other" "^[0-9]+ 72 send 1 $first"
call 3 once
out=$(keys 3)
expect "both have it" '^2 send 1;$'
out=$(stat -c %a "$dir/3/etc/triarch/vip.key")
expect "mode" '^640$'
sealed_to() { etcd_call get /triarch/vip/keys | grep -o '"to": "[0-9a-f]*"' | sort | tr '\n' ' '; }
box_of() { etcd_call get "/triarch/vip/box/$1" | cut -d' ' -f3; }
out=$(etcd_call get /triarch/vip/keys | tr '\n' ' ')
expect "now that both can open it, it is sealed" '"sealed"'
[[ $out != *$first* ]] || bad "sealed" "the key can be read"
out=$(sealed_to)
[ "$(wc -w <<<"$out")" = 4 ] && [[ $out = *$(box_of "$(member_id host1)")* && $out = *$(box_of "$(member_id host3)")* ]] &&
	ok "to these two" || bad "to these two" "$out"
# host3 looks from time to time, as its service does; what it has in between is noted.
(while :; do "$client" reconcile "$dir/3" once >/dev/null; cut -d' ' -f1,2 "$dir/3/etc/triarch/vip.key" | tr '\n' ';'; echo; sleep 0.1; done >"$dir/steps" 2>&1) &
looking=$!
call 1 rotate
expect "rotated" 'added a new VIP key to the accepted keys.*|dropped the old VIP key'
out=${out//$'\n'/ }
expect "in this order" '^added a new VIP key to the accepted keys .*switched to sending with the new VIP key .*dropped the old VIP key .* 0$'
kill $looking; wait $looking 2>/dev/null
out=$(keys 3)
expect "both have the new one alone" '^2 send 2;$'
out=$(uniq "$dir/steps" | tr '\n' ' ')
expect "host3 saw every step" '^(send 1; )?send 1;accept 2; accept 1;send 2; (send 2; )?$'
out=$(cat "$dir/3/etc/triarch/vip.key")
[[ $out != *$first* ]] || bad "the old key is still there"
# host3 does not confirm a new key, so a rotation is interrupted. That key may leak with the old one.
spawn rotation "$client" reconcile "$dir/1" rotate
must wait_for 60 grep -q '^accept 3 ' "$dir/1/etc/triarch/vip.key"
stop rotation
(while :; do "$client" reconcile "$dir/3" once >/dev/null; sleep 0.1; done) &
looking=$!
call 1 rotate
kill $looking; wait $looking 2>/dev/null
out=$(keys 3)
expect "the next rotation also replaces the key of the interrupted one" '^2 send 4;$'
# host2 was taken out. Its certificates open etcd as before.
(umask 027; echo "send 1 $first" >"$dir/2/etc/triarch/vip.key")
call 2 once
out=$(cut -d' ' -f1,2 "$dir/2/etc/triarch/vip.key")
expect "who is not listed does not get it" '^send 1$'

# All members of etcd from a snapshot: they have new ids and are the same machines.
must etcd_ctl snapshot save "$dir/snapshot"
stop host{1,2,3}
rm -r /run/etcd
for i in 1 2 3; do
	must etcdctl snapshot restore "$dir/snapshot" --name host$i --data-dir /run/etcd/host$i --initial-cluster-token again \
		$(initial_cluster host https://10.78.0. 1 2 3) --initial-advertise-peer-urls https://10.78.0.$i:2380
done
for i in 1 2 3; do start_member $i existing 1 2 3; done
with_a_leader() { call 1 once; [[ $out != *EAGAIN* ]]; }
wait_for 60 with_a_leader
expect "etcd was made anew: nobody is taken out" '^0$'
call 3 once
expect "nor by another master" '^0$'
out=$(gen 1)
expect "the list is as it was" '^4 host1 host3$'

# host2 votes in etcd and is not in the list, as after a restore with a release that took it out.
exec {busy}<"$dir/2"
flock $busy
call 2 return
expect "init, join or reset is at work on host2: it is left alone" '^0 another triarch init, join or reset'
exec {busy}<&-
call 2 return
expect "host2 comes back" "restored this machine's entry in the member list"
call 2 return
expect "once" '^0$'
call 1 once
out=$(gen 1)
expect "and the others know" '^5 host1 host3 host2$'
call 3 once
call 2 once
out=$(sha256sum "$dir"/[123]/etc/triarch/vip.key | cut -c1-64 | sort -u | wc -l)
expect "it has the key that came while it was away" '^1$'
out=$(sealed_to | wc -w)
expect "which is sealed to three" '^6$'

# A machine that etcd loses without asking it.
id=$(etcd_call list | awk '$2 == "host3" { print $1 }')
id2=$(etcd_call list | awk '$2 == "host2" { print $1 }')
until_etcd remove "$id2"
wait_for 30 with_a_leader # who is taken out may have been it
expect "host2 is lost: taken out" 'removed host2 from the member list because it is no longer a voting etcd member'
call 3 once
until_etcd remove "$id"
wait_for 30 with_a_leader
expect "host3 is lost: taken out" 'removed host3 from the member list because it is no longer a voting etcd member'
out=$(gen 1)
expect "host1 is alone" '^7 host1$'
call 1 leave
expect "the last one stays" '^1$'
stop host2
rm -r /run/etcd/host2
join 2 1 2
call 2 enter
expect "a list that went from two to one grows again" '^1$'
call 1 once

# etcd went back to a snapshot: the newer list is the one on disk.
etcd_call delete /triarch/vip/members
call 1 once
expect "a lost list comes back from disk" '^copied member list generation 8 from this machine to etcd'
etcd_call put /triarch/vip/members "$(etcd_call get /triarch/vip/members | cut -d' ' -f1 | head -1)" '{"list": 7}' >/dev/null
call 1 once
expect "a list that is none is refused by name" "EBADMSG: etcd key /triarch/vip/members does not contain a member list"
